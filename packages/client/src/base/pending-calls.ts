import type { Clock } from '@dle/common';
import { endOfTurn } from '@dle/common/internal';

/** Counts the calls that have not settled, so that `close` can wait for them. */
export class PendingCalls {
  #count = 0;
  #onIdle: (() => void) | undefined;
  readonly #resolved = <Result>(result: Result): Result => {
    this.end();
    return result;
  };
  readonly #rejected = (error: unknown): never => {
    this.end();
    throw error;
  };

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

  /** Resolves when no call is pending, and the last result has not led to another call. */
  async idle(clock: Clock): Promise<void> {
    for (await endOfTurn(clock); this.#count > 0; await endOfTurn(clock)) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
  }
}
