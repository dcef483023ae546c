import { MAX_VALUE_BYTES } from '@dle/common';
import { TOO_LONG } from '../../protocol/errors.js';
import { parseInteger } from '../../protocol/integers.js';
import { errorMessage } from '../../protocol/replies.js';
import { Refusal } from '../access.js';

/* A string as bits. Bit 0 is the highest bit of the first byte. Bits behind the end are 0. */

const BAD_OFFSET = new Refusal(errorMessage('ERR bit offset is not an integer or out of range'));
const TOO_MANY_BITS = new Refusal(TOO_LONG);

/** The work of looking at a byte. See `Keyspace.spend`. */
export const BYTE_WORK = 4;
/** The bits of the longest string of Redis. Offsets below it can be read. */
const MAX_BITS = 2 ** 32;

/** Reads an offset that counts fields of `width` bits. @throws Refusal */
export function offsetIn(word: Uint8Array, width = 1): number {
  const offset = parseInteger(word) * width;
  if (offset >= 0 && offset < MAX_BITS) return offset;
  throw BAD_OFFSET;
}

export function bitAt(value: Uint8Array, offset: number): number {
  return ((value[Math.floor(offset / 8)] ?? 0) >> (7 - (offset % 8))) & 1;
}

export function putBit(value: Uint8Array, offset: number, bit: number): void {
  const mask = 128 >> (offset % 8);
  if (bit === 1) value[offset >> 3]! |= mask;
  else value[offset >> 3]! &= ~mask;
}

/** Returns a copy with room for at least `bits`. @throws Refusal if no value can be so long */
export function copyWithRoom(value: Uint8Array, bits: number): Uint8Array {
  const length = Math.max(value.length, Math.ceil(bits / 8));
  if (length > MAX_VALUE_BYTES) throw TOO_MANY_BITS;
  const copy = Buffer.allocUnsafe(length).fill(0, value.length);
  copy.set(value);
  return copy;
}
