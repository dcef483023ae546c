import { MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import type { Command } from '../backend.js';
import type { Keyspace } from '../keyspace.js';
import { BAD_INTEGER, BAD_SYNTAX, refusal, wrongArity } from '../protocol/errors.js';
import { parseInteger } from '../protocol/integers.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { ITEM_BYTES } from '../protocol/reply-limits.js';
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
import { giveValue, set } from './set.js';
import { NO_SLICES, type Slices } from './slices.js';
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

const OUT_OF_RANGE = refusal('offset is out of range');

export const STRING_COMMANDS: readonly KeyCommand[] = [
  { ...read('get', 2, ONE_KEY, get), slices: getSlices },
  read('mget', -2, ALL_KEYS, getAll),
  read('strlen', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(contentOf(findString(keyspace, words[1]!)).length),
  ),
  { ...read('getrange', 4, ONE_KEY, getRange), slices: rangeSlices },
  { ...read('substr', 4, ONE_KEY, getRange), slices: rangeSlices },
  write('set', -3, ONE_KEY, set),
  write('setnx', 3, ONE_KEY, setNew),
  write('setex', 4, ONE_KEY, (words, keyspace, to) =>
    setFor(words, keyspace, to, SECONDS, 'setex'),
  ),
  write('psetex', 4, ONE_KEY, (words, keyspace, to) =>
    setFor(words, keyspace, to, MILLISECONDS, 'psetex'),
  ),
  write('mset', -3, KEYS_AND_VALUES, setAll),
  write('msetnx', -3, KEYS_AND_VALUES, setAllNew),
  write('getset', 3, ONE_KEY, getAndSet),
  write('getdel', 2, ONE_KEY, getAndDelete),
  write('delex', -2, ONE_KEY, deleteIf),
  write('getex', -2, ONE_KEY, getAndExpire),
  write('append', 3, ONE_KEY, append),
  write('setrange', 4, ONE_KEY, setRange),
];

function get(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const stored = findString(keyspace, words[1]!);
  if (stored?.paged !== undefined) announce(keyspace, stored.paged.length);
  return giveValue(to, stored);
}

/**
 * Reports the work of a long reply before it is built, so that the store can switch to a read in
 * slices.
 */
function announce(keyspace: Keyspace, length: number): void {
  if (length > MAX_VALUE_BYTES) keyspace.spend(length);
}

function getAll(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  to.array(words.length - 1);
  for (let at = 1; at < words.length; at++) {
    const stored = keyspace.get(words[at]!);
    const isString = stored !== undefined && stored.collection === undefined;
    const value = isString ? bytesOf(stored) : undefined;
    const size = to.length + ITEM_BYTES + (value?.length ?? 0);
    if (size > MAX_REPLY_BYTES) {
      const limit = `a reply can have at most ${MAX_REPLY_BYTES} bytes`;
      throw refusal(`${limit}: ask for fewer keys${replyAdvice(size)}`);
    }
    if (value === undefined) to.null();
    else to.bytes(value);
  }
  return REPLIED;
}

function getRange(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const [content, start, end] = rangeIn(words, keyspace);
  announce(keyspace, end - start);
  return to.bytes(start < end ? readForReply(content, start, end) : EMPTY_BYTES);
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

function getSlices(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const stored = findString(keyspace, words[1]!);
  if (stored?.paged !== undefined) return textSlices(to, stored.paged, 0, stored.paged.length);
  giveValue(to, stored);
  return NO_SLICES;
}

function rangeSlices(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  return textSlices(to, ...rangeIn(words, keyspace));
}

function* textSlices(to: Receiver, content: Content, start: number, end: number): Slices {
  to.beginText(end - start);
  for (let at = start; at < end; at += thresholds.sliceBytes) {
    to.piece(latin1(content.read(at, Math.min(at + thresholds.sliceBytes, end))));
    if (to.isSliceFull()) yield;
  }
}

function setNew(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (keyspace.get(words[1]!) !== undefined) return to.integer(0);
  keyspace.set(words[1]!, words[2]!);
  keyspace.event('set', words[1]!);
  return to.integer(1);
}

function setFor(
  words: Command,
  keyspace: Keyspace,
  to: Receiver,
  unit: TimeUnit,
  name: string,
): Replied {
  const key = words[1]!;
  const expiresAt = positiveExpiryOf(words[2]!, unit, keyspace.now, name);
  keyspace.set(key, words[3]!, expiresAt);
  keyspace.event('set', key);
  keyspace.event('expire', key);
  return to.ok();
}

function setAll(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length % 2 === 0) throw wrongArity('mset');
  putAll(words, keyspace);
  return to.ok();
}

function setAllNew(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length % 2 === 0) throw wrongArity('msetnx');
  for (let at = 1; at < words.length; at += 2) {
    if (keyspace.get(words[at]!) !== undefined) return to.integer(0);
  }
  putAll(words, keyspace);
  return to.integer(1);
}

