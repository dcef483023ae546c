import { copyRange } from '../shared/bytes.js';
import { LONG, MIN_MATCH } from './lz4-format.js';

/**
 * Decodes the block at the start of `block`, which must fill `target` exactly. Returns the size of
 * the block, or 0 if it is invalid.
 */
export function decodeBlock(block: Uint8Array, dictionary: Uint8Array, target: Uint8Array): number {
  const end = block.length;
  let [at, made] = [0, 0];
  while (at < end) {
    const token = block[at++]!;
    let count = token >> 4;
    for (let more = count === LONG ? 255 : 0; more === 255; count += more) {
      if (at === end) return 0;
      more = block[at++]!;
    }
    if (count > end - at || count > target.length - made) return 0;
    copyRange(block, at, at + count, target, made);
    at += count;
    made += count;
    if (made === target.length) return (token & LONG) === 0 ? at : 0;
    if (end - at < 2) return 0;
    const distance = block[at++]! | (block[at++]! << 8);
    count = token & LONG;
    for (let more = count === LONG ? 255 : 0; more === 255; count += more) {
      if (at === end) return 0;
      more = block[at++]!;
    }
    const last = made + count + MIN_MATCH;
    if (last > target.length || distance === 0 || distance > made + dictionary.length) return 0;
    if (distance > made) {
      const from = dictionary.length - (distance - made);
      const part = Math.min(last, distance) - made;
      copyRange(dictionary, from, from + part, target, made);
      made += part;
    }
    for (; made < last; made++) target[made] = target[made - distance]!;
  }
  return 0;
}
