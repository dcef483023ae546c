import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { refusal } from '../../protocol/errors.js';
import { giveArray, type Receiver, type Replied } from '../../protocol/receiver.js';
import { stringsIn } from '../../protocol/split-array.js';
import { blocking } from '../arguments.js';
import { type KeyCommand, NO_KEYS, type Wait, write } from '../command.js';
import { type Slices, sliced } from '../slices.js';
import { giveEntry } from './entries.js';
import { Group, type Pending } from './group.js';
import { giveId, type Id, idIn, isSign, MAX_ID, nextId } from './ids.js';
import { readWordsOf } from './read-words.js';
import { Stream, UNKNOWN } from './stream.js';
import { noGroup, shown } from './words.js';

/**
 * Without `COUNT`, `XREADGROUP` ends its reply above this size. Otherwise a long backlog could
 * never be read.
 */
const DEFAULT_BYTES = 32 * 1024 * 1024;

/** Returns whether the reply has enough entries of a stream. */
type IsFull = (entries: Receiver) => boolean;

const ONLY_FOR_GROUPS = refusal(
  'The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.',
);
const NOT_FOR_GROUPS = refusal(
  'The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this ' +
    'consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just ' +
    'return an empty result set.',
);

const LAST_ENTRY = ['+', '-', 'COUNT', '1'].map((word) => Buffer.from(word));
const XREVRANGE = Buffer.from('XREVRANGE');
const FROM_THE_START = Buffer.from('0');

export const READ_COMMANDS: readonly KeyCommand[] = [
  blocking(sliced('xread', -4, NO_KEYS, readStreams), (words) => waitOf(words, false)),
  blocking(write('xreadgroup', -7, NO_KEYS, readAsMember), (words) => waitOf(words, true)),
];

function* readStreams(words: Command, keyspace: Keyspace, to: Receiver): Slices {
  const { keys, ids, count = Number.POSITIVE_INFINITY } = readWordsOf(words, false);
  const reads = keys.map((key, at) => {
    const stream = Stream.find(keyspace, key);
    if (isSign(ids[at]!, '>')) throw ONLY_FOR_GROUPS;
    return { stream, after: isSign(ids[at]!, '$') ? MAX_ID : idIn(ids[at]!) };
  });
  const found = reads.filter(({ stream, after }) => stream?.hasEntryAfter(after));
  beginStreams(to, found.length);
  for (const { stream, after } of found) {
    giveName(to, stream!);
    yield* stream!.range(to, nextId(after)!, MAX_ID, count);
  }
}

function readAsMember(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const { keys, ids, count, member, needsAck } = readWordsOf(words, true);
  const [name, reader] = member!;
  const afters = keys.map((key, at) => {
    if (Group.find(Stream.find(keyspace, key), name) === undefined) {
      const missing = `No such key '${shown(key)}' or consumer group '${shown(name)}'`;
      throw noGroup(`${missing} in XREADGROUP with GROUP option`);
    }
    if (isSign(ids[at]!, '$')) throw NOT_FOR_GROUPS;
    return isSign(ids[at]!, '>') ? MAX_ID : idIn(ids[at]!);
  });
  const consumer = latin1(reader);
  const found = to.newList();
  let streams = 0;
  const isFull: IsFull = (entries) => {
    if (count !== undefined) return entries.count >= count;
    return found.length + entries.length >= DEFAULT_BYTES;
  };
  for (const [at, after] of afters.entries()) {
    // The stream is looked up again, because the command may name its key twice.
    const stream = Stream.find(keyspace, keys[at]!)!;
    const group = Group.find(stream, name)!;
    if (after === MAX_ID && !stream.hasEntryAfter(group.lastId)) {
      if (group.see(consumer, false)) stream.save();
      continue;
    }
    const entries = to.newList();
    if (after === MAX_ID) deliver(entries, group, needsAck ? consumer : undefined, isFull);
    else redeliver(entries, group, consumer, after, isFull);
    if (group.see(consumer, after === MAX_ID && needsAck) || entries.count > 0) stream.save();
    giveName(found, stream);
    giveArray(found, entries);
    streams++;
  }
  beginStreams(to, streams);
  return to.items(found);
}

