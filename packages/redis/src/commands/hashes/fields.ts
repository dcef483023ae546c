import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_FLOAT, BAD_INTEGER, refusal, wrongArity } from '../../protocol/errors.js';
import {
  int64Of,
  isInt64,
  parseInt64,
  parseSmallInteger,
  smallIntegerOf,
} from '../../protocol/integers.js';
import { giveTextOrNull, REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { findCollection, openCollection, save } from '../access.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { isFinal } from '../compact.js';
import { addDecimals } from '../long-double.js';
import { FLOAT_WORK, NO_NUMBER, OVERFLOW } from '../numbers.js';
import { deleteAll, MANY_MEMBERS, updateAll } from '../ordering.js';
import { getField, setField } from './hash.js';

const NO_INTEGER_VALUE = refusal('hash value is not an integer');
const NO_FLOAT_VALUE = refusal('hash value is not a float');
const INFINITE_INCREMENT = refusal('value is NaN or Infinity');

/** Commands that read or write the hash fields in their arguments. */
export const FIELD_COMMANDS: readonly KeyCommand[] = [
  read('hget', 3, ONE_KEY, (words, keyspace, to) => giveTextOrNull(to, findValue(words, keyspace))),
  read('hexists', 3, ONE_KEY, (words, keyspace, to) =>
    to.integer(findValue(words, keyspace) === undefined ? 0 : 1),
  ),
  read('hstrlen', 3, ONE_KEY, (words, keyspace, to) =>
    to.integer(findValue(words, keyspace)?.length ?? 0),
  ),
  read('hmget', -3, ONE_KEY, getFields),
  write('hset', -4, ONE_KEY, (words, keyspace, to) => {
    if (words.length % 2 === 1) throw wrongArity('hset');
    return to.integer(setFields(words, keyspace));
  }),
  write('hmset', -4, ONE_KEY, (words, keyspace, to) => {
    if (words.length % 2 === 1) throw wrongArity('hmset');
    setFields(words, keyspace);
    return to.ok();
  }),
  write('hsetnx', 4, ONE_KEY, (words, keyspace, to) =>
    to.integer(findValue(words, keyspace) === undefined ? setFields(words, keyspace) : 0),
  ),
  write('hdel', -3, ONE_KEY, deleteFields),
  write('hincrby', 4, ONE_KEY, addInteger),
  write('hincrbyfloat', 4, ONE_KEY, addFloat),
];

function findValue(words: Command, keyspace: Keyspace): string | undefined {
  return getField(findCollection(keyspace, words[1]!, 'hash'), latin1(words[2]!));
}

function getFields(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const hash = findCollection(keyspace, words[1]!, 'hash');
  to.array(words.length - 2);
  for (let at = 2; at < words.length; at++) giveTextOrNull(to, getField(hash, latin1(words[at]!)));
  return REPLIED;
}

/** Returns the number of new fields. */
function setFields(words: Command, keyspace: Keyspace): number {
  const hash = openCollection(keyspace, words[1]!, 'hash');
  const { items } = hash;
  const before = items.size;
  let at = 2;
  for (; at < words.length; at += 2) {
    if (words.length - at >= 2 * MANY_MEMBERS && isFinal(hash)) break;
    setField(hash, latin1(words[at]!), latin1(words[at + 1]!));
  }
  if (at < words.length) setMany(hash, words.slice(at));
  save(keyspace, words[1]!, hash, 'hset');
  return items.size - before;
}

function setMany({ items }: Collection, pairs: Command): void {
  const fields = pairs.filter((_, at) => at % 2 === 0).map(latin1);
  updateAll(items, fields, (at) => latin1(pairs[2 * at + 1]!));
}

function deleteFields(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const hash = findCollection(keyspace, words[1]!, 'hash');
  if (hash === undefined) return to.integer(0);
  const { items } = hash;
  const before = items.size;
  deleteAll(items, words.slice(2).map(latin1));
  if (items.size < before) save(keyspace, words[1]!, hash, 'hdel');
  return to.integer(before - items.size);
}

function addInteger(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const small = parseSmallInteger(words[3]!);
  const increment = Number.isNaN(small) ? parseInt64(words[3]!) : small;
  if (increment === undefined) throw BAD_INTEGER;
  const hash = openCollection(keyspace, words[1]!, 'hash');
  const field = latin1(words[2]!);
  const digits = getField(hash, field) ?? '0';
  let sum: number | bigint = smallIntegerOf(digits) + small;
  if (Number.isNaN(sum)) {
    const value = int64Of(digits);
    if (value === undefined) throw NO_INTEGER_VALUE;
    sum = value + BigInt(increment);
    if (!isInt64(sum)) throw OVERFLOW;
  }
  setField(hash, field, `${sum}`);
  save(keyspace, words[1]!, hash, 'hincrby');
  return to.integer(sum);
}

function addFloat(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  keyspace.spend(2 * FLOAT_WORK);
  const increment = latin1(words[3]!);
  const alone = addDecimals('0', increment);
  if (alone === undefined) throw BAD_FLOAT;
  if (alone === 'infinite') throw INFINITE_INCREMENT;
  const hash = openCollection(keyspace, words[1]!, 'hash');
  const field = latin1(words[2]!);
  const value = getField(hash, field);
  const sum = value === undefined ? alone : addDecimals(value, increment);
  if (sum === undefined) throw NO_FLOAT_VALUE;
  if (sum === 'infinite') throw NO_NUMBER;
  setField(hash, field, sum);
  save(keyspace, words[1]!, hash, 'hincrbyfloat');
  return to.text(sum);
}
