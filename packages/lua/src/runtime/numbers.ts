import { allocate, touch, work } from './budget.js';
import { byteSet, skip } from './text.js';
import type { Value } from './values.js';

const DIGITS = byteSet(/\d/);
const HEX_DIGITS = byteSet(/[\da-f]/i);
const ZEROS = byteSet(/0/);
const SPACES = byteSet(/[ \t-\r]/);
const HEX_START = /0x\.?[\da-f]/iy;
/**
 * The number of decimal digits that are parsed. Further ones matter only in whether they are all
 * zero.
 */
const DECIMAL_DIGITS_KEPT = 800;
const HEX_DIGITS_KEPT = 20;
const NOT_FINITE = /([-+]?)(?:(inf(?:inity)?)|nan)/iy;

export function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13);
}

export function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}

/** Reads the longest number at `start`, as `strtod` of C does. */
export function readNumber(text: string, start: number): [value: number, end: number] | undefined {
  work(150);
  const sign = text[start] === '-' ? -1 : 1;
  const unsigned = sign < 0 || text[start] === '+' ? start + 1 : start;
  HEX_START.lastIndex = unsigned;
  const isHex = text[unsigned] === '0' && HEX_START.test(text);
  const set = isHex ? HEX_DIGITS : DIGITS;
  const from = isHex ? unsigned + 2 : unsigned;
  const point = skip(text, from, set);
  const to = text[point] === '.' ? skip(text, point + 1, set) : point;
  if (point === from && to <= point + 1) return readNotFinite(text, start);
  const [exponent, end] = readExponent(text, to, isHex ? 'p' : 'e');
  if (!isHex && end - start < DECIMAL_DIGITS_KEPT) return [Number(text.slice(start, end)), end];
  const kept = isHex ? HEX_DIGITS_KEPT : DECIMAL_DIGITS_KEPT;
  const [digits, shift] = significant(text, from, point, to, kept);
  if (!isHex) return [sign * Number(`${digits}e${exponent + shift}`), end];
  return [sign * scale(Number.parseInt(digits, 16), exponent + shift * 4), end];
}

function readExponent(text: string, start: number, letter: string): [value: number, end: number] {
  if (text[start]?.toLowerCase() !== letter) return [0, start];
  const from = text[start + 1] === '-' || text[start + 1] === '+' ? start + 2 : start + 1;
  const end = skip(text, from, DIGITS);
  if (end === from) return [0, start];
  const first = skip(text, from, ZEROS);
  const size = Number(text.slice(first, Math.min(end, first + 12)));
  return [text[start + 1] === '-' ? -size : size, end];
}

/**
 * Shortens a long run of digits to an integer that rounds in the same way. `shift` is the number of
 * places by which it must be scaled up.
 */
function significant(
  text: string,
  from: number,
  point: number,
  to: number,
  kept: number,
): [digits: string, shift: number] {
  work(kept * 10);
  const afterZeros = (start: number) => {
    const at = skip(text, start, ZEROS);
    return at === point && to > point ? skip(text, point + 1, ZEROS) : at;
  };
  const first = afterZeros(from);
  const last = Math.min(first + kept, to);
  const digits = `0${text.slice(first, last).replace('.', '')}${afterZeros(last) < to ? 1 : 0}`;
  return [digits, (last > point ? point + 1 - last : point - last) - 1];
}

/** `ldexp` of C. */
export function scale(value: number, exponent: number): number {
  // In three parts, because 2 ** exponent alone may be out of range.
  const bounded = Math.max(-3_000, Math.min(exponent, 3_000));
  const third = Math.trunc(bounded / 3);
  return value * 2 ** third * 2 ** third * 2 ** (bounded - 2 * third);
}

function readNotFinite(text: string, start: number): [value: number, end: number] | undefined {
  NOT_FINITE.lastIndex = start;
  const parts = NOT_FINITE.exec(text);
  if (parts === null) return undefined;
  const value = parts[2] === undefined ? Number.NaN : Number.POSITIVE_INFINITY;
  return [parts[1] === '-' ? -value : value, NOT_FINITE.lastIndex];
}

function skipSpace(text: string, start: number): number {
  return skip(text, start, SPACES);
}

/** `strtoul` of C, if the text has nothing else. Its result has 64 bits and no sign. */
export function parseUnsigned(text: string, base: number): number | undefined {
  work(200);
  let at = skipSpace(text, 0);
  const isNegated = text[at] === '-';
  if (isNegated || text[at] === '+') at++;
  if (base === 16 && text.slice(at, at + 2).toLowerCase() === '0x') at += 2;
  const from = at;
  let value = 0n;
  for (; at < text.length; at++) {
    work(60);
    const digit = Number.parseInt(text[at]!, 36);
    if (!(digit < base)) break;
    if (value < 2n ** 64n) value = value * BigInt(base) + BigInt(digit);
  }
  const end = skipSpace(text, at);
  if (at === from || (end < text.length && text[end] !== '\0')) return undefined;
  return value >= 2n ** 64n ? 2 ** 64 : Number(isNegated ? BigInt.asUintN(64, -value) : value);
}

