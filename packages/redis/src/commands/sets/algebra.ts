import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import { Merge } from '../../collections/merge.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection, newCollection, save } from '../access.js';
import { countIn, keyCountIn } from '../arguments.js';
import { ALL_KEYS, type KeyCommand, NO_KEYS, ONE_KEY, read, write } from '../command.js';
import {
  isListpack,
  keysInOrder,
  LISTPACK_MEMBERS,
  makeListpack,
  visitInOrder,
} from '../compact.js';
import { foundSlices, itemSlices, NO_SLICES, type Slices, sliced } from '../slices.js';
import { giveMember, isInt64Key, memberOf } from './member-keys.js';
import { addMember } from './set.js';

const TOO_FEW_KEYS = refusal("Number of keys can't be greater than number of args");
const NEGATIVE_LIMIT = refusal("LIMIT can't be negative");

/** The input sets of a command. An item is undefined if its key does not exist. */
type Sets = readonly (Collection | undefined)[];
/**
 * The keys of a result, in the order of the tree. An undefined item stands for a key that was
 * skipped, and lets the caller pause.
 */
type Keys = Iterable<string | undefined>;

/**
 * A result that comes from listpacks. It has few keys, in the order in which Redis returns them.
 */
class Ordered {
  readonly keys: readonly string[];
  /** Whether Redis would store them in an intset. */
  readonly isIntset: boolean;

  constructor(keys: readonly string[], isIntset: boolean = keys.every(isInt64Key)) {
    this.keys = keys;
    this.isIntset = isIntset;
  }
}

type Operation = (sets: Sets) => Keys | Ordered;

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
  return keys.map((key) => findCollection(keyspace, key, 'set'));
}

function existing(sets: Sets): Collection[] {
  return [...new Set(sets)].filter((set) => set !== undefined);
}

/** Intersects the sets. Only the smallest one is read in full. */
function intersection(sets: Sets): Keys | Ordered {
  if (sets.includes(undefined)) return [];
  const [smallest, ...others] = existing(sets).sort((a, b) => a.items.size - b.items.size);
  const common = filtered(smallest!, others, true);
  if (!isListpack(smallest!)) return common;
  return new Ordered(among(keysInOrder(smallest!), common));
}

function difference([first, ...rest]: Sets): Keys | Ordered {
  if (first === undefined) return [];
  const left = filtered(first, existing(rest), false);
  if (!isListpack(first)) return left;
  const keys = keysInOrder(first);
  // The order of the result depends on the algorithm of Redis. It either adds the members that
  // stay, or adds all members and then removes the others, whichever is less work.
  const sizes = [first, ...rest].flatMap((set) => set?.items.size ?? []);
  const adds = Math.floor((keys.length * sizes.length) / 2) <= sizes.reduce((a, b) => a + b);
  if (adds) return new Ordered(asAdded(among(keys, left)));
  return new Ordered(among(asAdded(keys), left), keys.every(isInt64Key));
}

function union(sets: Sets): Keys | Ordered {
  const all = existing(sets);
  const areSmall = all.every(({ items }) => items.size <= LISTPACK_MEMBERS);
  if (!areSmall || !all.some(isListpack)) return merged(all);
  const keys = new Set<string>();
  for (const set of all) {
    for (const key of keysInOrder(set)) keys.add(key);
    if (keys.size > LISTPACK_MEMBERS) return merged(all);
  }
  return new Ordered(asAdded([...keys]));
}

/**
 * Returns the order that a new set has after these keys are added to it. The set starts as an
 * intset, so the leading integers get sorted.
 */
export function asAdded(keys: readonly string[]): string[] {
  let integers = 0;
  while (integers < keys.length && isInt64Key(keys[integers]!)) integers++;
  return [...keys.slice(0, integers).sort(), ...keys.slice(integers)];
}

function among(keys: readonly string[], wanted: Keys): string[] {
  const set = new Set(wanted);
  return keys.filter((key) => set.has(key));
}

/**
 * Yields the keys of `set` that are in all `others` if `isInAll` is set, and otherwise those that
 * are in none.
 */
function* filtered(set: Collection, others: readonly Collection[], isInAll: boolean): Keys {
  const cursors = others.map(({ items }) => items.first());
  for (const at = set.items.first(); at.isItem; at.next()) {
    const { key } = at;
    let passed = 0;
    while (passed < cursors.length && cursors[passed]!.advanceTo(key) === isInAll) passed++;
    yield passed === cursors.length ? key : undefined;
  }
}

function* merged(sets: readonly Collection[]): Keys {
  let last: string | undefined;
  for (const at = new Merge(sets.map(({ items }) => items.first())); at.isItem; at.next()) {
    const { key } = at;
    yield key === last ? undefined : key;
    last = key;
  }
}

function keysOf(result: Keys | Ordered): Keys {
  return result instanceof Ordered ? result.keys : result;
}

function giveMemberOf(to: Receiver, key: string): Replied {
  return to.text(memberOf(key));
}

function listMembers(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const set = findCollection(keyspace, words[1]!, 'set');
  to.set(set?.items.size ?? 0);
  if (set === undefined) return NO_SLICES;
  if (!isListpack(set)) return itemSlices(to, set.items.first(), set.items.size, false, giveMember);
  visitInOrder(set, (leaf, slot) => giveMember(to, leaf, slot));
  return NO_SLICES;
}

function listing(name: string, operation: Operation): KeyCommand {
  return sliced(name, -2, ALL_KEYS, (words, keyspace, to) => {
    const sets = setsOf(words.slice(1), keyspace);
    return foundSlices(to, 'set', () => keysOf(operation(sets)), giveMemberOf);
  });
}

function storing(name: string, operation: Operation): KeyCommand {
  return write(name, -3, ALL_KEYS, (words, keyspace, to) => {
    const found = operation(setsOf(words.slice(2), keyspace));
    const result = newCollection(keyspace, 'set');
    if (found instanceof Ordered) {
      if (!found.isIntset) makeListpack(result);
      for (const key of found.keys) addMember(result, key);
    } else {
      result.items.build((builder) => {
        for (const key of found) if (key !== undefined) builder.add(key, '');
      });
    }
    const { size } = result.items;
    save(keyspace, words[1]!, result, size > 0 ? name : undefined);
    return to.integer(size);
  });
}

function countCommon(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const end = 2 + keyCountIn(words[1]!);
  if (end > words.length) throw TOO_FEW_KEYS;
  let limit = 0;
  for (let at = end; at < words.length; at += 2) {
    if (!isWord(words[at]!, 'limit') || at + 1 === words.length) throw BAD_SYNTAX;
    limit = countIn(words[at + 1]!, 0, NEGATIVE_LIMIT);
  }
  let count = 0;
  for (const key of keysOf(intersection(setsOf(words.slice(2, end), keyspace)))) {
    if (key !== undefined && ++count === limit) break;
  }
  return to.integer(count);
}
