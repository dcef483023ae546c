import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Tree } from '../../collections/tree.js';
import type { Keyspace } from '../../keyspace.js';
import { NO_SUCH_KEY } from '../../protocol/errors.js';
import { EMPTY_ARRAY, errorMessage, integerReply, nullReply, OK } from '../../protocol/replies.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { findCollection, save } from '../access.js';
import { BAD_SYNTAX, choiceIn, countIn, integerIn, rankRange, refusal } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { removeRanges } from './removal.js';

const OUT_OF_RANGE = errorMessage('ERR index out of range');
const NEGATIVE_COUNT = refusal("COUNT can't be negative");
const NEGATIVE_LENGTH = refusal("MAXLEN can't be negative");
const ZERO_RANK = refusal(
  "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
);

/** Commands on the elements of a list, by rank or by value. */
export const ELEMENT_COMMANDS: readonly KeyCommand[] = [
  read('llen', 2, ONE_KEY, (words, keyspace) =>
    integerReply(findCollection(keyspace, words[1]!, 'list')?.items.size ?? 0),
  ),
  read('lindex', 3, ONE_KEY, getElement),
  read('lrange', 4, ONE_KEY, getRange),
  read('lpos', -3, ONE_KEY, findPositions),
  write('lset', 4, ONE_KEY, setElement),
  write('linsert', 5, ONE_KEY, insert),
  write('ltrim', 4, ONE_KEY, trim),
  write('lrem', 4, ONE_KEY, removeEqual),
];

function elementAt(items: Tree, index: number): Cursor | undefined {
  const rank = index < 0 ? items.size + index : index;
  return rank >= 0 && rank < items.size ? items.seekRank(rank) : undefined;
}

/** Yields the ranks of the elements that equal `word`, among `length` elements at one end. */
function* ranksOf(
  items: Tree,
  word: Uint8Array,
  isFromRight: boolean,
  length: number = items.size,
): Generator<number> {
  const element = latin1(word);
  const at = isFromRight ? items.last() : items.first();
  for (let seen = 0; seen < length && at.isItem; seen++) {
    if (at.value === element) yield isFromRight ? items.size - 1 - seen : seen;
    if (isFromRight) at.previous();
    else at.next();
  }
}

function getElement(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const list = findCollection(keyspace, words[1]!, 'list');
  const at = list && elementAt(list.items, integerIn(words[2]!));
  return at === undefined ? nullReply(protocol) : replyOf(bulkText(at.value));
}

function getRange(words: Command, keyspace: Keyspace): Uint8Array {
  const start = integerIn(words[2]!);
  const stop = integerIn(words[3]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return EMPTY_ARRAY;
  const { first, count } = rankRange(start, stop, list.items.size);
  const reply = new ReplyList();
  for (const at = list.items.seekRank(first); reply.count < count; at.next()) reply.add(at.value);
  return replyOf(reply.array());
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
    if (option === 0) search.rank = integerIn(value);
    else if (option === 1) search.count = countIn(value, 0, NEGATIVE_COUNT);
    else search.length = countIn(value, 0, NEGATIVE_LENGTH);
    if (search.rank === 0) throw ZERO_RANK;
  }
  return search;
}

function findPositions(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const { rank, count, length } = searchIn(words);
  const list = findCollection(keyspace, words[1]!, 'list');
  const reply = new ReplyList();
  let skips = Math.abs(rank) - 1;
  for (const found of list ? ranksOf(list.items, words[2]!, rank < 0, length || undefined) : []) {
    if (skips-- > 0) continue;
    if (count === undefined) return integerReply(found);
    reply.addEncoded(`:${found}\r\n`);
    if (reply.count === count) break;
  }
  return count === undefined ? nullReply(protocol) : replyOf(reply.array());
}

function setElement(words: Command, keyspace: Keyspace): Uint8Array {
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return NO_SUCH_KEY;
  const at = elementAt(list.items, integerIn(words[2]!));
  if (at === undefined) return OUT_OF_RANGE;
  list.items.replace(at, latin1(words[3]!));
  save(keyspace, words[1]!, list, 'lset');
  return OK;
}

function insert(words: Command, keyspace: Keyspace): Uint8Array {
  const offset = choiceIn(words[2]!, ['before', 'after']);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return integerReply(0);
  const [pivot] = ranksOf(list.items, words[3]!, false);
  if (pivot === undefined) return integerReply(-1);
  list.items.insertAt(pivot + offset, latin1(words[4]!));
  save(keyspace, words[1]!, list, 'linsert');
  return integerReply(list.items.size);
}

function trim(words: Command, keyspace: Keyspace): Uint8Array {
  const start = integerIn(words[2]!);
  const stop = integerIn(words[3]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return OK;
  const { size } = list.items;
  const { first, count } = rankRange(start, stop, size);
  const left = { first: 0, count: first };
  const right = { first: first + count, count: size - first - count };
  removeRanges(keyspace, words[1]!, list, [left, right], 'ltrim');
  return OK;
}

function removeEqual(words: Command, keyspace: Keyspace): Uint8Array {
  const most = integerIn(words[2]!);
  const list = findCollection(keyspace, words[1]!, 'list');
  if (list === undefined) return integerReply(0);
  const ranks: number[] = [];
  for (const rank of ranksOf(list.items, words[3]!, most < 0)) {
    if (ranks.push(rank) === Math.abs(most)) break;
  }
  if (most < 0) ranks.reverse();
  const ranges: { first: number; count: number }[] = [];
  for (const rank of ranks) {
    const last = ranges.at(-1);
    if (last !== undefined && last.first + last.count === rank) last.count++;
    else ranges.push({ first: rank, count: 1 });
  }
  if (ranks.length > 0) removeRanges(keyspace, words[1]!, list, ranges, 'lrem');
  return integerReply(ranks.length);
}
