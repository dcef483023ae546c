import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import { compareKeys, type ItemTest } from '../../collections/page.js';
import type { Keyspace } from '../../keyspace.js';
import type { Receiver, Replied } from '../../protocol/receiver.js';
import { findCollection, newCollection, save } from '../access.js';
import { type KeyCommand, ONE_KEY, write } from '../command.js';
import { deleteAll, HeldTexts, MANY_MEMBERS } from '../ordering.js';
import {
  buildIndex,
  changeMembers,
  memberIn,
  removeMember,
  SCORE_BYTES,
  type Span,
  scoreOf,
  visitSpan,
} from './members.js';
import { byMember, byRank, byScore, type RangeParser } from './spans.js';

/** Looking up one member in the index costs about as much as testing this many members in order. */
const LOOKUP_COST = 8;
/**
 * If a command removes this many members for each one that stays, the index is rebuilt, because few
 * of its leaves would remain.
 */
const REBUILD_RATIO = 8;

export const REMOVE_COMMANDS: readonly KeyCommand[] = [
  write('zrem', -3, ONE_KEY, remove),
  removing('zremrangebyrank', byRank),
  removing('zremrangebyscore', byScore),
  removing('zremrangebylex', byMember),
];

function remove(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return to.integer(0);
  let removed = 0;
  const members = words.slice(2).map(latin1);
  for (const member of keyspace.removals ? new Set(members) : []) {
    const score = scoreOf(set, member);
    if (score !== undefined) keyspace.removals!.element(words[1]!, 'zadd', member, score);
  }
  if (members.length >= MANY_MEMBERS) removed = changeMembers(set, members, () => undefined);
  else for (const member of members) if (removeMember(set, member)) removed++;
  if (removed > 0) save(keyspace, words[1]!, set, 'zrem');
  return to.integer(removed);
}

function removing(name: string, by: RangeParser): KeyCommand {
  return write(name, 4, ONE_KEY, (words, keyspace, to) => {
    const range = by(words[2]!, words[3]!);
    const set = findCollection(keyspace, words[1]!, 'zset');
    if (set === undefined) return to.integer(0);
    const span = range(set.items);
    if (span.end <= span.start) return to.integer(0);
    keyspace.removals?.range(words[1]!, set, span.start, span.end - span.start, false);
    removeSpan(keyspace, words[1]!, set, span, name);
    return to.integer(span.end - span.start);
  });
}

/** Removes a span that is not empty, and saves the set. */
export function removeSpan(
  keyspace: Keyspace,
  key: Uint8Array,
  set: Collection,
  span: Span,
  event: string,
): void {
  const { items, index } = set;
  const { size } = items;
  const count = span.end - span.start;
  if (count === size) {
    // The key is deleted, and its pages are freed in the background.
    save(keyspace, key, newCollection(keyspace, 'zset'), event);
    return;
  }
  const isRebuilt = count >= MANY_MEMBERS && count >= (size - count) * REBUILD_RATIO;
  if (isRebuilt) index.removeAt(0, size);
  else if (count >= MANY_MEMBERS && count * LOOKUP_COST >= size) {
    index.removeAt(0, size, isWithin(set, span));
  } else {
    const members = new HeldTexts();
    visitSpan(set, span, false, (entry) => members.add(memberIn(entry)));
    deleteAll(index, members.texts);
  }
  items.removeAt(span.start, count);
  if (isRebuilt) buildIndex(set);
  save(keyspace, key, set, event);
}

/** Returns a function that tests whether an item of the index belongs to the span. */
function isWithin({ items }: Collection, { start, end }: Span): ItemTest {
  const comparing = (rank: number): ((member: string, score: string) => number) => {
    const { key } = items.seekRank(rank);
    const [edgeScore, edgeMember] = [key.slice(0, SCORE_BYTES), memberIn(key)];
    return (member, score) => compareKeys(score, edgeScore) || compareKeys(member, edgeMember);
  };
  const [toFirst, toLast] = [comparing(start), comparing(end - 1)];
  return (member, score) => toFirst(member, score) >= 0 && toLast(member, score) <= 0;
}
