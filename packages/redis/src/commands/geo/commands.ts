import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX } from '../../protocol/errors.js';
import { giveTextOrNull, REPLIED, type Receiver, type Replied } from '../../protocol/receiver.js';
import { findCollection } from '../access.js';
import { type KeyCommand, NO_KEYS, ONE_KEY, read, TWO_KEYS, write } from '../command.js';
import { giveAtOnce, sliced } from '../slices.js';
import { addMembers, noFlags, readFlag } from '../sorted-sets/add.js';
import { scoreOf } from '../sorted-sets/members.js';
import { geohashOf, metersBetween, type Point, pointOf, scoreOfPoint } from './points.js';
import { type Form, Query } from './query.js';
import { searchSlices, storeSearch } from './search.js';
import { giveDistance, givePoint, pointIn, unitIn } from './words.js';

/** Commands on sorted sets whose scores are points. */
export const GEO_COMMANDS: readonly KeyCommand[] = [
  write('geoadd', -5, ONE_KEY, add),
  read('geodist', -4, ONE_KEY, distance),
  read('geopos', -2, ONE_KEY, (words, keyspace, to) =>
    describe(words, keyspace, to, (point) => (point ? givePoint(to, point) : to.nullArray())),
  ),
  read('geohash', -2, ONE_KEY, (words, keyspace, to) =>
    describe(words, keyspace, to, (point) => giveTextOrNull(to, point && geohashOf(point))),
  ),
  searching('geosearch', -7, 'options'),
  searching('georadius_ro', -6, 'point'),
  searching('georadiusbymember_ro', -5, 'member'),
  write('geosearchstore', -8, TWO_KEYS, storing('options', 'geosearchstore')),
  // The target key follows the option `STORE` or `STOREDIST`, so it has no fixed position.
  write('georadius', -6, NO_KEYS, storing('point', 'georadiusstore')),
  write('georadiusbymember', -5, NO_KEYS, storing('member', 'georadiusstore')),
];

function searching(name: string, arity: number, form: Form): KeyCommand {
  return sliced(name, arity, ONE_KEY, (words, keyspace, to) =>
    searchSlices(new Query(words, keyspace, form, false), keyspace, to),
  );
}

function storing(form: Form, event: string): KeyCommand['run'] {
  return (words, keyspace, to) => {
    const query = new Query(words, keyspace, form, true);
    if (query.target !== undefined) return to.integer(storeSearch(query, keyspace, event));
    return giveAtOnce(searchSlices(query, keyspace, to));
  };
}

function add(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const flags = noFlags();
  let first = 2;
  while (first < words.length && readFlag(words[first]!, flags, ['nx', 'xx', 'ch'])) first++;
  const left = words.length - first;
  if (left === 0 || left % 3 !== 0 || (flags.nx && flags.xx)) throw BAD_SYNTAX;
  const scores: number[] = [];
  for (let at = first; at < words.length; at += 3) scores.push(scoreOfPoint(pointIn(words, at)));
  return addMembers(words, 3, scores, flags, keyspace, to);
}

function distance(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length > 5) throw BAD_SYNTAX;
  const unit = words.length === 5 ? unitIn(words[4]!) : 1;
  const set = findCollection(keyspace, words[1]!, 'zset');
  const one = scoreOf(set, latin1(words[2]!));
  const other = scoreOf(set, latin1(words[3]!));
  if (one === undefined || other === undefined) return to.null();
  return giveDistance(to, metersBetween(pointOf(one), pointOf(other)) / unit);
}

/**
 * Replies with an array that has one item for each member in the arguments. `give` writes the item.
 */
function describe(
  words: Command,
  keyspace: Keyspace,
  to: Receiver,
  give: (point: Point | undefined) => Replied,
): Replied {
  const set = findCollection(keyspace, words[1]!, 'zset');
  to.array(words.length - 2);
  for (let at = 2; at < words.length; at++) {
    const score = scoreOf(set, latin1(words[at]!));
    give(score === undefined ? undefined : pointOf(score));
  }
  return REPLIED;
}
