import {
  type FoundEntry,
  type Lifetime,
  MAX_OWNED_KEY_BYTES,
  MAX_TTL_MS,
} from '@dle/client/protocol';
import { DleError, EMPTY_BYTES, equalBytes } from '@dle/common';
import type { LogStore, StoredValue } from '@dle/storage';
import type { EntryDraft } from '../state/batch.js';
import type { LatestState } from '../state/latest-state.js';
import {
  deadlineKey,
  decodeLifetime,
  encodeLifetime,
  lifetimeKey,
  NOOP_KEY,
  ownedKey,
  type StoredLifetime,
} from '../state/system-keys.js';
import type { ClusterClock } from './cluster-clock.js';
import type { Sessions } from './sessions.js';

const ABSENT: FoundEntry = { value: undefined, revision: 0, ttlMs: undefined };

export interface LifetimesComponents {
  readonly clock: ClusterClock;
  readonly sessions: Sessions;
  /** Called for each deadline that was written. */
  readonly deadlineSet: (due: number) => void;
}

/** Stores how long keys live: until a deadline, as long as a session, or until they are deleted. */
export class Lifetimes {
  readonly #components: LifetimesComponents;

  constructor(components: LifetimesComponents) {
    this.#components = components;
  }

  /** Whether `key` has a lifetime, or had one. */
  mayHave(state: Pick<LatestState, 'has'>, key: Uint8Array): boolean {
    return key.length <= MAX_OWNED_KEY_BYTES && state.has(lifetimeKey(key));
  }

  /** Returns the lifetime of `key` with the value `found`. Undefined if it does not expire. */
  get(
    state: Pick<LatestState, 'read'>,
    key: Uint8Array,
    found: StoredValue,
  ): StoredLifetime | undefined {
    if (key.length > MAX_OWNED_KEY_BYTES) return undefined;
    return lifetimeOf(found, state.read(lifetimeKey(key)));
  }

  /** Returns the remaining time to live in milliseconds. Undefined if the key has no deadline. */
  ttlMs(state: Pick<LatestState, 'read'>, key: Uint8Array, found: StoredValue): number | undefined {
    return this.#remainingMs(this.get(state, key, found));
  }

  /** Reads keys with their times to live from the applied state, in one call of the store. */
  entries(store: Pick<LogStore, 'getManyEntries'>, keys: readonly Uint8Array[]): FoundEntry[] {
    const lifetimeKeys = keys.map((key) =>
      key.length > MAX_OWNED_KEY_BYTES ? NOOP_KEY : lifetimeKey(key),
    );
    const stored = store.getManyEntries(keys.concat(lifetimeKeys));
    return keys.map((_, at) => {
      const found = stored[at];
      if (found === undefined) return ABSENT;
      const ttlMs = this.#remainingMs(lifetimeOf(found, stored[keys.length + at]));
      return { value: found.value, revision: found.index, ttlMs };
    });
  }

  #remainingMs(lifetime: StoredLifetime | undefined): number | undefined {
    if (lifetime === undefined || !('due' in lifetime)) return undefined;
    return Math.max(0, lifetime.due - this.#components.clock.now());
  }

  /**
   * Adds the lifetime of `key` to the entry that puts or deletes the key. `lifetime` is undefined
   * for a delete. `session` is the session of the call.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_INVALID_ARGUMENT`, `DLE_UNAVAILABLE`
   */
  set(
    state: LatestState,
    draft: EntryDraft,
    key: Uint8Array,
    lifetime: Lifetime | undefined,
    session: Uint8Array | undefined,
  ): void {
    const isUnlimited = lifetime === undefined || lifetime === 'unlimited';
    const isTooLong = key.length > MAX_OWNED_KEY_BYTES;
    const stored = isTooLong ? undefined : state.read(lifetimeKey(key));
    if (stored === undefined && (isUnlimited || lifetime === 'keep')) return;
    const before = stored && decodeLifetime(stored.value);
    let after: StoredLifetime | undefined;
    if (lifetime === 'keep') {
      // A later plain put has already ended the stored lifetime.
      if (stored !== undefined && state.read(key)?.index === stored.index) after = before;
    } else if (!isUnlimited) after = this.#create(key, lifetime, session);
    this.#replace(draft, key, before, after);
  }

