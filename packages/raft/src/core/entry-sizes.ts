import { assert, failedAssertion } from '@dle/common/internal';

/**
 * Entries per chunk: a compromise between the memory of a short log and the number of arrays of a
 * long one.
 */
const CHUNK_ENTRIES = 1_024;
/** Selects the place of an entry in its chunk. `%` is slow for indexes that are floats. */
const PLACE_MASK = CHUNK_ENTRIES - 1;

/**
 * The sizes of all entries in the log, stored as running totals. The size of a range is one
 * subtraction, and a binary search finds the batch that fits into a limit. It takes 8 bytes per
 * entry.
 */
export class EntrySizes {
  /** The first chunk contains the entry after the base. */
  readonly #chunks: Float64Array[] = [];
  #base: number;
  /** The running total at the base. */
  #before = 0;
  #last: number;

  constructor(baseIndex: number) {
    this.#base = baseIndex;
    this.#last = baseIndex;
  }

  get lastIndex(): number {
    return this.#last;
  }

  append(bytes: number): void {
    assert(Number.isSafeInteger(bytes) && bytes >= 0, 'invalid entry size');
    const total = this.through(this.#last) + bytes;
    const chunk = this.#chunkOf(this.#last + 1);
    if (chunk === this.#chunks.length) this.#chunks.push(new Float64Array(CHUNK_ENTRIES));
    this.#chunks[chunk]![this.#last & PLACE_MASK] = total;
    this.#last++;
  }

  /** Removes the entries from `index` on. `index` is above the base. */
  truncate(index: number): void {
    this.#last = Math.min(this.#last, index - 1);
    const isEmpty = this.#last === this.#base;
    this.#chunks.length = isEmpty ? 0 : this.#chunkOf(this.#last) + 1;
  }

  /** Removes the entries up to `index`, which becomes the base. */
  purge(index: number): void {
    this.#before = this.through(index);
    const dropped = this.#chunkOf(index + 1);
    this.#base = index;
    this.#chunks.splice(0, dropped);
  }

  /** Returns the running total up to and including `index`. It includes purged entries. */
  through(index: number): number {
    if (index === this.#base) return this.#before;
    if (!(index > this.#base && index <= this.#last))
      throw failedAssertion('the entry is not in the log');
    return this.#chunks[this.#chunkOf(index)]![(index - 1) & PLACE_MASK]!;
  }

  /**
   * Returns the smallest index from which all entries up to `last` fit into `budget` bytes, or
   * `last + 1` if none fits.
   */
  firstWithin(last: number, budget: number): number {
    const total = this.through(last);
    let low = this.#base + 1;
    let high = last + 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (total - this.through(middle - 1) <= budget) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /**
   * Returns the largest index up to which all entries from `first` on fit into `budget` bytes, or
   * `first - 1` if none fits.
   */
  lastWithin(first: number, budget: number): number {
    const limit = this.through(first - 1) + budget;
    let low = first - 1;
    let high = this.#last;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.through(middle) <= limit) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #chunkOf(index: number): number {
    return Math.floor((index - 1) / CHUNK_ENTRIES) - Math.floor(this.#base / CHUNK_ENTRIES);
  }
}
