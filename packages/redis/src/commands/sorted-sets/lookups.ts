import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { printDouble } from '../../protocol/doubles.js';
import { wrongArity } from '../../protocol/errors.js';
import { EMPTY_ARRAY, integerReply, nullArrayReply, nullReply } from '../../protocol/replies.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { findCollection, random } from '../access.js';
import { BAD_SYNTAX, refusal, signedCountIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read } from '../command.js';
import { type Items, itemsInOrder } from '../compact.js';
import { type Scanned, scanMembers } from '../member-scan.js';
import { visitRandom } from '../random-members.js';
import { isSmallSortedSet, memberIn, scoreIn, scoreOf } from './members.js';
import { layoutOf, ScoredList } from './scored-list.js';
import { scoreText } from './scores.js';

const TOO_MANY_PAIRS = refusal('value is out of range');

const SCANNED: Scanned = {
  type: 'zset',
  smallItems,
  detailOf: (score) => printDouble(scoreIn(score)),
};

/** Commands that read a sorted set by member. */
export const LOOKUP_COMMANDS: readonly KeyCommand[] = [
  read('zcard', 2, ONE_KEY, (words, keyspace) =>
    integerReply(findCollection(keyspace, words[1]!, 'zset')?.items.size ?? 0),
  ),
  read('zscore', 3, ONE_KEY, (words, keyspace, protocol) =>
    replyOf(scoreOrNull(findCollection(keyspace, words[1]!, 'zset'), words[2]!, protocol)),
  ),
  read('zmscore', -3, ONE_KEY, scores),
  ranking('zrank', false),
  ranking('zrevrank', true),
  read('zrandmember', -2, ONE_KEY, (words, keyspace, protocol) =>
    (words.length === 2 ? randomMember : randomMembers)(words, keyspace, protocol),
  ),
  read('zscan', -3, ONE_KEY, (words, keyspace) => scanMembers(words, keyspace, SCANNED)),
];

function scores(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'zset');
  const reply = new ReplyList();
  for (let at = 2; at < words.length; at++)
    reply.addEncoded(scoreOrNull(set, words[at]!, protocol));
  return replyOf(reply.array());
}

function scoreOrNull(set: Collection | undefined, member: Uint8Array, protocol: Protocol): string {
  const score = scoreOf(set, latin1(member));
  return score === undefined ? latin1(nullReply(protocol)) : scoreText(score, protocol);
}

function smallItems(set: Collection): Items | undefined {
  if (!isSmallSortedSet(set)) return undefined;
  const { keys: entries } = itemsInOrder(set);
  return { keys: entries.map(memberIn), values: entries };
}

function ranking(name: string, isReversed: boolean): KeyCommand {
  return read(name, -3, ONE_KEY, (words, keyspace, protocol) => {
    if (words.length > 4) return wrongArity(name);
    const withScore = words.length === 4;
    if (withScore && !isWord(words[3]!, 'withscore')) throw BAD_SYNTAX;
    const set = findCollection(keyspace, words[1]!, 'zset');
    const member = latin1(words[2]!);
    const score = set?.index.get(member);
    if (set === undefined || score === undefined) {
      return (withScore ? nullArrayReply : nullReply)(protocol);
    }
    const below = set.items.rankOf(score + member);
    const rank = isReversed ? set.items.size - 1 - below : below;
    if (!withScore) return integerReply(rank);
    return replyOf(`*2\r\n:${rank}\r\n${scoreText(scoreIn(score), protocol)}`);
  });
}

function randomMember(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return nullReply(protocol);
  return replyOf(bulkText(memberIn(set.items.pick(() => random(keyspace)).key)));
}

function randomMembers(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const count = signedCountIn(words[2]!);
  const withScores = words.length > 3;
  if (words.length > 4 || (withScores && !isWord(words[3]!, 'withscores'))) throw BAD_SYNTAX;
  if (withScores && Math.abs(count) >= 2 ** 62) throw TOO_MANY_PAIRS;
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return EMPTY_ARRAY;
  const reply = new ScoredList(layoutOf(withScores, protocol), protocol);
  visitRandom(set, count, keyspace, (entry) => reply.addEntry(entry));
  return replyOf(reply.array());
}
