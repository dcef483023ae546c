import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import { Merge } from '../../collections/merge.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import { REPLIED } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { choiceIn, countIn, integerIn } from '../arguments.js';
import { type KeyCommand, NO_KEYS, read, write } from '../command.js';
import { HeldTexts, orderOfNumbers } from '../ordering.js';
import { lookupIn, membersOf } from './inputs.js';
import { encodeScore, storeResult } from './members.js';
import { beginScored, giveScored, layoutOf } from './scored-list.js';
import { parseScore } from './scores.js';

/* Unions, intersections and differences. A plain set is an input whose scores are all 1. */

const BAD_WEIGHT = refusal('weight value is not a float');
const BAD_LIMIT = refusal("LIMIT can't be negative");

/** The work of one member in a reply. See `Keyspace.spend`. */
const MEMBER_WORK = 300;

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

/** Receives a member of the result. Returns false to stop. */
type Visit = (member: string, score: number) => boolean;
/** Visits the members of the result in the order of their bytes. */
type Combine = (request: Request, visit: Visit) => void;
type Option = 'weights' | 'aggregate' | 'withscores' | 'limit';

export const ALGEBRA_COMMANDS: readonly KeyCommand[] = [
  ...listingAndStoring('zunion', union, ['weights', 'aggregate']),
  ...listingAndStoring('zinter', intersection, ['weights', 'aggregate']),
  ...listingAndStoring('zdiff', difference, []),
  read('zintercard', -3, NO_KEYS, (words, keyspace, to) => {
    const request = requestIn(words, 1, keyspace, 'zintercard', ['limit']);
    let count = 0;
    intersection(request, () => ++count !== request.limit);
    return to.integer(count);
  }),
];

function listingAndStoring(name: string, combine: Combine, options: Option[]): KeyCommand[] {
  const storing = `${name}store`;
  return [
    read(name, -3, NO_KEYS, (words, keyspace, to) => {
      const request = requestIn(words, 1, keyspace, name, [...options, 'withscores']);
      const { members, scores } = collect(combine, request);
      const layout = layoutOf(request.withScores, to);
      beginScored(to, layout, members.length);
      for (const at of orderOfNumbers(scores, keyspace)) {
        keyspace.spend(MEMBER_WORK + members[at]!.length);
        giveScored(to, layout, members[at]!, scores[at]!);
      }
      return REPLIED;
    }),
    write(storing, -4, NO_KEYS, (words, keyspace, to) => {
      const { members, scores } = collect(combine, requestIn(words, 2, keyspace, storing, options));
      const size = storeResult(keyspace, words[1]!, storing, ({ items, index }) => {
        index.build((builder) => {
          for (let at = 0; at < members.length; at++) {
            builder.add(members[at]!, encodeScore(scores[at]!));
          }
        });
        items.build((builder) => {
          for (const at of orderOfNumbers(scores, keyspace)) {
            builder.add(encodeScore(scores[at]!) + members[at]!, '');
          }
        });
      });
      return to.integer(size);
    }),
  ];
}

/**
 * Returns the result sorted by member. A stable sort by score then gives the order of a sorted set.
 */
function collect(combine: Combine, request: Request): { members: string[]; scores: number[] } {
  const members = new HeldTexts();
  const scores: number[] = [];
  combine(request, (member, score) => {
    members.add(member);
    scores.push(score);
    return true;
  });
  return { members: members.texts, scores };
}

function union({ inputs, aggregate }: Request, visit: Visit): void {
  const existing = smallestFirst(inputs).filter(({ set }) => set !== undefined);
  const sources = existing.map(({ set }) => membersOf(set!));
  const at = new Merge(sources);
  const weighted = (): number => zeroIfNaN(sources[at.source]!.score * existing[at.source]!.weight);
  while (at.isItem) {
    const member = at.key;
    let score = weighted();
    for (at.next(); at.isItem && at.key === member; at.next()) score = aggregate(score, weighted());
    visit(member, score);
  }
}

function intersection({ inputs, aggregate }: Request, visit: Visit): void {
  const [smallest, ...others] = smallestFirst(inputs);
  if (smallest!.set === undefined) return;
  const lookups = others.map(({ set }) => lookupIn(set!));
  for (const at = membersOf(smallest!.set); at.isItem; at.next()) {
    const member = at.key;
    let sofar = zeroIfNaN(at.score * smallest!.weight);
    let found = 0;
    for (; found < lookups.length; found++) {
      const score = lookups[found]!(member);
      if (score === undefined) break;
      sofar = aggregate(sofar, score * others[found]!.weight);
    }
    if (found === lookups.length && !visit(member, sofar)) return;
  }
}

function difference({ inputs: [first, ...others] }: Request, visit: Visit): void {
  if (first!.set === undefined) return;
  const lookups = others.flatMap(({ set }) => (set === undefined ? [] : lookupIn(set)));
  for (const at = membersOf(first!.set); at.isItem; at.next()) {
    const member = at.key;
    if (lookups.every((scoreOf) => scoreOf(member) === undefined)) visit(member, at.score);
  }
}

/**
 * Sorts the inputs by size. Redis adds the scores in this order, which affects the rounding of
 * their sum.
 */
function smallestFirst(inputs: readonly Input[]): Input[] {
  return inputs.toSorted((a, b) => (a.set?.items.size ?? 0) - (b.set?.items.size ?? 0));
}

/** As in Redis, infinity minus infinity and infinity times 0 count as 0. */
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
