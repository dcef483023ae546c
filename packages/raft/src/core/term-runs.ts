import { assert } from '@dle/common/internal';

/**
 * The terms of all log entries, stored as runs of equal terms. The memory depends on the number of
 * leaders and not on the number of entries. The first run starts at the base of the log, which is
 * index 0 with term 0 if nothing was purged.
 *
 *     index  0 | 1 2 3 | 4 | 5 6 7          #starts [0, 1, 4, 5]
 *     term   0 | 1 1 1 | 2 | 6 6 6          #terms  [0, 1, 2, 6]
 */
export class TermRuns {
  readonly #starts: number[];
  readonly #terms: number[];

  constructor(baseIndex: number, baseTerm: number) {
    this.#starts = [baseIndex];
    this.#terms = [baseTerm];
  }

  get lastTerm(): number {
    return this.#terms.at(-1)!;
  }

  append(index: number, term: number): void {
    if (term === this.#terms.at(-1)) return;
    assert(
      Number.isSafeInteger(term) && term > this.lastTerm,
      `term ${term} follows a higher term`,
    );
    this.#starts.push(index);
    this.#terms.push(term);
  }

  /** Removes the entries from `index` on. `index` is above the base. */
  truncate(index: number): void {
    while (this.#starts.at(-1)! >= index) {
      this.#starts.pop();
      this.#terms.pop();
    }
  }

  /** Removes the entries before `index`, which becomes the base. */
  purge(index: number): void {
    const base = lastAtMost(this.#starts, index);
    this.#starts.splice(0, base);
    this.#terms.splice(0, base);
    this.#starts[0] = index;
  }

  /** Returns the term at `index`, which is not below the base. */
  termAt(index: number): number {
    return this.#terms[lastAtMost(this.#starts, index)]!;
  }

  /**
   * Returns the largest index up to `index` whose term is at most `term`, or an index below the
   * base if no known entry has such a term.
   */
  lastWithTermAtMost(index: number, term: number): number {
    if (term < this.#terms[0]!) return Math.min(index, this.#starts[0]! - 1);
    const next = this.#starts[lastAtMost(this.#terms, term) + 1];
    return next === undefined ? index : Math.min(index, next - 1);
  }
}

/**
 * Returns the position of the last element that is at most `value`. The list is rising, and its
 * first element is at most `value`.
 */
function lastAtMost(rising: readonly number[], value: number): number {
  let low = 0;
  let high = rising.length - 1;
  // Most lookups are for the last run.
  if (rising[high]! <= value) return high;
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (rising[middle]! <= value) low = middle;
    else high = middle;
  }
  return low;
}
