import { EMPTY_BYTES, latin1, pooledBytes } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { BAD_FLOAT, BAD_INTEGER, type Refusal, refusal } from '../protocol/errors.js';
import { isInt64, parseInt64, parseSmallInteger } from '../protocol/integers.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
import { findString } from './access.js';
import { type KeyCommand, ONE_KEY, write } from './command.js';
import { addDecimals } from './long-double.js';
import { bytesOf } from './string-content.js';

export const OVERFLOW: Refusal = refusal('increment or decrement would overflow');
const DECREMENT_OVERFLOW = refusal('decrement would overflow');
export const NO_NUMBER: Refusal = refusal('increment would produce NaN or Infinity');

/** The work charged for `INCRBYFLOAT`. With large exponents, it takes up to a millisecond. */
export const FLOAT_WORK: number = 1024 * 1024;

/** Redis refuses a longer text as not a number. */
const MAX_NUMBER_BYTES = 5 * 1024;
const MIN_INT64 = -(2n ** 63n);

/** Commands that read a value as a number. */
export const NUMBER_COMMANDS: readonly KeyCommand[] = [
  write('incr', 2, ONE_KEY, (words, keyspace, to) => add(words[1]!, 1, keyspace, to)),
  write('decr', 2, ONE_KEY, (words, keyspace, to) => add(words[1]!, -1, keyspace, to)),
  write('incrby', 3, ONE_KEY, incrementBy),
  write('decrby', 3, ONE_KEY, decrementBy),
  write('incrbyfloat', 3, ONE_KEY, addFloat),
];

function incrementBy(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const small = parseSmallInteger(words[2]!);
  if (!Number.isNaN(small)) return add(words[1]!, small, keyspace, to);
  const large = parseInt64(words[2]!);
  if (large === undefined) throw BAD_INTEGER;
  return addLarge(words[1]!, large, keyspace, to);
}

function decrementBy(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const small = parseSmallInteger(words[2]!);
  if (!Number.isNaN(small)) return add(words[1]!, -small, keyspace, to);
  const large = parseInt64(words[2]!);
  if (large === undefined) throw BAD_INTEGER;
  if (large === MIN_INT64) throw DECREMENT_OVERFLOW;
  return addLarge(words[1]!, -large, keyspace, to);
}

/** Adds a small integer, without BigInt if the value is small too: BigInt is slow. */
function add(key: Uint8Array, increment: number, keyspace: Keyspace, to: Receiver): Replied {
  const stored = findString(keyspace, key);
  const value = stored === undefined ? 0 : parseSmallInteger(digitsOf(stored));
  if (Number.isNaN(value)) return addLarge(key, BigInt(increment), keyspace, to);
  return putSum(key, value + increment, stored, keyspace, to);
}

function addLarge(key: Uint8Array, increment: bigint, keyspace: Keyspace, to: Receiver): Replied {
  const stored = findString(keyspace, key);
  const value = stored === undefined ? 0n : parseInt64(digitsOf(stored));
  if (value === undefined) throw BAD_INTEGER;
  const sum = value + increment;
  if (!isInt64(sum)) throw OVERFLOW;
  return putSum(key, sum, stored, keyspace, to);
}

/**
 * Returns the bytes of a value. A long string cannot be a number, so it is not read, and counts as
 * empty.
 */
function digitsOf(stored: StoredString): Uint8Array {
  return (stored.paged?.length ?? 0) > MAX_NUMBER_BYTES ? EMPTY_BYTES : bytesOf(stored);
}

function putSum(
  key: Uint8Array,
  sum: number | bigint,
  stored: StoredString | undefined,
  keyspace: Keyspace,
  to: Receiver,
): Replied {
  keyspace.set(key, integerBytes(sum), stored?.expiresAt, stored);
  keyspace.event('incrby', key);
  return to.integer(sum);
}

function integerBytes(value: number | bigint): Uint8Array {
  const digits = `${value}`;
  const bytes = pooledBytes(digits.length);
  for (let at = 0; at < digits.length; at++) bytes[at] = digits.charCodeAt(at);
  return bytes;
}

function addFloat(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const stored = findString(keyspace, key);
  keyspace.spend(FLOAT_WORK);
  const sum = addDecimals(stored === undefined ? '0' : latin1(digitsOf(stored)), latin1(words[2]!));
  if (sum === undefined) throw BAD_FLOAT;
  if (sum === 'infinite') throw NO_NUMBER;
  const value = Buffer.from(sum);
  keyspace.set(key, value, stored?.expiresAt, stored);
  keyspace.event('incrbyfloat', key);
  return to.bytes(value);
}
