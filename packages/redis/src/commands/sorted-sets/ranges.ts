import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, TWO_KEYS, write } from '../command.js';
import { itemSlices, NO_SLICES, type Slices, sliced } from '../slices.js';
import { buildIndex, type Span, storeResult, visitSpan } from './members.js';
import { beginScored, GIVE_ENTRY, layoutOf } from './scored-list.js';
import { byMember, byRank, byScore, type Range, type RangeParser } from './spans.js';

const LIMIT_BY_RANK = refusal(
  'syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
);
const SCORES_BY_MEMBER = refusal(
  'syntax error, WITHSCORES not supported in combination with BYLEX',
);

/**
 * The options that the name of a command implies, as `ZREVRANGE` does. Its arguments choose the
 * rest.
 */
interface Form {
  readonly by?: RangeParser;
  readonly isReversed?: boolean;
  readonly stores?: boolean;
}

interface Query {
  readonly range: Range;
  readonly isReversed: boolean;
  readonly withScores: boolean;
  readonly offset: number;
  /** Negative for no limit. */
  readonly limit: number;
}

export const RANGE_COMMANDS: readonly KeyCommand[] = [
  listing('zrange', {}),
  listing('zrevrange', { by: byRank, isReversed: true }),
  listing('zrangebyscore', { by: byScore, isReversed: false }),
  listing('zrevrangebyscore', { by: byScore, isReversed: true }),
  listing('zrangebylex', { by: byMember, isReversed: false }),
  listing('zrevrangebylex', { by: byMember, isReversed: true }),
  write('zrangestore', -5, TWO_KEYS, store),
  read('zcount', 4, ONE_KEY, (words, keyspace, to) => count(words, keyspace, to, byScore)),
  read('zlexcount', 4, ONE_KEY, (words, keyspace, to) => count(words, keyspace, to, byMember)),
];

function listing(name: string, form: Form): KeyCommand {
  return sliced(name, -4, ONE_KEY, (words, keyspace, to) =>
    list(findQueried(words, 1, keyspace, form), to),
  );
}

function list([set, query]: Queried, to: Receiver): Slices {
  const { start, end } = set === undefined ? { start: 0, end: 0 } : spanOf(set, query);
  const layout = layoutOf(query.withScores, to);
  beginScored(to, layout, end - start);
  if (end === start) return NO_SLICES;
  const at = set!.items.seekRank(query.isReversed ? end - 1 : start);
  return itemSlices(to, at, end - start, query.isReversed, GIVE_ENTRY[layout]);
}

function store(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const [set, query] = findQueried(words, 2, keyspace, { stores: true });
  const size = storeResult(keyspace, words[1]!, 'zrangestore', (result) => {
    if (set === undefined) return;
    result.items.build((builder) => {
      visitSpan(set, spanOf(set, query), false, (entry) => builder.add(entry, ''));
    });
    buildIndex(result);
  });
  return to.integer(size);
}

function count(words: Command, keyspace: Keyspace, to: Receiver, by: RangeParser): Replied {
  const range = by(words[2]!, words[3]!);
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return to.integer(0);
  const { start, end } = range(set.items);
  return to.integer(Math.max(end - start, 0));
}

function spanOf(set: Collection, { range, isReversed, offset, limit }: Query): Span {
  if (offset < 0) return { start: 0, end: 0 };
  const { start, end } = range(set.items);
  const length = Math.min(end - start - offset, limit < 0 ? set.items.size : limit);
  if (length <= 0) return { start, end: start };
  const first = isReversed ? end - offset - length : start + offset;
  return { start: first, end: first + length };
}

type Queried = readonly [set: Collection | undefined, query: Query];

/** Reads `key min max options…`, from the word `keyAt` on. @throws Refusal */
function findQueried(words: Command, keyAt: number, keyspace: Keyspace, form: Form): Queried {
  const query = queryIn(words, keyAt + 1, form);
  return [findCollection(keyspace, words[keyAt]!, 'zset'), query];
}

function queryIn(words: Command, start: number, form: Form): Query {
  let { by, isReversed } = form;
  let withScores = false;
  let offset = 0;
  let limit = -1;
  for (let at = start + 2; at < words.length; at++) {
    const word = words[at]!;
    if (!form.stores && isWord(word, 'withscores')) withScores = true;
    else if (isWord(word, 'limit') && at + 2 < words.length) {
      offset = integerIn(words[++at]!);
      limit = integerIn(words[++at]!);
    } else if (isReversed === undefined && isWord(word, 'rev')) isReversed = true;
    else if (by === undefined && isWord(word, 'byscore')) by = byScore;
    else if (by === undefined && isWord(word, 'bylex')) by = byMember;
    else throw BAD_SYNTAX;
  }
  by ??= byRank;
  isReversed ??= false;
  if (by === byRank && limit !== -1) throw LIMIT_BY_RANK;
  if (by === byMember && withScores) throw SCORES_BY_MEMBER;
  const [first, second] = [words[start]!, words[start + 1]!];
  if (by === byRank) {
    const range = byRank(first, second);
    return {
      range: isReversed ? mirrored(range) : range,
      isReversed,
      withScores,
      offset: 0,
      limit,
    };
  }
  const range = isReversed ? by(second, first) : by(first, second);
  return { range, isReversed, withScores, offset, limit };
}

/** Returns the range with its ranks counted from the highest score. */
function mirrored(range: Range): Range {
  return (items) => {
    const { start, end } = range(items);
    return { start: items.size - end, end: items.size - start };
  };
}
