import { latin1 } from '@dle/common/internal';
import type { Tree } from '../../collections/tree.js';
import { refusal } from '../../protocol/errors.js';
import { integerIn, rankRange } from '../arguments.js';
import { encodeScore, keyBehindScore, memberIn, SCORE_BYTES, type Span } from './members.js';
import { parseScoreBound } from './scores.js';

/* A range by rank, score or member becomes a span of ranks, so that counts and offsets are cheap. */

const BAD_SCORE = refusal('min or max is not a float');
const BAD_MEMBER = refusal('min or max not valid string range item');

const OPEN_PARENTHESIS = 40;

/** Finds a range in the entries of a sorted set that is not empty. */
export type Range = (items: Tree) => Span;

/** Reads the two ends of a range. @throws Refusal */
export type RangeParser = (min: Uint8Array, max: Uint8Array) => Range;

export function byRank(min: Uint8Array, max: Uint8Array): Range {
  const start = integerIn(min);
  const stop = integerIn(max);
  return (items) => {
    const { first, count } = rankRange(start, stop, items.size);
    return { start: first, end: first + count };
  };
}

export function byScore(min: Uint8Array, max: Uint8Array): Range {
  const from = scoreLimit(min, false);
  const to = scoreLimit(max, true);
  return (items) => ({ start: items.rankOf(from), end: items.rankOf(to) });
}

export function byMember(min: Uint8Array, max: Uint8Array): Range {
  const from = memberLimit(min, false);
  const to = memberLimit(max, true);
  return (items) => ({ start: rankOfMember(items, from), end: rankOfMember(items, to) });
}

/**
 * Converts a score bound to a key of the tree: the lowest key in the range, or for `isMax` the
 * lowest key above the range.
 */
function scoreLimit(word: Uint8Array, isMax: boolean): string {
  const isExclusive = word[0] === OPEN_PARENTHESIS;
  const score = parseScoreBound(isExclusive ? word.subarray(1) : word);
  if (Number.isNaN(score)) throw BAD_SCORE;
  return isExclusive === isMax ? encodeScore(score) : keyBehindScore(score);
}

/**
 * Like `scoreLimit`, for the bounds of `ZRANGEBYLEX`. Undefined stands for a bound above all
 * members.
 */
function memberLimit(word: Uint8Array, isMax: boolean): string | undefined {
  const text = latin1(word);
  if (text === '-') return '';
  if (text === '+') return undefined;
  const isExclusive = text[0] === '(';
  if (!isExclusive && text[0] !== '[') throw BAD_MEMBER;
  return isExclusive === isMax ? text.slice(1) : `${text.slice(1)}\0`;
}

/** Returns the number of members that are less than `member`. */
function rankOfMember(items: Tree, member: string | undefined): number {
  if (member === undefined) return items.size;
  if (member === '') return 0;
  const score = items.first().key.slice(0, SCORE_BYTES);
  if (items.last().key.startsWith(score)) return items.rankOf(score + member);
  // Redis defines the result only if all scores are equal. But its result is also right if the
  // members are in the same order as their scores, so a binary search does the same here.
  let low = 0;
  let high = items.size;
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (memberIn(items.seekRank(middle).key) < member) low = middle + 1;
    else high = middle;
  }
  return low;
}
