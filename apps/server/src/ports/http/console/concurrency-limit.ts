import { DleError } from '@dle/common';

/** How many tasks may wait for each one that runs. */
const WAITING_PER_RUNNING = 8;

/** Runs a limited number of tasks at a time. A limited number waits, in the order of arrival. */
export class ConcurrencyLimit {
  readonly #limit: number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** @throws DleError `DLE_OVERLOADED` if too many tasks wait */
  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    const maxWaiting = this.#limit * WAITING_PER_RUNNING;
    if (this.#running < this.#limit) this.#running++;
    else if (this.#waiting.length < maxWaiting) {
      await new Promise<void>((start) => this.#waiting.push(start));
    } else {
      const message = `${maxWaiting} console requests are already waiting at this node; try again`;
      throw new DleError('DLE_OVERLOADED', message);
    }
    try {
      return await task();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
