import { crc32 as zlibCrc32 } from 'node:zlib';
import library from 'crc-32';

/**
 * From this size on, `zlib.crc32` is faster than the package `crc-32`. For less data, the fixed
 * cost of a subarray and of the native call (about 200 ns) is higher.
 */
const ZLIB_FROM_BYTES = 256;
/** The addon of the store needs no subarray, so its call pays off sooner. */
const ADDON_FROM_BYTES = 48;

type Crc32Between = (bytes: Uint8Array, start: number, end: number, seed: number) => number;

let addonCrc32: Crc32Between | undefined;
let addonBeatsZlib = false;

/** Lets this thread use the function of an addon wherever it gives the same results sooner. */
export function useFasterCrc32(faster: Crc32Between, beatsZlib: boolean = true): void {
  addonCrc32 = faster;
  addonBeatsZlib = beatsZlib;
}

/**
 * Returns the CRC-32 (IEEE 802.3, reflected) of `bytes` as an unsigned 32-bit number. `seed` is the
 * checksum of the preceding bytes.
 */
export function crc32(bytes: Uint8Array, seed: number = 0): number {
  return crc32Between(bytes, 0, bytes.length, seed);
}

/** Does the same for the bytes from `start` to `end`, which must exist. */
export function crc32Between(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  const length = end - start;
  const isShort = length < ZLIB_FROM_BYTES;
  if (length >= ADDON_FROM_BYTES && addonCrc32 !== undefined && (isShort || addonBeatsZlib)) {
    return addonCrc32(bytes, start, end, seed);
  }
  const isWhole = length === bytes.length;
  if (isShort) return library.buf(isWhole ? bytes : copyOf(bytes, start, length), seed) >>> 0;
  return zlibCrc32(isWhole ? bytes : bytes.subarray(start, end), seed);
}

const SCRATCH = new Uint8Array(ZLIB_FROM_BYTES);
/** The views of the beginning of `SCRATCH`, by their length. */
const VIEWS = new Array<Uint8Array | undefined>(ZLIB_FROM_BYTES);

/**
 * Returns a copy that is valid until the next call. `crc-32` takes only whole arrays, and a
 * subarray would be an allocation for each record.
 */
function copyOf(bytes: Uint8Array, start: number, length: number): Uint8Array {
  for (let at = 0; at < length; at++) SCRATCH[at] = bytes[start + at]!;
  VIEWS[length] ??= SCRATCH.subarray(0, length);
  return VIEWS[length];
}
