import type { Clock } from '@dle/common';
import { Notifier } from '../base/notifier.js';

/**
 * The watches that do not know yet at which revision they start. A write that begins after such a
 * watch is not sent before the watch knows its start. The write could otherwise get a lower
 * revision than the start, for example if the watch has to ask again, and the watch would miss it.
 */
export class WatchStarts {
  /** Notifies when a watch has learned its start, or has ended without it. */
  readonly decided: Notifier;
  #begun = 0;
  /** Numbers of the undecided watches, the oldest first. */
  readonly #undecided = new Set<number>();
  #oldest = Number.POSITIVE_INFINITY;

  constructor(components: { readonly clock: Clock }) {
    this.decided = new Notifier(components.clock);
  }

  /** Number of watches that have begun. */
  get begun(): number {
    return this.#begun;
  }

  /** Whether any of the first `begun` watches does not know its start yet. */
  isUndecided(begun: number): boolean {
    return this.#oldest <= begun;
  }

  /** Calls `ask`, which finds the starting revision of a watch. Later writes wait until it ends. */
  async decide(ask: () => Promise<number>): Promise<number> {
    const own = ++this.#begun;
    this.#undecided.add(own);
    this.#oldest = Math.min(this.#oldest, own);
    try {
      return await ask();
    } finally {
      this.#undecided.delete(own);
      const [oldest = Number.POSITIVE_INFINITY] = this.#undecided;
      this.#oldest = oldest;
      this.decided.notify();
    }
  }
}
