import { latin1 } from '@dle/common/internal';
import type { Cursor } from '../../collections/cursor.js';
import { compareKeys } from '../../collections/page.js';
import type { Tree } from '../../collections/tree.js';
import { withLength } from './entries.js';
import { ID_BYTES, type Id, MAX_ID, MIN_ID } from './ids.js';
import { type Stream, UNKNOWN } from './stream.js';
import { counterOf } from './words.js';

/*
 * The index of a stream stores its consumer groups, in four kinds of items. In a key, a name that
 * is followed by another part is prefixed with its length. Numbers are decimal digits, and times
 * are Unix milliseconds.
 *
 *     key                          value
 *     g, group                     last delivered id, entries read
 *     c, group, consumer           when it was last seen, space, when it last got an entry
 *     p, group, id                 time of delivery, space, deliveries, space, consumer
 *     o, group, consumer, id       nothing: the pending entries of one consumer
 */
const GROUPS = 'g';
const SPACE = 32;
const ZERO = 48;
/** A character that sorts after every byte. */
const BEHIND_ALL = '\u0100';

/**
 * If a consumer gets no entries, its `seenAt` is updated at most this often, because each update is
 * a write.
 */
const SEEN_EVERY_MS = 100;

export interface Consumer {
  readonly name: string;
  /** When the consumer last asked for entries. */
  readonly seenAt: number;
  /** When the consumer last got an entry that became pending, or `UNKNOWN`. */
  readonly activeAt: number;
}

/** An entry that was delivered and not acknowledged. */
export interface Pending {
  readonly id: Id;
  readonly consumer: string;
  readonly deliveredAt: number;
  readonly deliveries: number;
}

/** The whole state of a consumer group. `pending` is in ascending order of the ids. */
export interface GroupContent {
  readonly lastId: Id;
  /** Undefined if it must be derived from the stream. */
  readonly entriesRead: number | undefined;
  readonly consumers: ReadonlyMap<string, Consumer & { readonly ids: readonly Id[] }>;
  readonly pending: ReadonlyMap<Id, Pending>;
}

/** A consumer group during one command. After a change, the caller saves the stream. */
export class Group {
  readonly stream: Stream;
  readonly name: string;
  readonly #index: Tree;
  /** The name with its length, as it appears in the keys of the index. */
  readonly #part: string;
  #lastId: Id = MIN_ID;
  #entriesRead: number = UNKNOWN;

  /**
   * `value` is the stored item of the group. Without it, the group is new, and `moveTo` stores it.
   */
  constructor(stream: Stream, name: string, value?: string) {
    this.stream = stream;
    this.name = name;
    this.#index = stream.collection.index;
    this.#part = withLength(name);
    if (value === undefined) return;
    this.#lastId = value.slice(0, ID_BYTES);
    this.#entriesRead = Number(value.slice(ID_BYTES));
  }

  static find(stream: Stream | undefined, word: Uint8Array): Group | undefined {
    const name = latin1(word);
    const value = stream?.collection.index.get(GROUPS + name);
    return value === undefined ? undefined : new Group(stream!, name, value);
  }

  static *allOf(stream: Stream): Generator<Group> {
    for (const [name, value] of itemsUnder(stream.collection.index, GROUPS)) {
      yield new Group(stream, name, value);
    }
  }

  static countOf(stream: Stream): number {
    return countUnder(stream.collection.index, GROUPS);
  }

  /** The id of the last entry that was delivered. */
  get lastId(): Id {
    return this.#lastId;
  }

  /** The counter `entries-read` of Redis, or `UNKNOWN`. */
  get entriesRead(): number {
    return this.#entriesRead;
  }

