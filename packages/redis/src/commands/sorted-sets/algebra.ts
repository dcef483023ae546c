import type { Command, Protocol } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { integerReply } from '../../protocol/replies.js';
import { replyOf } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { BAD_SYNTAX, choiceIn, countIn, integerIn, refusal } from '../arguments.js';
import { type KeyCommand, NO_KEYS, read, write } from '../command.js';
import { keyOf, memberOf } from '../sets/member-keys.js';
import { addEntry, encodeScore, memberIn, scoreIn, scoreOf, storeResult } from './members.js';
import { layoutOf, ScoredList } from './scored-list.js';
import { parseScore } from './scores.js';

/* Unions, intersections and differences. A plain set is an input whose scores are all 1. */

const BAD_WEIGHT = refusal('weight value is not a float');
const BAD_LIMIT = refusal("LIMIT can't be negative");

/** The work of one member in a result, and of one comparison. See `Keyspace.spend`. */
const MEMBER_WORK = 1_000;
const COMPARISON_WORK = 100;

type Aggregate = (sofar: number, score: number) => number;

const AGGREGATE_NAMES = ['sum', 'min', 'max'];
const AGGREGATES: readonly Aggregate[] = [
  (sofar, score) => zeroIfNaN(sofar + score),
  // Unlike `Math.min` and `Math.max`, these ignore NaN and keep the first of 0 and -0.
  (sofar, score) => (score - sofar < 0 ? score : sofar),
  (sofar, score) => (score - sofar > 0 ? score : sofar),
];

interface Input {
  readonly set: Collection | undefined;
  weight: number;
}

interface Request {
  readonly inputs: readonly Input[];
  aggregate: Aggregate;
  withScores: boolean;
  limit: number;
}

/** Returns the scores of the result, by member. */
type Combine = (request: Request) => Map<string, number>;
type Option = 'weights' | 'aggregate' | 'withscores' | 'limit';

export const ALGEBRA_COMMANDS: readonly KeyCommand[] = [
  ...listingAndStoring('zunion', union, ['weights', 'aggregate']),
  ...listingAndStoring('zinter', intersection, ['weights', 'aggregate']),
  ...listingAndStoring('zdiff', difference, []),
  read('zintercard', -3, NO_KEYS, (words, keyspace) =>
    integerReply(intersection(requestIn(words, 1, keyspace, 'zintercard', ['limit'])).size),
  ),
];

function listingAndStoring(name: string, combine: Combine, options: Option[]): KeyCommand[] {
  const storing = `${name}store`;
  return [
    read(name, -3, NO_KEYS, (words, keyspace, protocol) => {
      const request = requestIn(words, 1, keyspace, name, [...options, 'withscores']);
      return list(combine(request), request.withScores, keyspace, protocol);
    }),
    write(storing, -4, NO_KEYS, (words, keyspace) => {
      const scores = combine(requestIn(words, 2, keyspace, storing, options));
      return storeResult(keyspace, words[1]!, storing, (result) => {
        for (const entry of sortedEntries(scores, keyspace)) addEntry(result, entry);
      });
    }),
  ];
}

function list(
  scores: Map<string, number>,
  withScores: boolean,
  keyspace: Keyspace,
  protocol: Protocol,
): Uint8Array {
  const reply = new ScoredList(layoutOf(withScores, protocol), protocol);
  for (const entry of sortedEntries(scores, keyspace)) {
    keyspace.spend?.(MEMBER_WORK + entry.length);
    // The entry has lost the sign of a zero.
    reply.addScored(memberIn(entry), scores.get(memberIn(entry))!);
  }
  return replyOf(reply.array());
}

function sortedEntries(scores: Map<string, number>, keyspace: Keyspace): string[] {
  const entries: string[] = [];
  for (const [member, score] of scores) {
    keyspace.spend?.(MEMBER_WORK + member.length);
    entries.push(encodeScore(score) + member);
  }
  return entries.sort((left, right) => {
    keyspace.spend?.(COMPARISON_WORK + Math.min(left.length, right.length));
    return left < right ? -1 : 1;
  });
}

