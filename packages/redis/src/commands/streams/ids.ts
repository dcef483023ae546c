import { StoredBytes } from '@dle/common';
import { latin1, latin1Between } from '@dle/common/internal';
import { refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';

/**
 * The id of an entry: its milliseconds and its sequence number, each as eight bytes, big-endian.
 * So ids compare as strings, and only parts beyond 2^53 need a BigInt.
 */
export type Id = string;

export const ID_BYTES = 16;
export const PART_BYTES = 8;
export const MIN_ID: Id = '\0'.repeat(ID_BYTES);
export const MAX_ID: Id = '\xff'.repeat(ID_BYTES);

const MIN_PART = MIN_ID.slice(PART_BYTES);
const MAX_PART = MAX_ID.slice(PART_BYTES);
/** The maximum length of the text of an id. */
const MAX_TEXT = 127;
const SAFE_DIGITS = 15;
const PART = /^[\t-\r ]*\+?(\d+)$/;
const DASH = 45;
const ZERO = 48;

/** Room for the text of an id. It has the class of the bytes of a page, which keeps `part` fast. */
const printed = new StoredBytes(2 * SAFE_DIGITS + 1);

const INVALID_ID = refusal('Invalid stream ID specified as stream command argument');
const INVALID_START = refusal('invalid start ID for the interval');
const INVALID_END = refusal('invalid end ID for the interval');

/** Returns the first id of a millisecond. */
export function idAt(time: number): Id {
  return partOf(time) + MIN_PART;
}

/** Returns the id directly after `id`, or undefined for `MAX_ID`. */
export function nextId(id: Id): Id | undefined {
  return neighbour(id, 1, 255, MIN_ID);
}

export function printId(id: Id): string {
  return `${numberAt(id, 0)}-${numberAt(id, PART_BYTES)}`;
}

export function giveId(to: Receiver, id: Id): Replied {
  return to.text(printId(id));
}

/** Does the same as `giveId` for the id at `start`, without making a string. */
export function giveIdAt(to: Receiver, bytes: Uint8Array, start: number): Replied {
  const time = partAt(bytes, start);
  const sequence = partAt(bytes, start + PART_BYTES);
  if (Math.max(time, sequence) >= 10 ** SAFE_DIGITS) {
    return giveId(to, latin1Between(bytes, start, start + ID_BYTES));
  }
  const dash = printBefore(printed.length, sequence) - 1;
  printed[dash] = DASH;
  return to.part(printed, printBefore(dash, time), printed.length);
}

function partAt(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let at = start; at < start + PART_BYTES; at++) value = value * 256 + bytes[at]!;
  return value;
}

/** Puts the digits of `value` into `printed` in front of `end`, and returns where they begin. */
function printBefore(end: number, value: number): number {
  // The digits are made in two groups, because integers of 32 bits divide much faster.
  const high = (value / 1e8) | 0;
  let rest = (value - high * 1e8) | 0;
  let at = end;
  do {
    printed[--at] = ZERO + (rest % 10);
    rest = (rest / 10) | 0;
  } while (high > 0 ? at > end - 8 : rest > 0);
  return high > 0 ? printBefore(at, high) : at;
}

/** Reads `5-1`, or `5` for `5-0`. Returns undefined for anything else. */
export function parseId(word: Uint8Array, sequence: string = MIN_PART): Id | undefined {
  if (word.length > MAX_TEXT) return undefined;
  const text = latin1(word);
  const dash = text.indexOf('-');
  const time = parsePart(dash < 0 ? text : text.slice(0, dash));
  const second = dash < 0 ? sequence : parsePart(text.slice(dash + 1));
  return time === undefined || second === undefined ? undefined : time + second;
}

/** Does the same as `parseId`. @throws Refusal if the word is not an id */
export function idIn(word: Uint8Array, sequence?: string): Id {
  const id = parseId(word, sequence);
  if (id === undefined) throw INVALID_ID;
  return id;
}

/** Like `idIn`, but also accepts `-` and `+` for the lowest and the highest id. @throws Refusal */
export function boundIn(word: Uint8Array, sequence?: string): Id {
  if (isSign(word, '-')) return MIN_ID;
  return isSign(word, '+') ? MAX_ID : idIn(word, sequence);
}

/** Returns the first id of a range. `(` in front excludes the id itself. @throws Refusal */
export function startIn(word: Uint8Array): Id {
  if (!isExclusive(word)) return boundIn(word);
  const id = nextId(idIn(word.subarray(1)));
  if (id === undefined) throw INVALID_START;
  return id;
}

/** Returns the last id of a range. `5` includes the whole millisecond. @throws Refusal */
export function endIn(word: Uint8Array): Id {
  if (!isExclusive(word)) return boundIn(word, MAX_PART);
  const id = neighbour(idIn(word.subarray(1), MAX_PART), -1, 0, MAX_ID);
  if (id === undefined) throw INVALID_END;
  return id;
}

/** Whether the word is this one character. */
export function isSign(word: Uint8Array, sign: string): boolean {
  return word.length === 1 && word[0] === sign.charCodeAt(0);
}

function isExclusive(word: Uint8Array): boolean {
  return word.length > 1 && word[0] === 40;
}

/**
 * Returns the next or previous id, or undefined on overflow. Trailing bytes that equal `edge` wrap
 * around to those of `wrapped`, and carry into the byte before them.
 */
function neighbour(id: Id, by: 1 | -1, edge: number, wrapped: Id): Id | undefined {
  let at = ID_BYTES - 1;
  while (at >= 0 && id.charCodeAt(at) === edge) at--;
  if (at < 0) return undefined;
  return id.slice(0, at) + String.fromCharCode(id.charCodeAt(at) + by) + wrapped.slice(at + 1);
}

function parsePart(text: string): string | undefined {
  const digits = PART.exec(text)?.[1];
  if (digits === undefined) return undefined;
  if (digits.length <= SAFE_DIGITS) return partOf(Number(digits));
  const value = BigInt(digits);
  if (value >> 64n !== 0n) return undefined;
  return bytesOf(Number(value >> 32n), Number(value & 0xffff_ffffn));
}

function partOf(value: number): string {
  return bytesOf(Math.floor(value / 2 ** 32), value >>> 0);
}

function bytesOf(high: number, low: number): string {
  return String.fromCharCode(
    high >>> 24,
    (high >>> 16) & 255,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255,
  );
}

function numberAt(id: Id, start: number): number | bigint {
  const high = wordAt(id, start);
  const low = wordAt(id, start + 4);
  return high < 2 ** 21 ? high * 2 ** 32 + low : (BigInt(high) << 32n) + BigInt(low);
}

function wordAt(id: Id, start: number): number {
  let value = 0;
  for (let at = start; at < start + 4; at++) value = value * 256 + id.charCodeAt(at);
  return value;
}
