import { latin1 } from '@dle/common/internal';
import type { Command } from '../../backend.js';
import type { Keyspace } from '../../keyspace.js';
import { BAD_SYNTAX, refusal } from '../../protocol/errors.js';
import { giveArray, type Receiver, type Replied } from '../../protocol/receiver.js';
import { isWord } from '../../protocol/words.js';
import { integerIn } from '../arguments.js';
import { type KeyCommand, ONE_KEY, read, write } from '../command.js';
import { giveEntry } from './entries.js';
import { Group, type Pending } from './group.js';
import { endIn, giveId, type Id, idIn, MIN_ID, parseId, startIn } from './ids.js';
import { Stream } from './stream.js';
import { noGroup, shown } from './words.js';

/** `XAUTOCLAIM` looks at this many pending entries for each one that it may claim. */
const LOOKS_PER_CLAIM = 10;
const BAD_COUNT = refusal('COUNT must be > 0');
const BAD_CLAIM_TIME = refusal('Invalid min-idle-time argument for XCLAIM');
const BAD_AUTOCLAIM_TIME = refusal('Invalid min-idle-time argument for XAUTOCLAIM');

/** The commands on entries that were delivered and not acknowledged. */
export const PENDING_COMMANDS: readonly KeyCommand[] = [
  write('xack', -4, ONE_KEY, acknowledge),
  read('xpending', -3, ONE_KEY, listPending),
  write('xclaim', -6, ONE_KEY, claim),
  write('xautoclaim', -6, ONE_KEY, claimIdle),
];

function groupOf(words: Command, keyspace: Keyspace): Group {
  const group = Group.find(Stream.find(keyspace, words[1]!), words[2]!);
  if (group !== undefined) return group;
  throw noGroup(`No such key '${shown(words[1]!)}' or consumer group '${shown(words[2]!)}'`);
}

/**
 * Returns the time since the last delivery. That can lie in the future if the clock of an earlier
 * leader was ahead, so the result is at least 0.
 */
function idleMs({ deliveredAt }: Pending, keyspace: Keyspace): number {
  return Math.max(0, keyspace.now - deliveredAt);
}

function acknowledge(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = Group.find(Stream.find(keyspace, words[1]!), words[2]!);
  if (group === undefined) return to.integer(0);
  let count = 0;
  for (const id of words.slice(3).map((word) => idIn(word))) if (group.acknowledge(id)) count++;
  if (count > 0) group.stream.save();
  return to.integer(count);
}

function listPending(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  if (words.length === 3) return giveSummary(to, groupOf(words, keyspace));
  if (words.length < 6 || words.length > 9) throw BAD_SYNTAX;
  const hasIdle = isWord(words[3]!, 'idle');
  const minIdleMs = hasIdle ? integerIn(words[4]!) : 0;
  if (hasIdle && words.length < 8) throw BAD_SYNTAX;
  const [first, last, most, owner] = words.slice(hasIdle ? 5 : 3);
  const count = integerIn(most!);
  const start = startIn(first!);
  const end = endIn(last!);
  const list = to.newList();
  const group = groupOf(words, keyspace);
  if (count <= 0) return to.array(0);
  const latest = minIdleMs > 0 ? keyspace.now - minIdleMs : undefined;
  for (const pending of group.pendingFrom(start, owner && latin1(owner), end, latest)) {
    const { id, consumer, deliveries } = pending;
    list.array(4);
    giveId(list, id);
    list.text(consumer);
    list.integer(idleMs(pending, keyspace));
    list.integer(deliveries);
    if (list.count === count) break;
  }
  return giveArray(to, list);
}

function giveSummary(to: Receiver, group: Group): Replied {
  const [first] = group.pendingFrom(MIN_ID);
  to.array(4);
  if (first === undefined) {
    to.integer(0);
    to.null();
    to.null();
    return to.nullArray();
  }
  to.integer(group.pendingCount());
  giveId(to, first.id);
  giveId(to, group.lastPendingId);
  const owners = to.newList();
  for (const { name: consumer } of group.consumers()) {
    const count = group.pendingCount(consumer);
    if (count === 0) continue;
    owners.array(2);
    owners.text(consumer);
    owners.text(`${count}`);
  }
  return giveArray(to, owners);
}

/** The state of one `XCLAIM` or `XAUTOCLAIM`, which moves pending entries to a consumer. */
class Claim {
  readonly claimed: Receiver;
  /** The ids of pending entries that the stream no longer has. */
  readonly dropped: Receiver;
  minIdleMs = 0;
  deliveredAt: number;
  /**
   * The delivery count that claimed entries get. If it is negative, a claim adds one to their
   * count, except with `JUSTID`.
   */
  deliveries = -1;
  isForced = false;
  isOnlyIds = false;
  readonly #consumer: string;

