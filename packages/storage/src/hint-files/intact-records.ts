import { compareBytes, isDleError } from '@dle/common';
import { isShort } from '../compression/short-record.js';
import { StoredRecord } from '../compression/stored-record.js';
import type { ChunkReader } from '../log/chunk-reader.js';
import {
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  type ReadFrameHeader,
  readFrameHeader,
} from '../log/frame.js';
import { changesKey, RECORD_HEADER_BYTES, RECORD_MAGIC, RecordView } from '../log/record.js';
import type { Origin } from '../shared/errors.js';
import { dictionariesOf } from './read-sorted-table.js';

const STEP_BYTES = 256 * 1024;

/** A part of a file that may contain records. */
export interface Region {
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
  /** The frame with this content, or `undefined` if the region is between two intact frames. */
  readonly frame: ReadFrameHeader | undefined;
}

/**
 * Finds all intact frames of a segment from the offset `from` on whose sequence numbers are between
 * `above` and `below`, both exclusive. Returns their contents and the regions between them.
 */
export async function findRegions(
  reader: ChunkReader,
  segment: { readonly id: number; readonly path: string },
  { from, above, below }: { readonly from: number; readonly above: number; readonly below: number },
): Promise<Region[]> {
  const regions: Region[] = [];
  let last = above;
  let at = from;
  for (;;) {
    const header = await findFrame(reader, segment, at, (found) => {
      const fits = found.offset + FRAME_HEADER_BYTES + found.length <= reader.size;
      return fits && found.sequence > last && found.sequence < below;
    });
    const end = header?.offset ?? reader.size;
    if (end > at) regions.push({ from: at, to: end, frame: undefined });
    if (header === undefined) return regions;
    last = header.sequence;
    const start = header.offset + FRAME_HEADER_BYTES;
    at = start + header.length;
    regions.push({ from: start, to: at, frame: header });
  }
}

/** Returns the first intact frame from `from` on for which `suits` returns true. */
export async function findFrame(
  reader: ChunkReader,
  segment: { readonly id: number; readonly path: string },
  from: number,
  suits: (header: ReadFrameHeader) => boolean,
): Promise<ReadFrameHeader | undefined> {
  for (let start = from; start < reader.size; start += STEP_BYTES) {
    const bytes = await reader.read(start, STEP_BYTES + FRAME_HEADER_BYTES);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const origin = { name: segment.path, offset: start };
    const end = Math.min(STEP_BYTES, bytes.length - FRAME_HEADER_BYTES + 1);
    for (let at = 0; at < end; at += 8) {
      if (view.getUint32(at, true) !== FRAME_MAGIC) continue;
      const header = undefinedIfDamaged(() =>
        readFrameHeader(bytes, at, { segment: segment.id, origin }),
      );
      if (header !== undefined && suits(header)) return header;
    }
  }
  return undefined;
}

/** Bytes of a file, up to `end`, that are one valid record, or damaged. */
export interface RecordRange {
  readonly offset: number;
  readonly end: number;
  /** Undefined if the range is damaged. */
  readonly record?: RecordView;
}

/** Finds and reads the intact records of a damaged file. */
export class IntactRecords {
  readonly #reader: ChunkReader;
  readonly #path: string;
  /** Set by `walkSorted`, whose records may be short. */
  #dictionaries: readonly Uint8Array[] | undefined;

  constructor(reader: ChunkReader, path: string) {
    this.#reader = reader;
    this.#path = path;
  }

  /**
   * Reads the record at `offset`, which must end before `to`. `record` is missing if it is damaged.
   * `end` is the offset of the next record, known if the header is intact.
   */
  async at(offset: number, to: number): Promise<{ record?: RecordView; end?: number }> {
    const origin = { name: this.#path, offset };
    const head = this.#view(await this.#reader.read(offset, RECORD_HEADER_BYTES), origin);
    const isHead = undefinedIfDamaged(() => {
      head.readHeader(0);
      return offset + head.end <= to;
    });
    if (isHead !== true) return {};
    const record = this.#view(await this.#reader.read(offset, head.end), origin);
    const isWhole = undefinedIfDamaged(() => {
      record.read(0);
      return true;
    });
    const end = offset + head.end;
    return isWhole === true ? { record, end } : { end };
  }

  /**
   * Returns the offset of the first intact record between `from` and `to` for which `suits` returns
   * true.
   */
  async next(
    from: number,
    to: number,
    suits: (record: RecordView, offset: number) => boolean,
  ): Promise<number | undefined> {
    for (let start = from; start < to; start += STEP_BYTES) {
      const bytes = await this.#reader.read(start, Math.min(STEP_BYTES, to - start));
      for (let at = 0; at < bytes.length; at += 8) {
        if (bytes[at] !== RECORD_MAGIC && !(this.#dictionaries && isShort(bytes[at]))) continue;
        const { record } = await this.at(start + at, to);
        if (record !== undefined && suits(record, start + at)) return start + at;
      }
    }
    return undefined;
  }

  /**
   * Goes through all bytes from `from` to `to`: returns each valid record that `suits`, and each
   * damaged range between them without a record.
   */
  async *walk(
    from: number,
    to: number,
    suits: (record: RecordView, offset: number) => boolean,
  ): AsyncGenerator<RecordRange, void> {
    for (let offset = from; offset < to;) {
      const { record, end } = await this.at(offset, to);
      const range = { offset, end: end ?? to };
      if (record !== undefined && suits(record, offset)) yield { ...range, record };
      else {
        // A record with a valid header and damaged content ends where the header says.
        const isPayload = record === undefined && end !== undefined;
        if (!isPayload) range.end = (await this.next(offset + 8, to, suits)) ?? to;
        yield range;
      }
      offset = range.end;
    }
  }

  /**
   * As `walk`, for a sorted table: a record that does not follow the last key is damage too. An
   * intact copy of the dictionary is left out.
   */
  async *walkSorted(
    from: number,
    to: number,
    suits: (record: RecordView) => boolean,
  ): AsyncGenerator<RecordRange, void> {
    this.#dictionaries = await dictionariesOf(this.#reader);
    let last: Uint8Array | undefined;
    const isDictionary = (record?: RecordView): boolean =>
      record instanceof StoredRecord && record.isDictionary;
    const isNext = (record: RecordView): boolean => {
      if (isDictionary(record)) return last === undefined;
      const isRising = last === undefined || compareBytes(last, record.key) < 0;
      return isRising && changesKey(record) && suits(record);
    };
    for await (const range of this.walk(from, to, isNext)) {
      if (isDictionary(range.record)) continue;
      last = range.record?.key ?? last;
      yield range;
    }
  }

  /** Whether all bytes of the range are zero. */
  async isBlank(from: number, to: number): Promise<boolean> {
    for (let start = from; start < to; start += STEP_BYTES) {
      const bytes = await this.#reader.read(start, Math.min(STEP_BYTES, to - start));
      if (bytes.some((byte) => byte !== 0)) return false;
    }
    return true;
  }

  #view(bytes: Uint8Array, origin: Origin): RecordView {
    const copies = this.#dictionaries;
    if (copies === undefined) return new RecordView(bytes, origin);
    return Object.assign(new StoredRecord(bytes, origin), { dictionaries: () => copies });
  }
}

/** Returns `undefined` if `read` throws `DLE_CORRUPT` or `DLE_FORMAT`. */
export function undefinedIfDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) return undefined;
    throw thrown;
  }
}
