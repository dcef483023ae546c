import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { printDouble } from '../../protocol/doubles.js';
import { BAD_SYNTAX, refusal, wrongArity } from '../../protocol/errors.js';
import { giveArray, REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { findCollection } from '../access.js';
import { signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read } from '../command.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { visitRandom } from '../random-members.js';
import { type GiveItem, giveKey } from '../slices.js';
import { isSmallSortedSet, memberIn, scoreAt, scoreIn, scoreOf } from './members.js';
import { GIVE_ENTRY, giveEntry, layoutOf } from './scored-list.js';
import { giveScore } from './scores.js';

const TOO_MANY_PAIRS = refusal('value is out of range');

// A scan returns scores as strings, also in RESP3.
const giveFromItems: GiveItem = (to, leaf, slot) => {
  GIVE_ENTRY.members(to, leaf, slot);
  return to.text(printDouble(scoreAt(leaf.memory, leaf.keyStart(slot))));
};
const giveFromIndex: GiveItem = (to, leaf, slot) => {
  giveKey(to, leaf, slot);
  return to.text(printDouble(scoreAt(leaf.memory, leaf.valueStart(slot))));
};

const SCANNED: Scanned = {
  type: 'zset',
  isSmall: isSmallSortedSet,
  giverOf: (_set, isSmall) => (isSmall ? giveFromItems : giveFromIndex),
  memberOf: (key, isSmall) => (isSmall ? memberIn(key) : key),
};

/** Commands that read a sorted set by member. */
export const LOOKUP_COMMANDS: readonly KeyCommand[] = [
  read('zcard', 2, ONE_KEY, (words, keyspace, to) =>
    to.integer(findCollection(keyspace, words[1]!, 'zset')?.items.size ?? 0),
  ),
  read('zscore', 3, ONE_KEY, (words, keyspace, to) =>
    giveScoreOf(to, findCollection(keyspace, words[1]!, 'zset'), words[2]!),
  ),
  read('zmscore', -3, ONE_KEY, scores),
  ranking('zrank', false),
  ranking('zrevrank', true),
  read('zrandmember', -2, ONE_KEY, (words, keyspace, to) =>
    (words.length === 2 ? randomMember : randomMembers)(words, keyspace, to),
  ),
  read('zscan', -3, ONE_KEY, (words, keyspace, to) => scanMembers(words, keyspace, to, SCANNED)),
];

function scores(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const set = findCollection(keyspace, words[1]!, 'zset');
  to.array(words.length - 2);
  for (let at = 2; at < words.length; at++) giveScoreOf(to, set, words[at]!);
  return REPLIED;
}

function giveScoreOf(to: Receiver, set: Collection | undefined, member: Uint8Array): Replied {
  const score = scoreOf(set, latin1(member));
  return score === undefined ? to.null() : giveScore(to, score);
}

function ranking(name: string, isReversed: boolean): KeyCommand {
  return read(name, -3, ONE_KEY, (words, keyspace, to) => {
    if (words.length > 4) throw wrongArity(name);
    const withScore = words.length === 4;
    if (withScore && !isWord(words[3]!, 'withscore')) throw BAD_SYNTAX;
    const set = findCollection(keyspace, words[1]!, 'zset');
    const member = latin1(words[2]!);
    const score = set?.index.get(member);
    if (set === undefined || score === undefined) {
      return withScore ? to.nullArray() : to.null();
    }
    const below = set.items.rankOf(score + member);
    const rank = isReversed ? set.items.size - 1 - below : below;
    if (!withScore) return to.integer(rank);
    to.array(2);
    to.integer(rank);
    return giveScore(to, scoreIn(score));
  });
}

function randomMember(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return to.null();
  return to.text(memberIn(set.items.pick(() => keyspace.random()).key));
}

function randomMembers(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const count = signedCountIn(words[2]!);
  const withScores = words.length > 3;
  if (words.length > 4 || (withScores && !isWord(words[3]!, 'withscores'))) throw BAD_SYNTAX;
  if (withScores && Math.abs(count) >= 2 ** 62) throw TOO_MANY_PAIRS;
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return to.array(0);
  const layout = layoutOf(withScores, to);
  const list = to.newList();
  visitRandom(set, count, keyspace, (entry) => giveEntry(list, layout, entry));
  return giveArray(to, list);
}
