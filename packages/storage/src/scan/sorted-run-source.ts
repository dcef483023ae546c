import { compareBytes } from '@dle/common';
import type { KeyBlock } from '../key-files/key-block.js';
import { KeyExtent } from './key-extent.js';
import type { KeyFileSource } from './key-file-source.js';
import type { SealedSource } from './key-source.js';
import type { ScanTask } from './task.js';

/**
 * The sorted segments of a run as one source. Their keys are disjoint and ascend with the segment
 * ids.
 */
export class SortedRunSource implements SealedSource {
  readonly #files: readonly KeyFileSource[];
  /** Number of the first block of each file. */
  readonly #starts: readonly number[];
  readonly count: number;
  readonly extent: KeyExtent = new KeyExtent();
  readonly lastIndex: number;
  readonly isSpent: boolean = false;

  /** `files` must be sorted by id. */
  constructor(files: readonly KeyFileSource[]) {
    this.#files = files;
    const starts: number[] = [];
    let count = 0;
    for (const file of files) {
      starts.push(count);
      count += file.count;
    }
    this.#starts = starts;
    this.count = count;
    this.lastIndex = files.reduce((highest, { lastIndex }) => Math.max(highest, lastIndex), 0);
  }

  *load(number: number, last: number): ScanTask<readonly KeyBlock[]> {
    const place = lastNotAbove(this.#starts, number);
    const start = this.#starts[place]!;
    const file = this.#files[place]!;
    const end = Math.min(Math.max(last, start), start + file.count - 1);
    return yield* file.load(number - start, end - start);
  }

  cached(number: number): KeyBlock | undefined {
    const place = lastNotAbove(this.#starts, number);
    return this.#files[place]!.cached(number - this.#starts[place]!);
  }

  findCached(key: Uint8Array): number {
    let [low, high] = [0, this.#files.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      const first = this.#files[middle]!.cachedFirstKey;
      if (first === undefined) return -1;
      if (compareBytes(first, key) <= 0) low = middle;
      else high = middle;
    }
    const found = this.#files[low]!.findCached(key);
    return found < 0 ? -1 : this.#starts[low]! + found;
  }

  *find(key: Uint8Array): ScanTask<number> {
    let [low, high] = [0, this.#files.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      const first = yield* this.#files[middle]!.firstKey();
      if (compareBytes(first, key) <= 0) low = middle;
      else high = middle;
    }
    return this.#starts[low]! + (yield* this.#files[low]!.find(key));
  }
}

/** Returns the place of the last element that is `number` or lower. The elements ascend from 0. */
function lastNotAbove(numbers: readonly number[], number: number): number {
  let [low, high] = [0, numbers.length];
  while (high - low > 1) {
    const middle = (low + high) >>> 1;
    if (numbers[middle]! <= number) low = middle;
    else high = middle;
  }
  return low;
}
