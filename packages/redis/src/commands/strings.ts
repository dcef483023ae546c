import { EMPTY_BYTES, equalBytes, MAX_VALUE_BYTES } from '@dle/common';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR, TOO_LONG, wrongArity } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import {
  arrayReply,
  bulkReply,
  errorMessage,
  integerReply,
  MAX_REPLY_BYTES,
  OK,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { findString } from './access.js';
import { appended } from './appended.js';
import { ALL_KEYS, KEYS_AND_VALUES, type KeyCommand, ONE_KEY, read, write } from './command.js';
import {
  findUnit,
  MILLISECONDS,
  positiveExpiryOf,
  putUntil,
  SECONDS,
  type TimeUnit,
} from './expiry.js';
import { set, valueReply } from './set.js';

const OUT_OF_RANGE = errorMessage('ERR offset is out of range');
const TOO_LARGE_REPLY = errorMessage('ERR the reply would be too large: ask for fewer keys');
const EMPTY = bulkReply(EMPTY_BYTES);

export const STRING_COMMANDS: readonly KeyCommand[] = [
  read('get', 2, ONE_KEY, get),
  read('mget', -2, ALL_KEYS, getAll),
  read('strlen', 2, ONE_KEY, (words, keyspace) =>
    integerReply(findString(keyspace, words[1]!)?.value.length ?? 0),
  ),
  read('getrange', 4, ONE_KEY, getRange),
  read('substr', 4, ONE_KEY, getRange),
  write('set', -3, ONE_KEY, set),
  write('setnx', 3, ONE_KEY, setNew),
  write('setex', 4, ONE_KEY, (words, keyspace) => setFor(words, keyspace, SECONDS, 'setex')),
  write('psetex', 4, ONE_KEY, (words, keyspace) => setFor(words, keyspace, MILLISECONDS, 'psetex')),
  write('mset', -3, KEYS_AND_VALUES, setAll),
  write('msetnx', -3, KEYS_AND_VALUES, setAllNew),
  write('getset', 3, ONE_KEY, getAndSet),
  write('getdel', 2, ONE_KEY, getAndDelete),
  write('delex', -2, ONE_KEY, deleteIf),
  write('getex', -2, ONE_KEY, getAndExpire),
  write('append', 3, ONE_KEY, append),
  write('setrange', 4, ONE_KEY, setRange),
];

function get(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  return valueReply(findString(keyspace, words[1]!), protocol);
}

function getAll(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const replies: Uint8Array[] = [];
  let size = 0;
  for (let at = 1; at < words.length; at++) {
    const stored = keyspace.get(words[at]!);
    const reply = valueReply(stored?.collection === undefined ? stored : undefined, protocol);
    size += reply.length;
    if (size > MAX_REPLY_BYTES) return TOO_LARGE_REPLY;
    replies.push(reply);
  }
  return arrayReply(replies);
}

function getRange(words: Command, keyspace: Keyspace): Uint8Array {
  const first = parseInteger(words[2]!);
  const last = parseInteger(words[3]!);
  if (Number.isNaN(first) || Number.isNaN(last)) return NOT_AN_INTEGER;
  const value = findString(keyspace, words[1]!)?.value ?? EMPTY_BYTES;
  if (first < 0 && last < 0 && first > last) return EMPTY;
  const start = Math.max(0, first < 0 ? value.length + first : first);
  const end = Math.max(0, last < 0 ? value.length + last : last) + 1;
  return start < end ? bulkReply(value.subarray(start, end)) : EMPTY;
}

function setNew(words: Command, keyspace: Keyspace): Uint8Array {
  if (keyspace.get(words[1]!) !== undefined) return integerReply(0);
  keyspace.set(words[1]!, words[2]!);
  keyspace.event('set', words[1]!);
  return integerReply(1);
}

function setFor(words: Command, keyspace: Keyspace, unit: TimeUnit, name: string): Uint8Array {
  const key = words[1]!;
  const expiresAt = positiveExpiryOf(words[2]!, unit, keyspace.now, name);
  if (typeof expiresAt !== 'number') return expiresAt;
  keyspace.set(key, words[3]!, expiresAt);
  keyspace.event('set', key);
  keyspace.event('expire', key);
  return OK;
}

function setAll(words: Command, keyspace: Keyspace): Uint8Array {
  if (words.length % 2 === 0) return wrongArity('mset');
  putAll(words, keyspace);
  return OK;
}

function setAllNew(words: Command, keyspace: Keyspace): Uint8Array {
  if (words.length % 2 === 0) return wrongArity('msetnx');
  for (let at = 1; at < words.length; at += 2) {
    if (keyspace.get(words[at]!) !== undefined) return integerReply(0);
  }
  putAll(words, keyspace);
  return integerReply(1);
}

function putAll(words: Command, keyspace: Keyspace): void {
  for (let at = 1; at < words.length; at += 2) {
    keyspace.set(words[at]!, words[at + 1]!);
    keyspace.event('set', words[at]!);
  }
}

function getAndSet(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const reply = get(words, keyspace, protocol);
  keyspace.set(words[1]!, words[2]!);
  keyspace.event('set', words[1]!);
  return reply;
}

function getAndDelete(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const reply = get(words, keyspace, protocol);
  if (keyspace.delete(words[1]!)) keyspace.event('del', words[1]!);
  return reply;
}

/** `DELEX k`, `DELEX k IFEQ value` and `DELEX k IFNE value`, as in Redis 8.4. */
function deleteIf(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const [, , option, expected] = words;
  if (option !== undefined) {
    const isEqual = isWord(option, 'ifeq');
    if (expected === undefined || words.length > 4) return SYNTAX_ERROR;
    if (!isEqual && !isWord(option, 'ifne')) return SYNTAX_ERROR;
    const stored = findString(keyspace, key);
    if (stored === undefined || equalBytes(stored.value, expected) !== isEqual) {
      return integerReply(0);
    }
  }
  if (!keyspace.delete(key)) return integerReply(0);
  keyspace.event('del', key);
  return integerReply(1);
}

function getAndExpire(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const key = words[1]!;
  const option = words[2];
  const unit = option === undefined ? undefined : findUnit(option);
  const persists = option !== undefined && isWord(option, 'persist');
  if (words.length !== (unit === undefined ? (persists ? 3 : 2) : 4)) return SYNTAX_ERROR;
  const stored = findString(keyspace, key);
  if (stored === undefined || option === undefined) return valueReply(stored, protocol);
  const reply = bulkReply(stored.value);
  if (unit === undefined) {
    if (stored.expiresAt === undefined) return reply;
    keyspace.set(key, stored.value);
    keyspace.event('persist', key);
    return reply;
  }
  const expiresAt = positiveExpiryOf(words[3]!, unit, keyspace.now, 'getex');
  if (typeof expiresAt !== 'number') return expiresAt;
  keyspace.event(putUntil(keyspace, key, stored, expiresAt) ? 'expire' : 'del', key);
  return reply;
}

function append(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const added = words[2]!;
  const stored = findString(keyspace, key);
  const old = stored?.value ?? EMPTY_BYTES;
  const length = old.length + added.length;
  if (length > MAX_VALUE_BYTES) return TOO_LONG;
  keyspace.set(key, appended(old, added), stored?.expiresAt, stored);
  keyspace.event('append', key);
  return integerReply(length);
}

function setRange(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const patch = words[3]!;
  const offset = parseInteger(words[2]!);
  if (Number.isNaN(offset)) return NOT_AN_INTEGER;
  if (offset < 0) return OUT_OF_RANGE;
  const stored = findString(keyspace, key);
  const old = stored?.value ?? EMPTY_BYTES;
  if (patch.length === 0) return integerReply(old.length);
  const length = Math.max(old.length, offset + patch.length);
  if (length > MAX_VALUE_BYTES) return TOO_LONG;
  const value = Buffer.alloc(length);
  value.set(old);
  value.set(patch, offset);
  keyspace.set(key, value, stored?.expiresAt, stored);
  keyspace.event('setrange', key);
  return integerReply(length);
}
