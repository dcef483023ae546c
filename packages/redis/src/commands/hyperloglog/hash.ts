/*
 * Redis hashes elements with MurmurHash64A. This file computes with 64-bit numbers as two 32-bit
 * halves.
 */

export const REGISTERS = 16_384;
const INDEX_BITS = 14;
/**
 * The bits of a hash that remain after the register index. A register's value is at most this plus
 * 1.
 */
export const RANK_BITS: number = 64 - INDEX_BITS;

const SEED = 0xadc8_3b19;
const FACTOR_HIGH = 0xc6a4_a793 | 0;
const FACTOR_LOW = 0x5bd1_e995;

/**
 * Hashes an element. Returns `index + REGISTERS * value`, where the register `index` must be raised
 * to `value`.
 */
export function placeOf(element: Uint8Array): number {
  const { length } = element;
  let high = productHigh(0, length);
  let low = Math.imul(length, FACTOR_LOW) ^ SEED;
  for (let at = 0; at < length; at += 8) {
    let wordHigh = wordAt(element, at + 4);
    let wordLow = wordAt(element, at);
    if (at + 8 <= length) {
      wordHigh = productHigh(wordHigh, wordLow);
      wordLow = Math.imul(wordLow, FACTOR_LOW) ^ (wordHigh >>> 15);
      wordHigh = productHigh(wordHigh, wordLow);
      wordLow = Math.imul(wordLow, FACTOR_LOW);
    }
    low ^= wordLow;
    high = productHigh(high ^ wordHigh, low);
    low = Math.imul(low, FACTOR_LOW);
  }
  low ^= high >>> 15;
  high = productHigh(high, low);
  low = Math.imul(low, FACTOR_LOW) ^ (high >>> 15);
  const rest = low >>> INDEX_BITS;
  const zeros = rest === 0 ? 32 - INDEX_BITS + trailingZeros(high) : trailingZeros(rest);
  return (low & (REGISTERS - 1)) + REGISTERS * (zeros + 1);
}

/** Reads up to four bytes as a little-endian number. */
function wordAt(bytes: Uint8Array, start: number): number {
  let word = 0;
  for (let at = Math.min(start + 4, bytes.length) - 1; at >= start; at--) {
    word = (word << 8) | bytes[at]!;
  }
  return word;
}

/** Returns the high 32 bits of the 64-bit product of a number and the Murmur factor. */
function productHigh(high: number, low: number): number {
  // Both products have at most 47 bits, so doubles hold them exactly.
  const lower = Math.floor(((low & 0xffff) * FACTOR_LOW) / 0x1_0000);
  const carry = Math.floor(((low >>> 16) * FACTOR_LOW + lower) / 0x1_0000);
  return (carry + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
}

function trailingZeros(word: number): number {
  return word === 0 ? 32 : 31 - Math.clz32(word & -word);
}
