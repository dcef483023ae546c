import { readUint64, writeUint64 } from '@dle/common/internal';
import type { Origin } from '../shared/errors.js';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeaderFormat,
  readFileHeader,
} from './header.js';

/*
 *  0               8         9       10             12         16
 *  ├─ "DLESEGM\n" ─┼ version ┼ flags ┼ headerLength ┼ reserved ┤
 *  16 segment   24 firstSequence   32 previousChecksum   36 reserved   40 store   56 reserved   60
 *  headerChecksum
 */
export const SEGMENT_HEADER_BYTES: number = FILE_HEADER_BYTES;
/** Version of segments that were begun while a flush mark existed. */
const MARKED_VERSION = 2;
/** The version of segments that were begun for a clear. It also says that a flush mark existed. */
const CLEARING_VERSION = 3;
const FORMAT: FileHeaderFormat = {
  name: 'segment',
  magic: 'DLESEGM\n',
  version: CLEARING_VERSION,
  reserved: [12, 36, 56],
};
const NAME = /^([0-9a-f]{16})\.segment$/;

export interface SegmentHeader {
  readonly segment: number;
  /** Sequence number of the first frame in the segment. */
  readonly firstSequence: number;
  /** Checksum of the last frame before the segment; 0 if there is none. */
  readonly previousChecksum: number;
  /** 32 hexadecimal digits. */
  readonly storeId: string;
  /**
   * Whether a flush mark existed when the segment was begun. If so, a missing flush mark is damage.
   */
  readonly isMarked?: boolean;
  /** Whether the segment was begun for a clear, which is then its first entry. */
  readonly isClearing?: boolean;
}

export function segmentName(segment: number): string {
  return `${segment.toString(16).padStart(16, '0')}.segment`;
}

/** Returns the id in a file name, or undefined if it is not the name of a segment. */
export function parseSegmentName(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  const segment = digits === undefined ? Number.NaN : Number.parseInt(digits, 16);
  return Number.isSafeInteger(segment) && segment > 0 ? segment : undefined;
}

export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  const marked = header.isMarked === true ? MARKED_VERSION : 1;
  const version = header.isClearing === true ? CLEARING_VERSION : marked;
  return encodeFileHeader({ ...FORMAT, version }, header.storeId, (view) => {
    writeUint64(view, 16, header.segment);
    writeUint64(view, 24, header.firstSequence);
    view.setUint32(32, header.previousChecksum, true);
  });
}

/**
 * Returns the header of `segment`, or undefined if it is damaged or belongs to another segment.
 * Throws `DLE_FORMAT` for a valid header of an unknown version.
 */
export function readSegmentHeader(
  bytes: Uint8Array,
  segment: number,
  origin: Origin,
): SegmentHeader | undefined {
  const found = readFileHeader(FORMAT, bytes, origin);
  if (found === undefined) return undefined;
  const { view, version, storeId } = found;
  const header: SegmentHeader = {
    segment: readUint64(view, 16),
    firstSequence: readUint64(view, 24),
    previousChecksum: view.getUint32(32, true),
    storeId,
    isMarked: version >= MARKED_VERSION,
    isClearing: version === CLEARING_VERSION,
  };
  return header.segment === segment && header.firstSequence > 0 ? header : undefined;
}
