import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { BAD_SYNTAX, NO_SUCH_KEY, refusal } from '../protocol/errors.js';
import type { Receiver, Replied } from '../protocol/receiver.js';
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

const SAME_OBJECT = refusal('source and destination objects are the same');

/** Commands on keys, whatever their values. */
export const GENERIC_COMMANDS: readonly KeyCommand[] = [
  write('del', -2, ALL_KEYS, deleteAll),
  write('unlink', -2, ALL_KEYS, deleteAll),
  read('exists', -2, ALL_KEYS, countExisting),
  read('touch', -2, ALL_KEYS, countExisting),
  read('type', 2, ONE_KEY, (words, keyspace, to) => to.status(typeOf(keyspace.get(words[1]!)))),
  write('rename', 3, TWO_KEYS, rename),
  write('renamenx', 3, TWO_KEYS, renameNew),
  write('copy', -3, TWO_KEYS, copy),
  write('expire', -3, ONE_KEY, (words, keyspace, to) =>
    expire(words, keyspace, to, SECONDS, 'expire'),
  ),
  write('pexpire', -3, ONE_KEY, (words, keyspace, to) =>
    expire(words, keyspace, to, MILLISECONDS, 'pexpire'),
  ),
  write('expireat', -3, ONE_KEY, (words, keyspace, to) =>
    expire(words, keyspace, to, UNIX_SECONDS, 'expireat'),
  ),
  write('pexpireat', -3, ONE_KEY, (words, keyspace, to) =>
    expire(words, keyspace, to, UNIX_MILLISECONDS, 'pexpireat'),
  ),
  write('persist', 2, ONE_KEY, persist),
  read('ttl', 2, ONE_KEY, (words, keyspace, to) => timeOf(words, keyspace, to, SECONDS)),
  read('pttl', 2, ONE_KEY, (words, keyspace, to) => timeOf(words, keyspace, to, MILLISECONDS)),
  read('expiretime', 2, ONE_KEY, (words, keyspace, to) =>
    timeOf(words, keyspace, to, UNIX_SECONDS),
  ),
  read('pexpiretime', 2, ONE_KEY, (words, keyspace, to) =>
    timeOf(words, keyspace, to, UNIX_MILLISECONDS),
  ),
  MEMORY_COMMAND,
  read('dbsize', 1, NO_KEYS, (_words, keyspace, to) => to.integer(keyspace.count())),
  write('flushdb', -1, NO_KEYS, (words, keyspace, to) => clear(words, keyspace, to, false)),
  write('flushall', -1, NO_KEYS, (words, keyspace, to) => clear(words, keyspace, to, true)),
];

export const MOVE_COMMANDS: readonly KeyCommand[] = [write('move', 3, ONE_KEY, moveToDatabase)];

/** Returns what `TYPE` replies. */
export function typeOf(stored: StoredString | undefined): string {
  return stored === undefined ? 'none' : (stored.collection?.type ?? 'string');
}

function deleteAll(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  let count = 0;
  for (let at = 1; at < words.length; at++) {
    const key = words[at]!;
    keyspace.removals?.whole(key);
    if (!keyspace.delete(key)) continue;
    keyspace.event('del', key);
    count++;
  }
  return to.integer(count);
}

function countExisting(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  let count = 0;
  for (let at = 1; at < words.length; at++) if (keyspace.get(words[at]!) !== undefined) count++;
  return to.integer(count);
}

function rename(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (!move(words, keyspace)) throw NO_SUCH_KEY;
  return to.ok();
}

function renameNew(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (keyspace.get(words[1]!) === undefined) throw NO_SUCH_KEY;
  if (keyspace.get(words[2]!) !== undefined) return to.integer(0);
  move(words, keyspace);
  return to.integer(1);
}

/** Renames the first key to the second. Returns whether the first key existed. */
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

