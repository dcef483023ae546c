import type { RetiredFile, SealedFile } from '../files/catalog.js';
import type { LiveBytes } from '../files/live-bytes.js';
import type { SegmentReader } from '../files/segment-reader.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import { BLOCK_HEADER_BYTES, KeyBlock, KeyEntryView } from '../hint-files/key-block.js';
import { halfSipHash } from '../key-index/half-sip-hash.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION, positionOf, type SegmentSlots, slotOf } from '../key-index/position.js';
import { RecordKind } from '../log/record.js';
import type { TimeSlices } from '../scan/task.js';
import type { Vfs } from '../vfs/vfs.js';

export interface AdoptionComponents {
  readonly vfs: Vfs;
  readonly directory: string;
  readonly index: KeyIndex;
  readonly slots: SegmentSlots;
  readonly live: LiveBytes;
  readonly segments: SegmentReader;
  readonly slices: TimeSlices;
}

/**
 * Points the key index of a read-only store from `inputs` to `outputs`, after the compactions of
 * another process. The store must have applied all that they have seen. A key that is still in an
 * input was then live throughout, so the newest output with that key has a copy of its record.
 * Rejects with `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, `DLE_CLOSED`.
 */
export async function adoptCopies(
  components: AdoptionComponents,
  inputs: readonly RetiredFile[],
  outputs: readonly SealedFile[],
): Promise<void> {
  const { vfs, directory, slots, slices } = components;
  const from = new Set(inputs.map(({ id }) => slots.slotOf(id)));
  for (const { id } of outputs.toSorted((a, b) => b.id - a.id)) {
    const keys = (await HintFileReader.open(vfs, directory, id)).reusingBlocks();
    try {
      for (let block = await keys.next(); block !== undefined; block = await keys.next()) {
        adoptBlock(components, from, new KeyBlock(block, slots.slotOf(id), keys.firstIndex));
        await slices.deliver(undefined);
      }
    } finally {
      await keys.close();
    }
  }
}

function adoptBlock(
  { index, live, segments }: AdoptionComponents,
  from: ReadonlySet<number>,
  { bytes, end, slot }: KeyBlock,
): void {
  const entry = new KeyEntryView(bytes);
  for (let at = BLOCK_HEADER_BYTES; at < end; at = entry.end) {
    entry.moveTo(at);
    const { key, storedBytes } = entry;
    if (entry.kind !== RecordKind.put) {
      live.addTombstone(slot, storedBytes);
      continue;
    }
    let position = index.firstCandidate(key);
    while (
      position !== NO_POSITION &&
      !(from.has(slotOf(position)) && segments.holds(position, key))
    )
      position = index.nextCandidate();
    if (position === NO_POSITION) continue;
    index.move(halfSipHash(key, index.seed), position, positionOf(slot, entry.recordOffset));
    live.subtract(slotOf(position), segments.heldBytes);
    live.add(slot, storedBytes);
  }
}
