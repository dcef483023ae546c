import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { NO_SUCH_KEY, SYNTAX_ERROR } from '../protocol/errors.js';
import { errorMessage, integerReply, OK, statusReply } from '../protocol/replies.js';
import { isWord } from '../protocol/words.js';
import { newCollection, putStored } from './access.js';
import { ALL_KEYS, type KeyCommand, NO_KEYS, ONE_KEY, read, TWO_KEYS, write } from './command.js';
import { databaseIn, inDatabase } from './databases.js';
import {
  allows,
  expireConditions,
  expiryOf,
  MILLISECONDS,
  putUntil,
  SECONDS,
  type TimeUnit,
  UNIX_MILLISECONDS,
  UNIX_SECONDS,
} from './expiry.js';
import { MEMORY_COMMAND } from './memory.js';
import { copyOfString, forNewExpiry, saveString } from './string-content.js';

const NO_KEY = -2;
const NO_EXPIRY = -1;

const SAME_OBJECT = errorMessage('ERR source and destination objects are the same');

/** Commands on keys, whatever their values. */
export const GENERIC_COMMANDS: readonly KeyCommand[] = [
  write('del', -2, ALL_KEYS, deleteAll),
  write('unlink', -2, ALL_KEYS, deleteAll),
  read('exists', -2, ALL_KEYS, countExisting),
  read('touch', -2, ALL_KEYS, countExisting),
  read('type', 2, ONE_KEY, (words, keyspace) => statusReply(typeOf(keyspace.get(words[1]!)))),
  write('rename', 3, TWO_KEYS, rename),
  write('renamenx', 3, TWO_KEYS, renameNew),
  write('copy', -3, TWO_KEYS, copy),
  write('expire', -3, ONE_KEY, (words, keyspace) => expire(words, keyspace, SECONDS, 'expire')),
  write('pexpire', -3, ONE_KEY, (words, keyspace) =>
    expire(words, keyspace, MILLISECONDS, 'pexpire'),
  ),
  write('expireat', -3, ONE_KEY, (words, keyspace) =>
    expire(words, keyspace, UNIX_SECONDS, 'expireat'),
  ),
  write('pexpireat', -3, ONE_KEY, (words, keyspace) =>
    expire(words, keyspace, UNIX_MILLISECONDS, 'pexpireat'),
  ),
  write('persist', 2, ONE_KEY, persist),
  read('ttl', 2, ONE_KEY, (words, keyspace) => timeOf(words, keyspace, SECONDS)),
  read('pttl', 2, ONE_KEY, (words, keyspace) => timeOf(words, keyspace, MILLISECONDS)),
  read('expiretime', 2, ONE_KEY, (words, keyspace) => timeOf(words, keyspace, UNIX_SECONDS)),
  read('pexpiretime', 2, ONE_KEY, (words, keyspace) => timeOf(words, keyspace, UNIX_MILLISECONDS)),
  MEMORY_COMMAND,
  read('dbsize', 1, NO_KEYS, (_words, keyspace) => integerReply(keyspace.count())),
  write('flushdb', -1, NO_KEYS, (words, keyspace) => clear(words, keyspace, false)),
  write('flushall', -1, NO_KEYS, (words, keyspace) => clear(words, keyspace, true)),
];

export const MOVE_COMMANDS: readonly KeyCommand[] = [write('move', 3, ONE_KEY, moveToDatabase)];

/** Returns what `TYPE` replies. */
export function typeOf(stored: StoredString | undefined): string {
  return stored === undefined ? 'none' : (stored.collection?.type ?? 'string');
}

function deleteAll(words: Command, keyspace: Keyspace): Uint8Array {
  let count = 0;
  for (let at = 1; at < words.length; at++) {
    const key = words[at]!;
    if (!keyspace.delete(key)) continue;
    keyspace.event('del', key);
    count++;
  }
  return integerReply(count);
}

function countExisting(words: Command, keyspace: Keyspace): Uint8Array {
  let count = 0;
  for (let at = 1; at < words.length; at++) if (keyspace.get(words[at]!) !== undefined) count++;
  return integerReply(count);
}

function rename(words: Command, keyspace: Keyspace): Uint8Array {
  return move(words, keyspace) ? OK : NO_SUCH_KEY;
}

function renameNew(words: Command, keyspace: Keyspace): Uint8Array {
  if (keyspace.get(words[1]!) === undefined) return NO_SUCH_KEY;
  if (keyspace.get(words[2]!) !== undefined) return integerReply(0);
  move(words, keyspace);
  return integerReply(1);
}

