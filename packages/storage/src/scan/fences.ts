import { concatBytes } from '@dle/common';
import { compareRanges } from '../hint-files/key-block.js';

/** A fence keeps this many bytes from where it differs from the one before. */
const DISTINCT_BYTES = 32;

/**
 * The first key of each block of a hint file. Fences stay in memory, so long ones are shortened.
 * `native/seek.c` searches them in the same way.
 */
export class Fences {
  readonly keys: Uint8Array;
  /** Where each fence begins in `keys`, and where the last one ends. */
  readonly offsets: Uint32Array;

  constructor(firstKeys: readonly Uint8Array[]) {
    this.offsets = new Uint32Array(firstKeys.length + 1);
    const fences = firstKeys.map((key, number) => {
      const previous = firstKeys[number - 1] ?? key;
      let same = 0;
      while (same < key.length && key[same] === previous[same]) same++;
      const fence = key.subarray(0, same + DISTINCT_BYTES);
      this.offsets[number + 1] = this.offsets[number]! + fence.length;
      return fence;
    });
    this.keys = concatBytes(fences);
  }

  /** Negative if the fence comes before the first `length` bytes of `key`. */
  compare(number: number, key: Uint8Array, length: number = key.length): number {
    const start = this.offsets[number]!;
    return compareRanges(this.keys, start, this.offsets[number + 1]! - start, key, 0, length);
  }

  /** See `KeySource.findCached`. */
  find(key: Uint8Array, reverse: boolean): number {
    const number = lastWhere(this.offsets.length - 1, (at) => this.compare(at, key) <= 0);
    const length = this.offsets[number + 1]! - this.offsets[number]!;
    if (reverse || number === 0 || length < DISTINCT_BYTES || length > key.length) return number;
    // The bytes that the fence has lost may be higher than those of the key.
    return this.compare(number, key, length) === 0 ? number - 1 : number;
  }
}

/** A binary search: returns the last of `count` places at which `holds` is true, or else 0. */
export function lastWhere(count: number, holds: (place: number) => boolean): number {
  let low = 0;
  for (let high = count; high - low > 1;) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) low = middle;
    else high = middle;
  }
  return low;
}
