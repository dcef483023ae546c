import type { Command } from '../../backend.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Keyspace } from '../../keyspace.js';
import { NO_SUCH_KEY } from '../../protocol/errors.js';
import {
  giveArray,
  giveTextOrNull,
  REPLIED,
  type Receiver,
  type Replied,
} from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, read } from '../command.js';
import { giveAtOnce } from '../slices.js';
import { SECOND_WORD, withSubcommands } from '../subcommands.js';
import { giveEntry } from './entries.js';
import { Group, type Pending } from './group.js';
import { groupOf } from './group-commands.js';
import { giveId, MAX_ID, MIN_ID, printId } from './ids.js';
import { Stream, UNKNOWN } from './stream.js';
import { badSubcommand } from './words.js';

/** Without `COUNT`, `XINFO STREAM … FULL` returns this many items of each list. */
const DEFAULT_COUNT = 10;

/**
 * The fields of a reply by name. A value that is not an integer, string or null is a function that
 * writes it.
 */
type Fields = Readonly<Record<string, number | string | undefined | ((to: Receiver) => Replied)>>;

export const INFO_COMMAND: KeyCommand = withSubcommands(
  read,
  'xinfo',
  [
    read('stream', -3, SECOND_WORD, describeStream),
    read('groups', 3, SECOND_WORD, describeGroups),
    read('consumers', 4, SECOND_WORD, describeConsumers),
  ],
  ['STREAM <key> [FULL [COUNT <count>]]', 'GROUPS <key>', 'CONSUMERS <key> <group>'],
);

function streamOf(words: Command, keyspace: Keyspace): Stream {
  const stream = Stream.find(keyspace, words[2]!);
  if (stream === undefined) throw NO_SUCH_KEY;
  return stream;
}

function describeStream(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const stream = streamOf(words, keyspace);
  const { entries, collection } = stream;
  const facts: Fields = {
    length: entries.size,
    // Clients expect these two fields. dle has no radix tree, so it reports the number of pages.
    'radix-tree-keys': collection.pageCount,
    'radix-tree-nodes': collection.pageCount + 1,
    'last-generated-id': printId(stream.lastId),
    'max-deleted-entry-id': printId(stream.maxDeletedId),
    'entries-added': stream.entriesAdded,
    'recorded-first-entry-id': printId(stream.firstId),
  };
  if (words.length === 3) {
    const entry = (at: Cursor) => (at.isItem ? () => giveEntry(to, at.leaf, at.slot) : undefined);
    const ends = { 'first-entry': entry(entries.first()), 'last-entry': entry(entries.last()) };
    return giveFields(to, { ...facts, groups: Group.countOf(stream), ...ends });
  }
  const hasCount = words.length === 6 && isWord(words[4]!, 'count');
  if (!isWord(words[3]!, 'full') || !(hasCount || words.length === 4)) throw badSubcommand(words);
  const given = hasCount ? integerIn(words[5]!) : -1;
  const count = given < 0 ? DEFAULT_COUNT : given || Number.POSITIVE_INFINITY;
  return giveFields(to, {
    ...facts,
    entries: () => giveAtOnce(stream.range(to, MIN_ID, MAX_ID, count)),
    groups: () => giveEach(to, Group.allOf(stream), (list, one) => giveFullGroup(list, one, count)),
  });
}

function giveFullGroup(to: Receiver, group: Group, count: number): Replied {
  const pendingOf = (owner?: string): Fields => {
    const give = (list: Receiver, { id, consumer, deliveredAt, deliveries }: Pending): Replied => {
      list.array(owner === undefined ? 4 : 3);
      giveId(list, id);
      if (owner === undefined) list.text(consumer);
      list.integer(deliveredAt);
      return list.integer(deliveries);
    };
    return {
      'pel-count': group.pendingCount(owner),
      pending: (map) => giveEach(map, group.pendingFrom(MIN_ID, owner), give, count),
    };
  };
  const consumers = (): Replied =>
    giveEach(to, group.consumers(), (list, { name, seenAt, activeAt }) =>
      giveFields(list, { name, 'seen-time': seenAt, 'active-time': activeAt, ...pendingOf(name) }),
    );
  return giveFields(to, { name: group.name, ...progressOf(group), ...pendingOf(), consumers });
}

function describeGroups(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  return giveEach(to, Group.allOf(streamOf(words, keyspace)), (list, group) => {
    const { name, consumerCount: consumers } = group;
    return giveFields(list, {
      name,
      consumers,
      pending: group.pendingCount(),
      ...progressOf(group),
    });
  });
}

function describeConsumers(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = groupOf(streamOf(words, keyspace), words);
  return giveEach(to, group.consumers(), (list, { name, seenAt, activeAt }) => {
    const idle = Math.max(0, keyspace.now - seenAt);
    const inactive = activeAt === UNKNOWN ? UNKNOWN : Math.max(0, keyspace.now - activeAt);
    return giveFields(list, { name, pending: group.pendingCount(name), idle, inactive });
  });
}

function progressOf({ lastId, entriesRead, lag }: Group): Fields {
  const read = entriesRead === UNKNOWN ? undefined : entriesRead;
  return { 'last-delivered-id': printId(lastId), 'entries-read': read, lag };
}

function giveFields(to: Receiver, fields: Fields): Replied {
  to.map(Object.keys(fields).length);
  for (const [name, value] of Object.entries(fields)) {
    to.text(name);
    if (typeof value === 'function') value(to);
    else if (typeof value === 'number') to.integer(value);
    else giveTextOrNull(to, value);
  }
  return REPLIED;
}

/** Writes an array of the first `count` items. */
function giveEach<T>(
  to: Receiver,
  items: Iterable<T>,
  give: (list: Receiver, item: T) => Replied,
  count: number = Number.POSITIVE_INFINITY,
): Replied {
  const list = to.newList();
  for (const item of items) {
    give(list, item);
    if (list.count >= count) break;
  }
  return giveArray(to, list);
}
