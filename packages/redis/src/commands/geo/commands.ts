import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { nullArrayReply, nullReply } from '../../protocol/replies.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { findCollection } from '../access.js';
import { BAD_SYNTAX } from '../arguments.js';
import { type KeyCommand, NO_KEYS, ONE_KEY, read, TWO_KEYS, write } from '../command.js';
import { sliced, wholeReply } from '../slices.js';
import { addMembers, noFlags, readFlag } from '../sorted-sets/add.js';
import { scoreOf } from '../sorted-sets/members.js';
import { geohashOf, metersBetween, type Point, pointOf, scoreOfPoint } from './points.js';
import { type Form, Query } from './query.js';
import { searchSlices, storeSearch } from './search.js';
import { distanceText, pointIn, pointText, unitIn } from './words.js';

/** Commands on sorted sets whose scores are points. */
export const GEO_COMMANDS: readonly KeyCommand[] = [
  write('geoadd', -5, ONE_KEY, add),
  read('geodist', -4, ONE_KEY, distance),
  read('geopos', -2, ONE_KEY, (words, keyspace, protocol) =>
    describe(words, keyspace, nullArrayReply(protocol), (point) => pointText(point, protocol)),
  ),
  read('geohash', -2, ONE_KEY, (words, keyspace, protocol) =>
    describe(words, keyspace, nullReply(protocol), (point) => bulkText(geohashOf(point))),
  ),
  searching('geosearch', -7, 'options'),
  searching('georadius_ro', -6, 'point'),
  searching('georadiusbymember_ro', -5, 'member'),
  write('geosearchstore', -8, TWO_KEYS, storing('options', 'geosearchstore')),
  // An option names the second key.
  write('georadius', -6, NO_KEYS, storing('point', 'georadiusstore')),
  write('georadiusbymember', -5, NO_KEYS, storing('member', 'georadiusstore')),
];

function searching(name: string, arity: number, form: Form): KeyCommand {
  return sliced(name, arity, ONE_KEY, (words, keyspace, protocol) =>
    searchSlices(new Query(words, keyspace, form, false), keyspace, protocol),
  );
}

function storing(form: Form, event: string): KeyCommand['run'] {
  return (words, keyspace, protocol) => {
    const query = new Query(words, keyspace, form, true);
    if (query.target !== undefined) return storeSearch(query, keyspace, event);
    return wholeReply(searchSlices(query, keyspace, protocol));
  };
}

function add(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const flags = noFlags();
  let first = 2;
  while (first < words.length && readFlag(words[first]!, flags, ['nx', 'xx', 'ch'])) first++;
  const left = words.length - first;
  if (left === 0 || left % 3 !== 0 || (flags.nx && flags.xx)) throw BAD_SYNTAX;
  const scores: number[] = [];
  for (let at = first; at < words.length; at += 3) scores.push(scoreOfPoint(pointIn(words, at)));
  return addMembers(words, 3, scores, flags, keyspace, protocol);
}

function distance(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  if (words.length > 5) throw BAD_SYNTAX;
  const unit = words.length === 5 ? unitIn(words[4]!) : 1;
  const set = findCollection(keyspace, words[1]!, 'zset');
  const from = scoreOf(set, latin1(words[2]!));
  const to = scoreOf(set, latin1(words[3]!));
  if (from === undefined || to === undefined) return nullReply(protocol);
  return replyOf(distanceText(metersBetween(pointOf(from), pointOf(to)) / unit));
}

function describe(
  words: Command,
  keyspace: Keyspace,
  absent: Uint8Array,
  textOf: (point: Point) => string,
): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'zset');
  const reply = new ReplyList();
  for (let at = 2; at < words.length; at++) {
    const score = scoreOf(set, latin1(words[at]!));
    reply.addEncoded(score === undefined ? latin1(absent) : textOf(pointOf(score)));
  }
  return replyOf(reply.array());
}
