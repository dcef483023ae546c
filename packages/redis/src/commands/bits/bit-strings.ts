import { refusal } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { type Content, MAX_STRING_BYTES } from '../../strings/content.js';

/*
 * Helpers that treat a string as bits. Bit 0 is the highest bit of the first byte, and bits past
 * the end are 0.
 */

const BAD_OFFSET = refusal('bit offset is not an integer or out of range');

/** The work of looking at a byte. See `Keyspace.spend`. */
export const BYTE_WORK = 4;
const MAX_BITS = 8 * MAX_STRING_BYTES;

const ONE_BYTE = new Uint8Array(1);

/** Reads an offset in units of `width` bits, and returns it in bits. @throws Refusal */
export function offsetIn(word: Uint8Array, width = 1): number {
  const offset = parseInteger(word) * width;
  if (offset >= 0 && offset < MAX_BITS) return offset;
  throw BAD_OFFSET;
}

/** Returns the index of the byte that contains the bit at `offset`. */
export function byteOf(offset: number): number {
  return Math.floor(offset / 8);
}

export function bitAt(content: Content, offset: number): number {
  return (content.byteAt(byteOf(offset)) >> (7 - (offset & 7))) & 1;
}

export function putBit(content: Content, offset: number, bit: number): void {
  const byte = content.byteAt(byteOf(offset));
  const mask = 128 >> (offset & 7);
  ONE_BYTE[0] = bit === 1 ? byte | mask : byte & ~mask;
  if (ONE_BYTE[0] !== byte) content.write(byteOf(offset), ONE_BYTE);
}
