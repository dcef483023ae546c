import { crc32Between } from '@dle/common/internal';

/*
 * A record of a compressed sorted table. It has no term, and its header takes 10 to 22 bytes.
 * Only the value is compressed, so that an overwrite or a repair needs no dictionary to learn the
 * key. `native/short-record.c` reads the same bytes.
 *
 *   ├ tag, 1 ┼ keyLength, 1 2 ┼ valueLength, 2 3 ┼ size / 8, 0 1 3 ┼ index, 0 to 7 ┼ …
 *     … ┼ payloadChecksum, 4 ┼ headerChecksum, 2 ┼ key ┼ value or block ┼ zeros to 8 ┤
 *   tag ├ 1 ┼ 0 ┼ wide ┼ form, 2 bits ┼ bytes of the index, 3 bits ┤
 */
const MARK = 0x80;
const MARK_BITS = 0xc0;
export const WIDE = 0x20;
export const INDEX_BITS = 7;
export const MAX_SHORT_HEADER_BYTES = 22;
export const SMALLEST_SHORT_BYTES = 16;

/** Puts and deletes have the numbers of their kinds. */
export const Form = { dictionary: 0, put: 1, delete: 2, compressed: 3 } as const;

/** Whether a record with this first byte is a short one. */
export function isShort(tag: number | undefined): boolean {
  return ((tag ?? 0) & MARK_BITS) === MARK;
}

export function formOf(tag: number): number {
  return (tag >> 3) & 3;
}

export function shortHeaderBytes(tag: number): number {
  const sizeBytes = formOf(tag) !== Form.compressed ? 0 : tag & WIDE ? 3 : 1;
  return (tag & WIDE ? 6 : 4) + sizeBytes + (tag & INDEX_BITS) + 6;
}

/** Returns the low half of the CRC-32 of a header without its last two bytes. */
export function shortHeaderChecksum(bytes: Uint8Array, offset: number, end: number): number {
  return crc32Between(bytes, offset, end - 2) & 0xffff;
}

export interface ShortFields {
  readonly key: Uint8Array;
  readonly valueLength: number;
  readonly payloadChecksum: number;
  readonly index: number;
}

/** Writes a record with `content` behind its key, and returns its end. */
export function writeShortRecord(
  target: Uint8Array,
  offset: number,
  form: number,
  { key, valueLength, payloadChecksum, index }: ShortFields,
  content: Uint8Array,
): number {
  let tag = MARK | (form << 3);
  for (let rest = index; rest >= 1; rest /= 256) tag++;
  const isCompressed = form === Form.compressed;
  const isLong = isCompressed && shortHeaderBytes(tag) + key.length + content.length > 255 * 8;
  const isWide = key.length > 255 || valueLength > 65_535 || isLong;
  if (isWide) tag |= WIDE;
  const keyStart = offset + shortHeaderBytes(tag);
  const bytes = (keyStart - offset + key.length + content.length + 7) & ~7;
  let at = put(target, offset, tag, 1);
  at = put(target, at, key.length, isWide ? 2 : 1);
  at = put(target, at, valueLength, isWide ? 3 : 2);
  if (isCompressed) at = put(target, at, bytes / 8, isWide ? 3 : 1);
  at = put(target, at, index, tag & INDEX_BITS);
  at = put(target, at, payloadChecksum, 4);
  put(target, at, shortHeaderChecksum(target, offset, keyStart), 2);
  target.set(key, keyStart);
  target.set(content, keyStart + key.length);
  target.fill(0, keyStart + key.length + content.length, offset + bytes);
  return offset + bytes;
}

function put(target: Uint8Array, at: number, value: number, bytes: number): number {
  for (let byte = 0, rest = value; byte < bytes; byte++, rest = Math.floor(rest / 256)) {
    target[at + byte] = rest % 256;
  }
  return at + bytes;
}
