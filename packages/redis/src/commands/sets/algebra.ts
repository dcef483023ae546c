import type { Command } from '../../backend.js';
import type { Tree } from '../../collections/tree.js';
import type { Keyspace } from '../../keyspace.js';
import { integerReply } from '../../protocol/replies.js';
import { ReplyList, replyOf } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { findCollection, newCollection, save } from '../access.js';
import { BAD_SYNTAX, countIn, keyCountIn, refusal } from '../arguments.js';
import { ALL_KEYS, type KeyCommand, NO_KEYS, ONE_KEY, read, write } from '../command.js';
import { memberOf } from './member-keys.js';

const TOO_FEW_KEYS = refusal("Number of keys can't be greater than number of args");
const NEGATIVE_LIMIT = refusal("LIMIT can't be negative");

/** The trees of sets. Undefined for a key that does not exist. */
type Sets = readonly (Tree | undefined)[];
/** Yields the keys of the result, in order. */
type Operation = (sets: Sets) => Iterable<string>;

/** Commands that combine sets. */
export const SET_ALGEBRA_COMMANDS: readonly KeyCommand[] = [
  read('smembers', 2, ONE_KEY, listing(union)),
  read('sinter', -2, ALL_KEYS, listing(intersection)),
  read('sunion', -2, ALL_KEYS, listing(union)),
  read('sdiff', -2, ALL_KEYS, listing(difference)),
  read('sintercard', -3, NO_KEYS, countCommon),
  storing('sinterstore', intersection),
  storing('sunionstore', union),
  storing('sdiffstore', difference),
];

function setsOf(keys: readonly Uint8Array[], keyspace: Keyspace): Sets {
  return keys.map((key) => findCollection(keyspace, key, 'set')?.items);
}

function existing(sets: Sets): Tree[] {
  return [...new Set(sets)].filter((set) => set !== undefined);
}

function* keysOf(set: Tree | undefined): Generator<string> {
  for (const at = set?.first(); at?.isItem; at.next()) yield at.key;
}

/** Reads only the smallest set in full. */
function* intersection(sets: Sets): Generator<string> {
  if (sets.includes(undefined)) return;
  const [smallest, ...others] = existing(sets).sort((a, b) => a.size - b.size);
  for (const key of keysOf(smallest)) {
    if (others.every((other) => other.get(key) !== undefined)) yield key;
  }
}

/** Looks each member up in the other sets, or reads those in full if that is less work. */
function* difference([first, ...rest]: Sets): Generator<string> {
  const size = first?.size ?? 0;
  const large = existing(rest).filter((other) => other.size > size);
  const excluded = new Set(union(existing(rest).filter((other) => other.size <= size)));
  for (const key of keysOf(first)) {
    if (!excluded.has(key) && large.every((other) => other.get(key) === undefined)) yield key;
  }
}

function union(sets: Sets): Generator<string> {
  const trees = existing(sets);
  if (trees.length <= 1) return keysOf(trees[0]);
  const half = trees.length >> 1;
  return merge(union(trees.slice(0, half)), union(trees.slice(half)));
}

function* merge(left: Generator<string>, right: Generator<string>): Generator<string> {
  let other = right.next();
  for (const key of left) {
    for (; !other.done && other.value <= key; other = right.next()) {
      if (other.value !== key) yield other.value;
    }
    yield key;
  }
  if (!other.done) yield other.value;
  yield* right;
}

function listing(operation: Operation): KeyCommand['run'] {
  return (words, keyspace, protocol) => {
    const reply = new ReplyList();
    for (const key of operation(setsOf(words.slice(1), keyspace))) reply.add(memberOf(key));
    return replyOf(reply.set(protocol));
  };
}

function storing(name: string, operation: Operation): KeyCommand {
  return write(name, -3, ALL_KEYS, (words, keyspace) => {
    const sets = setsOf(words.slice(2), keyspace);
    const result = newCollection(keyspace, 'set');
    for (const key of operation(sets)) result.items.set(key, '');
    const { size } = result.items;
    save(keyspace, words[1]!, result, size > 0 ? name : undefined);
    return integerReply(size);
  });
}

function countCommon(words: Command, keyspace: Keyspace): Uint8Array {
  const end = 2 + keyCountIn(words[1]!);
  if (end > words.length) throw TOO_FEW_KEYS;
  let limit = 0;
  for (let at = end; at < words.length; at += 2) {
    if (!isWord(words[at]!, 'limit') || at + 1 === words.length) throw BAD_SYNTAX;
    limit = countIn(words[at + 1]!, 0, NEGATIVE_LIMIT);
  }
  let count = 0;
  for (const _key of intersection(setsOf(words.slice(2, end), keyspace))) {
    if (++count === limit) break;
  }
  return integerReply(count);
}