export function parseNumber(text: string): number | undefined {
  if (text.length > 0 && text.length <= 15) {
    let value = 0;
    let at = 0;
    for (; at < text.length && isDigit(text.charCodeAt(at)); at++) {
      value = value * 10 + (text.charCodeAt(at) - 48);
    }
    if (at === text.length) return value;
  }
  touch(text);
  const found = readNumber(text, skipSpace(text, 0));
  if (found === undefined) return undefined;
  const end = skipSpace(text, found[1]);
  return end === text.length || text.charCodeAt(end) === 0 ? found[0] : undefined;
}

/** Converts as arithmetic does. */
export function toNumber(value: Value): number | undefined {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? parseNumber(value) : undefined;
}

/** Converts as `..` does. */
export function toText(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? formatNumber(value) : undefined;
}

/**
 * Converts like a C cast to a 64-bit integer on x86: a value that does not fit becomes the smallest
 * integer.
 */
export function toInteger(value: number): number {
  return Math.abs(value) < 2 ** 63 ? Math.trunc(value) + 0 : -(2 ** 63);
}

export function isNegative(value: number): boolean {
  // The NaN of an invalid operation has its sign set on x86.
  return !(value >= 0) || Object.is(value, -0);
}

/** `%.14g` of C, or the same with another precision. */
export function formatNumber(value: number, precision = 14): string {
  allocate(48);
  const isShort = precision >= 14 && Math.abs(value) < 1e14;
  if (isShort && Number.isInteger(value) && !Object.is(value, -0)) return `${value}`;
  if (precision <= 15 && Math.abs(value) >= 1e-4 && Math.abs(value) < 10 ** precision) {
    // If the shortest text that round-trips has few enough digits, rounding to `precision` gives
    // the same text.
    work(150);
    const shortest = `${value}`;
    if (shortest.length <= precision) return shortest;
  }
  const sign = isNegative(value) ? '-' : '';
  if (Number.isFinite(value)) return sign + general(Math.abs(value), precision, false);
  return sign + (Number.isNaN(value) ? 'nan' : 'inf');
}

/** `%g` of a finite number without sign. */
export function general(value: number, precision: number, keepsZeros: boolean): string {
  const digits = Math.max(precision, 1);
  const scientific = exponential(value, digits - 1);
  const mark = scientific.indexOf('e');
  const exponent = Number(scientific.slice(mark + 1));
  const isPlain = exponent >= -4 && exponent < digits;
  let text = scientific.slice(0, mark);
  if (isPlain) {
    const all = text.replace('.', '');
    text =
      exponent < 0
        ? `0.${'0'.repeat(-exponent - 1)}${all}`
        : `${all.slice(0, exponent + 1)}.${all.slice(exponent + 1)}`;
  }
  if (!keepsZeros && text.includes('.')) text = text.replace(/\.?0*$/, '');
  return isPlain ? text : text + scientific.slice(mark);
}

/** `%e` of a finite number without sign. */
export function exponential(value: number, decimals: number): string {
  work(600 + decimals * 20);
  const longer = value.toExponential(decimals + 1);
  const mark = longer.indexOf('e');
  const isTie = longer[mark - 1] === '5' && isHalfway(value, decimals - +longer.slice(mark + 1));
  const even = isTie ? evenBelow(longer.slice(0, mark)) : undefined;
  const text = even === undefined ? value.toExponential(decimals) : even + longer.slice(mark);
  return text.at(-3) === 'e' ? `${text.slice(0, -1)}0${text.at(-1)}` : text;
}

/** `%f` of a finite number without sign. */
export function fixed(value: number, decimals: number): string {
  work(400 + decimals * 20);
  if (value >= 1e21) return `${BigInt(value)}${decimals > 0 ? '.' : ''}${'0'.repeat(decimals)}`;
  const even = isHalfway(value, decimals) ? evenBelow(value.toFixed(decimals + 1)) : undefined;
  return even ?? value.toFixed(decimals);
}

/** Whether `value` is exactly between two numbers that have `decimals` decimals. */
function isHalfway(value: number, decimals: number): boolean {
  if (decimals >= 0) return (value * 2 ** (decimals + 1)) % 2 === 1;
  const unit = 10n ** BigInt(-decimals);
  return Number.isInteger(value) && (BigInt(value) % unit) * 2n === unit;
}

/**
 * Rounds digits that end in an exact 5. C rounds a tie to the even digit, and JavaScript rounds it
 * up. Returns the result of C if the two differ, and otherwise undefined.
 */
function evenBelow(digits: string): string | undefined {
  const shorter = digits.slice(0, digits.at(-2) === '.' ? -2 : -1);
  return Number(shorter.at(-1)) % 2 === 0 ? shorter : undefined;
}
