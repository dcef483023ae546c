import { crc32, DleError, MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import type { ByteReader } from './byte-reader.js';

/** Returns the CRC-32 of key ‖ value, which the record stores as its payload checksum. */
export function payloadChecksum(key: Uint8Array, value: Uint8Array): number {
  return crc32(value, crc32(key));
}

/** @throws DleError `DLE_CORRUPT` */
export function checkChecksum(expected: number, actual: number): void {
  if (expected === actual) return;
  const message =
    'key or value was damaged on its way to the node: its checksum does not match; nothing was ' +
    'stored';
  throw new DleError('DLE_CORRUPT', message);
}

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function checkKeyLength(length: number): void {
  if (length > MAX_KEY_BYTES) {
    const message = `the key has ${length} bytes; the limit is ${MAX_KEY_BYTES}`;
    throw new DleError('DLE_KEY_TOO_LARGE', message);
  }
}

/** @throws DleError `DLE_KEY_TOO_LARGE` */
export function readKey(reader: ByteReader): Uint8Array {
  const key = reader.key();
  checkKeyLength(key.length);
  return key;
}

/** @throws DleError `DLE_VALUE_TOO_LARGE` */
export function checkValueLength(length: number): void {
  if (length > MAX_VALUE_BYTES) {
    const message = `the value has ${length} bytes; the limit is ${MAX_VALUE_BYTES}`;
    throw new DleError('DLE_VALUE_TOO_LARGE', message);
  }
}
