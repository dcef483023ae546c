import type { Command, Protocol } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { SYNTAX_ERROR } from '../../protocol/errors.js';
import { integerReply, nullReply } from '../../protocol/replies.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { findCollection, newCollection, openCollection, random, save } from '../access.js';
import { countIn, signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, TWO_KEYS, write } from '../command.js';
import { isFinal, isListpack, itemsInOrder } from '../compact.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { deleteAll, MANY_MEMBERS, updateAll } from '../ordering.js';
import { visitRandom } from '../random-members.js';
import { asAdded } from './algebra.js';
import { keyOf, memberOf } from './member-keys.js';
import { addMember, encodingOfSet } from './set.js';

const SCANNED: Scanned = {
  type: 'set',
  smallItems: (set) => (encodingOfSet(set) === 'hashtable' ? undefined : itemsInOrder(set)),
  memberOf,
};

/** Commands on the members of one set. */
export const SET_MEMBER_COMMANDS: readonly KeyCommand[] = [
  write('sadd', -3, ONE_KEY, add),
  write('srem', -3, ONE_KEY, remove),
  write('smove', 4, TWO_KEYS, move),
  write('spop', -2, ONE_KEY, pop),
  read('scard', 2, ONE_KEY, (words, keyspace) =>
    integerReply(findCollection(keyspace, words[1]!, 'set')?.items.size ?? 0),
  ),
  read('sismember', 3, ONE_KEY, (words, keyspace) =>
    integerReply(countOf(findCollection(keyspace, words[1]!, 'set'), words[2]!)),
  ),
  read('smismember', -3, ONE_KEY, areMembers),
  read('srandmember', -2, ONE_KEY, pick),
  read('sscan', -3, ONE_KEY, (words, keyspace) => scanMembers(words, keyspace, SCANNED)),
];

/** Returns 1 for a member, and otherwise 0. */
function countOf(set: Collection | undefined, word: Uint8Array): number {
  return set?.items.get(keyOf(word)) === undefined ? 0 : 1;
}

function areMembers(words: Command, keyspace: Keyspace): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'set');
  const reply = new ReplyList();
  for (let at = 2; at < words.length; at++) reply.addEncoded(`:${countOf(set, words[at]!)}\r\n`);
  return replyOf(reply.array());
}

function add(words: Command, keyspace: Keyspace): Uint8Array {
  const set = openCollection(keyspace, words[1]!, 'set');
  const { items } = set;
  const before = items.size;
  let at = 2;
  while (at < words.length && (words.length - at < MANY_MEMBERS || !isFinal(set, keyspace))) {
    addMember(keyspace, set, keyOf(words[at++]!));
  }
  if (at < words.length) updateAll(items, words.slice(at).map(keyOf), () => '');
  if (items.size > before) save(keyspace, words[1]!, set, 'sadd');
  return integerReply(items.size - before);
}

function remove(words: Command, keyspace: Keyspace): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'set');
  if (set === undefined) return integerReply(0);
  const { items } = set;
  const before = items.size;
  deleteAll(items, words.slice(2).map(keyOf));
  if (items.size < before) save(keyspace, words[1]!, set, 'srem');
  return integerReply(before - items.size);
}

function move(words: Command, keyspace: Keyspace): Uint8Array {
  const source = findCollection(keyspace, words[1]!, 'set');
  if (source === undefined) return integerReply(0);
  const target = findCollection(keyspace, words[2]!, 'set');
  const count = countOf(source, words[3]!);
  if (count === 0 || target === source) return integerReply(count);
  remove([words[0]!, words[1]!, words[3]!], keyspace);
  add([words[0]!, words[2]!, words[3]!], keyspace);
  return integerReply(1);
}

function pick(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  if (words.length > 3) return SYNTAX_ERROR;
  const count = words[2] && signedCountIn(words[2]);
  const set = findCollection(keyspace, words[1]!, 'set');
  if (count === undefined) {
    const at = set?.items.pick(() => random(keyspace));
    return at === undefined ? nullReply(protocol) : replyOf(bulkText(memberOf(at.key)));
  }
  const reply = new ReplyList();
  if (set !== undefined) visitRandom(set, count, keyspace, (key) => reply.add(memberOf(key)));
  return replyOf(reply.array());
}

function pop(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  if (words.length > 3) return SYNTAX_ERROR;
  if (words.length === 3) return replyOf(popSeveral(words, keyspace).set(protocol));
  const set = findCollection(keyspace, words[1]!, 'set');
  if (set === undefined) return nullReply(protocol);
  const { key } = set.items.pick(() => random(keyspace));
  set.items.delete(key);
  save(keyspace, words[1]!, set, 'spop');
  return replyOf(bulkText(memberOf(key)));
}

function popSeveral(words: Command, keyspace: Keyspace): ReplyList {
  const count = countIn(words[2]!);
  const set = findCollection(keyspace, words[1]!, 'set');
  const reply = new ReplyList();
  if (set === undefined || count === 0) return reply;
  const { items } = set;
  // If all go, the store frees the pages later.
  const isAll = count >= items.size;
  // Redis copies them into a new set first.
  const isRebuilt = isAll && isListpack(set);
  const keys: string[] = [];
  visitRandom(set, count, keyspace, (key) => {
    if (!isRebuilt) reply.add(memberOf(key));
    if (!isAll || isRebuilt) keys.push(key);
  });
  if (isRebuilt) for (const key of asAdded(keys)) reply.add(memberOf(key));
  else deleteAll(items, keys);
  save(keyspace, words[1]!, isAll ? newCollection(keyspace, 'set') : set, 'spop');
  return reply;
}
