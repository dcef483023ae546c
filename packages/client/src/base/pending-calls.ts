import type { Clock } from '@dle/common';
import { endOfTurn } from '@dle/common/internal';
import { Notifier } from './notifier.js';

/** Counts the calls that have not settled, so that `close` can wait for them. */
export class PendingCalls {
  readonly #clock: Clock;
  #count = 0;
  #onIdle: (() => void) | undefined;
  /** The writes among the calls, and the longest timeout of one since there were none. */
  #writes = 0;
  #writeTimeoutMs = 0;
  #endedWrites = 0;
  #writesEnded: Notifier | undefined;
  readonly #resolved = <Result>(result: Result): Result => {
    this.end();
    return result;
  };
  readonly #rejected = (error: unknown): never => {
    this.end();
    throw error;
  };
  readonly #writeResolved = <Result>(result: Result): Result => {
    this.endWrite();
    return result;
  };
  readonly #writeRejected = (error: unknown): never => {
    this.endWrite();
    throw error;
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasWrites(): boolean {
    return this.#writes > 0;
  }

  begin(): void {
    this.#count++;
  }

  end(): void {
    if (--this.#count === 0) this.#onIdle?.();
  }

  /** Counts `call` until it settles. */
  add<Result>(call: Promise<Result>): Promise<Result> {
    this.begin();
    return call.then(this.#resolved, this.#rejected);
  }

  beginWrite(timeoutMs: number): void {
    this.#count++;
    if (this.#writes++ === 0 || timeoutMs > this.#writeTimeoutMs) this.#writeTimeoutMs = timeoutMs;
  }

  endWrite(): void {
    this.#endedWrites++;
    if (--this.#writes === 0) this.#writesEnded?.notify();
    this.end();
  }

  /** Counts `write` until it settles. */
  addWrite<Result>(write: Promise<Result>, timeoutMs: number): Promise<Result> {
    this.beginWrite(timeoutMs);
    return write.then(this.#writeResolved, this.#writeRejected);
  }

  /** Resolves when no call is pending, and the last result has not led to another call. */
  async idle(): Promise<void> {
    for (await endOfTurn(this.#clock); this.#count > 0; await endOfTurn(this.#clock)) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
  }

  /**
   * Resolves when no write is pending, or `signal` aborts. It also resolves when none has settled
   * within the longest of their timeouts, because the function of an `update` may never return.
   */
  async writesEnded(signal: AbortSignal): Promise<void> {
    this.#writesEnded ??= new Notifier(this.#clock);
    for (let ended = -1; this.#writes > 0 && ended !== this.#endedWrites;) {
      ended = this.#endedWrites;
      await this.#writesEnded.wait(this.#writeTimeoutMs, signal);
    }
  }
}
