import { latin1 } from '@dle/common/internal';
import type { Command, Protocol } from '../../backend.js';
import type { Cursor } from '../../collections/cursor.js';
import type { Keyspace } from '../../keyspace.js';
import { NO_SUCH_KEY } from '../../protocol/errors.js';
import { bulkText, ReplyList, replyOf } from '../../protocol/reply-list.js';
import { isWord } from '../../protocol/words.js';
import { Refusal } from '../access.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, read } from '../command.js';
import { wholeReply } from '../slices.js';
import { entryText } from './entries.js';
import { Group } from './group.js';
import { groupOf } from './group-commands.js';
import { bulkId, MAX_ID, MIN_ID } from './ids.js';
import { Stream, UNKNOWN } from './stream.js';
import {
  arrayText,
  badSubcommand,
  integerText,
  nullText,
  SECOND_WORD,
  withSubcommands,
} from './words.js';

/** So many entries of each list are in the reply of `FULL`, unless it has a `COUNT`. */
const DEFAULT_COUNT = 10;

/** Encoded values by name. */
type Fields = Readonly<Record<string, string>>;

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
  if (stream === undefined) throw new Refusal(NO_SUCH_KEY);
  return stream;
}

function describeStream(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const stream = streamOf(words, keyspace);
  const { entries, collection } = stream;
  const facts = {
    length: integerText(entries.size),
    // Clients expect these two fields. The pages are the nearest thing.
    'radix-tree-keys': integerText(collection.pageCount),
    'radix-tree-nodes': integerText(collection.pageCount + 1),
    'last-generated-id': bulkId(stream.lastId),
    'max-deleted-entry-id': bulkId(stream.maxDeletedId),
    'entries-added': integerText(stream.entriesAdded),
    'recorded-first-entry-id': bulkId(stream.firstId),
  };
  if (words.length === 3) {
    const entry = (at: Cursor): string =>
      at.isItem ? entryText(at.key, at.value) : nullText(protocol);
    const ends = { 'first-entry': entry(entries.first()), 'last-entry': entry(entries.last()) };
    const groups = integerText(Group.countOf(stream));
    return replyOf(mapText({ ...facts, groups, ...ends }, protocol));
  }
  const hasCount = words.length === 6 && isWord(words[4]!, 'count');
  if (!isWord(words[3]!, 'full') || !(hasCount || words.length === 4)) throw badSubcommand(words);
  const given = hasCount ? integerIn(words[5]!) : -1;
  const count = given < 0 ? DEFAULT_COUNT : given || Number.POSITIVE_INFINITY;
  const groups = listText(Group.allOf(stream), (group) => fullGroupText(group, count, protocol));
  const first = latin1(wholeReply(stream.range(MIN_ID, MAX_ID, count)));
  return replyOf(mapText({ ...facts, entries: first, groups }, protocol));
}

function fullGroupText(group: Group, count: number, protocol: Protocol): string {
  const pendingOf = (owner?: string): Fields => ({
    'pel-count': integerText(group.pendingCount(owner)),
    pending: listText(
      group.pendingFrom(MIN_ID, owner),
      ({ id, consumer, deliveredAt, deliveries }) => {
        const named = owner === undefined ? [bulkText(consumer)] : [];
        return arrayText(bulkId(id), ...named, integerText(deliveredAt), integerText(deliveries));
      },
      count,
    ),
  });
  const consumers = listText(group.consumers(), ({ name, seenAt, activeAt }) =>
    mapText(
      {
        name: bulkText(name),
        'seen-time': integerText(seenAt),
        'active-time': integerText(activeAt),
        ...pendingOf(name),
      },
      protocol,
    ),
  );
  const name = bulkText(group.name);
  return mapText({ name, ...progressOf(group, protocol), ...pendingOf(), consumers }, protocol);
}

function describeGroups(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const describe = (group: Group): string => {
    const name = bulkText(group.name);
    const consumers = integerText(group.consumerCount);
    const pending = integerText(group.pendingCount());
    return mapText({ name, consumers, pending, ...progressOf(group, protocol) }, protocol);
  };
  return replyOf(listText(Group.allOf(streamOf(words, keyspace)), describe));
}

function describeConsumers(words: Command, keyspace: Keyspace, protocol: Protocol): Uint8Array {
  const group = groupOf(streamOf(words, keyspace), words);
  return replyOf(
    listText(group.consumers(), ({ name, seenAt, activeAt }) => {
      const pending = integerText(group.pendingCount(name));
      const idle = integerText(Math.max(0, keyspace.now - seenAt));
      const inactive = integerText(
        activeAt === UNKNOWN ? UNKNOWN : Math.max(0, keyspace.now - activeAt),
      );
      return mapText({ name: bulkText(name), pending, idle, inactive }, protocol);
    }),
  );
}

function progressOf({ lastId, entriesRead, lag }: Group, protocol: Protocol): Fields {
  return {
    'last-delivered-id': bulkId(lastId),
    'entries-read': entriesRead === UNKNOWN ? nullText(protocol) : integerText(entriesRead),
    lag: lag === undefined ? nullText(protocol) : integerText(lag),
  };
}

function mapText(fields: Fields, protocol: Protocol): string {
  const list = new ReplyList();
  for (const [name, value] of Object.entries(fields)) {
    list.add(name);
    list.addEncoded(value);
  }
  return list.map(protocol);
}

function listText<T>(
  items: Iterable<T>,
  encode: (item: T) => string,
  count: number = Number.POSITIVE_INFINITY,
): string {
  const list = new ReplyList();
  for (const item of items) {
    list.addEncoded(encode(item));
    if (list.count >= count) break;
  }
  return list.array();
}
