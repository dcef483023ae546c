import { pooledBytes, readUint64, writeUint64 } from '@dle/common/internal';
import { type Origin, unknownFormat } from '../shared/errors.js';
import { headerChecksum, isIntact } from './header.js';

/*
 *  0           4         5       6              8         16       20
 *  ├─ "DLEF" ──┼ version ┼ flags ┼ headerLength ┼ segment ┼ offset ┼ length ┤
 *  24 sequence   32 flushed   40 commit   48 replacesFrom   56 previousChecksum   60 headerChecksum
 */
export const FRAME_HEADER_BYTES = 64;
export const FRAME_MAGIC = 0x46454c44;
const VERSION = 1;
/** A reader of version 1 would take a large entry for damage. It refuses this version instead. */
const LARGE_VERSION = 2;
const FLAG_CLEAN_CLOSE = 1;

export interface FrameHeader {
  /** Whether a clean close wrote this frame. */
  readonly clean: boolean;
  /** Whether its entry has more records or bytes than one of a node. Readers leave it out. */
  readonly isLarge?: boolean | undefined;
  /** Position of the header. */
  readonly segment: number;
  readonly offset: number;
  /** Size of the records in bytes. */
  readonly length: number;
  readonly sequence: number;
  /** The last frame that was flushed when this one was written. `flushed < sequence`. */
  readonly flushed: number;
  readonly commit: number;
  /** The frame replaces all entries from this index on; 0 if it replaces none. */
  readonly replacesFrom: number;
  readonly previousChecksum: number;
}

/** A header that was read, with its own checksum, which the next frame repeats. */
export interface ReadFrameHeader extends FrameHeader {
  readonly checksum: number;
}

export function encodeFrameHeader(header: FrameHeader): Uint8Array {
  const bytes = pooledBytes(FRAME_HEADER_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset, FRAME_HEADER_BYTES);
  view.setUint32(0, FRAME_MAGIC, true);
  view.setUint8(4, header.isLarge === true ? LARGE_VERSION : VERSION);
  view.setUint8(5, header.clean ? FLAG_CLEAN_CLOSE : 0);
  view.setUint16(6, FRAME_HEADER_BYTES, true);
  writeUint64(view, 8, header.segment);
  view.setUint32(16, header.offset, true);
  view.setUint32(20, header.length, true);
  writeUint64(view, 24, header.sequence);
  writeUint64(view, 32, header.flushed);
  writeUint64(view, 40, header.commit);
  writeUint64(view, 48, header.replacesFrom);
  view.setUint32(56, header.previousChecksum, true);
  view.setUint32(60, headerChecksum(bytes, 0, FRAME_HEADER_BYTES), true);
  return bytes;
}

/** Returns the checksum of an encoded header. */
export function frameChecksum(header: Uint8Array): number {
  return (header[60]! | (header[61]! << 8) | (header[62]! << 16) | (header[63]! << 24)) >>> 0;
}

/**
 * Returns the frame header at `at`, or undefined if there is no valid one for this segment and
 * offset. Throws `DLE_FORMAT` for a valid header of an unknown version.
 */
export function readFrameHeader(
  bytes: Uint8Array,
  at: number,
  place: { readonly segment: number; readonly origin: Origin },
): ReadFrameHeader | undefined {
  if (at + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(at, true) !== FRAME_MAGIC) {
    return undefined;
  }
  const version = view.getUint8(at + 4);
  const flags = view.getUint8(at + 5);
  const headerLength = view.getUint16(at + 6, true);
  if (!isIntact(bytes, view, at, headerLength)) return undefined;
  const offset = place.origin.offset + at;
  const isKnown = version === VERSION || version === LARGE_VERSION;
  if (!isKnown || headerLength !== FRAME_HEADER_BYTES || flags > FLAG_CLEAN_CLOSE) {
    throw unknownFormat(place.origin, at, `frame version ${version}, flags ${flags}`);
  }
  const header = readFields(view, at, flags === FLAG_CLEAN_CLOSE);
  // A stored value can contain the bytes of a frame, so a header is valid only at the position that
  // it names.
  if (header.segment !== place.segment || header.offset !== offset) return undefined;
  return hasSaneNumbers(header) ? header : undefined;
}

function readFields(view: DataView, at: number, clean: boolean): ReadFrameHeader {
  return {
    clean,
    segment: readUint64(view, at + 8),
    offset: view.getUint32(at + 16, true),
    length: view.getUint32(at + 20, true),
    sequence: readUint64(view, at + 24),
    flushed: readUint64(view, at + 32),
    commit: readUint64(view, at + 40),
    replacesFrom: readUint64(view, at + 48),
    previousChecksum: view.getUint32(at + 56, true),
    checksum: view.getUint32(at + 60, true),
  };
}

function hasSaneNumbers(header: FrameHeader): boolean {
  // `readUint64` returns NaN for an unsafe integer. Comparisons with NaN are false.
  const numbers = header.commit >= 0 && header.replacesFrom >= 0;
  return numbers && header.flushed < header.sequence && header.length % 8 === 0;
}
