import { EMPTY_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { NOT_A_FLOAT, NOT_AN_INTEGER } from '../protocol/errors.js';
import { isInt64, parseInt64, parseSmallInteger } from '../protocol/integers.js';
import { bulkReply, errorMessage, integerReply } from '../protocol/replies.js';
import { findString } from './access.js';
import { type KeyCommand, ONE_KEY, write } from './command.js';
import { addDecimals } from './long-double.js';
import { bytesOf } from './string-content.js';

export const OVERFLOW: Uint8Array = errorMessage('ERR increment or decrement would overflow');
const DECREMENT_OVERFLOW = errorMessage('ERR decrement would overflow');
export const NO_NUMBER: Uint8Array = errorMessage('ERR increment would produce NaN or Infinity');

/** Numbers with large exponents take up to a millisecond. */
export const FLOAT_WORK: number = 1024 * 1024;

/** Redis takes no longer text for a number. */
const MAX_NUMBER_BYTES = 5 * 1024;
const MIN_INT64 = -(2n ** 63n);

/** Commands that read a value as a number. */
export const NUMBER_COMMANDS: readonly KeyCommand[] = [
  write('incr', 2, ONE_KEY, (words, keyspace) => add(words[1]!, 1, keyspace)),
  write('decr', 2, ONE_KEY, (words, keyspace) => add(words[1]!, -1, keyspace)),
  write('incrby', 3, ONE_KEY, incrementBy),
  write('decrby', 3, ONE_KEY, decrementBy),
  write('incrbyfloat', 3, ONE_KEY, addFloat),
];

function incrementBy(words: Command, keyspace: Keyspace): Uint8Array {
  const small = parseSmallInteger(words[2]!);
  if (!Number.isNaN(small)) return add(words[1]!, small, keyspace);
  const large = parseInt64(words[2]!);
  return large === undefined ? NOT_AN_INTEGER : addLarge(words[1]!, large, keyspace);
}

function decrementBy(words: Command, keyspace: Keyspace): Uint8Array {
  const small = parseSmallInteger(words[2]!);
  if (!Number.isNaN(small)) return add(words[1]!, -small, keyspace);
  const large = parseInt64(words[2]!);
  if (large === undefined) return NOT_AN_INTEGER;
  return large === MIN_INT64 ? DECREMENT_OVERFLOW : addLarge(words[1]!, -large, keyspace);
}

/** Adds a small integer, without BigInt if the value is small too: BigInt is slow. */
function add(key: Uint8Array, increment: number, keyspace: Keyspace): Uint8Array {
  const stored = findString(keyspace, key);
  const value = stored === undefined ? 0 : parseSmallInteger(digitsOf(stored));
  if (Number.isNaN(value)) return addLarge(key, BigInt(increment), keyspace);
  return putSum(key, value + increment, stored, keyspace);
}

function addLarge(key: Uint8Array, increment: bigint, keyspace: Keyspace): Uint8Array {
  const stored = findString(keyspace, key);
  const value = stored === undefined ? 0n : parseInt64(digitsOf(stored));
  if (value === undefined) return NOT_AN_INTEGER;
  const sum = value + increment;
  return isInt64(sum) ? putSum(key, sum, stored, keyspace) : OVERFLOW;
}

/** Does not read a long string: it is no number. */
function digitsOf(stored: StoredString): Uint8Array {
  return (stored.paged?.length ?? 0) > MAX_NUMBER_BYTES ? EMPTY_BYTES : bytesOf(stored);
}

function putSum(
  key: Uint8Array,
  sum: number | bigint,
  stored: StoredString | undefined,
  keyspace: Keyspace,
): Uint8Array {
  const reply = integerReply(sum);
  // The reply holds the digits between `:` and the end of the line.
  keyspace.set(key, reply.subarray(1, -2), stored?.expiresAt, stored);
  keyspace.event('incrby', key);
  return reply;
}

function addFloat(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const stored = findString(keyspace, key);
  keyspace.spend?.(FLOAT_WORK);
  const sum = addDecimals(stored === undefined ? '0' : latin1(digitsOf(stored)), latin1(words[2]!));
  if (sum === undefined) return NOT_A_FLOAT;
  if (sum === 'infinite') return NO_NUMBER;
  const value = Buffer.from(sum);
  keyspace.set(key, value, stored?.expiresAt, stored);
  keyspace.event('incrbyfloat', key);
  return bulkReply(value);
}
