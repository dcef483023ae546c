import { StoredRecord } from '../compression/stored-record.js';
import { DONE, FOUND, KeyMerge } from '../hint-files/key-merge.js';
import { TypescriptSegmentKeys } from '../hint-files/typescript-segment-keys.js';
import { allocate } from '../shared/bytes.js';
import { lacksBytes, type VfsFile } from '../vfs/vfs.js';
import { type FoundStarts, findStarts, mostRecords, type RecordPiece } from './find-starts.js';
import { type MemoryRun, RunBuilder } from './memory-run.js';
import type { ScanTask, ScanWait } from './task.js';

/** The result of gathering the keys of a piece. */
export interface Gathered extends FoundStarts {
  /** The keys of the piece; `undefined` if there are none. */
  readonly run: MemoryRun | undefined;
}

/** Sorts the keys of segments that have no hint file, in TypeScript or in the addon. */
export interface KeyGatherer {
  /** Size of the pieces in which to read a file. Each takes a few milliseconds. */
  readonly pieceBytes: number;
  /** Sorts the keys of all complete entries in `piece`. Throws `DLE_CORRUPT`, `DLE_FORMAT`. */
  gather(piece: RecordPiece): Gathered;
  /** Merges runs of the segment at `slot`. Later runs replace the records of earlier ones. */
  merge(runs: readonly MemoryRun[], slot: number, pause: ScanWait): ScanTask<MemoryRun>;
  /**
   * Reads `length` bytes at `position` if they are in the page cache. The result is valid until the
   * next call.
   */
  readCached(file: VfsFile, length: number, position: number): Uint8Array | undefined;
}

/** Number of keys that are merged without a pause, which takes a millisecond. */
const MERGED_AT_ONCE = 2_048;

/**
 * Largest synchronous read. Recently written data is in memory, and copying this much takes less
 * time than a read in the thread pool.
 */
const MAX_CACHED_BYTES = 64 * 1024;

export const typescriptGatherer: KeyGatherer = {
  pieceBytes: 256 * 1024,
  gather(piece) {
    const { bytes, offset, path } = piece;
    const starts = new Uint32Array(mostRecords(bytes.length, piece.dictionaries !== undefined));
    const found = findStarts(piece, starts);
    const record = new StoredRecord(bytes, { name: path, offset });
    const keys = new TypescriptSegmentKeys();
    let firstIndex = Number.POSITIVE_INFINITY;
    for (const start of starts.subarray(0, found.count)) {
      record.moveTo(start);
      keys.add(record, offset + start);
      firstIndex = Math.min(firstIndex, record.index);
    }
    keys.sortNow();
    if (keys.size === 0) return { ...found, run: undefined };
    const builder = new RunBuilder(piece.slot, firstIndex);
    for (let place = 0; place < keys.size; place++) {
      const entry = keys.entryAt(place);
      builder.add(entry, entry.index);
    }
    return { ...found, run: builder.finish() };
  },
  merge: mergeRuns,
  readCached(file, length, position) {
    if (length > MAX_CACHED_BYTES || lacksBytes(file, position, length)) return undefined;
    const bytes = allocate(length);
    return file.readSync(bytes, position) === length ? bytes : undefined;
  },
};

function* mergeRuns(
  runs: readonly MemoryRun[],
  slot: number,
  pause: ScanWait,
): ScanTask<MemoryRun> {
  const merge = new KeyMerge();
  let firstIndex = Number.POSITIVE_INFINITY;
  const next = runs.map(() => 1);
  for (const [source, run] of runs.entries()) {
    const block = run.cached(0)!;
    merge.fill(source, block, 0);
    firstIndex = Math.min(firstIndex, block.firstIndex);
  }
  const builder = new RunBuilder(slot, firstIndex);
  let merged = 0;
  for (let outcome = merge.next(); outcome !== DONE; outcome = merge.next()) {
    if (outcome === FOUND) {
      builder.add(merge.entry, merge.index);
      if (++merged % MERGED_AT_ONCE === 0) yield pause;
      continue;
    }
    const block = runs[outcome]!.cached(next[outcome]!++);
    if (block !== undefined) merge.fill(outcome, block, 0);
  }
  return builder.finish();
}
