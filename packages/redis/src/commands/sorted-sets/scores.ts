import { latin1 } from '@dle/common/internal';
import { printDouble } from '../../protocol/doubles.js';
import { parseSmallInteger } from '../../protocol/integers.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';

/* Scores as text. Redis reads them with `strtod` of C, and prints the fewest digits that suffice. */

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^[+-]?0x([\da-f]+(?:\.[\da-f]*)?|\.[\da-f]+)(?:p([+-]?\d+))?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
/** Only this many hexadecimal digits are needed to round to a double. */
const HEX_DIGITS = 32;

/**
 * Parses a score. Returns NaN if the word is not a number, or is too large or too small for a
 * double.
 */
export function parseScore(word: Uint8Array): number {
  const small = parseSmallInteger(word);
  if (!Number.isNaN(small)) return small;
  const text = latin1(word);
  const score = parseDouble(text);
  if (score !== 0 && Number.isFinite(score)) return score;
  const digits = (DECIMAL.exec(text) ?? HEXADECIMAL.exec(text))?.[1] ?? '';
  return /[^0.]/.test(digits) ? Number.NaN : score;
}

/**
 * Reads a bound of a score range, or returns NaN. Redis is lenient here: it skips leading spaces,
 * stops at a zero byte, takes an empty word for 0, and rounds to 0 or infinity.
 */
export function parseScoreBound(word: Uint8Array): number {
  const small = parseSmallInteger(word);
  return Number.isNaN(small) ? parseLeniently(latin1(word)) : small;
}

/** Does the same as `parseScoreBound` for a string. */
export function parseLeniently(word: string): number {
  if (DECIMAL.test(word)) return Number(word);
  const text = word.split('\0', 1)[0]!;
  return text === '' ? 0 : parseDouble(text.replace(/^[ \t-\r]+/, ''));
}

function parseDouble(text: string): number {
  if (DECIMAL.test(text)) return Number(text);
  const sign = text.startsWith('-') ? -1 : 1;
  if (INFINITE.test(text)) return sign * Number.POSITIVE_INFINITY;
  const match = HEXADECIMAL.exec(text);
  return match === null ? Number.NaN : sign * hexadecimalValue(match[1]!, Number(match[2] ?? 0));
}

function hexadecimalValue(mantissa: string, exponent: number): number {
  const [whole, fraction = ''] = mantissa.split('.');
  const digits = `${whole}${fraction}`.replace(/^0+/, '');
  if (digits === '') return 0;
  const dropped = digits.slice(HEX_DIGITS);
  // One sticky digit replaces the dropped ones, because they decide how a tie is rounded.
  const kept = BigInt(`0x${digits.slice(0, HEX_DIGITS)}${/[^0]/.test(dropped) ? 1 : 0}`);
  const power = exponent + 4 * (dropped.length - fraction.length - 1);
  // The power is split in two, because it may be out of range although the product is not.
  return Number(kept) * 2 ** Math.ceil(power / 2) * 2 ** Math.floor(power / 2);
}

export function giveScore(to: Receiver, score: number): Replied {
  return to.double(printDouble(score));
}