/**
 * Writes the next undelivered entries of the group. If `consumer` is set, they become pending for
 * it.
 */
function deliver(list: Receiver, group: Group, consumer: string | undefined, isFull: IsFull): void {
  const { stream } = group;
  const deliveredAt = stream.keyspace.now;
  const { firstId } = stream;
  let { lastId, entriesRead } = group;
  for (const at = stream.entries.seek(nextId(lastId)!); at.isItem; at.next()) {
    const isCounted = entriesRead !== UNKNOWN && lastId >= firstId && !stream.hasGapFrom(lastId);
    lastId = at.key;
    if (isCounted) entriesRead++;
    else if (stream.entriesAdded > 0) entriesRead = stream.addedUpTo(lastId);
    if (consumer !== undefined) group.assign({ id: lastId, consumer, deliveredAt, deliveries: 1 });
    giveEntry(list, at.leaf, at.slot);
    if (isFull(list)) break;
  }
  group.moveTo(lastId, entriesRead);
}

/**
 * Writes the pending entries of a consumer again. An entry that was deleted has null as its fields.
 */
function redeliver(
  list: Receiver,
  group: Group,
  consumer: string,
  after: Id,
  isFull: IsFull,
): void {
  const { entries, keyspace } = group.stream;
  const delivered: Pending[] = [];
  for (const pending of group.pendingFrom(nextId(after)!, consumer)) {
    const { id } = pending;
    const at = entries.find(id);
    if (!at.hasKey(id)) {
      list.array(2);
      giveId(list, id);
      list.nullArray();
    } else {
      delivered.push(pending);
      giveEntry(list, at.leaf, at.slot);
    }
    if (isFull(list)) break;
  }
  for (const { id, deliveries } of delivered) {
    group.assign({ id, consumer, deliveredAt: keyspace.now, deliveries: deliveries + 1 });
  }
}

/**
 * Begins the reply. In RESP3 it is a map from keys to their entries, and in RESP2 an array of such
 * pairs.
 */
function beginStreams(to: Receiver, count: number): Replied {
  if (count === 0) return to.nullArray();
  return to.protocol === 2 ? to.array(count) : to.map(count);
}

/** Writes the key of a stream, which precedes its entries in the reply. */
function giveName(to: Receiver, { key }: Stream): void {
  if (to.protocol === 2) to.array(2);
  to.bytes(key);
}

function waitOf(words: Command, isGroup: boolean): Wait | undefined {
  const { keys, ids, timeoutMs, member } = readWordsOf(words, isGroup);
  if (timeoutMs === undefined) return undefined;
  const type = 'stream';
  if (isGroup) {
    const [group] = member!;
    const isReady = (keyspace: Keyspace): boolean =>
      keys.some((key) => hasNews(keyspace, key, group));
    return { keys, type, timeoutMs, group, isReady };
  }
  const wait: Wait = { keys, type, timeoutMs, wakesAll: true };
  const open = [...ids.keys()].filter((at) => isSign(ids[at]!, '$'));
  if (open.length === 0) return wait;
  const commands = open.map((at) => [XREVRANGE, keys[at]!, ...LAST_ENTRY]);
  const pinned = (replies: readonly Uint8Array[]): Command => {
    const fixed = [...words];
    const first = words.length - ids.length;
    for (const [nth, at] of open.entries()) {
      // If the stream has no entry, the client waits for any entry.
      fixed[first + at] = Buffer.from(stringsIn(replies[nth]!)[0] ?? FROM_THE_START);
    }
    return fixed;
  };
  return { ...wait, pin: { commands, words: pinned } };
}

/** Whether the group has an entry to deliver, or is gone. */
function hasNews(keyspace: Keyspace, key: Uint8Array, name: Uint8Array): boolean {
  if (keyspace.get(key)?.collection?.type !== 'stream') return true;
  const group = Group.find(Stream.find(keyspace, key), name);
  return group === undefined || group.stream.hasEntryAfter(group.lastId);
}
