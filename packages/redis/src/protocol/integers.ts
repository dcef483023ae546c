import { latin1 } from '@dle/common/internal';

const MINUS = 45;
const ZERO = 48;
const NINE = 57;
/** An integer with up to this many digits is a safe integer, and so is the sum of two of them. */
const SAFE_DIGITS = 15;
/** The longest text of an integer of 64 bits: a sign and 19 digits. */
const MAX_LENGTH = 20;

const MIN_INT64 = -(2n ** 63n);
const MAX_INT64 = 2n ** 63n - 1n;

/**
 * Reads an integer of at most 15 digits, as Redis writes it: no sign `+`, no zeros in front, no
 * spaces. Returns NaN for anything else.
 */
export function parseSmallInteger(text: Uint8Array): number {
  const length = text.length;
  if (length === 0) return Number.NaN;
  const first = text[0]!;
  const isNegative = first === MINUS;
  let at = isNegative ? 1 : 0;
  if (length - at > SAFE_DIGITS || length === at) return Number.NaN;
  if (text[at] === ZERO) return length === 1 ? 0 : Number.NaN;
  let value = 0;
  for (; at < length; at++) {
    const digit = text[at]!;
    if (digit < ZERO || digit > NINE) return Number.NaN;
    value = value * 10 + (digit - ZERO);
  }
  return isNegative ? -value : value;
}

/** The same as `parseSmallInteger`, for a string. */
export function smallIntegerOf(digits: string): number {
  const value = digits.length > SAFE_DIGITS ? Number.NaN : Number(digits);
  return Number.isInteger(value) && `${value}` === digits ? value : Number.NaN;
}

/** Reads an integer of 64 bits, as Redis writes it. Returns undefined for anything else. */
export function parseInt64(text: Uint8Array): bigint | undefined {
  return text.length > MAX_LENGTH ? undefined : int64Of(latin1(text));
}

/** The same as `parseInt64`, for a string. */
export function int64Of(digits: string): bigint | undefined {
  if (digits.length > MAX_LENGTH || !/^(?:0|-?[1-9][0-9]*)$/.test(digits)) return undefined;
  const value = BigInt(digits);
  return isInt64(value) ? value : undefined;
}

export function isInt64(value: bigint): boolean {
  return value >= MIN_INT64 && value <= MAX_INT64;
}

/**
 * Reads an integer of 64 bits as a number. Beyond 2^53 it is rounded. Returns NaN if it is not an
 * integer, or too large.
 */
export function parseInteger(text: Uint8Array): number {
  const small = parseSmallInteger(text);
  return Number.isNaN(small) ? Number(parseInt64(text) ?? Number.NaN) : small;
}
