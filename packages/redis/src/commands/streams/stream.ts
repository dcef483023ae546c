import type { Collection } from '../../collections/collection.js';
import type { Tree } from '../../collections/tree.js';
import type { Keyspace } from '../../keyspace.js';
import type { Receiver } from '../../protocol/receiver.js';
import { findCollection, newCollection, save } from '../access.js';
import { itemSlices, NO_SLICES, type Slices } from '../slices.js';
import { giveEntry } from './entries.js';
import { ID_BYTES, type Id, MAX_ID, MIN_ID } from './ids.js';

/** A count of entries that cannot be known, because entries were deleted. */
export const UNKNOWN = -1;

/**
 * The stream of a key, for the duration of one command. The `facts` of its collection hold the last
 * id, the highest deleted id, and the number of entries that were ever added, in decimal digits. A
 * `+` before these digits stands for `isCut`.
 */
export class Stream {
  readonly keyspace: Keyspace;
  readonly key: Uint8Array;
  readonly collection: Collection;
  /** The last id that was added. A new id must be greater, even if that entry was deleted. */
  lastId: Id = MIN_ID;
  /** The highest id that `XDEL` has deleted. Trims do not count, because they leave no gap. */
  maxDeletedId: Id = MIN_ID;
  entriesAdded = 0;
  /**
   * Whether a trim may have removed only a part of what would be one node in Redis. See
   * `redis-nodes.ts`.
   */
  isCut = false;

  constructor(keyspace: Keyspace, key: Uint8Array, collection: Collection) {
    this.keyspace = keyspace;
    this.key = key;
    this.collection = collection;
    const { facts } = collection;
    if (facts === '') return;
    this.lastId = facts.slice(0, ID_BYTES);
    this.maxDeletedId = facts.slice(ID_BYTES, 2 * ID_BYTES);
    this.entriesAdded = Number(facts.slice(2 * ID_BYTES));
    this.isCut = facts[2 * ID_BYTES] === '+';
  }

  /** @throws Refusal if the key has another type */
  static find(keyspace: Keyspace, key: Uint8Array): Stream | undefined {
    const collection = findCollection(keyspace, key, 'stream');
    return collection && new Stream(keyspace, key, collection);
  }

  static create(keyspace: Keyspace, key: Uint8Array): Stream {
    return new Stream(keyspace, key, newCollection(keyspace, 'stream'));
  }

  get entries(): Tree {
    return this.collection.items;
  }

  /** The id of the first entry, or `MIN_ID` if there is none. */
  get firstId(): Id {
    return this.entries.size === 0 ? MIN_ID : this.entries.first().key;
  }

  /** The id of the last entry that exists, or `MIN_ID`. */
  get topId(): Id {
    return this.entries.size === 0 ? MIN_ID : this.entries.last().key;
  }

  /**
   * Whether the first entry begins a node in Redis, and no node has gaps. Only then can the bounds
   * of the nodes be computed exactly.
   */
  get hasWholeNodes(): boolean {
    return !this.isCut && this.maxDeletedId === MIN_ID;
  }

  hasEntryAfter(id: Id): boolean {
    return this.lastId > id && this.topId > id;
  }

  noteFacts(): void {
    this.collection.facts =
      this.lastId + this.maxDeletedId + (this.isCut ? '+' : '') + this.entriesAdded;
  }

  save(event?: string): void {
    this.noteFacts();
    save(this.keyspace, this.key, this.collection, event);
  }

  /**
   * Writes an array of at most `most` entries between `start` and `end`. If `isReversed`, it begins
   * at `end`.
   */
  range(to: Receiver, start: Id, end: Id, most: number, isReversed: boolean = false): Slices {
    const { entries } = this;
    const first = start === MIN_ID ? 0 : entries.rankOf(start);
    const behind = end === MAX_ID ? entries.size : entries.rankOf(`${end}\0`);
    const count = Math.min(behind - first, most);
    to.array(Math.max(count, 0));
    if (count <= 0) return NO_SLICES;
    const at = entries.seekRank(isReversed ? behind - 1 : first);
    return itemSlices(to, at, count, isReversed, giveEntry);
  }

  /** Whether `XDEL` has left a gap at `id` or behind it. */
  hasGapFrom(id: Id): boolean {
    return this.maxDeletedId !== MIN_ID && this.maxDeletedId >= id && this.entries.size > 0;
  }

  /** Returns how many entries were ever added up to `id`, or `UNKNOWN` where Redis cannot tell. */
  addedUpTo(id: Id): number {
    const { entriesAdded, lastId, maxDeletedId } = this;
    const { size } = this.entries;
    if (entriesAdded === 0) return 0;
    if (id > lastId) return UNKNOWN;
    if (size === 0) return entriesAdded;
    if (id !== MIN_ID && id < maxDeletedId) return UNKNOWN;
    if (id === lastId) return entriesAdded;
    const { firstId } = this;
    if (maxDeletedId >= firstId || id > firstId) return UNKNOWN;
    return entriesAdded - size + (id === firstId ? 1 : 0);
  }
}
