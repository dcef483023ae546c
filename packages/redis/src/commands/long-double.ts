/**
 * The sum of two decimal numbers as Redis computes it on x86: in floating-point numbers with a
 * mantissa of 64 bits, printed with at most 17 decimals. The numbers of JavaScript have only 53, so
 * their sums differ in the last digits.
 */

/** The value `numerator / 2 ** shift`, with a numerator of at most 64 bits. */
interface Float {
  readonly numerator: bigint;
  readonly shift: number;
}

const MANTISSA_BITS = 64;
/** The smallest difference between two floats is 2 ** -16445. */
const MAX_SHIFT = 16_445;
/** Larger numbers are infinite. */
const MAX_BITS = 16_384;
/** Redis refuses a longer text as not a number. */
const MAX_TEXT = 5_119;
/** Numbers with larger exponents are infinite or zero, whatever their digits. */
const MAX_EXPONENT = 20_000;
const DECIMALS = 17;

const DECIMAL = /^([+-]?)([0-9]*)\.?([0-9]*)(?:e([+-]?[0-9]+))?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;

/** Adds two decimal numbers. Returns undefined if one of the texts is not a number. */
export function addDecimals(a: string, b: string): string | 'infinite' | undefined {
  const isInfinite = INFINITE.test(a) || INFINITE.test(b);
  const left = INFINITE.test(a) ? ZERO : parse(a);
  const right = INFINITE.test(b) ? ZERO : parse(b);
  if (left === undefined || right === undefined) return undefined;
  if (isInfinite) return 'infinite';
  const shift = Math.max(left.shift, right.shift);
  const sum = round(scaled(left, shift) + scaled(right, shift), 1n, shift);
  return sum === undefined ? 'infinite' : print(sum);
}

const ZERO: Float = { numerator: 0n, shift: 0 };

/** Returns undefined if the text is not a number, or the number is too large or too small. */
function parse(text: string): Float | undefined {
  const match = text.length > MAX_TEXT ? null : DECIMAL.exec(text);
  const digits = `${match?.[2] ?? ''}${match?.[3] ?? ''}`;
  if (match === null || digits === '') return undefined;
  const magnitude = BigInt(digits);
  if (magnitude === 0n) return ZERO;
  const exponent = Number(match[4] ?? 0) - match[3]!.length;
  if (Math.abs(exponent) > MAX_EXPONENT) return undefined;
  const numerator = match[1] === '-' ? -magnitude : magnitude;
  const power = 10n ** BigInt(Math.abs(exponent));
  const float = exponent < 0 ? round(numerator, power, 0) : round(numerator * power, 1n, 0);
  return float?.numerator === 0n ? undefined : float;
}

/** Rounds `numerator / denominator / 2 ** shift`. Returns undefined if it is infinite. */
function round(numerator: bigint, denominator: bigint, shift: number): Float | undefined {
  if (numerator === 0n) return ZERO;
  const magnitude = numerator < 0n ? -numerator : numerator;
  const bits = bitsOf(magnitude) - bitsOf(denominator);
  let up = Math.min(MANTISSA_BITS - bits, MAX_SHIFT - shift);
  if (bitsOf(quotient(magnitude, denominator, up)) > MANTISSA_BITS) up--;
  const rounded = quotient(magnitude, denominator, up);
  if (bitsOf(rounded) - up - shift > MAX_BITS) return undefined;
  return { numerator: numerator < 0n ? -rounded : rounded, shift: up + shift };
}

/** Returns `numerator * 2 ** up / denominator`, rounded to the nearest integer, half to even. */
function quotient(numerator: bigint, denominator: bigint, up: number): bigint {
  const dividend = up > 0 ? numerator << BigInt(up) : numerator;
  const divisor = up < 0 ? denominator << BigInt(-up) : denominator;
  const result = dividend / divisor;
  const rest = 2n * (dividend % divisor);
  const isUp = rest > divisor || (rest === divisor && result % 2n === 1n);
  return isUp ? result + 1n : result;
}

function bitsOf(value: bigint): number {
  return value === 0n ? 0 : value.toString(2).length;
}

/** Returns `float * 2 ** to` as an integer. `to` must be at least the `shift` of the float. */
function scaled({ numerator, shift }: Float, to: number): bigint {
  return numerator << BigInt(to - shift);
}

function print({ numerator, shift }: Float): string {
  const magnitude = numerator < 0n ? -numerator : numerator;
  const units = quotient(magnitude * 10n ** BigInt(DECIMALS), 1n, -shift);
  const digits = units.toString().padStart(DECIMALS + 1, '0');
  const decimals = digits.slice(-DECIMALS).replace(/0+$/, '');
  const sign = numerator < 0n && units !== 0n ? '-' : '';
  return `${sign}${digits.slice(0, -DECIMALS)}${decimals === '' ? '' : `.${decimals}`}`;
}
