import type { Clock } from '@dle/common';
import { Notifier } from '../base/notifier.js';

/**
 * The watches and direct reads that do not know their revision yet. A write that begins after one
 * of them is not sent before it does. Otherwise a watch could miss that write, for example if it
 * has to ask again, and a read could see it.
 */
export class ReadStarts {
  /** Notifies when a read has learned its revision, or has ended without it. */
  readonly decided: Notifier;
  /** Number of reads that have begun. */
  begun = 0;
  /** Numbers of the undecided reads. */
  readonly #undecided = new Set<number>();
  /** The lowest of them, or the next number. */
  #oldest = 1;

  constructor(components: { readonly clock: Clock }) {
    this.decided = new Notifier(components.clock);
  }

  /** Whether any of the first `begun` reads does not know its revision yet. */
  isUndecided(begun: number): boolean {
    return this.#oldest <= begun;
  }

  /** Calls `find`, which fixes the revision of a read. Later writes wait until it ends. */
  async decide<Result>(find: () => Promise<Result>): Promise<Result> {
    const own = ++this.begun;
    this.#undecided.add(own);
    try {
      return await find();
    } finally {
      this.#undecided.delete(own);
      while (this.#oldest <= this.begun && !this.#undecided.has(this.#oldest)) this.#oldest++;
      this.decided.notify();
    }
  }
}
