import { startInterval, stopInterval } from './node-globals.js';

/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1;

/**
 * Keeps the process running while calls are in progress. Timers of `systemClock`, worker threads
 * and the sockets of clients do not, so a process with an idle client ends by itself.
 */
export class KeepAlive {
  readonly #isIdle: boolean;
  #calls = 0;
  /** Reused for all calls: calling `ref` and `unref` is faster than creating a timer. */
  #timer: NodeJS.Timeout | undefined;

  /**
   * `isIdle`: never keeps the process running. For background calls, which the application does not
   * await.
   */
  constructor(isIdle: boolean = false) {
    this.#isIdle = isIdle;
  }

  begin(): void {
    if (this.#calls++ > 0 || this.#isIdle) return;
    this.#timer ??= startInterval(() => {}, NEVER_MS);
    this.#timer.ref();
  }

  end(): void {
    if (--this.#calls === 0) this.#timer?.unref();
  }

  /** Keeps the process running until `work` settles. */
  async hold<Result>(work: Promise<Result>): Promise<Result> {
    this.begin();
    try {
      return await work;
    } finally {
      this.end();
    }
  }

  close(): void {
    stopInterval(this.#timer);
  }
}
