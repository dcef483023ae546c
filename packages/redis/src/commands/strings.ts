import { EMPTY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import {
  arrayReply,
  bulkReply,
  errorMessage,
  integerReply,
  MAX_REPLY_BYTES,
  OK,
  replyAdvice,
} from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import type { Content } from '../strings/content.js';
import { thresholds } from '../thresholds.js';
import { findString, putStored } from './access.js';
import { appended } from './appended.js';
import { integerIn } from './arguments.js';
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
import type { Slices } from './slices.js';
import {
  bytesOf,
  contentOf,
  forNewExpiry,
  hasValue,
  openString,
  pagedForChange,
  readForReply,
  saveString,
} from './string-content.js';

const OUT_OF_RANGE = errorMessage('ERR offset is out of range');
const EMPTY = bulkReply(EMPTY_BYTES);

export const STRING_COMMANDS: readonly KeyCommand[] = [
  { ...read('get', 2, ONE_KEY, get), slices: getSlices },
  read('mget', -2, ALL_KEYS, getAll),
  read('strlen', 2, ONE_KEY, (words, keyspace) =>
    integerReply(contentOf(findString(keyspace, words[1]!)).length),
  ),
  { ...read('getrange', 4, ONE_KEY, getRange), slices: rangeSlices },
  { ...read('substr', 4, ONE_KEY, getRange), slices: rangeSlices },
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
  const stored = findString(keyspace, words[1]!);
  if (stored?.paged !== undefined) announce(keyspace, stored.paged.length);
  return valueReply(stored, protocol);
}

/** Reports the work of a long reply before it is made, so that the store can ask for slices. */
function announce(keyspace: Keyspace, length: number): void {
  if (length > MAX_VALUE_BYTES) keyspace.spend?.(length);
}

function getAll(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const replies: Uint8Array[] = [];
  let size = 0;
  for (let at = 1; at < words.length; at++) {
    const stored = keyspace.get(words[at]!);
    const reply = valueReply(stored?.collection === undefined ? stored : undefined, protocol);
    size += reply.length;
    if (size > MAX_REPLY_BYTES) {
      const limit = `a reply can have at most ${MAX_REPLY_BYTES} bytes`;
      return errorMessage(`ERR ${limit}: ask for fewer keys${replyAdvice(size)}`);
    }
    replies.push(reply);
  }
  return arrayReply(replies);
}

function getRange(words: Command, keyspace: Keyspace): Uint8Array {
  const [content, start, end] = rangeIn(words, keyspace);
  announce(keyspace, end - start);
  return start < end ? bulkReply(readForReply(content, start, end)) : EMPTY;
}

/** Returns the string of `GETRANGE`, and the range within it. @throws Refusal */
function rangeIn(words: Command, keyspace: Keyspace): [Content, number, number] {
  const first = integerIn(words[2]!);
  const last = integerIn(words[3]!);
  const content = contentOf(findString(keyspace, words[1]!));
  const { length } = content;
  if (first < 0 && last < 0 && first > last) return [content, 0, 0];
  const start = Math.max(0, first < 0 ? length + first : first);
  const end = Math.min(Math.max(0, last < 0 ? length + last : last) + 1, length);
  return [content, Math.min(start, end), end];
}

function getSlices(words: Command, keyspace: Keyspace, protocol: Protocol): Slices {
  const stored = findString(keyspace, words[1]!);
  if (stored === undefined) return [latin1(valueReply(stored, protocol))];
  const content = contentOf(stored);
  return bulkSlices(content, 0, content.length);
}

function rangeSlices(words: Command, keyspace: Keyspace): Slices {
  return bulkSlices(...rangeIn(words, keyspace));
}

function* bulkSlices(content: Content, start: number, end: number): Slices {
  yield `$${end - start}\r\n`;
  for (let at = start; at < end; at += thresholds.sliceBytes) {
    yield latin1(content.read(at, Math.min(at + thresholds.sliceBytes, end)));
  }
  yield '\r\n';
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
    if (stored === undefined || hasValue(stored, expected) !== isEqual) {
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
  const reply = bulkReply(bytesOf(stored));
  if (unit === undefined) {
    if (stored.expiresAt === undefined) return reply;
    putStored(keyspace, key, forNewExpiry(keyspace, key, stored));
    keyspace.event('persist', key);
    return reply;
  }
  const expiresAt = positiveExpiryOf(words[3]!, unit, keyspace.now, 'getex');
  if (typeof expiresAt !== 'number') return expiresAt;
  const remains = putUntil(keyspace, key, forNewExpiry(keyspace, key, stored), expiresAt);
  keyspace.event(remains ? 'expire' : 'del', key);
  return reply;
}

function append(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const added = words[2]!;
  const stored = findString(keyspace, key);
  const old = stored?.value ?? EMPTY_BYTES;
  const length = (stored?.paged ?? old).length + added.length;
  const paged = pagedForChange(keyspace, key, stored, length, added.length);
  if (paged === undefined) keyspace.set(key, appended(old, added), stored?.expiresAt, stored);
  else {
    paged.write(length - added.length, added);
    saveString(keyspace, key, paged, stored);
  }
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
  if (patch.length === 0) return integerReply(contentOf(stored).length);
  const string = openString(keyspace, key, stored, offset + patch.length, patch.length);
  string.write(offset, patch);
  saveString(keyspace, key, string, stored);
  keyspace.event('setrange', key);
  return integerReply(string.length);
}
