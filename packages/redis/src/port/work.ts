import type { Clock } from '@dle/common';
import type { GlobMatch } from '../commands/glob.js';

/** Work that may pause at each `yield`. A slice, from one to the next, takes about a millisecond at most. */
export type Work<T> = Generator<undefined, T>;

/** The time that all work for clients may take of each turn of the event loop. */
export interface TimeBudget {
  /** Whether there is time left in this turn. `now` is the time of the clock. */
  hasTime(now: number): boolean;
  /** Calls `work` in one of the next turns. */
  postpone(work: () => void): void;
}

/** So many comparisons of bytes are one slice. */
export const STEPS_PER_SLICE = 100_000;

/**
 * Runs work that belongs to no connection, such as a delivery, within the time budget. Without a
 * budget, all work runs at once.
 */
export class Turns {
  readonly #clock: Clock;
  readonly #budget: TimeBudget | undefined;

  constructor(clock: Clock, budget: TimeBudget | undefined) {
    this.#clock = clock;
    this.#budget = budget;
  }

  /** Returns a promise only if the work continues in later turns. */
  run<T>(work: Work<T>): T | Promise<T> {
    while (this.#hasTime) {
      const slice = work.next();
      if (slice.done) return slice.value;
    }
    return new Promise((resolve, reject) => {
      const resume = (): void => {
        try {
          do {
            const slice = work.next();
            if (slice.done) {
              resolve(slice.value);
              return;
            }
          } while (this.#hasTime);
          this.#budget!.postpone(resume);
        } catch (thrown) {
          reject(thrown);
        }
      };
      this.#budget!.postpone(resume);
    });
  }

  /** Resolves in a later turn, if there is a budget. */
  next(): Promise<void> {
    return new Promise((resolve) => (this.#budget ? this.#budget.postpone(resolve) : resolve()));
  }

  get #hasTime(): boolean {
    return this.#budget?.hasTime(this.#clock.now()) ?? true;
  }
}

/** Runs one piece of work after the other. */
export class WorkQueue {
  readonly #turns: Turns;
  /** Settles when all work is done. Undefined if it is. */
  #last: Promise<unknown> | undefined;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  run<T>(work: Work<T>): T | Promise<T> {
    const result = this.#last?.then(() => this.#turns.run(work)) ?? this.#turns.run(work);
    if (!(result instanceof Promise)) return result;
    const end = (): void => {
      if (this.#last === last) this.#last = undefined;
    };
    const last: Promise<void> = result.then(end, end);
    this.#last = last;
    return result;
  }
}

/** Runs work without a pause. */
export function finish<T>(work: Work<T>): T {
  for (;;) {
    const slice = work.next();
    if (slice.done) return slice.value;
  }
}

export function* matchInSlices(
  match: GlobMatch,
  pattern: Uint8Array,
  text: Uint8Array,
): Work<boolean> {
  const retries = Math.ceil(STEPS_PER_SLICE / (pattern.length + 1));
  for (;;) {
    const isMatch = match.advance(pattern, text, retries);
    if (isMatch !== undefined) return isMatch;
    yield;
  }
}
