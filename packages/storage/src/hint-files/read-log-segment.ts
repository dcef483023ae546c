import { join } from 'node:path';
import { crc32 } from '@dle/common';
import { ChunkReader, type ReadableFiles } from '../log/chunk-reader.js';
import { type Extent, liveOf } from '../log/dead-extents.js';
import type { ReadFrameHeader } from '../log/frame.js';
import type { SealedSegment } from '../log/log-writer.js';
import { RecordKind } from '../log/record.js';
import { readSegmentHeader, SEGMENT_HEADER_BYTES, segmentName } from '../log/segment-header.js';
import { type ChainEnd, type ScannedFrame, scanSegment } from '../log/segment-scan.js';
import { corrupt } from '../shared/errors.js';
import { createSegmentKeys } from './create-segment-keys.js';
import type { Checkpoint, CompressedSizes } from './hint-file-format.js';
import type { FrameEntries, Pause, SegmentKeys } from './segment-keys.js';

const STEP_BYTES = 1024 * 1024;

/** The content of a sealed segment, as its hint file describes it. */
export interface SegmentContent {
  readonly checkpoint: Checkpoint;
  readonly keys: Pick<SegmentKeys, 'size' | 'blocks' | 'release'>;
  readonly compressed?: CompressedSizes | undefined;
  /** Index of the first entry that was not replaced; 0 if there is none. */
  readonly firstIndex: number;
  /** Number of records, including replaced ones. */
  readonly records: number;
  /** Whether it is a sorted table and not a log segment. */
  readonly sorted: boolean;
  /** The highest frame number that the frames report as flushed; 0 for a sorted table. */
  readonly flushed: number;
  /** The last frame before the segment. `undefined` for a sorted table. */
  readonly previous?: ChainEnd;
}

/** A sealed segment whose keys are needed. */
export interface SegmentInfo extends SealedSegment {
  /** Positions of replaced entries. Default: none. */
  readonly dead?: readonly Extent[];
  /** Whether it is a sorted table, which has no frames. Default false. */
  readonly sorted?: boolean;
  /** Whether an earlier run may have created the hint file. Default false. */
  readonly mayHaveHintFile?: boolean;
}

/**
 * Reads and verifies a whole log segment. Skips replaced entries. Throws `DLE_CORRUPT`,
 * `DLE_FORMAT`, `DLE_IO`.
 */
export async function readLogSegment(
  vfs: ReadableFiles,
  directory: string,
  { id, lastSequence, dead = [] }: SegmentInfo,
  pause: Pause,
  keys: SegmentKeys = createSegmentKeys(),
): Promise<SegmentContent> {
  const path = join(directory, segmentName(id));
  const file = vfs.openSync(path, { readOnly: true });
  try {
    const reader = ChunkReader.reusing(file);
    const origin = { name: path, offset: 0 };
    const header = readSegmentHeader(await reader.read(0, SEGMENT_HEADER_BYTES), id, origin);
    if (header === undefined) throw corrupt(origin, 0, 'the segment header is damaged');
    const chain = { sequence: header.firstSequence - 1, checksum: header.previousChecksum };
    const totals = new FrameTotals(keys, dead);
    const scan = await scanSegment(
      reader,
      { id, path },
      chain,
      lastSequence,
      (frame) => totals.add(frame),
      (header, records, { offset }) => totals.addWhole(header, records, offset),
    );
    if (scan.chain.sequence < lastSequence) {
      if (scan.damage instanceof Error) throw scan.damage;
      throw corrupt({ name: path, offset: scan.offset }, 0, 'a frame is damaged or missing');
    }
    await keys.sort(pause);
    const { firstIndex, lastIndex, lastTerm, commit, records, flushed } = totals;
    const checkpoint: Checkpoint = {
      lastIndex,
      lastTerm,
      commit,
      segment: id,
      storeId: header.storeId,
      lastSequence,
      lastChecksum: scan.chain.checksum,
      end: scan.offset,
      segmentBytes: reader.size,
      tailChecksum: await checksumFrom(reader, scan.offset),
    };
    return { checkpoint, keys, firstIndex, records, sorted: false, flushed, previous: chain };
  } finally {
    await file.close();
  }
}

/** Collects what the frames of a segment contain. */
class FrameTotals {
  firstIndex = 0;
  lastIndex = 0;
  lastTerm = 0;
  commit = 0;
  flushed = 0;
  records = 0;
  readonly #keys: SegmentKeys;
  readonly #dead: readonly Extent[];

  constructor(keys: SegmentKeys, dead: readonly Extent[]) {
    this.#keys = keys;
    this.#dead = dead;
  }

  /**
   * Adds a frame without decoding it. Returns false if the frame has to be decoded, for example
   * because some of its entries were replaced.
   */
  addWhole(header: ReadFrameHeader, bytes: Uint8Array, offset: number): boolean {
    const end = offset + bytes.length;
    if (this.#dead.some(({ from, to }) => from < end && to > offset)) return false;
    const entries = this.#keys.addFrame(bytes, offset);
    if (entries === undefined) return false;
    this.#addHeader(header);
    this.#addEntries(entries);
    this.records += entries.records;
    return true;
  }

  add({ header, entries, origin }: ScannedFrame): void {
    this.#addHeader(header);
    if (entries === undefined) return;
    const live = liveOf(entries, origin.offset, this.#dead);
    if (live !== undefined) {
      const { firstIndex, lastIndex } = live;
      this.#addEntries({ firstIndex, lastIndex, lastTerm: live.termAt(lastIndex) });
    }
    entries.forEachRecord((record) => {
      this.records++;
      if (live === undefined || record.index > live.lastIndex) return;
      const changesKey = record.kind === RecordKind.put || record.kind === RecordKind.delete;
      if (changesKey) this.#keys.add(record, origin.offset + record.offset);
    });
  }

  #addHeader({ commit, flushed }: ReadFrameHeader): void {
    this.commit = Math.max(this.commit, commit);
    this.flushed = Math.max(this.flushed, flushed);
  }

  #addEntries({ firstIndex, lastIndex, lastTerm }: Omit<FrameEntries, 'records'>): void {
    if (this.firstIndex === 0) this.firstIndex = firstIndex;
    this.lastIndex = lastIndex;
    this.lastTerm = lastTerm;
  }
}

/** Returns the checksum of the bytes after the last frame: zeros or a torn write. */
async function checksumFrom(reader: ChunkReader, offset: number): Promise<number> {
  let checksum = 0;
  for (let at = offset; at < reader.size; at += STEP_BYTES) {
    checksum = crc32(await reader.read(at, STEP_BYTES), checksum);
  }
  return checksum;
}
