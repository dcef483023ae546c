import { allocate, touch, work } from './budget.js';
import type { Value } from './values.js';

const DECIMAL = /[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?/iy;
const HEXADECIMAL = /([-+]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([-+]?\d+))?/iy;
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
  DECIMAL.lastIndex = start;
  if (DECIMAL.test(text)) {
    const end = DECIMAL.lastIndex;
    work((end - start) * 4);
    HEXADECIMAL.lastIndex = start;
    const parts = (text.charCodeAt(end) | 32) === 120 ? HEXADECIMAL.exec(text) : null;
    if (parts === null) return [Number(text.slice(start, end)), end];
    work(parts[0].length * 8);
    const [, sign, whole, fraction = '', exponent = '0'] = parts;
    const digits = Number.parseInt(`${sign}0${whole}${fraction}`, 16);
    return [digits * 2 ** (Number(exponent) - fraction.length * 4), HEXADECIMAL.lastIndex];
  }
  NOT_FINITE.lastIndex = start;
  const parts = NOT_FINITE.exec(text);
  if (parts === null) return undefined;
  const value = parts[2] === undefined ? Number.NaN : Number.POSITIVE_INFINITY;
  return [parts[1] === '-' ? -value : value, NOT_FINITE.lastIndex];
}

export function skipSpace(text: string, start: number): number {
  let at = start;
  while (at < text.length && isSpace(text.charCodeAt(at))) at++;
  work((at - start) * 4);
  return at;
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

/** The cast to a 64-bit integer on x86: what does not fit becomes the smallest one. */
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

/** Whether `value` is exactly between two numbers with so many decimals. */
function isHalfway(value: number, decimals: number): boolean {
  if (decimals >= 0) return (value * 2 ** (decimals + 1)) % 2 === 1;
  const unit = 10n ** BigInt(-decimals);
  return Number.isInteger(value) && (BigInt(value) % unit) * 2n === unit;
}

/** C rounds a tie to the even digit, JavaScript rounds it up. Drops the last 5 if they differ. */
function evenBelow(digits: string): string | undefined {
  const shorter = digits.slice(0, digits.at(-2) === '.' ? -2 : -1);
  return Number(shorter.at(-1)) % 2 === 0 ? shorter : undefined;
}