function putAll(words: Command, keyspace: Keyspace): void {
  for (let at = 1; at < words.length; at += 2) {
    keyspace.set(words[at]!, words[at + 1]!);
    keyspace.event('set', words[at]!);
  }
}

function getAndSet(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const reply = get(words, keyspace, to);
  keyspace.set(words[1]!, words[2]!);
  keyspace.event('set', words[1]!);
  return reply;
}

function getAndDelete(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const reply = get(words, keyspace, to);
  if (keyspace.delete(words[1]!)) keyspace.event('del', words[1]!);
  return reply;
}

/** `DELEX k`, `DELEX k IFEQ value` and `DELEX k IFNE value`, as in Redis 8.4. */
function deleteIf(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const [, , option, expected] = words;
  if (option !== undefined) {
    const isEqual = isWord(option, 'ifeq');
    if (expected === undefined || words.length > 4) throw BAD_SYNTAX;
    if (!isEqual && !isWord(option, 'ifne')) throw BAD_SYNTAX;
    const stored = findString(keyspace, key);
    if (stored === undefined || hasValue(stored, expected) !== isEqual) {
      return to.integer(0);
    }
  }
  if (!keyspace.delete(key)) return to.integer(0);
  keyspace.event('del', key);
  return to.integer(1);
}

function getAndExpire(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const option = words[2];
  const unit = option === undefined ? undefined : findUnit(option);
  const persists = option !== undefined && isWord(option, 'persist');
  if (words.length !== (unit === undefined ? (persists ? 3 : 2) : 4)) throw BAD_SYNTAX;
  const stored = findString(keyspace, key);
  if (stored === undefined || option === undefined) return giveValue(to, stored);
  const reply = to.bytes(bytesOf(stored));
  if (unit === undefined) {
    if (stored.expiresAt === undefined) return reply;
    putStored(keyspace, key, forNewExpiry(keyspace, key, stored));
    keyspace.event('persist', key);
    return reply;
  }
  const expiresAt = positiveExpiryOf(words[3]!, unit, keyspace.now, 'getex');
  const remains = putUntil(keyspace, key, forNewExpiry(keyspace, key, stored), expiresAt);
  keyspace.event(remains ? 'expire' : 'del', key);
  return reply;
}

function append(words: Command, keyspace: Keyspace, to: Receiver): Replied {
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
  return to.integer(length);
}

function setRange(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const patch = words[3]!;
  const offset = parseInteger(words[2]!);
  if (Number.isNaN(offset)) throw BAD_INTEGER;
  if (offset < 0) throw OUT_OF_RANGE;
  const stored = findString(keyspace, key);
  if (patch.length === 0) return to.integer(contentOf(stored).length);
  const string = openString(keyspace, key, stored, offset + patch.length, patch.length);
  string.write(offset, patch);
  saveString(keyspace, key, string, stored);
  keyspace.event('setrange', key);
  return to.integer(string.length);
}