function union({ inputs, aggregate }: Request): Map<string, number> {
  const scores = new Map<string, number>();
  for (const { set, weight } of smallestFirst(inputs)) {
    visitMembers(set, (member, score) => {
      const weighted = zeroIfNaN(score * weight);
      const sofar = scores.get(member);
      scores.set(member, sofar === undefined ? weighted : aggregate(sofar, weighted));
      return true;
    });
  }
  return scores;
}

function intersection({ inputs, aggregate, limit }: Request): Map<string, number> {
  const scores = new Map<string, number>();
  const [smallest, ...others] = smallestFirst(inputs);
  visitMembers(smallest!.set, (member, first) => {
    let sofar = zeroIfNaN(first * smallest!.weight);
    for (const { set, weight } of others) {
      const score = findScore(set!, member);
      if (score === undefined) return true;
      sofar = aggregate(sofar, score * weight);
    }
    return scores.set(member, sofar).size !== limit;
  });
  return scores;
}

function difference({ inputs }: Request): Map<string, number> {
  const scores = new Map<string, number>();
  const others = inputs.slice(1).flatMap(({ set }) => set ?? []);
  visitMembers(inputs[0]!.set, (member, score) => {
    if (others.every((set) => findScore(set, member) === undefined)) scores.set(member, score);
    return true;
  });
  return scores;
}

/** This is also the order in which Redis adds scores, and it shows in their last digits. */
function smallestFirst(inputs: readonly Input[]): Input[] {
  return inputs.toSorted((a, b) => (a.set?.items.size ?? 0) - (b.set?.items.size ?? 0));
}

/** Visits the members until `visit` returns false. */
function visitMembers(
  set: Collection | undefined,
  visit: (member: string, score: number) => boolean,
): void {
  if (set === undefined) return;
  const isPlain = set.type === 'set';
  const at = (isPlain ? set.items : set.index).first();
  while (at.isItem && (isPlain ? visit(memberOf(at.key), 1) : visit(at.key, scoreIn(at.value))))
    at.next();
}

function findScore(set: Collection, member: string): number | undefined {
  if (set.type === 'zset') return scoreOf(set, member);
  return set.items.get(keyOf(Buffer.from(member, 'latin1'))) === undefined ? undefined : 1;
}

/** Infinity minus infinity, and infinity times 0. */
function zeroIfNaN(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

/** Reads `numkeys key… options…`, from the word `start` on. @throws Refusal */
function requestIn(
  words: Command,
  start: number,
  keyspace: Keyspace,
  name: string,
  allowed: readonly Option[],
): Request {
  const count = integerIn(words[start]!);
  if (count < 1) throw refusal(`at least 1 input key is needed for '${name}' command`);
  let at = start + 1 + count;
  if (at > words.length) throw BAD_SYNTAX;
  const inputs = words.slice(start + 1, at).map((key) => inputAt(keyspace, key));
  const request: Request = { inputs, aggregate: AGGREGATES[0]!, withScores: false, limit: 0 };
  while (at < words.length) {
    const word = words[at++]!;
    const option = allowed.find((known) => isWord(word, known));
    const left = words.length - at;
    if (option === 'withscores') request.withScores = true;
    else if (option === 'weights' && left >= count) {
      for (const input of inputs) input.weight = parseScore(words[at++]!);
      if (inputs.some(({ weight }) => Number.isNaN(weight))) throw BAD_WEIGHT;
    } else if (option === 'aggregate' && left > 0) {
      request.aggregate = AGGREGATES[choiceIn(words[at++]!, AGGREGATE_NAMES)]!;
    } else if (option === 'limit' && left > 0) request.limit = countIn(words[at++]!, 0, BAD_LIMIT);
    else throw BAD_SYNTAX;
  }
  return request;
}

function inputAt(keyspace: Keyspace, key: Uint8Array): Input {
  const found = keyspace.get(key)?.collection;
  return { set: found?.type === 'set' ? found : findCollection(keyspace, key, 'zset'), weight: 1 };
}
