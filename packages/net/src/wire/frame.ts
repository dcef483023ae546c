import { crc32Between } from '@dle/common/internal';

/*
 * The header of a frame. FORMAT.md ("Wire frame") describes it. All numbers are unsigned and
 * little-endian.
 *
 *   offset  0  magic           4 bytes
 *   offset  4  version         1 byte
 *   offset  5  kind            1 byte
 *   offset  6  headerLength    2 bytes
 *   offset  8  id              4 bytes
 *   offset 12  controlLength   4 bytes
 *   offset 16  rawLength       4 bytes
 *   offset 20  bodyChecksum    4 bytes
 *   offset 24  reserved        4 bytes
 *   offset 28  headerChecksum  4 bytes
 *
 * The body follows: the control part, then the raw part.
 */

export const FRAME_HEADER_BYTES = 32;
/** The header checksum covers the bytes before it. */
const CHECKED_BYTES = 28;
/** `DLEW` as a little-endian number. */
export const FRAME_MAGIC = 0x5745_4c44;
export const FRAME_VERSION = 1;

export const FrameKind = {
  hello: 1,
  welcome: 2,
  refusal: 3,
  request: 4,
  response: 5,
  message: 6,
  ping: 7,
  pong: 8,
} as const;
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind];

/**
 * Bytes with their DataView. Creating a view costs more than writing a header, so views are reused.
 */
export interface ViewedBytes {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

export function viewed(bytes: Uint8Array): ViewedBytes {
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength) };
}

/**
 * Returns the same view as `bytes.subarray(start, end)`, in half the time. `Buffer.subarray` checks
 * its arguments and creates another `Buffer`.
 */
export function viewOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
}

export interface FrameHeader {
  readonly kind: FrameKind;
  readonly id: number;
  readonly controlLength: number;
  readonly rawLength: number;
  readonly bodyChecksum: number;
}

/** Writes the 32 bytes of a header at `offset`. */
export function writeFrameHeader(target: ViewedBytes, offset: number, header: FrameHeader): void {
  const { bytes, view } = target;
  view.setUint32(offset, FRAME_MAGIC, true);
  view.setUint8(offset + 4, FRAME_VERSION);
  view.setUint8(offset + 5, header.kind);
  view.setUint16(offset + 6, FRAME_HEADER_BYTES, true);
  view.setUint32(offset + 8, header.id, true);
  view.setUint32(offset + 12, header.controlLength, true);
  view.setUint32(offset + 16, header.rawLength, true);
  view.setUint32(offset + 20, header.bodyChecksum, true);
  view.setUint32(offset + 24, 0, true);
  view.setUint32(offset + 28, headerChecksum(bytes, offset), true);
}

/** Returns the correct checksum for the header at `offset`. */
export function headerChecksum(bytes: Uint8Array, offset: number): number {
  return crc32Between(bytes, offset, offset + CHECKED_BYTES);
}
