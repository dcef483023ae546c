import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import type { Receiver } from '../../protocol/receiver.js';
import type { Content } from '../../strings/content.js';
import { thresholds } from '../../thresholds.js';
import { findString } from '../access.js';
import { choiceIn, integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY } from '../command.js';
import { type Slices, sliced } from '../slices.js';
import { contentOf } from '../string-content.js';
import { BYTE_WORK, bitAt, byteOf } from './bit-strings.js';

const NO_BIT = refusal('The bit argument must be 1 or 0.');
/** The fixed cost of visiting one stored part of a string, expressed in bytes. */
const PART_BYTES = 512;

/** The number of set bits in each byte value. */
const ONES = Uint8Array.from(
  { length: 256 },
  (_, byte) => byte.toString(2).replaceAll('0', '').length,
);

/** Commands that count or search bits in a range. */
export const SEARCH_COMMANDS: readonly KeyCommand[] = [
  sliced('bitcount', -2, ONE_KEY, count),
  sliced('bitpos', -3, ONE_KEY, position),
];

function* count(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const stored = findString(keyspace, words[1]!);
  if (stored === undefined) return to.integer(0);
  if (words.length === 3 || words.length > 5) throw BAD_SYNTAX;
  const first = words.length > 2 ? integerIn(words[2]!) : 0;
  const last = words.length > 2 ? integerIn(words[3]!) : -1;
  if (first < 0 && last < 0 && first > last) return to.integer(0);
  const value = contentOf(stored);
  const [start, end] = bitsOf(value, first, last, unitIn(words[4]));
  if (start >= end) return to.integer(0);
  let ones = 0;
  yield* visitParts(value, byteOf(start), Math.ceil(end / 8), keyspace, (_start, bytes) => {
    ones += onesIn(bytes);
    return true;
  });
  for (let at = start - (start % 8); at < start; at++) ones -= bitAt(value, at);
  for (let at = end; at % 8 !== 0; at++) ones -= bitAt(value, at);
  return to.integer(ones);
}

function onesIn(bytes: Uint8Array): number {
  let ones = 0;
  for (let at = 0; at < bytes.length; at++) ones += ONES[bytes[at]!]!;
  return ones;
}

function* position(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const bit = integerIn(words[2]!);
  if (bit !== 0 && bit !== 1) throw NO_BIT;
  const stored = findString(keyspace, words[1]!);
  if (stored === undefined) return to.integer(bit === 1 ? -1 : 0);
  if (words.length > 6) throw BAD_SYNTAX;
  const first = words.length > 3 ? integerIn(words[3]!) : 0;
  const unit = unitIn(words[5]);
  const hasLast = words.length > 4;
  const value = contentOf(stored);
  const [start, end] = bitsOf(value, first, hasLast ? integerIn(words[4]!) : -1, unit);
  for (let at = start; at < end; at++) {
    if (at % 8 === 0) at = 8 * (yield* findByte(bit, value, at / 8, Math.ceil(end / 8), keyspace));
    if (at < end && bitAt(value, at) === bit) return to.integer(at);
  }
  // As in Redis, a search for 0 without an explicit end treats the bits past the string as zeros.
  return to.integer(bit === 0 && !hasLast && start < end ? end : -1);
}

/**
 * Returns the index of the first byte in a range that contains a bit with the value `bit`, or
 * `end`.
 */
function* findByte(
  bit: number,
  value: Content,
  from: number,
  end: number,
  keyspace: Keyspace,
): Generator<void, number> {
  const without = bit === 1 ? 0 : 255;
  let next = from;
  const isAtEnd = yield* visitParts(value, from, end, keyspace, (start, bytes) => {
    if (bit === 0 && start > next) return false;
    let at = 0;
    while (at < bytes.length && bytes[at] === without) at++;
    next = start + at;
    return at === bytes.length;
  });
  return bit === 1 && isAtEnd ? end : next;
}

/**
 * Visits the stored bytes of a range, and skips the zeros that are not stored. It yields where the
 * caller may pause. Returns false if `visit` has ended the iteration by returning false.
 */
function* visitParts(
  value: Content,
  from: number,
  end: number,
  keyspace: Keyspace,
  visit: (start: number, bytes: Uint8Array) => boolean,
): Generator<void, boolean> {
  let sincePause = 0;
  for (const { start, bytes } of value.parts(from, end)) {
    for (let at = 0; at < bytes.length; at += thresholds.sliceBytes) {
      const piece =
        bytes.length <= thresholds.sliceBytes
          ? bytes
          : bytes.subarray(at, at + thresholds.sliceBytes);
      keyspace.spend(piece.length * BYTE_WORK);
      if (!visit(start + at, piece)) return false;
      sincePause += PART_BYTES + piece.length;
      if (sincePause < thresholds.sliceBytes) continue;
      sincePause = 0;
      yield;
    }
  }
  return true;
}

/** Reads the option `BYTE` or `BIT`, and returns the size of that unit in bits. @throws Refusal */
function unitIn(word: Uint8Array | undefined): number {
  return word === undefined || choiceIn(word, ['byte', 'bit']) === 0 ? 8 : 1;
}

/**
 * Converts an inclusive range in units of `unit` bits to a half-open range of bits. Negative
 * positions count from the end.
 */
function bitsOf(
  value: Content,
  first: number,
  last: number,
  unit: number,
): readonly [start: number, end: number] {
  const length = (value.length * 8) / unit;
  const start = Math.min(Math.max(first < 0 ? length + first : first, 0), length) * unit;
  const end = Math.min(Math.max(last < 0 ? length + last : last, 0) + 1, length) * unit;
  return [start, end];
}
