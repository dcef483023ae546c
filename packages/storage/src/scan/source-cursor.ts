import { firstFrom, type KeyBlock } from '../hint-files/key-block.js';
import type { KeySource } from './key-source.js';
import type { Bound } from './range.js';
import type { ScanTask } from './task.js';

/** Largest number of blocks in one read. */
const MAX_AHEAD = 16;

/** Moves through the blocks of a source in ascending or descending order. */
export class SourceCursor {
  /** The current block. This reference keeps it in memory while the addon reads it. */
  block: KeyBlock | undefined;
  readonly #source: KeySource;
  readonly #step: 1 | -1;
  #number: number;
  /** Blocks that were loaded together, in reading direction, and the number of the first one. */
  #loaded: readonly KeyBlock[] | undefined;
  #loadedFrom = 0;
  #ahead = 1;

  /** Begins at the block `number`. `block` is undefined if that is not in memory. */
  constructor(source: KeySource, number: number, reverse: boolean) {
    this.#source = source;
    this.#step = reverse ? -1 : 1;
    this.#number = number;
    this.block = source.cached(number);
  }

  /** Leaves the current block. */
  leave(): void {
    this.#number += this.#step;
    this.block = undefined;
  }

  /** Moves to the first entry from `start` on. Returns its place in `block`, or -1 at the end. */
  *enter(start: Bound | undefined): ScanTask<number> {
    const { count } = this.#source;
    for (; this.#number >= 0 && this.#number < count; this.leave()) {
      const number = this.#number;
      this.block ??= this.#loaded?.[(number - this.#loadedFrom) * this.#step];
      if (this.block === undefined) {
        const last = Math.min(Math.max(number + (this.#ahead - 1) * this.#step, 0), count - 1);
        this.#loaded = yield* this.#source.load(number, last);
        this.#loadedFrom = number;
        // The first reads are small, because many scans need only a few keys.
        this.#ahead = Math.min(2 * this.#ahead, MAX_AHEAD);
        this.block = this.#loaded[0]!;
      }
      const place = placeOf(this.block, start, this.#step < 0);
      if (place >= 0) return place;
    }
    return -1;
  }
}

/** Returns the place of the first entry from `start` on, or -1 if `block` has none. */
export function placeOf(block: KeyBlock, start: Bound | undefined, reverse: boolean): number {
  if (start === undefined) return reverse ? block.count - 1 : 0;
  const place = firstFrom(block, start.key, start.inclusive === reverse);
  if (reverse) return place - 1;
  return place === block.count ? -1 : place;
}
