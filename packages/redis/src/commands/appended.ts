import { MAX_VALUE_BYTES } from '@dle/common';

/** A value below this size is simply copied for each `APPEND`. */
const MIN_GROWING_BYTES = 4_096;

/**
 * The buffers that were allocated with room for appends, and how many of their bytes are in use.
 */
const used = new WeakMap<ArrayBufferLike, number>();

/**
 * Returns `value` followed by `added`. A long result gets a buffer with spare room, which later
 * appends fill, so repeated appends take amortized constant time per byte. The bytes of `value`
 * never change.
 */
export function appended(value: Uint8Array, added: Uint8Array): Uint8Array {
  const length = value.length + added.length;
  if (length < MIN_GROWING_BYTES) return Buffer.concat([value, added], length);
  let { buffer } = value;
  if (used.get(buffer) !== value.length || value.byteOffset > 0 || buffer.byteLength < length) {
    buffer = Buffer.allocUnsafeSlow(Math.min(2 * length, MAX_VALUE_BYTES)).buffer;
    new Uint8Array(buffer).set(value);
  }
  used.set(buffer, length);
  const whole = new Uint8Array(buffer, 0, length);
  whole.set(added, value.length);
  return whole;
}
