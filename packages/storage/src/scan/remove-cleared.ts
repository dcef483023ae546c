import {
  entryAt,
  firstFrom,
  type KeyBlock,
  KeyEntryView,
  prefixOf,
} from '../hint-files/key-block.js';
import { type HashSeed, halfSipHash } from '../key-index/half-sip-hash.js';
import { type Position, positionOf } from '../key-index/position.js';
import type { Clear } from '../log/clears.js';
import { RecordKind } from '../log/record.js';
import { copyRange } from '../shared/bytes.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import type { KeySource } from './key-source.js';
import type { ScanTask, TimeSlices } from './task.js';

const KEY = new Uint8Array(MAX_STORE_KEY_BYTES);

/** The part of the keyspace from which `removeCleared` removes keys. */
export interface ClearedKeys {
  readonly seed: HashSeed;
  removeAt(hash: number, position: Position, bytes: number): void;
  clearKeys(clear: Clear): void;
}

/**
 * Removes the keys of a clear from the key index. `sources` are the files from before the clear.
 * Each record is looked up by its position, so the records themselves are not read. Returns the
 * slots of the files that hold cleared records.
 */
export function* removeCleared(
  keys: ClearedKeys,
  { from, to }: Clear,
  sources: readonly KeySource[],
  slices: TimeSlices,
): ScanTask<Set<number>> {
  const slots = new Set<number>();
  for (const source of sources) {
    let number = yield* source.find(from);
    while (number < source.count) {
      const blocks = yield* source.load(number, source.count - 1);
      number += blocks.length;
      for (const block of blocks) {
        const first = firstFrom(block, from, false);
        const end = to === undefined ? block.count : firstFrom(block, to, false);
        if (removeSome(keys, block, first, end)) slots.add(block.slot);
        if (end < block.count) number = source.count;
        if (slices.isUsedUp()) yield slices.nextTurn;
      }
    }
  }
  return slots;
}

/** Removes the entries from `first` to `end` of a block. Returns whether any of them is a put. */
function removeSome(keys: ClearedKeys, block: KeyBlock, first: number, end: number): boolean {
  const { bytes, slot, stripped } = block;
  KEY.set(prefixOf(block));
  const { seed } = keys;
  const entry = new KeyEntryView(bytes);
  let hasPuts = false;
  for (let place = first; place < end; place++) {
    entry.moveTo(entryAt(block, place));
    if (entry.kind !== RecordKind.put) continue;
    hasPuts = true;
    const { keyStart, keyEnd, recordOffset, storedBytes } = entry;
    const length = stripped + keyEnd - keyStart;
    copyRange(bytes, keyStart, keyEnd, KEY, stripped);
    const hash = halfSipHash(KEY, seed, 0, length);
    keys.removeAt(hash, positionOf(slot, recordOffset), storedBytes);
  }
  return hasPuts;
}
