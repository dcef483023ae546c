import type { Clock } from '@dle/common';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { Notifier } from '../base/notifier.js';

/**
 * The longest time in milliseconds that a job which runs alone waits for the other jobs, or they
 * for it. The limit prevents a deadlock if one needs the result of the other.
 */
const MAX_WAIT_MS = 60_000;

/**
 * A readers-writer lock over the jobs of all queues of a client, so that a job can run alone. If
 * the process crashes meanwhile, that job was the cause.
 */
export class JobGate {
  /** How many jobs all workers of the client can run at the same time. */
  slots = 0;
  readonly #clock: Clock;
  readonly #changed: Notifier;
  #shared = 0;
  /** The number of jobs that run alone, or wait to do so. */
  #lone = 0;
  #isTaken = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#changed = new Notifier(clock);
  }

  /**
   * Runs `work` beside other jobs. Resolves with undefined if `signal` aborts before `work` begins.
   */
  async shared<Result>(
    signal: AbortSignal,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    if (this.#lone > 0) await this.#until(() => this.#lone === 0, MAX_WAIT_MS, signal);
    if (signal.aborted) return undefined;
    this.#shared++;
    try {
      return await work();
    } finally {
      if (--this.#shared === 0 && this.#lone > 0) this.#changed.notify();
    }
  }

  /**
   * Runs `work` with no other job beside it. Resolves with undefined if `signal` aborts before
   * `work` begins.
   */
  async alone<Result>(
    signal: AbortSignal,
    work: () => Promise<Result>,
  ): Promise<Result | undefined> {
    this.#lone++;
    while (this.#isTaken && !signal.aborted) await this.#changed.wait(NO_TIMEOUT_MS, signal);
    const hasTaken = !this.#isTaken;
    this.#isTaken = true;
    try {
      await this.#until(() => this.#shared === 0, MAX_WAIT_MS, signal);
      return signal.aborted ? undefined : await work();
    } finally {
      if (hasTaken) this.#isTaken = false;
      this.#lone--;
      this.#changed.notify();
    }
  }

  async #until(isMet: () => boolean, timeoutMs: number, signal: AbortSignal): Promise<void> {
    const deadline = this.#clock.now() + timeoutMs;
    while (!isMet() && !signal.aborted && this.#clock.now() < deadline) {
      await this.#changed.wait(deadline - this.#clock.now(), signal);
    }
  }
}
