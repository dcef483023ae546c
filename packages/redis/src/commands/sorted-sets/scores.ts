import { latin1 } from '@dle/common/internal';
import type { Protocol } from '../../backend.js';
import { parseSmallInteger } from '../../protocol/integers.js';
import { bulkText } from '../../protocol/reply-list.js';

/* Scores as text. Redis reads them with `strtod` of C, and prints the fewest digits that suffice. */

/** Redis prints all digits of an integer up to here. */
const MAX_PLAIN_INTEGER = 2 ** 62;

const DECIMAL = /^[+-]?(\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^[+-]?0x([\da-f]+(?:\.[\da-f]*)?|\.[\da-f]+)(?:p([+-]?\d+))?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
/** More hexadecimal digits than these cannot change a double. */
const HEX_DIGITS = 32;

/** Returns NaN if the word is no number, or is too large or too small for a double. */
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
 * Reads an end of a range, or returns NaN. Redis is lenient here: it skips spaces in front, stops
 * at a zero byte, takes an empty word for 0, and rounds to 0 or infinity.
 */
export function parseScoreBound(word: Uint8Array): number {
  const small = parseSmallInteger(word);
  return Number.isNaN(small) ? parseLeniently(latin1(word)) : small;
}

/** Does the same for a text. */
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
  // One more digit stands for the dropped ones, because they decide a tie.
  const kept = BigInt(`0x${digits.slice(0, HEX_DIGITS)}${/[^0]/.test(dropped) ? 1 : 0}`);
  const power = exponent + 4 * (dropped.length - fraction.length - 1);
  // Two factors, since the power alone may be out of range where the product is not.
  return Number(kept) * 2 ** Math.ceil(power / 2) * 2 ** Math.floor(power / 2);
}

export function printScore(score: number): string {
  if (Number.isSafeInteger(score)) return Object.is(score, -0) ? '-0' : `${score}`;
  if (score < 0) return `-${printScore(-score)}`;
  if (score === Number.POSITIVE_INFINITY) return 'inf';
  if (score <= MAX_PLAIN_INTEGER && Number.isInteger(score)) return `${BigInt(score)}`;
  const scientific = shortest(score);
  const mark = scientific.indexOf('e');
  const exponent = Number(scientific.slice(mark + 1));
  const digits = scientific[0] + scientific.slice(2, Math.max(mark, 2));
  // The zeros behind the digits or, if negative, the places behind the point.
  const zeros = exponent + 1 - digits.length;
  if (zeros > 7 || (zeros < -6 && Math.abs(exponent) > 3)) return scientific;
  return exponent < 0 ? `0.${'0'.repeat(-exponent - 1)}${digits}` : withPoint(digits, exponent + 1);
}

function shortest(score: number): string {
  const text = score.toExponential();
  if (text.length < 18 || !Number.isInteger(score * 2 ** 18)) return text;
  // Between two that are equally near, JavaScript takes the even one, and Redis the greater one.
  const roundedUp = score.toExponential(text.indexOf('e') - 2);
  return Number(roundedUp) === score ? roundedUp : text;
}

function withPoint(digits: string, inFront: number): string {
  if (digits.length <= inFront) return digits.padEnd(inFront, '0');
  return `${digits.slice(0, inFront)}.${digits.slice(inFront)}`;
}

/** Returns the encoding of a score in a reply. */
export function scoreText(score: number, protocol: Protocol): string {
  return protocol === 2 ? bulkText(printScore(score)) : `,${printScore(score)}\r\n`;
}
