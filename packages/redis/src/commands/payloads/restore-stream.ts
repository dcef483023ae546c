import { EMPTY_BYTES } from '@dle/common';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { badData } from '../../rdb/format.js';
import type { StreamVisitor } from '../../rdb/read-stream.js';
import { HeldTexts } from '../ordering.js';
import { withLength } from '../streams/entries.js';
import { type Consumer, Group, type Pending } from '../streams/group.js';
import { type Id, MIN_ID } from '../streams/ids.js';
import { Stream } from '../streams/stream.js';
import { counterOf } from '../streams/words.js';

/**
 * A payload has the names of fields, groups and consumers once, and dle stores them with each
 * entry. With that and compression, nodes of the default size stay far below this growth.
 */
const MAX_GROWTH = 4_096;
/** The work of noting a part of a group. See `Keyspace.spend`. */
const ITEM_WORK = 300;

interface ReadGroup {
  readonly lastId: Id;
  readonly entriesRead: number | undefined;
  readonly consumers: Map<string, Consumer>;
  readonly unowned: Map<Id, readonly [deliveredAt: number, deliveries: number]>;
  readonly pending: Pending[];
}

/** Fills a new stream from a payload of so many bytes. @throws RdbError */
export function fillStream(
  keyspace: Keyspace,
  collection: Collection,
  read: (visitor: StreamVisitor) => void,
  bytes: number,
): void {
  const stream = new Stream(keyspace, EMPTY_BYTES, collection);
  const groups = new Map<string, ReadGroup>();
  let room = MAX_GROWTH * bytes;
  const grow = ({ length }: string): void => {
    room -= length;
    if (room < 0) throw badData(`a stream is over ${MAX_GROWTH} times as large as its payload`);
  };
  stream.entries.build((builder) =>
    read({
      ...groupVisitor(groups, keyspace, grow),
      entry(id, fields) {
        for (const text of fields) grow(text);
        builder.add(id, fields.map(withLength).join(''));
      },
      counts(lastId, maxDeletedId, entriesAdded) {
        stream.lastId = lastId;
        stream.maxDeletedId = maxDeletedId ?? MIN_ID;
        stream.entriesAdded = counterOf(entriesAdded);
      },
    }),
  );
  stream.noteFacts();
  for (const [name, { lastId, entriesRead, consumers, unowned, pending }] of groups) {
    if (unowned.size > 0) throw badData('a pending entry has no consumer');
    const group = new Group(stream, name);
    group.moveTo(lastId, entriesRead ?? stream.addedUpTo(lastId));
    group.fill(consumers.values(), pending);
  }
}

function groupVisitor(
  groups: Map<string, ReadGroup>,
  keyspace: Keyspace,
  grow: (text: string) => void,
): StreamVisitor {
  const { now } = keyspace;
  const held = new HeldTexts();
  let group: ReadGroup;
  let groupName = '';
  const hold = (name: string): void => {
    keyspace.spend?.(ITEM_WORK);
    grow(groupName + name);
    held.add(name, groupName.length);
  };
  const addNew = <T>(map: Map<string, T>, name: string, value: T): void => {
    if (map.has(name)) throw badData('a group, a consumer or a pending entry is there twice');
    hold(name);
    map.set(name, value);
  };
  return {
    group(name, lastId, entriesRead) {
      group = { lastId, entriesRead, consumers: new Map(), unowned: new Map(), pending: [] };
      groupName = name;
      addNew(groups, name, group);
    },
    pending: (id, deliveredAt, deliveries) => addNew(group.unowned, id, [deliveredAt, deliveries]),
    consumer: (name, seenAt, activeAt = seenAt) =>
      addNew(group.consumers, name, { name, seenAt, activeAt }),
    // `XPENDING` of Redis shows a released entry with an empty name too.
    owner(id, consumer = '') {
      const [deliveredAt, deliveries] = group.unowned.get(id) ?? [];
      if (!group.unowned.delete(id)) throw badData('a consumer has an entry that is not pending');
      if (!group.consumers.has(consumer)) {
        group.consumers.set(consumer, { name: consumer, seenAt: now, activeAt: now });
      }
      hold(consumer);
      group.pending.push({ id, consumer, deliveredAt: deliveredAt!, deliveries: deliveries! });
    },
  };
}
