import { StoredBytes } from '@dle/common';
import { bytesOf, pooledCopy, transientBytesOf } from '@dle/common/internal';
import { checkKeyLength, checkValueLength } from '@dle/protocol/internal';

/** Bytes, or a string, which is encoded as UTF-8. The caller may reuse the bytes after the call. */
export type Bytes = Uint8Array | string;

/**
 * Returns the bytes of a key in memory of their own, and checks their length.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`
 */
export function keyOf(key: Bytes, name: string = 'key'): Uint8Array {
  const bytes = bytesOf(key, name);
  checkKeyLength(bytes.length);
  return bytes === key ? copyBytes(bytes) : bytes;
}

/** Like `keyOf`, for a key that is only copied into a request and not kept. */
export function transientKeyOf(key: Bytes, name: string = 'key'): Uint8Array {
  const bytes = transientBytesOf(key, name);
  checkKeyLength(bytes.length);
  return bytes === key ? pooledCopy(bytes) : bytes;
}

/**
 * Returns the bytes that a value has now. Its request may be encoded later, when the caller has
 * reused them.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_VALUE_TOO_LARGE`
 */
export function transientValueOf(value: Bytes, name: string = 'value'): Uint8Array {
  const bytes = transientBytesOf(value, name);
  checkValueLength(bytes.length);
  return bytes === value ? pooledCopy(bytes) : bytes;
}

/**
 * Copies a value out of an answer that several values share. The copy does not keep the answer in
 * memory, and transferring it to another thread does not detach the other values.
 */
export function copyBytes(value: Uint8Array): StoredBytes {
  return new StoredBytes(value);
}
