import { SMALLEST_SHORT_BYTES } from '../compression/short-record.js';
import { StoredRecord } from '../compression/stored-record.js';
import { FRAME_HEADER_BYTES, readFrameHeader } from '../log/frame.js';
import {
  endsEntry,
  RECORD_HEADER_BYTES,
  RecordKind,
  RecordView,
  recordBytes,
} from '../log/record.js';
import { corrupt } from '../shared/errors.js';

/** A part of a segment. */
export interface RecordPiece {
  readonly bytes: Uint8Array;
  /** Offset of the part in the segment. */
  readonly offset: number;
  readonly path: string;
  readonly file: number;
  /** Slot of the segment. */
  readonly slot: number;
  /**
   * Offset of the next frame in the segment; infinite for a sorted table, which has no frames.
   */
  readonly frameEnd: number;
  /** Set for a sorted table. See `StoredRecord.dictionaries`. */
  readonly dictionaries?: (() => readonly Uint8Array[]) | undefined;
  /** Whether the piece reaches the end of a sorted table. */
  readonly isLast?: boolean;
}

/** The puts and deletes of a piece. */
export interface FoundStarts {
  readonly count: number;
  /** Offset in the segment at which the next piece begins. */
  readonly end: number;
  readonly frameEnd: number;
  /** Minimum size of the next piece. */
  readonly needed: number;
}

/**
 * Verifies consecutive puts between `from` and `to` of `bytes`, and appends their offsets to the
 * first `count` elements of `starts`. Stops at the first record that is not a put, is incomplete or
 * is damaged. Returns its offset and the new number of elements.
 */
export type SkipPuts = (
  bytes: Uint8Array,
  from: number,
  to: number,
  starts: Uint32Array,
  count: number,
) => { readonly count: number; readonly at: number };

/** Returns the highest possible number of records in `bytes` bytes of a segment. */
export function mostRecords(bytes: number, isSorted: boolean = false): number {
  return Math.ceil(bytes / (isSorted ? SMALLEST_SHORT_BYTES : recordBytes(0, 0)));
}

/**
 * Verifies the records of a piece and writes the offsets of the puts and deletes to `starts`.
 * Includes complete entries only. If an entry changes a key twice, both records have the same log
 * index, and a merge of two runs could not tell which one is newer. Throws `DLE_CORRUPT`,
 * `DLE_FORMAT`.
 */
export function findStarts(
  piece: RecordPiece,
  starts: Uint32Array,
  skipPuts?: SkipPuts,
): FoundStarts {
  const { bytes, offset, path } = piece;
  const origin = { name: path, offset };
  const { dictionaries } = piece;
  const record = dictionaries
    ? Object.assign(new StoredRecord(bytes, origin), { dictionaries })
    : new RecordView(bytes, origin);
  // In a sorted table, each key has only one record.
  const hasEntries = Number.isFinite(piece.frameEnd);
  let { frameEnd } = piece;
  let [at, count] = [0, 0];
  /** The end of the last complete entry. */
  const whole = { at: 0, count: 0 };
  let needed: number;
  for (;;) {
    if (offset + at === frameEnd) {
      needed = FRAME_HEADER_BYTES;
      if (at + needed > bytes.length) break;
      const header = readFrameHeader(bytes, at, { segment: piece.file, origin });
      if (header === undefined) throw corrupt(origin, at, 'the frame header is damaged');
      at += FRAME_HEADER_BYTES;
      frameEnd = offset + at + header.length;
      whole.at = at;
      whole.count = count;
      continue;
    }
    if (skipPuts !== undefined) {
      const from = count;
      const to = Math.min(bytes.length, frameEnd - offset);
      ({ at, count } = skipPuts(bytes, at, to, starts, count));
      let last = count;
      while (hasEntries && last > from && !endsEntry(bytes, starts[last - 1]!)) last--;
      if (last > from) {
        whole.at = last === count ? at : starts[last]!;
        whole.count = last;
      }
      if (at === to && offset + at === frameEnd) continue;
    }
    needed = RECORD_HEADER_BYTES;
    // The last short record of a file can be smaller than that.
    if (piece.isLast ? at === bytes.length : at + needed > bytes.length) break;
    record.readHeader(at);
    needed = record.end - at;
    if (at + needed > bytes.length) break;
    record.verifyPayload();
    if (record.kind === RecordKind.put || record.kind === RecordKind.delete) starts[count++] = at;
    at = record.end;
    if (record.lastOfEntry || !hasEntries) {
      whole.at = at;
      whole.count = count;
    }
  }
  // The piece ends inside its first entry. Ask for the rest of the frame, which contains the whole
  // entry.
  if (whole.at === 0 && at > 0) needed = frameEnd - offset;
  return { count: whole.count, end: offset + whole.at, frameEnd, needed };
}
