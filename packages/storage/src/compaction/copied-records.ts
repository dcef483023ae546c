import { assert } from '@dle/common/internal';
import type { SealedFile } from '../files/catalog.js';
import { ConcatenatedHintFiles } from '../hint-files/concatenated-hint-files.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import { KeyBlock } from '../hint-files/key-block.js';
import { DONE, FOUND, KeyMerge } from '../hint-files/key-merge.js';
import type { SegmentSlots } from '../key-index/position.js';
import { RecordKind } from '../log/record.js';
import type { Vfs } from '../vfs/vfs.js';
import { runsOf } from './job-inputs.js';

export interface HintFilePlace {
  readonly vfs: Vfs;
  readonly directory: string;
  readonly slots: SegmentSlots;
  readonly pause: () => Promise<void>;
}

/**
 * Calls `visit` for each put in the outputs of a job, with the record in the inputs that it was
 * copied from. It reads only hint files. Rejects with `DLE_CORRUPT`, `DLE_IO`.
 */
export async function forEachCopy(
  place: HintFilePlace,
  inputs: readonly SealedFile[],
  outputs: readonly SealedFile[],
  visit: (copy: KeyMerge, original: KeyMerge) => void,
): Promise<void> {
  const originals = newestRecords(place, inputs);
  try {
    for await (const copy of newestRecords(place, outputs)) {
      if (copy.entry.kind !== RecordKind.put) continue;
      let original = (await originals.next()).value;
      while (original && original.entry.compareKey(copy.entry) !== 0) {
        original = (await originals.next()).value;
      }
      assert(original?.index === copy.index, 'an output has a record that its inputs lack');
      visit(copy, original);
    }
  } finally {
    await originals.return(undefined);
  }
}

/** Stops at the newest record of each key, which is the one that a job takes from these files. */
async function* newestRecords(
  { vfs, directory, slots, pause }: HintFilePlace,
  files: readonly SealedFile[],
): AsyncGenerator<KeyMerge, undefined> {
  const runs = runsOf(files);
  const open = ({ id }: SealedFile) => HintFileReader.open(vfs, directory, id, runs.length);
  const sources = runs.map((run) => new ConcatenatedHintFiles(run, open));
  const merge = new KeyMerge();
  const fill = async (number: number): Promise<void> => {
    const source = sources[number]!;
    const block = await source.next();
    if (block === undefined) return;
    merge.fill(number, new KeyBlock(block, slots.slotOf(source.segment), source.firstIndex), 0);
    await pause();
  };
  try {
    for (const number of sources.keys()) await fill(number);
    for (let outcome = merge.next(); outcome !== DONE; outcome = merge.next()) {
      if (outcome === FOUND) yield merge;
      else await fill(outcome);
    }
  } finally {
    for (const source of sources) await source.close();
  }
}