/** Returns whether the first key existed. */
function move(words: Command, keyspace: Keyspace): boolean {
  const from = words[1]!;
  const to = words[2]!;
  const stored = keyspace.get(from);
  if (stored === undefined) return false;
  if (Buffer.compare(from, to) === 0) return true;
  // As in Redis, the target is a new key even if it replaces one.
  keyspace.delete(to);
  putStored(keyspace, to, stored, stored.expiresAt, stored);
  keyspace.delete(from);
  keyspace.event('rename_from', from);
  keyspace.event('rename_to', to);
  return true;
}

function moveToDatabase(words: Command, keyspace: Keyspace): Uint8Array {
  const key = words[1]!;
  const target = databaseIn(words[2]!);
  if (target === (keyspace.database ?? 0)) return SAME_OBJECT;
  const stored = keyspace.get(key);
  if (stored === undefined) return integerReply(0);
  if (inDatabase(keyspace, target, () => keyspace.get(key)) !== undefined) return integerReply(0);
  keyspace.delete(key);
  keyspace.event('move_from', key);
  inDatabase(keyspace, target, () => {
    putStored(keyspace, key, stored, stored.expiresAt, stored);
    keyspace.event('move_to', key);
  });
  return integerReply(1);
}

/** Whether a `COPY` names a database other than 0. */
export function copiesToDatabase(words: Command): boolean {
  return words.some((word, at) => at > 3 && isWord(words[at - 1]!, 'db') && !isWord(word, '0'));
}

function copy(words: Command, keyspace: Keyspace): Uint8Array {
  const from = words[1]!;
  const to = words[2]!;
  const own = keyspace.database ?? 0;
  let target = own;
  let replaces = false;
  for (let at = 3; at < words.length; at++) {
    if (isWord(words[at]!, 'replace')) {
      replaces = true;
    } else if (isWord(words[at]!, 'db') && at + 1 < words.length) {
      target = databaseIn(words[++at]!);
    } else {
      return SYNTAX_ERROR;
    }
  }
  if (target === own && Buffer.compare(from, to) === 0) return SAME_OBJECT;
  const stored = keyspace.get(from);
  if (stored === undefined) return integerReply(0);
  return inDatabase(keyspace, target, () => {
    if (replaces) keyspace.delete(to);
    else if (keyspace.get(to) !== undefined) return integerReply(0);
    if (stored.paged !== undefined) {
      saveString(keyspace, to, copyOfString(keyspace, to, stored.paged), stored);
    } else {
      const collection = stored.collection && newCollection(keyspace, stored.collection.type);
      stored.collection?.copyTo(collection!);
      putStored(keyspace, to, { value: stored.value, collection }, stored.expiresAt, stored);
    }
    keyspace.event('copy_to', to);
    return integerReply(1);
  });
}

function expire(words: Command, keyspace: Keyspace, unit: TimeUnit, name: string): Uint8Array {
  const key = words[1]!;
  const conditions = expireConditions(words);
  if (conditions instanceof Uint8Array) return conditions;
  const expiresAt = expiryOf(words[2]!, unit, keyspace.now, name);
  if (typeof expiresAt !== 'number') return expiresAt;
  const stored = keyspace.get(key);
  if (stored === undefined || !allows(conditions, stored.expiresAt, expiresAt)) {
    return integerReply(0);
  }
  const remains = putUntil(keyspace, key, forNewExpiry(keyspace, key, stored), expiresAt);
  keyspace.event(remains ? 'expire' : 'del', key);
  return integerReply(1);
}

function persist(words: Command, keyspace: Keyspace): Uint8Array {
  const stored = keyspace.get(words[1]!);
  if (stored?.expiresAt === undefined) return integerReply(0);
  putStored(keyspace, words[1]!, forNewExpiry(keyspace, words[1]!, stored));
  keyspace.event('persist', words[1]!);
  return integerReply(1);
}

/** When a key expires, in a unit, rounded to the nearest number. */
function timeOf(words: Command, keyspace: Keyspace, unit: TimeUnit): Uint8Array {
  const stored = keyspace.get(words[1]!);
  if (stored === undefined) return integerReply(NO_KEY);
  if (stored.expiresAt === undefined) return integerReply(NO_EXPIRY);
  const { expiresAt, ttlMs = Math.max(0, expiresAt - keyspace.now) } = stored;
  const time = unit.isRelative ? ttlMs : expiresAt;
  return integerReply(Math.round(time / unit.milliseconds));
}

export function isFlush(name: Uint8Array): boolean {
  return name.length >= 7 && (isWord(name, 'flushdb') || isWord(name, 'flushall'));
}

function clear(words: Command, keyspace: Keyspace, isAll: boolean): Uint8Array {
  const [, mode] = words;
  const isKnown = mode === undefined || isWord(mode, 'sync') || isWord(mode, 'async');
  if (words.length > 2 || !isKnown) return SYNTAX_ERROR;
  if (isAll && keyspace.clearAll !== undefined) keyspace.clearAll();
  else keyspace.clear();
  return OK;
}
