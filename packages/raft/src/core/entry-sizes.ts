import { failedAssertion } from '@dle/common/internal';

/**
 * Entries per chunk: a compromise between the memory of a short log and the number of arrays of a
 * long one.
 */
const CHUNK_BITS = 10;
const CHUNK_ENTRIES = 1 << CHUNK_BITS;
const PLACE_MASK = CHUNK_ENTRIES - 1;

/**
 * The sizes of all entries in the log, stored as running totals. The size of a range is one
 * subtraction, and a binary search finds the batch that fits into a limit. It takes 8 bytes per
 * entry.
 */
export class EntrySizes {
  readonly #chunks: Float64Array[] = [];
  /** The index at which the first chunk begins. */
  #start: number;
  #base: number;
  /** The running totals at the base and at the last entry. */
  #before = 0;
  #total = 0;
  lastIndex: number;

  constructor(baseIndex: number) {
    this.#start = baseIndex + 1;
    this.#base = baseIndex;
    this.lastIndex = baseIndex;
  }

  /** The size of all entries after the base. */
  get bytes(): number {
    return this.#total - this.#before;
  }

  append(bytes: number): void {
    if (!(Number.isSafeInteger(bytes) && bytes >= 0)) throw failedAssertion('invalid entry size');
    const at = ++this.lastIndex - this.#start;
    this.#total += bytes;
    this.#chunks[at >>> CHUNK_BITS] ??= new Float64Array(CHUNK_ENTRIES);
    this.#chunks[at >>> CHUNK_BITS]![at & PLACE_MASK] = this.#total;
  }

  /** Removes the entries from `index` on. `index` is above the base. */
  truncate(index: number): void {
    this.lastIndex = Math.min(this.lastIndex, index - 1);
    this.#total = this.through(this.lastIndex);
    this.#chunks.length = Math.ceil((this.lastIndex + 1 - this.#start) / CHUNK_ENTRIES);
  }

  /** Removes the entries up to `index`, which becomes the base. */
  purge(index: number): void {
    this.#before = this.through(index);
    this.#base = index;
    const dropped = this.#chunks.splice(0, (index + 1 - this.#start) >>> CHUNK_BITS);
    this.#start += dropped.length * CHUNK_ENTRIES;
  }

  /** Returns the running total up to and including `index`. It includes purged entries. */
  through(index: number): number {
    if (index === this.#base) return this.#before;
    if (!(index > this.#base && index <= this.lastIndex))
      throw failedAssertion('the entry is not in the log');
    const at = index - this.#start;
    return this.#chunks[at >>> CHUNK_BITS]![at & PLACE_MASK]!;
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
    if (this.#total <= limit) return this.lastIndex;
    let low = first - 1;
    let high = this.lastIndex;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.through(middle) <= limit) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
