import type { Step } from '@dle/redis';
import { isUnbounded } from '@dle/redis/internal';

/** Stands for a step that has not taken effect, and during which two leaders were lost. */
export const FATAL: number = -1;

/**
 * Remembers the steps that may have crashed a leader, while the port has them back to send them
 * again. Each has the term of the first leader that was lost with it, or `FATAL`.
 */
export class Suspects {
  #terms: WeakMap<Step, number> | undefined;

  add(steps: readonly Step[], term: number): void {
    for (const step of steps.filter(isUnbounded)) {
      this.#terms ??= new WeakMap();
      this.#terms.set(step, term);
    }
  }

  /** Returns the term of the first suspect among the steps. */
  termOf(steps: readonly Step[]): number | undefined {
    const terms = this.#terms;
    const suspect = terms && steps.find((step) => terms.has(step));
    return suspect && terms.get(suspect);
  }
}
