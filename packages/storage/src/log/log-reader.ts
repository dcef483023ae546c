import { DleError } from '@dle/common';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { MAX_BATCH_BYTES, STORE_LIMITS } from '../shared/limits.js';
import { EntryBatch } from './entry-batch.js';
import type { EntryTable } from './entry-table.js';
import { RecordView } from './record.js';
import type { SegmentFiles } from './segment-files.js';

/** Read size when entries are visited one after the other. */
const PIECE_BYTES = 256 * 1024;

/** Consecutive entries that are adjacent in one segment. */
interface Extent {
  readonly segment: number;
  readonly offset: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly bytes: number;
}

/** Where a record is in the entry `index`. */
export interface RecordPlace {
  readonly index: number;
  readonly offset: number;
  readonly bytes: number;
}

/** Reads entries from the segment files and verifies them. */
export class LogReader {
  readonly #files: SegmentFiles;
  readonly #table: EntryTable;

  constructor(files: SegmentFiles, table: EntryTable) {
    this.#files = files;
    this.#table = table;
  }

  /**
   * Reads the entries from `from` to `to`, at their positions at the time of the call. Throws
   * `DLE_CORRUPT`, `DLE_IO`.
   */
  async read(from: number, to: number): Promise<EntryBatch> {
    const parts: EntryBatch[] = [];
    for (const extents of neighborsOf(this.#extents(from, to))) {
      const [{ segment, offset }, last] = [extents[0]!, extents.at(-1)!];
      const bytes = allocate(last.offset + last.bytes - offset);
      const read = bytes.subarray(0, await this.#files.get(segment).read(bytes, offset));
      for (const extent of extents) {
        const at = extent.offset - offset;
        parts.push(this.#decode(extent, read.subarray(at, at + extent.bytes)));
      }
    }
    return EntryBatch.join(parts);
  }

  /**
   * Reads adjacent entries from `from` on synchronously: at least one, at most up to `to`, and
   * otherwise no more than `PIECE_BYTES`. Throws `DLE_CORRUPT`, `DLE_IO`.
   */
  readSync(from: number, to: number): EntryBatch {
    const extent = this.#extentAt(from, to, PIECE_BYTES);
    const bytes = allocate(extent.bytes);
    const count = this.#files.get(extent.segment).readSync(bytes, extent.offset);
    return this.#decode(extent, bytes.subarray(0, count));
  }

  /** Reads one record synchronously. Throws `DLE_CORRUPT`, `DLE_IO`. */
  readRecord(place: RecordPlace): RecordView {
    const segment = this.#table.segmentAt(place.index);
    const offset = this.#table.offsetAt(place.index) + place.offset;
    const origin = { name: this.#files.pathOf(segment), offset };
    const bytes = allocate(place.bytes);
    const count = this.#files.get(segment).readSync(bytes, offset);
    const record = new RecordView(bytes.subarray(0, count), origin);
    record.read(0);
    if (record.index !== place.index) throw corrupt(origin, 0, `unexpected entry ${record.index}`);
    return record;
  }

  #extents(from: number, to: number): Extent[] {
    const extents: Extent[] = [];
    let total = 0;
    for (let index = from; index <= to;) {
      const extent = this.#extentAt(index, to, Number.POSITIVE_INFINITY);
      extents.push(extent);
      total += extent.bytes;
      index = extent.lastIndex + 1;
    }
    if (total > MAX_BATCH_BYTES) {
      const message = `${total} bytes of entries at once; at most ${MAX_BATCH_BYTES} are allowed`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    return extents;
  }

  /**
   * Returns the entries that are adjacent to the one at `from`: at most `maxBytes`, but at least
   * one entry.
   */
  #extentAt(from: number, to: number, maxBytes: number): Extent {
    const table = this.#table;
    const segment = table.segmentAt(from);
    const offset = table.offsetAt(from);
    let end = offset + table.bytesAt(from);
    let lastIndex = from;
    while (lastIndex < to) {
      const next = lastIndex + 1;
      if (table.segmentAt(next) !== segment || table.offsetAt(next) !== end) break;
      const nextEnd = end + table.bytesAt(next);
      if (nextEnd - offset > maxBytes) break;
      end = nextEnd;
      lastIndex = next;
    }
    return { segment, offset, firstIndex: from, lastIndex, bytes: end - offset };
  }

  #decode(extent: Extent, bytes: Uint8Array): EntryBatch {
    const origin = { name: this.#files.pathOf(extent.segment), offset: extent.offset };
    if (bytes.length < extent.bytes) throw corrupt(origin, bytes.length, 'unexpected end of file');
    const batch = EntryBatch.decode(bytes, origin, STORE_LIMITS);
    if (batch.firstIndex !== extent.firstIndex || batch.lastIndex !== extent.lastIndex) {
      throw corrupt(origin, 0, `unexpected entries ${batch.firstIndex} to ${batch.lastIndex}`);
    }
    return batch;
  }
}

/**
 * Groups neighbouring extents, so that one read covers each group. Each flush has its own extent,
 * because frame headers lie between them. One read per extent would take a turn of the event loop
 * each, which adds up to minutes if the log was written in many small flushes.
 */
function neighborsOf(extents: readonly Extent[]): Extent[][] {
  const groups: Extent[][] = [];
  for (const extent of extents) {
    const first = groups.at(-1)?.[0];
    const isNear =
      first?.segment === extent.segment &&
      extent.offset + extent.bytes - first.offset <= PIECE_BYTES;
    if (isNear) groups.at(-1)!.push(extent);
    else groups.push([extent]);
  }
  return groups;
}
