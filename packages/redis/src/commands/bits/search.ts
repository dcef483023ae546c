import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import { errorMessage, integerReply } from '../../protocol/replies.js';
import { findString } from '../access.js';
import { choiceIn, integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read } from '../command.js';
import { BYTE_WORK, bitAt } from './bit-strings.js';

const NO_BIT = errorMessage('ERR The bit argument must be 1 or 0.');

/** The number of set bits, by byte. */
const ONES = Uint8Array.from(
  { length: 256 },
  (_, byte) => byte.toString(2).replaceAll('0', '').length,
);

/** Commands that look through a range of bits. */
export const SEARCH_COMMANDS: readonly KeyCommand[] = [
  read('bitcount', -2, ONE_KEY, count),
  read('bitpos', -3, ONE_KEY, position),
];

function count(words: Command, keyspace: Keyspace): Uint8Array {
  const value = findString(keyspace, words[1]!)?.value;
  if (value === undefined) return integerReply(0);
  if (words.length === 3 || words.length > 5) return SYNTAX_ERROR;
  const first = words.length > 2 ? integerIn(words[2]!) : 0;
  const last = words.length > 2 ? integerIn(words[3]!) : -1;
  if (first < 0 && last < 0 && first > last) return integerReply(0);
  const [start, end] = bitsOf(value, first, last, unitIn(words[4]), keyspace);
  let ones = 0;
  let at = start;
  for (; at < end && at % 8 !== 0; at++) ones += bitAt(value, at);
  for (; at + 8 <= end; at += 8) ones += ONES[value[at >> 3]!]!;
  for (; at < end; at++) ones += bitAt(value, at);
  return integerReply(ones);
}

function position(words: Command, keyspace: Keyspace): Uint8Array {
  const bit = integerIn(words[2]!);
  if (bit !== 0 && bit !== 1) return NO_BIT;
  const value = findString(keyspace, words[1]!)?.value;
  if (value === undefined) return integerReply(bit === 1 ? -1 : 0);
  if (words.length > 6) return SYNTAX_ERROR;
  const first = words.length > 3 ? integerIn(words[3]!) : 0;
  const unit = unitIn(words[5]);
  const hasLast = words.length > 4;
  const [start, end] = bitsOf(value, first, hasLast ? integerIn(words[4]!) : -1, unit, keyspace);
  const without = bit === 1 ? 0 : 255;
  for (let at = start; at < end; at++) {
    if (value[at >> 3] === without) at |= 7;
    else if (bitAt(value, at) === bit) return integerReply(at);
  }
  // A range without an end goes on with zeros.
  return integerReply(bit === 0 && !hasLast && start < end ? end : -1);
}

/** Returns the number of bits in `BYTE` or `BIT`. @throws Refusal */
function unitIn(word: Uint8Array | undefined): number {
  return word === undefined || choiceIn(word, ['byte', 'bit']) === 0 ? 8 : 1;
}

/** Returns the first bit of a range, and the one behind it. Negative ends count from the end. */
function bitsOf(
  value: Uint8Array,
  first: number,
  last: number,
  unit: number,
  keyspace: Keyspace,
): readonly [start: number, end: number] {
  const length = (value.length * 8) / unit;
  const start = Math.min(Math.max(first < 0 ? length + first : first, 0), length) * unit;
  const end = Math.min(Math.max(last < 0 ? length + last : last, 0) + 1, length) * unit;
  keyspace.spend?.((Math.max(end - start, 0) >> 3) * BYTE_WORK);
  return [start, end];
}
