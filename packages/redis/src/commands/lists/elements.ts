import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Tree } from '../../collections/tree.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, NO_SUCH_KEY, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { thresholds } from '../../thresholds.js';
import { findCollection, newCollection, save } from '../access.js';
import { choiceIn, countIn, integerIn, rankRange, signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { foundSlices, giveValue, itemSlices, NO_SLICES, type Slices, sliced } from '../slices.js';

const OUT_OF_RANGE = refusal('index out of range');
const NEGATIVE_COUNT = refusal("COUNT can't be negative");
const NEGATIVE_LENGTH = refusal("MAXLEN can't be negative");
const ZERO_RANK = refusal(
  "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
);

/** Commands on the elements of a list, by rank or by value. */
export const ELEMENT_COMMANDS: readonly KeyCommand[] = [
  read('llen', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(findCollection(keyspace, words[1]!, 'list')?.items.size ?? 0),
  ),
  read('lindex', 3, ONE_KEY, getElement),
  sliced('lrange', 4, ONE_KEY, getRange),
  sliced('lpos', -3, ONE_KEY, findPositions),
  write('lset', 4, ONE_KEY, setElement),
  write('linsert', 5, ONE_KEY, insert),
  write('ltrim', 4, ONE_KEY, trim),
  write('lrem', 4, ONE_KEY, removeEqual),
];

function elementAt(items: Tree, index: number): Cursor | undefined {
  const rank = index < 0 ? items.size + index : index;
  return rank >= 0 && rank < items.size ? items.seekRank(rank) : undefined;
}

/**
 * Yields the ranks of the elements that match. It also yields undefined after every few others, so
 * that the caller can pause.
 */
function* ranksOf(
  items: Tree,
  word: Uint8Array,
  { rank, count = 1, length }: Search,
): Generator<number | undefined> {
  const element = latin1(word);
  const at = rank < 0 ? items.last() : items.first();
  const end = Math.min(length || items.size, items.size);
  let skips = Math.abs(rank) - 1;
  for (let seen = 0, found = 0; seen < end; seen++) {
    if (at.leaf.hasValueAt(at.slot, element) && skips-- <= 0) {
      yield rank < 0 ? items.size - 1 - seen : seen;
      if (++found === count) return;
    } else if (seen % 8 === 7) yield undefined;
    if (rank < 0) at.previous();
    else at.next();
  }
}

function getElement(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const list = findCollection(keyspace, words[1]!, 'list');
  const at = list && elementAt(list.items, integerIn(words[2]!));
  return at === undefined ? to.null() : to.text(at.value);
}

function getRange(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const start = integerIn(words[2]!);
  const stop = integerIn(words[3]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  const { first, count } = rankRange(start, stop, list?.items.size ?? 0);
  to.array(count);
  if (count === 0) return NO_SLICES;
  return itemSlices(to, list!.items.seekRank(first), count, false, giveValue);
}

interface Search {
  /** The first match to return, from 1. If negative, from the right. */
  rank: number;
  /** 0 for all. Undefined for a single position in place of an array. */
  count: number | undefined;
  /** How many elements to compare. 0 for all. */
  length: number;
}

function searchIn(words: Command): Search {
  const search: Search = { rank: 1, count: undefined, length: 0 };
  for (let at = 3; at < words.length; at += 2) {
    const option = choiceIn(words[at]!, ['rank', 'count', 'maxlen']);
    const value = words[at + 1];
    if (value === undefined) throw BAD_SYNTAX;
    if (option === 0) search.rank = signedCountIn(value);
    else if (option === 1) search.count = countIn(value, 0, NEGATIVE_COUNT);
    else search.length = countIn(value, 0, NEGATIVE_LENGTH);
    if (search.rank === 0) throw ZERO_RANK;
  }
  return search;
}

function* findPositions(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const search = searchIn(words);
  const list = findCollection(keyspace, words[1]!, 'list');
  const ranks = () => (list === undefined ? [] : ranksOf(list.items, words[2]!, search));
  if (search.count !== undefined) {
    return yield* foundSlices(to, 'array', ranks, (found, rank) => found.integer(rank));
  }
  let seen = 0;
  for (const rank of ranks()) {
    if (rank !== undefined) return to.integer(rank);
    if (++seen % thresholds.sliceItems === 0) yield;
  }
  return to.null();
}

function setElement(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) throw NO_SUCH_KEY;
  const at = elementAt(list.items, integerIn(words[2]!));
  if (at === undefined) throw OUT_OF_RANGE;
  list.items.replace(at, latin1(words[3]!));
  save(keyspace, words[1]!, list, 'lset');
  return to.ok();
}

function insert(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const offset = choiceIn(words[2]!, ['before', 'after']);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return to.integer(0);
  let pivot: number | undefined;
  for (const rank of ranksOf(list.items, words[3]!, { rank: 1, count: 1, length: 0 })) pivot = rank;
  if (pivot === undefined) return to.integer(-1);
  list.items.insertAt(pivot + offset, latin1(words[4]!));
  save(keyspace, words[1]!, list, 'linsert');
  return to.integer(list.items.size);
}

function trim(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const start = integerIn(words[2]!);
  const stop = integerIn(words[3]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return to.ok();
  const { size } = list.items;
  const { first, count } = rankRange(start, stop, size);
  const end = count > 0 ? first + count : size;
  keyspace.removals?.range(words[1]!, list, end, size - end, false, true);
  keyspace.removals?.range(words[1]!, list, 0, count > 0 ? first : size, false);
  if (count > 0) {
    list.items.removeAt(first + count, size - first - count);
    list.items.removeAt(0, first);
  }
  // If no element stays, the list is replaced as a whole, and its pages are freed in the
  // background.
  save(keyspace, words[1]!, count > 0 ? list : newCollection(keyspace, 'list'), 'ltrim');
  return to.ok();
}

function removeEqual(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const most = integerIn(words[2]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return to.integer(0);
  const { items } = list;
  const { size } = items;
  let [low, high] = [0, size - 1];
  if (most !== 0) {
    [low, high] = [size, -1];
    const search = { rank: Math.sign(most), count: Math.abs(most), length: 0 };
    for (const rank of ranksOf(items, words[3]!, search)) {
      if (rank === undefined) continue;
      low = Math.min(low, rank);
      high = Math.max(high, rank);
    }
  }
  const element = latin1(words[3]!);
  if (most !== 0 && low === high) items.removeAt(low, 1);
  else items.removeAt(low, high - low + 1, (_key, value) => value === element);
  for (let left = size - items.size; left > 0 && keyspace.removals !== undefined; left--)
    keyspace.removals.element(words[1]!, most < 0 ? 'rpush' : 'lpush', element);
  if (items.size < size) save(keyspace, words[1]!, list, 'lrem');
  return to.integer(size - items.size);
}
