import { compareBytes } from '@dle/common';
import { RunWriter } from '../compaction/run-writer.js';
import type { Floor } from '../files/log-floor.js';
import { completeStore, FIRST_SORTED_TABLE } from '../files/sorted-store.js';
import { LocalState } from '../log/local-state.js';
import { copyOf } from '../shared/bytes.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Salvage } from './salvage.js';

/** The records between two reports of the progress. */
const STEP_BYTES = 1024 * 1024;

export interface SavedStore {
  readonly directory: string;
  readonly storeId: string;
  readonly segmentBytes: number;
  /** Set for the store of a node. */
  readonly floor: Floor | undefined;
  /** Gets the size of the records that were copied since the last call. It may throw. */
  readonly onDone: (bytes: number) => Promise<void>;
}

/**
 * Writes the saved values as a new store, and returns their number. They go straight to sorted
 * tables, because a log would need the space of the uncompressed records. A store that was not
 * compressed stays so.
 */
export async function writeSaved(vfs: Vfs, salvage: Salvage, store: SavedStore): Promise<number> {
  const { directory, storeId, onDone } = store;
  let [records, segments, runs, lastIndex, bytes] = [0, 0, 0, 0, 0];
  const beginRun = (): RunWriter =>
    new RunWriter(vfs, {
      ...store,
      run: ++runs,
      firstIndex: 1,
      compresses: salvage.hasCompressed,
      nextId: () => FIRST_SORTED_TABLE + segments++,
      onFull: async (writer) => void (await writer.finish()),
    });
  await vfs.makeDirectory(directory);
  let run = beginRun();
  let lastKey: Uint8Array | undefined;
  try {
    for (const positions of salvage.valuesByFile()) {
      if (positions.length === 0) continue;
      if (lastKey && compareBytes(lastKey, salvage.read(positions[0]!).key) > 0) {
        await run.end();
        run = beginRun();
      }
      for (const position of positions) {
        const record = salvage.read(position);
        lastIndex = Math.max(lastIndex, record.index);
        bytes += record.end - record.offset;
        await run.add(record.expanded());
        if (bytes < STEP_BYTES) continue;
        await onDone(bytes);
        bytes = 0;
      }
      records += positions.length;
      lastKey = copyOf(salvage.read(positions.at(-1)!).key);
    }
    await run.end();
  } finally {
    await run.discard();
  }
  await onDone(bytes);
  const last = store.floor ?? ({ index: lastIndex, term: 0 } as const);
  await completeStore(vfs, directory, { storeId, last, segments, localState: new LocalState() });
  return records;
}
