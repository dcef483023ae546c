import { equalBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace, StoredString } from '../../keyspace.js';
import { BAD_SYNTAX, Refusal, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { Checksum } from '../../rdb/checksum.js';
import { badData, RdbError } from '../../rdb/format.js';
import { Input } from '../../rdb/input.js';
import { encodingOf, type Visitor } from '../../rdb/read-value.js';
import { newCollection, putStored } from '../access.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, write } from '../command.js';
import { INTSET_MEMBERS, LISTPACK_FIELDS, makeListpack, makeTable } from '../compact.js';
import { expiryOf, MILLISECONDS, UNIX_MILLISECONDS } from '../expiry.js';
import { setField } from '../hashes/hash.js';
import { HeldTexts, orderOfTexts } from '../ordering.js';
import { isInt64Key, keyOfMember } from '../sets/member-keys.js';
import { addMember } from '../sets/set.js';
import { buildSortedSet } from '../sorted-sets/members.js';
import { CHECKSUM_WORK, FOOTER_BYTES } from './dump.js';
import { fillStream } from './restore-stream.js';

/**
 * The highest RDB version that is accepted. Newer versions have only added type codes, and an
 * unknown code is refused anyway. Valkey 9 writes version 80.
 */
const MAX_VERSION = 89;
/** The work of reading a member, without its bytes. See `Keyspace.spend`. */
const MEMBER_WORK = 200;

const BUSY = new Refusal('BUSYKEY Target key name already exists.');
const BAD_TTL = refusal('Invalid TTL value, must be >= 0');
const BAD_IDLE_TIME = refusal('Invalid IDLETIME value, must be >= 0');
const BAD_FREQUENCY = refusal('Invalid FREQ value, must be >= 0 and <= 255');
const BAD_FOOTER = refusal('DUMP payload version or checksum are wrong');

/** Passes the parts of the value to a visitor. */
type Read = (visitor: Visitor) => void;
type Value = Pick<StoredString, 'value' | 'collection'>;

export const RESTORE_COMMAND: KeyCommand = write('restore', -4, ONE_KEY, restore);

function restore(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const key = words[1]!;
  const { replaces, isAbsolute } = optionsIn(words);
  if (!replaces && keyspace.get(key) !== undefined) throw BUSY;
  const ttl = integerIn(words[2]!);
  if (ttl < 0) throw BAD_TTL;
  const unit = isAbsolute ? UNIX_MILLISECONDS : MILLISECONDS;
  const expiresAt = ttl === 0 ? undefined : expiryOf(words[2]!, unit, keyspace.now, 'restore');
  let value: Value;
  try {
    value = valueIn(words[3]!, keyspace);
  } catch (thrown) {
    throw thrown instanceof RdbError ? refusal(thrown.message) : thrown;
  }
  const wasThere = replaces && keyspace.delete(key);
  if (expiresAt === undefined || expiresAt > keyspace.now) {
    putStored(keyspace, key, value, expiresAt);
    keyspace.event('restore', key);
  } else if (wasThere) keyspace.event('del', key);
  return to.ok();
}

/**
 * Reads the options of `RESTORE`. `IDLETIME` and `FREQ` matter only for eviction, so they are
 * checked and then ignored. They exclude each other.
 */
function optionsIn(words: Command): { replaces: boolean; isAbsolute: boolean } {
  const options = { replaces: false, isAbsolute: false };
  let [idleTime, frequency] = [-1, -1];
  for (let at = 4; at < words.length; at++) {
    const word = words[at]!;
    const hasNumber = at + 1 < words.length;
    if (isWord(word, 'replace')) options.replaces = true;
    else if (isWord(word, 'absttl')) options.isAbsolute = true;
    else if (isWord(word, 'idletime') && hasNumber && frequency < 0) {
      idleTime = integerIn(words[++at]!);
      if (idleTime < 0) throw BAD_IDLE_TIME;
    } else if (isWord(word, 'freq') && hasNumber && idleTime < 0) {
      frequency = integerIn(words[++at]!);
      if (frequency < 0 || frequency > 255) throw BAD_FREQUENCY;
    } else throw BAD_SYNTAX;
  }
  return options;
}

/** Decodes a payload into a value that belongs to no key yet. @throws RdbError, Refusal */
function valueIn(payload: Uint8Array, keyspace: Keyspace): Value {
  const end = payload.length - FOOTER_BYTES;
  const version = end < 0 ? Number.POSITIVE_INFINITY : payload[end]! + 256 * payload[end + 1]!;
  if (version > MAX_VERSION) throw BAD_FOOTER;
  keyspace.spend(CHECKSUM_WORK * payload.length);
  const checksum = new Checksum().add(payload.subarray(0, end + 2));
  if (!equalBytes(checksum.bytes, payload.subarray(end + 2))) throw BAD_FOOTER;
  const input = new Input((work) => keyspace.spend(work));
  input.feed(payload.subarray(0, end), true);
  const encoding = encodingOf(input.byte(), version);
  const read: Read = (visitor) => {
    encoding.read(input, visitor).next();
    if (input.left > 0) throw badData('bytes follow the value');
  };
  const { type } = encoding;
  if (type === 'string') {
    let value: Uint8Array = EMPTY_BYTES;
    read({ string: (bytes) => (value = bytes) });
    return { value };
  }
  const collection = newCollection(keyspace, type);
  if (type === 'stream') fillStream(keyspace, collection, read, end);
  else if (type === 'list')
    collection.items.build((to) => read({ member: (text) => to.add('', text) }));
  else fillMembers(keyspace, collection, read, end);
  if (collection.items.size === 0 && type !== 'stream') throw badData(`the ${type} is empty`);
  return { value: collection.label, collection };
}

/** Fills a hash, a set or a sorted set from a payload whose size is `bytes`. */
function fillMembers(keyspace: Keyspace, collection: Collection, read: Read, bytes: number): void {
  const { type, items } = collection;
  const held = new HeldTexts();
  const { texts: keys } = held;
  const values: string[] = [];
  const scores: number[] = [];
  const hold = (key: string, value: string): void => {
    // Each distinct member takes at least one byte of the payload, even if it is compressed.
    if (keys.length >= bytes) throw repeated();
    keyspace.spend(MEMBER_WORK + key.length + value.length);
    held.add(key, value.length);
  };
  read({
    member: (member) => hold(keyOfMember(member), ''),
    field(field, value) {
      hold(field, value);
      values.push(value);
    },
    scored(member, score) {
      hold(member, '');
      scores.push(score);
    },
  });
  const order = orderOfTexts(keys, items);
  if (order.some((at, place) => place > 0 && keys[at] === keys[order[place - 1]!]))
    throw repeated();
  if (type === 'zset') buildSortedSet(collection, keys, scores, order);
  else if (keys.length > (type === 'set' ? INTSET_MEMBERS : LISTPACK_FIELDS)) {
    makeTable(collection);
    items.build((builder) => {
      for (const at of order) builder.add(keys[at]!, values[at] ?? '');
    });
  } else if (type === 'hash') {
    for (const [at, field] of keys.entries()) setField(collection, field, values[at]!);
  } else {
    // If the first members are integers, the set would start as an intset, which sorts them.
    if (!keys.every(isInt64Key)) makeListpack(collection);
    for (const key of keys) addMember(collection, key);
  }
}

function repeated(): RdbError {
  return badData('a member is there twice');
}