  /**
   * Does the same as `set` for a key that expires in `ttlMs`, at the time of day `expiresAt`.
   *
   * @throws DleError `DLE_LIMIT`
   */
  setExpiry(
    state: LatestState,
    draft: EntryDraft,
    key: Uint8Array,
    { ttlMs, expiresAt }: { readonly ttlMs: number; readonly expiresAt: number },
  ): void {
    checkOwnedKey(key);
    const stored = state.read(lifetimeKey(key));
    const due = this.#components.clock.exactDeadline(Math.min(ttlMs, MAX_TTL_MS));
    this.#replace(draft, key, stored && decodeLifetime(stored.value), { due, expiresAt });
  }

  #replace(
    draft: EntryDraft,
    key: Uint8Array,
    before: StoredLifetime | undefined,
    after: StoredLifetime | undefined,
  ): void {
    if (after === undefined) draft.delete(lifetimeKey(key));
    else draft.put(lifetimeKey(key), encodeLifetime(after));
    if (before !== undefined && after !== undefined && isEqual(before, after)) return;
    if (before !== undefined) this.#deleteIndexRecord(draft, key, before);
    if (after !== undefined) this.#addIndexRecord(draft, key, after);
  }

  #create(
    key: Uint8Array,
    lifetime: number | 'session',
    session: Uint8Array | undefined,
  ): StoredLifetime {
    checkOwnedKey(key);
    if (lifetime === 'session') {
      if (session !== undefined) return { session };
      throw new DleError(
        'DLE_INVALID_ARGUMENT',
        'only a call of a session can put a key that belongs to the session',
      );
    }
    if (lifetime > MAX_TTL_MS) {
      throw new DleError('DLE_INVALID_ARGUMENT', `ttlMs must be at most ${MAX_TTL_MS}`);
    }
    return { due: this.#components.clock.deadline(lifetime) };
  }

  #addIndexRecord(draft: EntryDraft, key: Uint8Array, lifetime: StoredLifetime): void {
    const { clock, sessions, deadlineSet } = this.#components;
    if ('due' in lifetime) {
      const { due } = lifetime;
      draft.put(deadlineKey(due, key), EMPTY_BYTES);
      draft.whenAccepted(() => deadlineSet(due));
      clock.stampDeadline(draft);
      return;
    }
    const { session } = lifetime;
    sessions.reserveKey(session, key, draft.owned);
    draft.put(ownedKey(session, key), EMPTY_BYTES);
    draft.whenAccepted(() => sessions.keyAdded(session, key));
  }

  #deleteIndexRecord(draft: EntryDraft, key: Uint8Array, lifetime: StoredLifetime): void {
    if ('due' in lifetime) {
      draft.delete(deadlineKey(lifetime.due, key));
      return;
    }
    const { session } = lifetime;
    draft.delete(ownedKey(session, key));
    draft.whenAccepted(() => this.#components.sessions.keyRemoved(session, key));
  }
}

/** A stored lifetime applies only to the value that was written by the same entry. */
function lifetimeOf(
  found: StoredValue,
  stored: StoredValue | undefined,
): StoredLifetime | undefined {
  return stored?.index === found.index ? decodeLifetime(stored.value) : undefined;
}

/** @throws DleError `DLE_LIMIT` */
function checkOwnedKey(key: Uint8Array): void {
  if (key.length <= MAX_OWNED_KEY_BYTES) return;
  const message = `a key with a time to live or a session can have at most ${MAX_OWNED_KEY_BYTES} bytes`;
  throw new DleError('DLE_LIMIT', message);
}

function isEqual(one: StoredLifetime, other: StoredLifetime): boolean {
  if ('due' in one) return 'due' in other && one.due === other.due;
  return 'session' in other && equalBytes(one.session, other.session);
}
