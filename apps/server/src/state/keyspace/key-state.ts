import { MAX_VALUE_BYTES } from '@dle/common';
import type { KeyBounds } from '@dle/protocol';
import type { Collection } from '@dle/redis';
import type { PagedString, Ranges } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import type { StoredLifetime } from '../records/lifetime-records.js';
import type { Located } from '../records/located.js';
import type { Moment } from '../records/system-keys.js';

/** The applied state, or the state after the last entry of the log. */
export interface KeyState {
  read(key: Uint8Array): StoredValue | undefined;
  /** Like `read`, for a value that may not be needed whole. It is valid as long as the state. */
  locate(key: Uint8Array): Located | undefined;
  /** Like `read`, but faster and without the index. */
  view(key: Uint8Array): Uint8Array | undefined;
  /** Returns the first `limit` keys of a range. Some may not exist. */
  keysInOrder(range: KeyBounds, limit: number): Uint8Array[];
  /** Whether a key from `keysInOrder` is being deleted. */
  isDeleted(key: Uint8Array): boolean;
  /** Number of keys in a Redis database. */
  keyCount(database: number): number;
  /** Set for a rehearsal or a read in slices. See `ColdReads.expect`. */
  expect?(key: Uint8Array, isWhole: boolean): boolean;
  /** Set for a read in slices. See `ReadAhead`. */
  walking?(walk: object, lookAhead: () => void): void;
  readonly scriptCount: number;
  /** False if no key has a time to live, an owning session, or pages. */
  readonly mayHaveLifetimes: boolean;
}

/** What a node knows about the time of the leader. */
export interface KnownTime {
  /** The best estimate of the leader's time. Remaining times to live count from it. */
  readonly now: Moment;
  /**
   * The latest time that the leader's clock can show. Keys with a later deadline have not expired.
   */
  readonly latest: Moment;
  /**
   * Whether keys past their deadline count as expired without the leader recording that in the log.
   */
  readonly isSettled: boolean;
}

/** A key of a client that exists. */
export interface KeyEntry {
  readonly value: Uint8Array;
  /** 0 for a value that is not in the log yet. */
  readonly index: number;
  readonly lifetime: StoredLifetime | undefined;
  /** Set if the key is a Redis collection. `value` is then its label. */
  readonly collection: Collection | undefined;
  /** Set if the key is a string with pages. Reading `value` then assembles it. */
  readonly paged?: PagedString | undefined;
  /** Set if the key has a large value without pages. Reading `value` then copies it. */
  readonly unread?: Ranges;
}

/** Whether native clients get a label in place of the value of a key. */
export function hasLabel({ collection, paged }: KeyEntry): boolean {
  return collection !== undefined || (paged?.length ?? 0) > MAX_VALUE_BYTES;
}
