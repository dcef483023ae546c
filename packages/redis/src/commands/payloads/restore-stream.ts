import { EMPTY_BYTES } from '@dle/common/internal';
import type { Collection } from '../../collections/collection.js';
import type { Keyspace } from '../../keyspace.js';
import { badData } from '../../rdb/format.js';
import type { StreamVisitor } from '../../rdb/read-stream.js';
import { HeldTexts } from '../ordering.js';
import { withLength } from '../streams/entries.js';
import { buildGroups, type Consumer, type GroupContent, type Pending } from '../streams/group.js';
import { type Id, MIN_ID } from '../streams/ids.js';
import { Stream } from '../streams/stream.js';
import { counterOf } from '../streams/words.js';

/**
 * A restored stream may be this many times larger than its payload. A payload is compressed, and
 * has the names of fields, groups and consumers once, while dle stores them with each entry.
 * Streams with the default node size of Redis stay far below this limit.
 */
const MAX_GROWTH = 4_096;
/** The work of reading one consumer or pending entry of a group. See `Keyspace.spend`. */
const ITEM_WORK = 300;

interface ReadGroup extends GroupContent {
  readonly consumers: Map<string, Consumer & { readonly ids: Id[] }>;
  readonly pending: Map<Id, Pending & { consumer: string; isOwned: boolean }>;
}

/** Fills a new stream from a payload whose size is `bytes`. @throws RdbError */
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
  for (const { pending } of groups.values()) {
    for (const { isOwned } of pending.values()) if (!isOwned) throw wrongOwner();
  }
  buildGroups(stream, groups);
}

function groupVisitor(
  groups: Map<string, ReadGroup>,
  keyspace: Keyspace,
  grow: (text: string) => void,
): StreamVisitor {
  const held = new HeldTexts();
  let group: ReadGroup;
  let groupName = '';
  let topId = '';
  const hold = (name: string): void => {
    keyspace.spend(ITEM_WORK);
    grow(groupName + name);
    held.add(name, groupName.length);
  };
  const addNew = <T>(map: Map<string, T>, name: string, value: T): T => {
    const { size } = map;
    hold(name);
    if (map.set(name, value).size === size) throw badData('a group or a consumer is there twice');
    return value;
  };
  return {
    group(name, lastId, entriesRead) {
      [groupName, topId] = [name, ''];
      group = addNew(groups, name, {
        lastId,
        entriesRead,
        consumers: new Map(),
        pending: new Map(),
      });
    },
    pending(id, deliveredAt, deliveries) {
      if (id <= topId) throw badData('the ids of pending entries do not rise');
      topId = id;
      addNew(group.pending, id, { id, consumer: '', deliveredAt, deliveries, isOwned: false });
    },
    consumer(name, seenAt, activeAt = seenAt) {
      addNew(group.consumers, name, { name, seenAt, activeAt, ids: [] });
    },
    // A released entry has no owner. `XPENDING` of Redis also shows it with an empty name.
    owner(id, name = '') {
      const { consumers, pending } = group;
      const entry = pending.get(id);
      if (entry === undefined || entry.isOwned) throw wrongOwner();
      hold(name);
      entry.consumer = name;
      entry.isOwned = true;
      const { now } = keyspace;
      if (!consumers.has(name)) consumers.set(name, { name, seenAt: now, activeAt: now, ids: [] });
      consumers.get(name)!.ids.push(id);
    },
  };
}

function wrongOwner(): Error {
  return badData('the pending entries of a group differ from those of its consumers');
}
