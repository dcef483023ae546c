import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_FLOAT, BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { openCollection, save } from '../access.js';
import { type KeyCommand, ONE_KEY, write } from '../command.js';
import { MANY_MEMBERS } from '../ordering.js';
import { changeMembers, putMember, scoreIn } from './members.js';
import { giveScore, parseScore } from './scores.js';

const NX_AND_XX = refusal('XX and NX options at the same time are not compatible');
const TWO_CONDITIONS = refusal('GT, LT, and/or NX options at the same time are not compatible');
const MANY_INCREMENTS = refusal('INCR option supports a single increment-element pair');
const NO_NUMBER = refusal('resulting score is not a number (NaN)');

const FLAGS = ['nx', 'xx', 'gt', 'lt', 'ch', 'incr'] as const;
type Flags = Record<'nx' | 'xx' | 'gt' | 'lt' | 'ch' | 'incr', boolean>;

export const ADD_COMMANDS: readonly KeyCommand[] = [
  write('zadd', -4, ONE_KEY, (words, keyspace, to) => add(words, keyspace, to, false)),
  write('zincrby', 4, ONE_KEY, (words, keyspace, to) => add(words, keyspace, to, true)),
];

function add(words: Command, keyspace: Keyspace, to: Receiver, incr: boolean): Replied {
  const flags = noFlags();
  flags.incr = incr;
  let first = 2;
  while (first < words.length && readFlag(words[first]!, flags, FLAGS)) first++;
  checkFlags(flags, words.length - first);
  const scores: number[] = [];
  for (let at = first; at < words.length; at += 2) scores.push(parseScore(words[at]!));
  if (scores.includes(Number.NaN)) throw BAD_FLOAT;
  return addMembers(words, 2, scores, flags, keyspace, to);
}

/**
 * Adds the members in the last arguments. Each score has `width` arguments there, and the last of
 * them is the member.
 */
export function addMembers(
  words: Command,
  width: number,
  scores: readonly number[],
  flags: Flags,
  keyspace: Keyspace,
  to: Receiver,
): Replied {
  const first = words.length - 1 - width * (scores.length - 1);
  const set = openCollection(keyspace, words[1]!, 'zset');
  const oldSize = set.items.size;
  let changed = 0;
  let score = 0;
  const areMany = scores.length >= MANY_MEMBERS;
  if (areMany) {
    const members = scores.map((_, pair) => latin1(words[first + width * pair]!));
    changed = changeMembers(set, members, (pair, old) =>
      isRuledOut(flags, old, scores[pair]!) ? old : scores[pair],
    );
  }
  for (let pair = 0; pair < scores.length && !areMany; pair++) {
    const member = latin1(words[first + width * pair]!);
    const at = set.index.find(member);
    const old = at.hasKey(member) ? scoreIn(at.value) : undefined;
    score = flags.incr && old !== undefined ? old + scores[pair]! : scores[pair]!;
    if (isRuledOut(flags, old, score)) {
      if (flags.incr) return to.null();
    } else if (Number.isNaN(score)) throw NO_NUMBER;
    else if (score !== old) {
      putMember(set, at, member, score);
      changed++;
    }
  }
  if (changed > 0) save(keyspace, words[1]!, set, flags.incr ? 'zincr' : 'zadd');
  if (flags.incr) return giveScore(to, score);
  return to.integer(flags.ch ? changed : set.items.size - oldSize);
}

export function noFlags(): Flags {
  return { nx: false, xx: false, gt: false, lt: false, ch: false, incr: false };
}

/** If the word is one of the flags in `names`, sets it in `flags`, and returns true. */
export function readFlag(word: Uint8Array, flags: Flags, names: readonly (keyof Flags)[]): boolean {
  const flag = names.find((name) => isWord(word, name));
  if (flag !== undefined) flags[flag] = true;
  return flag !== undefined;
}

/** Checks the combination of flags. `count` is the number of words after them. @throws Refusal */
function checkFlags({ nx, xx, gt, lt, incr }: Flags, count: number): void {
  if (count === 0 || count % 2 === 1) throw BAD_SYNTAX;
  if (nx && xx) throw NX_AND_XX;
  if ((gt && lt) || (nx && (gt || lt))) throw TWO_CONDITIONS;
  if (incr && count > 2) throw MANY_INCREMENTS;
}

function isRuledOut({ nx, xx, gt, lt }: Flags, old: number | undefined, score: number): boolean {
  if (old === undefined) return xx;
  return nx || (gt && score <= old) || (lt && score >= old);
}