  constructor(words: Command, keyspace: Keyspace, to: Receiver) {
    this.claimed = to.newList();
    this.dropped = to.newList();
    this.#consumer = latin1(words[3]!);
    this.deliveredAt = keyspace.now;
  }

  get changes(): number {
    return this.claimed.count + this.dropped.count;
  }

  /**
   * Updates the consumer, and saves the stream if needed. `hasChanged` says that the command has
   * changed the group apart from its claims.
   */
  finish(group: Group, hasChanged: boolean): void {
    const isNoted = group.see(this.#consumer, this.claimed.count > 0);
    if (isNoted || hasChanged || this.changes > 0) group.stream.save();
  }

  take(group: Group, id: Id, pending: Pending | undefined): void {
    const { entries, keyspace } = group.stream;
    const at = entries.find(id);
    if (!at.hasKey(id)) {
      if (group.acknowledge(id)) giveId(this.dropped, id);
      return;
    }
    if (pending === undefined ? !this.isForced : idleMs(pending, keyspace) < this.minIdleMs) return;
    const consumer = this.#consumer;
    const counted = (pending?.deliveries ?? 1) + (this.isOnlyIds ? 0 : 1);
    const deliveries = this.deliveries < 0 ? counted : this.deliveries;
    group.assign({ id, consumer, deliveredAt: this.deliveredAt, deliveries });
    if (this.isOnlyIds) giveId(this.claimed, id);
    else giveEntry(this.claimed, at.leaf, at.slot);
  }
}

function claim(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const group = groupOf(words, keyspace);
  const { now } = keyspace;
  const claiming = new Claim(words, keyspace, to);
  claiming.minIdleMs = integerIn(words[4]!, BAD_CLAIM_TIME);
  const ids: Id[] = [];
  let at = 5;
  for (; at < words.length; at++) {
    const id = parseId(words[at]!);
    if (id === undefined) break;
    ids.push(id);
  }
  let lastId = MIN_ID;
  let time = now;
  const number = (name: string): number =>
    integerIn(words[++at]!, refusal(`Invalid ${name} option argument for XCLAIM`));
  for (; at < words.length; at++) {
    const word = words[at]!;
    const hasValue = at + 1 < words.length;
    if (isWord(word, 'force')) claiming.isForced = true;
    else if (isWord(word, 'justid')) claiming.isOnlyIds = true;
    else if (hasValue && isWord(word, 'idle')) time = now - number('IDLE');
    else if (hasValue && isWord(word, 'time')) time = number('TIME');
    else if (hasValue && isWord(word, 'retrycount')) claiming.deliveries = number('RETRYCOUNT');
    else if (hasValue && isWord(word, 'lastid')) lastId = idIn(words[++at]!);
    else throw refusal(`Unrecognized XCLAIM option '${shown(word)}'`);
  }
  if (time >= 0 && time < now) claiming.deliveredAt = time;

  const moves = lastId > group.lastId;
  if (moves) group.moveTo(lastId, group.entriesRead);
  for (const id of ids) claiming.take(group, id, group.pending(id));
  claiming.finish(group, moves);
  return giveArray(to, claiming.claimed);
}

function claimIdle(words: Command, keyspace: Keyspace, to: Receiver): Replied {
  const claiming = new Claim(words, keyspace, to);
  claiming.minIdleMs = integerIn(words[4]!, BAD_AUTOCLAIM_TIME);
  const start = startIn(words[5]!);
  let count = 100;
  for (let at = 6; at < words.length; at++) {
    if (isWord(words[at]!, 'justid')) claiming.isOnlyIds = true;
    else if (isWord(words[at]!, 'count') && at + 1 < words.length) {
      count = integerIn(words[++at]!, BAD_COUNT);
      if (count < 1 || count >= 2 ** 59) throw BAD_COUNT;
    } else throw BAD_SYNTAX;
  }
  const group = groupOf(words, keyspace);
  let [next] = group.pendingFrom(start);
  for (let looks = count * LOOKS_PER_CLAIM; looks > 0 && claiming.changes < count; looks--) {
    if (next === undefined) break;
    const [pending, following] = group.pendingFrom(next.id);
    claiming.take(group, next.id, pending);
    next = following;
  }
  claiming.finish(group, false);
  to.array(3);
  giveId(to, next?.id ?? MIN_ID);
  giveArray(to, claiming.claimed);
  return giveArray(to, claiming.dropped);
}