  /** The number of entries that wait for delivery. Undefined if deleted entries make it unknown. */
  get lag(): number | undefined {
    const { stream } = this;
    const { entries, firstId, maxDeletedId } = stream;
    if (entries.size === 0) return 0;
    // A trim may have removed entries that the group has not read.
    if (this.#lastId < firstId && maxDeletedId < firstId) return entries.size;
    const isCounted = this.#entriesRead !== UNKNOWN && !stream.hasGapFrom(this.#lastId);
    const read = isCounted ? this.#entriesRead : stream.addedUpTo(this.#lastId);
    return read === UNKNOWN ? undefined : stream.entriesAdded - read;
  }

  moveTo(lastId: Id, entriesRead: number): void {
    this.#lastId = lastId;
    this.#entriesRead = counterOf(entriesRead);
    this.#index.set(GROUPS + this.name, lastId + this.#entriesRead);
  }

  destroy(): void {
    for (const kind of 'cpo') removeUnder(this.#index, kind + this.#part);
    this.#index.delete(GROUPS + this.name);
  }

  get consumerCount(): number {
    return countUnder(this.#index, `c${this.#part}`);
  }

  *consumers(): Generator<Consumer> {
    for (const [name, value] of itemsUnder(this.#index, `c${this.#part}`)) {
      yield consumerOf(name, value);
    }
  }

  hasConsumer(consumer: string): boolean {
    return this.#index.get(`c${this.#part}${consumer}`) !== undefined;
  }

  /**
   * Records that the consumer has asked for entries, and creates the consumer if it is new.
   * `isActive` says that it has got an entry that is now pending. Returns whether the group has
   * changed.
   */
  see(consumer: string, isActive: boolean): boolean {
    const { keyspace, key } = this.stream;
    const { now } = keyspace;
    const item = `c${this.#part}${consumer}`;
    const value = isActive ? undefined : this.#index.get(item);
    const old = value === undefined ? undefined : consumerOf(consumer, value);
    if (old !== undefined && Math.abs(now - old.seenAt) < SEEN_EVERY_MS) return false;
    const activeAt = isActive ? now : (old?.activeAt ?? UNKNOWN);
    const times = timesText(now, activeAt);
    if (this.#index.set(item, times) === undefined) keyspace.event('xgroup-createconsumer', key);
    return true;
  }

  /** Deletes a consumer, and drops its pending entries. Returns their number. */
  deleteConsumer(consumer: string): number {
    const ids = [...this.idsOf(consumer)];
    for (const id of ids) this.#index.delete(`p${this.#part}${id}`);
    removeUnder(this.#index, this.#ownedBy(consumer));
    this.#index.delete(`c${this.#part}${consumer}`);
    return ids.length;
  }

  /** Lists the pending entries of a consumer. */
  *idsOf(consumer: string): Generator<Id> {
    for (const [id] of itemsUnder(this.#index, this.#ownedBy(consumer))) yield id;
  }

  /** Counts the pending entries of the group, or of one consumer. */
  pendingCount(consumer?: string): number {
    const prefix = consumer === undefined ? `p${this.#part}` : this.#ownedBy(consumer);
    return countUnder(this.#index, prefix);
  }

  pending(id: Id): Pending | undefined {
    const value = this.#index.get(`p${this.#part}${id}`);
    return value === undefined ? undefined : pendingOf(id, value);
  }

  /**
   * Lists the pending entries of the group, or of one consumer, up to the id `end`. It skips those
   * that were delivered after the time `latest`. The iterator is invalid after any change of the
   * index.
   */
  *pendingFrom(
    start: Id,
    consumer?: string,
    end: Id = MAX_ID,
    latest: number = Number.POSITIVE_INFINITY,
  ): Generator<Pending, void> {
    const prefix = consumer === undefined ? `p${this.#part}` : this.#ownedBy(consumer);
    const behind = this.#index.rankOf(`${prefix}${end}\0`);
    const at = this.#index.seek(prefix + start);
    for (let left = behind - at.rank; left > 0; left--, at.next()) {
      if (consumer === undefined && leastTimeAt(at) > latest) continue;
      const id = at.key.slice(-ID_BYTES);
      const pending = consumer === undefined ? pendingOf(id, at.value) : this.pending(id)!;
      if (pending.deliveredAt <= latest) yield pending;
    }
  }

  /** The highest pending id. The group must have a pending entry. */
  get lastPendingId(): Id {
    const behind = this.#index.seek(`p${this.#part}${BEHIND_ALL}`);
    return behind.previous().key.slice(-ID_BYTES);
  }

  /** Makes an entry pending for a consumer, and takes it from any other. */
  assign(pending: Pending): void {
    const { id, consumer } = pending;
    const old = this.#index.set(`p${this.#part}${id}`, pendingText(pending));
    const owner = old === undefined ? undefined : pendingOf(id, old).consumer;
    if (owner === consumer) return;
    if (owner !== undefined) this.#index.delete(this.#ownedBy(owner) + id);
    this.#index.set(this.#ownedBy(consumer) + id, '');
  }

  /** Removes an entry from the pending ones. Returns whether it was pending. */
  acknowledge(id: Id): boolean {
    const old = this.#index.delete(`p${this.#part}${id}`);
    if (old !== undefined) this.#index.delete(this.#ownedBy(pendingOf(id, old).consumer) + id);
    return old !== undefined;
  }

  #ownedBy(consumer: string): string {
    return `o${this.#part}${withLength(consumer)}`;
  }
}

/**
 * Builds the index of a new stream bottom-up from its groups, by name. It reports no keyspace
 * events.
 */
export function buildGroups(stream: Stream, groups: ReadonlyMap<string, GroupContent>): void {
  const byPart = sortedBy(groups, withLength);
  stream.collection.index.build((to) => {
    for (const [part, { consumers }] of byPart) {
      for (const [name, { seenAt, activeAt }] of sortedBy(consumers, String)) {
        to.add(`c${part}${name}`, timesText(seenAt, activeAt));
      }
    }
    for (const [name, { lastId, entriesRead }] of sortedBy(groups, String)) {
      to.add(GROUPS + name, lastId + counterOf(entriesRead ?? stream.addedUpTo(lastId)));
    }
    for (const [part, { consumers }] of byPart) {
      for (const [owner, { ids }] of sortedBy(consumers, withLength)) {
        for (const id of ids.toSorted()) to.add(`o${part}${owner}${id}`, '');
      }
    }
    for (const [part, { pending }] of byPart) {
      for (const one of pending.values()) to.add(`p${part}${one.id}`, pendingText(one));
    }
  });
}

function sortedBy<T>(map: ReadonlyMap<string, T>, keyOf: (name: string) => string): [string, T][] {
  const pairs = Array.from(map, ([name, value]): [string, T] => [keyOf(name), value]);
  return pairs.sort(([one], [other]) => compareKeys(one, other));
}

function timesText(seenAt: number, activeAt: number): string {
  return `${seenAt} ${activeAt}`;
}

/**
 * Decodes a consumer. If it has only one time, that serves as `seenAt` and `activeAt`.
 */
function consumerOf(name: string, value: string): Consumer {
  const space = value.indexOf(' ');
  const activeAt = Number(value.slice(space + 1));
  return { name, seenAt: space < 0 ? activeAt : Number(value.slice(0, space)), activeAt };
}

function pendingText({ consumer, deliveredAt, deliveries }: Pending): string {
  return `${deliveredAt} ${counterOf(deliveries)} ${consumer}`;
}

function pendingOf(id: Id, value: string): Pending {
  const first = value.indexOf(' ');
  const second = value.indexOf(' ', first + 1);
  return {
    id,
    consumer: value.slice(second + 1),
    deliveredAt: Number(value.slice(0, first)),
    deliveries: Number(value.slice(first + 1, second)),
  };
}

/** Returns the time of delivery of a pending entry, or less if that is not made of digits alone. */
function leastTimeAt({ leaf, slot }: Cursor): number {
  const { memory } = leaf;
  let time = 0;
  for (let at = leaf.valueStart(slot); memory[at] !== SPACE; at++) {
    const digit = memory[at]! - ZERO;
    if (!(digit >= 0 && digit <= 9)) return Number.NEGATIVE_INFINITY;
    time = time * 10 + digit;
  }
  return time;
}

/** Lists the items whose keys begin with `prefix`, with the rest of their keys. */
function* itemsUnder(
  index: Tree,
  prefix: string,
): Generator<readonly [rest: string, value: string]> {
  for (const at = index.seek(prefix); at.isItem && at.key.startsWith(prefix); at.next()) {
    yield [at.key.slice(prefix.length), at.value];
  }
}

function countUnder(index: Tree, prefix: string): number {
  return index.rankOf(prefix + BEHIND_ALL) - index.rankOf(prefix);
}

function removeUnder(index: Tree, prefix: string): void {
  index.removeAt(index.rankOf(prefix), countUnder(index, prefix));
}
