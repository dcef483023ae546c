import type { Command, Protocol } from '../../backend.js';
import { Merge } from '../../collections/merge.js';
import type { Tree } from '../../collections/tree.js';
import type { Keyspace } from '../../keyspace.js';
import { integerReply } from '../../protocol/replies.js';
import { bulkText } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { findCollection, newCollection, save } from '../access.js';
import { BAD_SYNTAX, countIn, keyCountIn, refusal } from '../arguments.js';
import { ALL_KEYS, type KeyCommand, NO_KEYS, ONE_KEY, read, write } from '../command.js';
import { foundSlices, itemSlices, type Slices, sliced } from '../slices.js';
import { memberOf } from './member-keys.js';

const TOO_FEW_KEYS = refusal("Number of keys can't be greater than number of args");
const NEGATIVE_LIMIT = refusal("LIMIT can't be negative");

/** The trees of sets. Undefined for a key that does not exist. */
type Sets = readonly (Tree | undefined)[];
/** The keys of a result, in order. Undefined stands for a key that was passed over. */
type Keys = Iterable<string | undefined>;
type Operation = (sets: Sets) => Keys;

/** Commands that combine sets. */
export const SET_ALGEBRA_COMMANDS: readonly KeyCommand[] = [
  sliced('smembers', 2, ONE_KEY, listMembers),
  listing('sinter', intersection),
  listing('sunion', union),
  listing('sdiff', difference),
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

/** Reads only the smallest set in full. */
function intersection(sets: Sets): Keys {
  if (sets.includes(undefined)) return [];
  const [smallest, ...others] = existing(sets).sort((a, b) => a.size - b.size);
  return filtered(smallest!, others, true);
}

function difference([first, ...rest]: Sets): Keys {
  return first === undefined ? [] : filtered(first, existing(rest), false);
}

/** Yields the keys of `set` that are in all of the others, or in none. */
function* filtered(set: Tree, others: readonly Tree[], isInAll: boolean): Keys {
  const cursors = others.map((other) => other.first());
  for (const at = set.first(); at.isItem; at.next()) {
    const { key } = at;
    let passed = 0;
    while (passed < cursors.length && cursors[passed]!.advanceTo(key) === isInAll) passed++;
    yield passed === cursors.length ? key : undefined;
  }
}

function* union(sets: Sets): Keys {
  let last: string | undefined;
  const merge = new Merge(existing(sets).map((set) => set.first()));
  for (; merge.isItem; merge.next()) {
    const { key } = merge;
    yield key === last ? undefined : key;
    last = key;
  }
}

function memberText(key: string): string {
  return bulkText(memberOf(key));
}

function listMembers(words: Command, keyspace: Keyspace, protocol: Protocol): Slices {
  const set = findCollection(keyspace, words[1]!, 'set')?.items;
  const head = `${protocol === 2 ? '*' : '~'}${set?.size ?? 0}\r\n`;
  return set === undefined ? [head] : itemSlices(head, set.first(), set.size, false, memberText);
}

function listing(name: string, operation: Operation): KeyCommand {
  return sliced(name, -2, ALL_KEYS, (words, keyspace, protocol) => {
    const sets = setsOf(words.slice(1), keyspace);
    return foundSlices(protocol === 2 ? '*' : '~', () => operation(sets), memberText);
  });
}

function storing(name: string, operation: Operation): KeyCommand {
  return write(name, -3, ALL_KEYS, (words, keyspace) => {
    const sets = setsOf(words.slice(2), keyspace);
    const result = newCollection(keyspace, 'set');
    for (const key of operation(sets)) if (key !== undefined) result.items.set(key, '');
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
  for (const key of intersection(setsOf(words.slice(2, end), keyspace))) {
    if (key !== undefined && ++count === limit) break;
  }
  return integerReply(count);
}
