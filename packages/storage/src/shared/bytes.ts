import { TextEncoder } from 'node:util';
import { StoredBytes } from '@dle/common';
import { bytesOf, checkWellFormed } from '@dle/common/internal';
import { MAX_STORE_KEY_BYTES } from './limits.js';
import type { BytesLike } from './types.js';

/**
 * Allocates `length` bytes that are not set to zero. Returns a plain `Uint8Array`, because `slice`
 * of a `Buffer` does not copy.
 */
export function allocate(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/** Up to this size, a loop is faster than creating a subarray. */
const FEW_BYTES = 48;

/** Copies the bytes of `from` between `start` and `end` to the offset `at` of `to`. */
export function copyRange(
  from: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  if (end - start > FEW_BYTES) {
    to.set(from.subarray(start, end), at);
    return;
  }
  const shift = at - start;
  for (let place = start; place < end; place++) to[place + shift] = from[place]!;
}

/** Copies `column` to the beginning of a larger array, and returns that. */
export function copyInto<Column extends Uint8Array | Uint32Array | Float64Array>(
  larger: Column,
  column: Column,
): Column {
  larger.set(column);
  return larger;
}

export function copyOf(bytes: Uint8Array): StoredBytes {
  return new StoredBytes(bytes);
}

/** As `bytesOf`, but always in separate memory, so that the caller may reuse its bytes. */
export function ownBytesOf(value: Uint8Array | string, name: string): Uint8Array {
  const bytes = bytesOf(value, name);
  // The encoder makes new bytes.
  return typeof value === 'string' ? bytes : copyOf(bytes);
}

const encoder = new TextEncoder();

/**
 * Encodes string keys for calls that need the bytes only until they return. It reuses one buffer,
 * which takes a fifth of the time of new memory for each key.
 */
export class KeyEncoder {
  readonly #bytes = allocate(MAX_STORE_KEY_BYTES);
  /** Subarrays of the buffer, by length. */
  readonly #heads: Uint8Array[] = [];

  /** Returns the encoded key, valid until the next call. Throws `DLE_INVALID_ARGUMENT`. */
  key(key: BytesLike): Uint8Array {
    if (typeof key !== 'string') return bytesOf(key, 'key');
    const { read, written } = encoder.encodeInto(key, this.#bytes);
    // The key is too long. Return all of it, so that the check of its length fails.
    if (read < key.length) return bytesOf(key, 'key');
    if (written > read) checkWellFormed(key, 'key');
    this.#heads[written] ??= this.#bytes.subarray(0, written);
    return this.#heads[written];
  }
}
