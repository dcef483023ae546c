import type { Command } from '../backend.js';
import type { Keyspace, StoredString } from '../keyspace.js';
import { BAD_SYNTAX } from '../protocol/errors.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { RespWriter } from '../protocol/resp-writer.js';
import { isWord } from '../protocol/words.js';
import { UnreadString } from '../strings/unread-string.js';
import { findString } from './access.js';
import { findUnit, positiveExpiryOf, putUntil, type TimeUnit } from './expiry.js';
import { bytesOf, hasValue } from './string-content.js';

interface SetOptions {
  onlyNew: boolean;
  onlyExisting: boolean;
  /** `IFEQ`: the present value must be this one. */
  expected: Uint8Array | undefined;
  returnsOld: boolean;
  keepsExpiry: boolean;
  unit: TimeUnit | undefined;
  time: Uint8Array | undefined;
}

export function set(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const value = words[2]!;
  if (words.length === 3) {
    keyspace.set(key, value);
    keyspace.event('set', key);
    return to.ok();
  }
  const options = readOptions(words);
  if (options === undefined) throw BAD_SYNTAX;
  const { unit, time } = options;
  const expiresAt = unit && positiveExpiryOf(time!, unit, keyspace.now, 'set');
  const readsOld = options.returnsOld || options.expected !== undefined;
  // A lookup needs the right to read, so it is left out unless an option depends on it.
  const needsOld = options.onlyNew || options.onlyExisting || options.keepsExpiry;
  const old = readsOld ? findString(keyspace, key) : needsOld ? keyspace.get(key) : undefined;
  const allowed = isAllowed(options, old);
  let reply: Replied;
  if (options.returnsOld) reply = giveValue(to, old);
  else reply = allowed ? to.ok() : to.null();
  if (!allowed) return reply;
  if (expiresAt === undefined) {
    const kept = options.keepsExpiry ? old : undefined;
    keyspace.set(key, value, kept?.expiresAt, kept);
    keyspace.event('set', key);
    return reply;
  }
  const remains = putUntil(keyspace, key, { value }, expiresAt);
  keyspace.event('set', key);
  keyspace.event('expire', key);
  if (!remains) keyspace.event('expired', key);
  return reply;
}

/** Replies with the value of a key, or with null. */
export function giveValue(to: Receiver, stored: StoredString | undefined): Replied {
  if (stored === undefined) return to.null();
  if (!(stored instanceof UnreadString && to instanceof RespWriter))
    return to.bytes(bytesOf(stored));
  stored.copyTo(to.roomForBytes(stored.length));
  return REPLIED;
}

function isAllowed(
  { onlyNew, onlyExisting, expected }: SetOptions,
  old: StoredString | undefined,
): boolean {
  if (onlyNew) return old === undefined;
  if (onlyExisting) return old !== undefined;
  return expected === undefined || (old !== undefined && hasValue(old, expected));
}

/** Reads the options of `SET`. Returns undefined if they are invalid. */
function readOptions(words: Command): SetOptions | undefined {
  const options: SetOptions = {
    onlyNew: false,
    onlyExisting: false,
    expected: undefined,
    returnsOld: false,
    keepsExpiry: false,
    unit: undefined,
    time: undefined,
  };
  for (let at = 3; at < words.length; at++) {
    const word = words[at]!;
    const isConditional = options.onlyNew || options.onlyExisting || options.expected !== undefined;
    if (isWord(word, 'get')) {
      options.returnsOld = true;
    } else if (isWord(word, 'nx') && (options.onlyNew || !isConditional)) {
      options.onlyNew = true;
    } else if (isWord(word, 'xx') && (options.onlyExisting || !isConditional)) {
      options.onlyExisting = true;
    } else if (isWord(word, 'ifeq') && !isConditional && at + 1 < words.length) {
      options.expected = words[++at];
    } else if (isWord(word, 'keepttl') && options.unit === undefined) {
      options.keepsExpiry = true;
    } else {
      const unit = findUnit(word);
      if (unit === undefined || options.keepsExpiry || at + 1 >= words.length) return undefined;
      if (options.unit !== undefined && options.unit !== unit) return undefined;
      options.unit = unit;
      options.time = words[++at];
    }
  }
  return options;
}