function moveToDatabase(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const target = databaseIn(words[2]!);
  if (target === keyspace.database) throw SAME_OBJECT;
  const stored = keyspace.get(key);
  if (stored === undefined) return to.integer(0);
  if (inDatabase(keyspace, target, () => keyspace.get(key)) !== undefined) return to.integer(0);
  keyspace.delete(key);
  keyspace.event('move_from', key);
  inDatabase(keyspace, target, () => {
    putStored(keyspace, key, stored, stored.expiresAt, stored);
    keyspace.event('move_to', key);
  });
  return to.integer(1);
}

function copy(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const from = words[1]!;
  const targetKey = words[2]!;
  const own = keyspace.database;
  let target = own;
  let replaces = false;
  for (let at = 3; at < words.length; at++) {
    if (isWord(words[at]!, 'replace')) {
      replaces = true;
    } else if (isWord(words[at]!, 'db') && at + 1 < words.length) {
      target = databaseIn(words[++at]!);
    } else {
      throw BAD_SYNTAX;
    }
  }
  if (target === own && Buffer.compare(from, targetKey) === 0) throw SAME_OBJECT;
  const stored = keyspace.get(from);
  if (stored === undefined) return to.integer(0);
  return inDatabase(keyspace, target, () => {
    if (replaces) keyspace.delete(targetKey);
    else if (keyspace.get(targetKey) !== undefined) return to.integer(0);
    if (stored.paged !== undefined) {
      saveString(keyspace, targetKey, copyOfString(keyspace, targetKey, stored.paged), stored);
    } else {
      const collection = stored.collection && newCollection(keyspace, stored.collection.type);
      stored.collection?.copyTo(collection!);
      putStored(keyspace, targetKey, { value: stored.value, collection }, stored.expiresAt, stored);
    }
    keyspace.event('copy_to', targetKey);
    return to.integer(1);
  });
}

function expire(
  words: Command,
  keyspace: Keyspace,
  to: Receiver,
  unit: TimeUnit,
  name: string,
): Replied {
  const key = words[1]!;
  const conditions = expireConditions(words);
  const expiresAt = expiryOf(words[2]!, unit, keyspace.now, name);
  const stored = keyspace.get(key);
  if (stored === undefined || !allows(conditions, stored.expiresAt, expiresAt)) {
    return to.integer(0);
  }
  const remains = putUntil(keyspace, key, forNewExpiry(keyspace, key, stored), expiresAt);
  keyspace.event(remains ? 'expire' : 'del', key);
  return to.integer(1);
}

function persist(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const stored = keyspace.get(words[1]!);
  if (stored?.expiresAt === undefined) return to.integer(0);
  putStored(keyspace, words[1]!, forNewExpiry(keyspace, words[1]!, stored));
  keyspace.event('persist', words[1]!);
  return to.integer(1);
}

/** Replies with the expiry of a key in `unit`, rounded to the nearest integer. */
function timeOf(words: Command, keyspace: Keyspace, to: Receiver, unit: TimeUnit): Replied {
  const stored = keyspace.get(words[1]!);
  if (stored === undefined) return to.integer(NO_KEY);
  if (stored.expiresAt === undefined) return to.integer(NO_EXPIRY);
  const { expiresAt, ttlMs = Math.max(0, expiresAt - keyspace.now) } = stored;
  const time = unit.isRelative ? ttlMs : expiresAt;
  return to.integer(Math.round(time / unit.milliseconds));
}

export function isFlush(name: Uint8Array): boolean {
  return name.length >= 7 && (isWord(name, 'flushdb') || isWord(name, 'flushall'));
}

function clear(words: Command, keyspace: Keyspace, to: Receiver, isAll: boolean): Replied {
  const [, mode] = words;
  const isKnown = mode === undefined || isWord(mode, 'sync') || isWord(mode, 'async');
  if (words.length > 2 || !isKnown) throw BAD_SYNTAX;
  if (isAll) keyspace.clearAll();
  else keyspace.clear();
  return to.ok();
}
