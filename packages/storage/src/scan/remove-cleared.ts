import { entryAt, firstFrom, type KeyBlock, KeyEntryView } from '../key-files/key-block.js';
import { type HashSeed, halfSipHash } from '../key-index/half-sip-hash.js';
import { type Position, positionOf } from '../key-index/position.js';
import type { Clear } from '../log/clears.js';
import { RecordKind, recordBytes } from '../log/record.js';
import type { KeySource } from './key-source.js';
import type { ScanTask, TimeSlices } from './task.js';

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
  let since = slices.now();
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
        const now = slices.now();
        if (slices.isUsedUp(since, now)) {
          yield slices.pause;
          since = slices.now();
        } else since = now;
      }
    }
  }
  return slots;
}

/** Removes the entries from `first` to `end` of a block. Returns whether any of them is a put. */
function removeSome(keys: ClearedKeys, block: KeyBlock, first: number, end: number): boolean {
  const { bytes, slot } = block;
  const { seed } = keys;
  const entry = new KeyEntryView(bytes);
  let hasPuts = false;
  for (let place = first; place < end; place++) {
    entry.moveTo(entryAt(block, place));
    if (entry.kind !== RecordKind.put) continue;
    hasPuts = true;
    const { keyStart, keyEnd, recordOffset, valueLength } = entry;
    const hash = halfSipHash(bytes, seed, keyStart, keyEnd);
    keys.removeAt(
      hash,
      positionOf(slot, recordOffset),
      recordBytes(keyEnd - keyStart, valueLength),
    );
  }
  return hasPuts;
}
