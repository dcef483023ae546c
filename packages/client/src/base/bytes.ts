import { StoredBytes } from '@dle/common';
import { bytesOf, transientBytesOf } from '@dle/common/internal';
import { checkKeyLength } from '@dle/protocol/internal';

/**
 * Bytes, or a string, which is encoded as UTF-8. Do not change the bytes before the call has
 * settled.
 */
export type Bytes = Uint8Array | string;

/**
 * Returns the bytes of a key, and checks their length.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`
 */
export function keyOf(key: Bytes, name: string = 'key'): Uint8Array {
  const bytes = bytesOf(key, name);
  checkKeyLength(bytes.length);
  return bytes;
}

/** Like `keyOf`, for a key that is only copied into a request and not kept. */
export function transientKeyOf(key: Bytes, name: string = 'key'): Uint8Array {
  return keyOf(transientBytesOf(key, name));
}

/**
 * Copies a value out of an answer that several values share. The copy does not keep the answer in
 * memory, and transferring it to another thread does not detach the other values.
 */
export function copyBytes(value: Uint8Array): StoredBytes {
  return new StoredBytes(value);
}
