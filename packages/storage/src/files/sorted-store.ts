import { join } from 'node:path';
import { readSortedHeader, SORTED_HEADER_BYTES, sortedName } from '../hint-files/sorted-table.js';
import { TransientFile } from '../log/chunk-reader.js';
import { encodeFrameHeader, FRAME_HEADER_BYTES, frameChecksum } from '../log/frame.js';
import type { LocalState } from '../log/local-state.js';
import { encodeSegmentHeader, SEGMENT_HEADER_BYTES, segmentName } from '../log/segment-header.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Floor } from './log-floor.js';
import { type SortedEntry, writeManifest } from './manifest.js';

/*
 * Segment 1 is a gap in the log: it stands for all entries up to an index, which this store never
 * had. The sorted tables 2 to n hold the keys that these entries have left. The log begins with
 * segment n + 1: a frame with the local state, and the frame of a clean close.
 */
const GAP_SEGMENT = 1;
export const FIRST_SORTED_TABLE: number = GAP_SEGMENT + 1;

/** The log treats the gap as one frame. */
const GAP_SEQUENCE = 1;
const GAP_CHECKSUM = 0;

export interface SortedStore {
  readonly storeId: string;
  /** The last entry that the sorted tables stand for. With a state, it is the floor of a node. */
  readonly last: Floor | { readonly index: number; readonly term: 0 };
  /** Number of sorted tables. They must be durable. */
  readonly segments: number;
  readonly localState: LocalState;
}

/**
 * Adds a log and a manifest to the sorted tables in `directory`, which makes them a complete
 * store. It is durable when the promise resolves. Idempotent. Rejects with `DLE_DISK_FULL`,
 * `DLE_IO`.
 */
export async function completeStore(
  vfs: Vfs,
  directory: string,
  { storeId, last, segments, localState }: SortedStore,
): Promise<void> {
  const logSegment = FIRST_SORTED_TABLE + segments;
  await writeLog(vfs, directory, { id: logSegment, storeId, commit: last.index }, localState);
  const sorted: SortedEntry[] = [];
  for (let id = FIRST_SORTED_TABLE; id < logSegment; id++) {
    const file = new TransientFile(vfs, join(directory, sortedName(id)));
    const head = new Uint8Array(SORTED_HEADER_BYTES);
    await file.read(head, 0);
    const header = readSortedHeader(head, id, { name: file.path, offset: 0 });
    const { run = 1, isCompressed } = header ?? {};
    sorted.push({ id, bytes: file.size(), run, dropped: 0, isCompressed });
  }
  const gap = {
    firstSegment: GAP_SEGMENT,
    header: {
      segment: GAP_SEGMENT,
      firstSequence: GAP_SEQUENCE,
      previousChecksum: 0,
      storeId,
    },
    end: {
      segment: GAP_SEGMENT,
      lastSequence: GAP_SEQUENCE,
      lastChecksum: GAP_CHECKSUM,
      lastIndex: last.index,
      lastTerm: last.term,
      commit: last.index,
      end: 0,
      segmentBytes: 0,
      storeId,
    },
  };
  await writeManifest(vfs, directory, {
    storeId,
    nextId: logSegment + 1,
    dropped: 0,
    sorted,
    gaps: [gap],
    floor:
      'state' in last
        ? { ...last, segment: logSegment - 1, applied: last.index, dead: [] }
        : undefined,
  });
}

async function writeLog(
  vfs: Vfs,
  directory: string,
  { id, storeId, commit }: { id: number; storeId: string; commit: number },
  localState: LocalState,
): Promise<void> {
  const head = encodeSegmentHeader({
    segment: id,
    firstSequence: GAP_SEQUENCE + 1,
    previousChecksum: GAP_CHECKSUM,
    storeId,
  });
  const common = { segment: id, commit, replacesFrom: 0 };
  const first = encodeFrameHeader({
    ...common,
    clean: false,
    offset: SEGMENT_HEADER_BYTES,
    length: localState.bytes,
    sequence: GAP_SEQUENCE + 1,
    flushed: GAP_SEQUENCE,
    previousChecksum: GAP_CHECKSUM,
  });
  const closing = encodeFrameHeader({
    ...common,
    clean: true,
    offset: SEGMENT_HEADER_BYTES + FRAME_HEADER_BYTES + localState.bytes,
    length: 0,
    sequence: GAP_SEQUENCE + 2,
    flushed: GAP_SEQUENCE + 1,
    previousChecksum: frameChecksum(first),
  });
  const file = vfs.createSync(join(directory, segmentName(id)));
  try {
    file.writeSync([head, first, ...localState.records(), closing], 0);
    await file.datasync();
  } finally {
    await file.close();
  }
}
