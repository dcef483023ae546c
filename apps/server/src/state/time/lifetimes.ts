import { DleError, equalBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { MAX_OWNED_KEY_BYTES, MAX_TTL_MS } from '@dle/protocol/internal';
import type { StoredValue } from '@dle/storage';
import { type Batch, EntryDraft } from '../records/batch.js';
import {
  canBeFiledAt,
  decodeLifetime,
  encodeCollection,
  encodeLifetime,
  encodeString,
  encodeTouched,
  keyIndexOf,
  kindOfLifetime,
  type StoredCollection,
  type StoredLifetime,
  type StoredPages,
} from '../records/lifetime-records.js';
import {
  type Deadline,
  deadlineKey,
  lifetimeKey,
  type Moment,
  ownedKey,
  pagedKey,
} from '../records/system-keys.js';
import type { ClusterClock } from './cluster-clock.js';
import type { KeyStats } from './key-stats.js';

export interface LifetimesComponents {
  readonly clock: ClusterClock;
  /** See `Sessions`. */
  readonly sessions: {
    reserveKey(session: Uint8Array, key: Uint8Array, owned: EntryDraft['owned']): void;
    keyAdded(session: Uint8Array, key: Uint8Array): void;
    keyRemoved(session: Uint8Array, key: Uint8Array): void;
  };
  readonly keyStats: KeyStats;
  /** Called for each deadline that was written. */
  readonly deadlineSet: (deadline: Deadline) => void;
}

/** Stores how long keys live: until a deadline, as long as a session, or until they are deleted. */
export class Lifetimes {
  readonly #components: LifetimesComponents;

  constructor(components: LifetimesComponents) {
    this.#components = components;
  }

  /**
   * Returns the deadline for the option `ttlMs`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`
   */
  after(ttlMs: number): Deadline {
    if (ttlMs <= MAX_TTL_MS) return { clock: 'real', due: this.#components.clock.deadline(ttlMs) };
    throw new DleError('DLE_INVALID_ARGUMENT', `ttlMs must be at most ${MAX_TTL_MS}`);
  }

  /**
   * Returns the deadline of a Redis key that expires in `ttlMs`, at the time of day `expiresAt`.
   */
  exactlyAfter(ttlMs: number, expiresAt: number, now: Moment): Deadline {
    const due = Math.min(Math.ceil(now.real + ttlMs), Number.MAX_SAFE_INTEGER);
    return { clock: 'real', due, expiresAt };
  }

  /** Returns the time to live of a key that has not expired, in whole milliseconds: at least 1. */
  remainingMs({ clock, due, expiresAt }: Deadline, now: Moment): number {
    // A Redis deadline on the conservative clock was shortened, so that this clock reaches it on
    // time.
    const speed = clock === 'slow' && expiresAt !== undefined ? this.#components.clock.slowness : 1;
    return Math.max(1, Math.floor((due - now[clock]) / speed));
  }

  /**
   * Adds `lifetime` to the entry that puts or deletes `key`, and removes the stored
   * lifetime. `collection` or `string` is set if the entry makes the key a collection or a paged
   * string.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_UNAVAILABLE`
   */
  replace(
    draft: EntryDraft,
    key: Uint8Array,
    record: StoredValue | undefined,
    lifetime: StoredLifetime | undefined,
    collection?: StoredCollection,
    string?: StoredPages,
  ): void {
    const recordKey = lifetimeKey(key);
    const before = record && decodeLifetime(record.value);
    const after = lifetime && 'due' in lifetime ? this.#filed(before, lifetime) : lifetime;
    if (collection !== undefined) draft.putFreeing(recordKey, encodeCollection(after, collection));
    else if (string !== undefined) draft.put(recordKey, encodeString(after, string));
    else if (after !== undefined) draft.put(recordKey, encodeLifetime(after));
    else if (record !== undefined) draft.delete(recordKey);
    if (record === undefined || kindOfLifetime(record.value) !== 'string') {
      if (string !== undefined) draft.put(pagedKey(key), EMPTY_BYTES);
    } else if (string === undefined) draft.delete(pagedKey(key));
    this.#replaceIndexRecord(draft, key, before, after);
  }

  /** Gives a new deadline to the plain value that `record` belongs to. The entry has no value. */
  touch(draft: EntryDraft, key: Uint8Array, record: StoredValue, deadline: Deadline): void {
    const before = decodeLifetime(record.value);
    const after = this.#filed(before, deadline);
    draft.put(lifetimeKey(key), encodeTouched(after, keyIndexOf(record)));
    this.#replaceIndexRecord(draft, key, before, after);
  }

  #replaceIndexRecord(
    draft: EntryDraft,
    key: Uint8Array,
    before: StoredLifetime | undefined,
    after: StoredLifetime | undefined,
  ): void {
    if (before !== undefined && after !== undefined && isEqual(before, after)) return;
    if (after !== undefined && 'due' in after && after.filedAt !== undefined) {
      this.#components.clock.stampDeadline(draft, after.clock === 'real');
      return;
    }
    if (before !== undefined) this.#deleteIndexRecord(draft, key, before, after);
    if (after !== undefined) this.#addIndexRecord(draft, key, after);
  }

  /** Adds the record for the deadline of a prolonged key, whose earlier one the entry deletes. */
  refile(batch: Batch, draft: EntryDraft, key: Uint8Array, deadline: Deadline): void {
    const { clock, deadlineSet } = this.#components;
    draft.putFreeing(deadlineKey(deadline, key), EMPTY_BYTES);
    draft.noteDeadline(deadline, deadlineSet);
    // The stamp tells later leaders that the record may have moved. A full disk refuses it. At
    // worst, a needless record then stays until it comes due.
    if (!draft.isStamped && !batch.isDiskFull) clock.stamp(draft);
  }

  /** Counts the expired keys that the entry deletes. */
  countExpired(draft: EntryDraft, count: number): void {
    draft.whenAccepted(() => {
      this.#components.keyStats.expiredKeys += count;
    });
  }

  /**
   * Adds an entry with a time stamp, so that keys expired by now stay expired under later leaders.
   */
  stamp(batch: Batch): void {
    const draft = new EntryDraft();
    this.#components.clock.stamp(draft);
    batch.add(draft);
  }

  /** Returns `after` with its `filedAt`. The one that it has may be that of another key. */
  #filed(before: StoredLifetime | undefined, after: Deadline): Deadline {
    const { clock, due, expiresAt } = after;
    const isSameClock = before !== undefined && 'due' in before && before.clock === clock;
    const filedAt = isSameClock ? this.#keptTime(before, after) : undefined;
    return filedAt === after.filedAt ? after : { clock, due, expiresAt, filedAt };
  }

  /**
   * Returns the time of the key's deadline record if that record stays, although it is too early.
   * It stays while it covers half of the new time to live. So the record of a key that is in use
   * never comes due, and the records still give an estimate of the mean time to live.
   */
  #keptTime(before: Deadline, after: Deadline): number | undefined {
    const { clock } = this.#components;
    const { due, filedAt = due } = before;
    if (after.due < due || !canBeFiledAt(after, filedAt)) return undefined;
    if (after.due === due) return before.filedAt;
    const stays = filedAt - clock.now()[after.clock] >= after.due - filedAt;
    return stays ? filedAt : undefined;
  }

  #addIndexRecord(draft: EntryDraft, key: Uint8Array, lifetime: StoredLifetime): void {
    const { clock, sessions, deadlineSet } = this.#components;
    if ('due' in lifetime) {
      draft.put(deadlineKey(lifetime, key), EMPTY_BYTES);
      draft.noteDeadline(lifetime, deadlineSet);
      clock.stampDeadline(draft, lifetime.clock === 'real');
      return;
    }
    const { session } = lifetime;
    sessions.reserveKey(session, key, draft.owned);
    draft.put(ownedKey(session, key), EMPTY_BYTES);
    draft.whenAccepted(() => sessions.keyAdded(session, key));
  }

  #deleteIndexRecord(
    draft: EntryDraft,
    key: Uint8Array,
    lifetime: StoredLifetime,
    next?: StoredLifetime,
  ): void {
    if ('due' in lifetime) {
      const { clock, filedAt } = lifetime;
      const filed = filedAt === undefined ? undefined : { clock, due: filedAt };
      // A key can get its first deadline back, and an entry may have each record only once.
      if (filed && !(next && isEqual(filed, next))) draft.delete(deadlineKey(filed, key));
      const mayBeAtDue = filedAt === undefined || filedAt <= this.#components.clock.now()[clock];
      if (mayBeAtDue) draft.delete(deadlineKey(lifetime, key));
      return;
    }
    const { session } = lifetime;
    draft.delete(ownedKey(session, key));
    draft.whenAccepted(() => this.#components.sessions.keyRemoved(session, key));
  }
}

/** @throws DleError `DLE_LIMIT` */
export function checkOwnedKey(key: Uint8Array): void {
  if (key.length <= MAX_OWNED_KEY_BYTES) return;
  const message = `a key with a time to live, a session or members can have at most ${MAX_OWNED_KEY_BYTES} bytes`;
  throw new DleError('DLE_LIMIT', message);
}

function isEqual(one: StoredLifetime, other: StoredLifetime): boolean {
  if ('due' in one) return 'due' in other && one.due === other.due && one.clock === other.clock;
  return 'session' in other && equalBytes(one.session, other.session);
}
