import type { Step } from '@dle/redis';
import { isUnbounded } from '@dle/redis/internal';

/**
 * In place of a term: the step has not taken effect, and two leaders were lost while they had it.
 */
export const FATAL: number = -1;

/**
 * Remembers possible poison commands: steps that may have crashed a leader, and that the port has
 * got back to send them again. Each has the term of the first leader that was lost with it, or
 * `FATAL`.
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
