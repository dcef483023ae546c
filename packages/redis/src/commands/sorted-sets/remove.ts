import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { integerReply } from '../../protocol/replies.js';
import { findCollection, newCollection, save, saveRest } from '../access.js';
import { type KeyCommand, ONE_KEY, write } from '../command.js';
import { addEntry, memberIn, removeMember, type Span, visitSpan } from './members.js';
import { byMember, byRank, byScore, type RangeParser } from './spans.js';

/** So many members are always removed in place, which a full disk accepts. */
const IN_PLACE_MEMBERS = 1_000;

export const REMOVE_COMMANDS: readonly KeyCommand[] = [
  write('zrem', -3, ONE_KEY, remove),
  removing('zremrangebyrank', byRank),
  removing('zremrangebyscore', byScore),
  removing('zremrangebylex', byMember),
];

function remove(words: Command, keyspace: Keyspace): Uint8Array {
  const set = findCollection(keyspace, words[1]!, 'zset');
  if (set === undefined) return integerReply(0);
  let removed = 0;
  for (let at = 2; at < words.length; at++) if (removeMember(set, latin1(words[at]!))) removed++;
  if (removed > 0) save(keyspace, words[1]!, set, 'zrem');
  return integerReply(removed);
}

function removing(name: string, by: RangeParser): KeyCommand {
  return write(name, 4, ONE_KEY, (words, keyspace) => {
    const range = by(words[2]!, words[3]!);
    const set = findCollection(keyspace, words[1]!, 'zset');
    if (set === undefined) return integerReply(0);
    const span = range(set.items);
    if (span.end <= span.start) return integerReply(0);
    removeSpan(keyspace, words[1]!, set, span, name);
    return integerReply(span.end - span.start);
  });
}

/** Removes a span that is not empty, and saves the set. The work follows the smaller part. */
export function removeSpan(
  keyspace: Keyspace,
  key: Uint8Array,
  set: Collection,
  span: Span,
  event: string,
): void {
  const { size } = set.items;
  const count = span.end - span.start;
  if (count <= IN_PLACE_MEMBERS || count <= size - count) {
    visitSpan(set, span, false, (entry) => set.index.delete(memberIn(entry)));
    set.items.removeAt(span.start, count);
    save(keyspace, key, set, event);
    return;
  }
  const rest = newCollection(keyspace, 'zset');
  visitSpan(set, { start: 0, end: span.start }, false, (entry) => addEntry(rest, entry));
  visitSpan(set, { start: span.end, end: size }, false, (entry) => addEntry(rest, entry));
  saveRest(keyspace, key, rest, event);
}
