import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX } from '../../protocol/errors.js';
import { giveArray, REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { findCollection, newCollection, openCollection, save } from '../access.js';
import { countIn, signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, TWO_KEYS, write } from '../command.js';
import { isFinal, isListpack } from '../compact.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { deleteAll, MANY_MEMBERS, updateAll } from '../ordering.js';
import { visitRandom } from '../random-members.js';
import { asAdded } from './algebra.js';
import { giveMember, keyOf, memberOf } from './member-keys.js';
import { addMember, encodingOfSet } from './set.js';

const SCANNED: Scanned = {
  type: 'set',
  isSmall: (set) => encodingOfSet(set) !== 'hashtable',
  giverOf: () => giveMember,
  memberOf,
};

/** Commands on the members of one set. */
export const SET_MEMBER_COMMANDS: readonly KeyCommand[] = [
  write('sadd', -3, ONE_KEY, (words, keyspace, to) => to.integer(add(words, keyspace))),
  write('srem', -3, ONE_KEY, (words, keyspace, to) => to.integer(remove(words, keyspace))),
  write('smove', 4, TWO_KEYS, move),
  write('spop', -2, ONE_KEY, pop),
  read('scard', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(findCollection(keyspace, words[1]!, 'set')?.items.size ?? 0),
  ),
  read('sismember', 3, ONE_KEY, (words, keyspace, to) =>
    to.integer(countOf(findCollection(keyspace, words[1]!, 'set'), words[2]!)),
  ),
  read('smismember', -3, ONE_KEY, areMembers),
  read('srandmember', -2, ONE_KEY, pick),
  read('sscan', -3, ONE_KEY, (words, keyspace, to) => scanMembers(words, keyspace, to, SCANNED)),
];

/** Returns 1 for a member, and otherwise 0. */
function countOf(set: Collection | undefined, word: Uint8Array): number {
  return set?.items.get(keyOf(word)) === undefined ? 0 : 1;
}

function areMembers(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const set = findCollection(keyspace, words[1]!, 'set');
  to.array(words.length - 2);
  for (let at = 2; at < words.length; at++) to.integer(countOf(set, words[at]!));
  return REPLIED;
}

/** Returns the number of new members. */
function add(words: Command, keyspace: Keyspace): number {
  const set = openCollection(keyspace, words[1]!, 'set');
  const { items } = set;
  const before = items.size;
  let at = 2;
  while (at < words.length && (words.length - at < MANY_MEMBERS || !isFinal(set))) {
    addMember(set, keyOf(words[at++]!));
  }
  if (at < words.length) updateAll(items, words.slice(at).map(keyOf), () => '');
  if (items.size > before) save(keyspace, words[1]!, set, 'sadd');
  return items.size - before;
}

/** Returns the number of removed members. */
function remove(words: Command, keyspace: Keyspace): number {
  const set = findCollection(keyspace, words[1]!, 'set');
  if (set === undefined) return 0;
  const { items } = set;
  const before = items.size;
  const keys = words.slice(2).map(keyOf);
  for (const key of keyspace.removals ? new Set(keys) : []) {
    if (items.get(key) !== undefined) keyspace.removals!.element(words[1]!, 'sadd', memberOf(key));
  }
  deleteAll(items, keys);
  if (items.size < before) save(keyspace, words[1]!, set, 'srem');
  return before - items.size;
}

function move(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const source = findCollection(keyspace, words[1]!, 'set');
  if (source === undefined) return to.integer(0);
  const target = findCollection(keyspace, words[2]!, 'set');
  const count = countOf(source, words[3]!);
  if (count === 0 || target === source) return to.integer(count);
  remove([words[0]!, words[1]!, words[3]!], keyspace);
  add([words[0]!, words[2]!, words[3]!], keyspace);
  return to.integer(1);
}

function pick(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length > 3) throw BAD_SYNTAX;
  const count = words[2] && signedCountIn(words[2]);
  const set = findCollection(keyspace, words[1]!, 'set');
  if (count === undefined) {
    const at = set?.items.pick(() => keyspace.random());
    return at === undefined ? to.null() : to.text(memberOf(at.key));
  }
  const list = to.newList();
  if (set !== undefined) visitRandom(set, count, keyspace, (key) => list.text(memberOf(key)));
  return giveArray(to, list);
}

function pop(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length > 3) throw BAD_SYNTAX;
  if (words.length === 3) return popSeveral(words, keyspace, to);
  const set = findCollection(keyspace, words[1]!, 'set');
  if (set === undefined) return to.null();
  const { key } = set.items.pick(() => keyspace.random());
  keyspace.removals?.element(words[1]!, 'sadd', memberOf(key));
  set.items.delete(key);
  save(keyspace, words[1]!, set, 'spop');
  return to.text(memberOf(key));
}

function popSeveral(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const count = countIn(words[2]!);
  const set = findCollection(keyspace, words[1]!, 'set');
  if (set === undefined || count === 0) return to.set(0);
  const { items } = set;
  to.set(Math.min(count, items.size));
  // If all members are popped, the key is deleted, and its pages are freed in the background.
  const isAll = count >= items.size;
  // Redis copies the members into a new set first, which can change their order.
  const isRebuilt = isAll && isListpack(set);
  const keys: string[] = [];
  visitRandom(set, count, keyspace, (key) => {
    keyspace.removals?.element(words[1]!, 'sadd', memberOf(key));
    if (!isRebuilt) to.text(memberOf(key));
    if (!isAll || isRebuilt) keys.push(key);
  });
  if (isRebuilt) for (const key of asAdded(keys)) to.text(memberOf(key));
  else deleteAll(items, keys);
  save(keyspace, words[1]!, isAll ? newCollection(keyspace, 'set') : set, 'spop');
  return REPLIED;
}
