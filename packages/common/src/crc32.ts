import { crc32 as zlibCrc32 } from 'node:zlib';

/**
 * From this size on, `zlib.crc32` is faster than the loop below. For less data, the fixed cost of
 * a subarray and of the native call (about 200 ns) is higher.
 */
const NATIVE_FROM_BYTES = 256;

type Crc32Between = (bytes: Uint8Array, start: number, end: number, seed: number) => number;

let nativeCrc32: Crc32Between = (bytes, start, end, seed) =>
  zlibCrc32(end - start === bytes.length ? bytes : bytes.subarray(start, end), seed);

/** Replaces zlib in this thread by a function that gives the same results sooner. */
export function useFasterCrc32(faster: Crc32Between): void {
  nativeCrc32 = faster;
}

const POLYNOMIAL = 0xedb88320;

/** Eight tables of 256 words, for slicing-by-8 (Kounavis and Berry, 2005). */
const TABLES = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte++) {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  TABLES[byte] = crc;
}
for (let at = 256; at < TABLES.length; at++) {
  const before = TABLES[at - 256]!;
  TABLES[at] = (before >>> 8) ^ TABLES[before & 0xff]!;
}

/**
 * Returns the CRC-32 (IEEE 802.3, reflected) of `bytes` as an unsigned 32-bit number. `seed` is the
 * checksum of the preceding bytes.
 */
export function crc32(bytes: Uint8Array, seed: number = 0): number {
  return crc32Between(bytes, 0, bytes.length, seed);
}

/**
 * Does the same for the bytes from `start` to `end`, which must exist. The package `crc-32` needs a
 * subarray for that. With it, `getSync` of 100-byte values without the addon takes 5 to 16 % more
 * CPU time than with this loop.
 */
export function crc32Between(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  if (end - start >= NATIVE_FROM_BYTES) return nativeCrc32(bytes, start, end, seed);
  let crc = ~seed;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    crc =
      TABLES[7 * 256 + ((crc ^ bytes[at]!) & 0xff)]! ^
      TABLES[6 * 256 + (((crc >>> 8) ^ bytes[at + 1]!) & 0xff)]! ^
      TABLES[5 * 256 + (((crc >>> 16) ^ bytes[at + 2]!) & 0xff)]! ^
      TABLES[4 * 256 + ((crc >>> 24) ^ bytes[at + 3]!)]! ^
      TABLES[3 * 256 + bytes[at + 4]!]! ^
      TABLES[2 * 256 + bytes[at + 5]!]! ^
      TABLES[256 + bytes[at + 6]!]! ^
      TABLES[bytes[at + 7]!]!;
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ TABLES[(crc ^ bytes[at]!) & 0xff]!;
  return ~crc >>> 0;
}
