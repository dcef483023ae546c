/**
 * Encodes tuples as text whose UTF-8 bytes sort as the values do. Each part ends with a space,
 * which sorts before all that a part can contain. `FORMAT.md` of `@dle/protocol` describes the
 * format.
 */
import { DleError } from '@dle/common';
import type { KeyPart } from './types.js';

/** The characters up to `!` are written as `!` and the character that is this much higher. */
const ESCAPE_SHIFT = 0x3f;
const ESCAPED = /[\0-!]/g;
/** A number of digits from this one on is written as this digit and three more. */
const LONG = 9;
const MAX_DIGITS = 999;
const FIRST_ISO_TIME: number = Date.parse('0000-01-01T00:00:00.000Z');
const LAST_ISO_TIME: number = Date.parse('9999-12-31T23:59:59.999Z');

/** No other part contains this text. */
export const NULL_PART = '!null ';

/** Returns undefined if `value` is no `KeyPart`. */
export function encodePart(value: unknown): string | undefined {
  switch (typeof value) {
    case 'string':
      return value.isWellFormed() ? `'${value.replace(ESCAPED, escaped)} ` : undefined;
    case 'number':
      return Number.isNaN(value) ? undefined : `${encodeNumber(value)} `;
    case 'bigint':
      return `${value}`.length > MAX_DIGITS ? undefined : `${encodeNumber(value)}$ `;
    case 'boolean':
      return `#${value} `;
    default:
      if (value === null) return NULL_PART;
      return isDate(value) ? encodeTime(value.getTime()) : undefined;
  }
}

/** `what` names the values in the error. @throws DleError `DLE_INVALID_ARGUMENT` */
export function encodeTuple(values: readonly unknown[], what: string): string {
  let text = '';
  for (let at = 0; at < values.length; at++)
    text += encodePart(values[at]) ?? refuse(values[at], what);
  return text;
}

export function refuse(value: unknown, what: string): never {
  const given =
    typeof value === 'object' || typeof value === 'string' ? `this ${typeof value}` : String(value);
  const message = `${what} must be a well-formed string, a number, a bigint, a boolean, a valid Date or null, and not ${given}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the bounds of all parts that have the type of the encoded `part`. */
export function typeBoundsOf(part: string): [first: string, end: string] {
  const code = part.charCodeAt(0);
  const isNumber = part >= '-' && part < ';';
  return isNumber ? ['-', ';'] : [part[0]!, String.fromCharCode(code + 1)];
}

/** `text` must come from `encodeTuple`. */
export function decodeTuple(text: string): KeyPart[] {
  return text.split(' ').slice(0, -1).map(decodePart);
}

function decodePart(part: string): KeyPart {
  const rest = part.slice(1);
  switch (part[0]) {
    case "'":
      return rest.replace(/!(.)/g, (_, one) =>
        String.fromCharCode(one.charCodeAt(0) - ESCAPE_SHIFT),
      );
    case '!':
      return null;
    case '#':
      return rest === 'true';
    case '@':
      return new Date(/^\d/.test(rest) ? rest : Number(decimalOf(rest.slice(1))));
    default:
      return part.endsWith('$') ? BigInt(decimalOf(part.slice(0, -1))) : Number(decimalOf(part));
  }
}

function escaped(character: string): string {
  return `!${String.fromCharCode(character.charCodeAt(0) + ESCAPE_SHIFT)}`;
}

/** Also recognizes the dates of another realm, such as that of a test runner. */
function isDate(value: unknown): value is Date {
  return value instanceof Date || Object.prototype.toString.call(value) === '[object Date]';
}

function encodeTime(time: number): string | undefined {
  if (Number.isNaN(time)) return undefined;
  if (time < FIRST_ISO_TIME) return `@!${encodeNumber(time)} `;
  return time > LAST_ISO_TIME ? `@~${encodeNumber(time)} ` : `@${new Date(time).toISOString()} `;
}

/** The number of digits before the point comes first. A negative number has each digit inverted. */
function encodeNumber(value: number | bigint): string {
  if (value === Number.POSITIVE_INFINITY) return ':*';
  if (value === Number.NEGATIVE_INFINITY) return '-*';
  if (value < 0) return `-${inverted(encodeNumber(-value))}~`;
  const digits = digitsOf(value);
  const point = digits.indexOf('.');
  const count = point < 0 ? digits.length : point;
  return count < LONG ? `${count}:${digits}` : `${LONG}${`${count}`.padStart(3, '0')}:${digits}`;
}

/** Returns a number that is not negative without an exponent. */
function digitsOf(value: number | bigint): string {
  if (value > Number.MAX_SAFE_INTEGER) return `${BigInt(value)}`;
  const text = `${value}`;
  if (!text.includes('e')) return text;
  const [digits, exponent] = text.split('e-') as [string, string];
  return `0.${'0'.repeat(Number(exponent) - 1)}${digits.replace('.', '')}`;
}

function decimalOf(part: string): string {
  if (part.endsWith('*')) return part === '-*' ? '-Infinity' : 'Infinity';
  const digits = part.slice(part.indexOf(':') + 1);
  return part.startsWith('-') ? `-${inverted(digits.slice(0, -1))}` : digits;
}

function inverted(text: string): string {
  return text.replace(/\d/g, (digit) => `${9 - Number(digit)}`);
}
