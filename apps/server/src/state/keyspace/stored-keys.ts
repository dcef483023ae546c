import type { DleError } from '@dle/common';
import { isLatin1Of, latin1, timeOfDayOn } from '@dle/common/internal';
import type { FoundEntry, KeyBounds } from '@dle/protocol';
import { MAX_CALL_KEYS, MAX_OWNED_KEY_BYTES } from '@dle/protocol/internal';
import type { Ranges } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import { unavailable } from '../../base/shared/errors.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { KEY_WORK, type WorkComponents, WorkMeter } from '../../base/shared/work-meter.js';
import { ABSENT } from '../reads/key-reads.js';
import { AppliedState } from '../records/applied-state.js';
import type { KeyEvent } from '../records/key-events.js';
import { successor } from '../records/latest-state.js';
import {
  collectionIn,
  decodeLifetime,
  isDue,
  keyIndexOf,
  lifetimeOf,
  lifetimeRecord,
  type StoredLifetime,
  stringIn,
} from '../records/lifetime-records.js';
import { isCopied, type Located, wholeOf } from '../records/located.js';
import { databaseOf, isSystemKey, lifetimeLookupKey } from '../records/system-keys.js';
import { Collections, type CollectionsHost } from '../redis-values/collections.js';
import { PagedEntry, Strings } from '../redis-values/strings.js';
import type { Lifetimes } from '../time/lifetimes.js';
import type { KeyEntry, KeyState, KnownTime } from './key-state.js';

/** Values between this size and `largeValueBytes` are not cached, because each is a copy. */
const MAX_FOUND_BYTES = 1_024;
/** Few large values are cached, because without the native addon each is a copy too. */
const LARGE_VALUES = 4;

/** What a request has found under a key. */
interface Found {
  readonly entry: KeyEntry | undefined;
  readonly record: StoredValue | undefined;
  /** The value whose size counts as work at each lookup. Pages count when they are read. */
  readonly metered: Located['value'] | undefined;
}

/** A key with a large value, of which many requests need only the revision or the lifetime. */
class LargeEntry implements KeyEntry {
  readonly collection = undefined;
  readonly unread: Ranges;
  readonly index: number;
  readonly lifetime: StoredLifetime | undefined;

  constructor(unread: Ranges, index: number, lifetime: StoredLifetime | undefined) {
    this.unread = unread;
    this.index = index;
    this.lifetime = lifetime;
  }

  get value(): Uint8Array {
    return wholeOf(this.unread);
  }
}

export interface StoredKeysComponents extends WorkComponents {
  readonly lifetimes: Lifetimes;
  /** What is known about the applied state. */
  readonly counts: { readonly mayHaveDeadlines: boolean };
}

/**
 * The keys of clients as a request finds them in the state: without expired keys and those of the
 * cluster, and with collections and paged strings as objects. `RequestKeys` adds the changes.
 *
 * Invariants:
 *
 * - The time is read at most once, so a key does not expire in the middle of a request.
 * - While the time is not settled, each key that was taken as expired is in `expired`. Only a Redis
 *   step may meet more than that holds, which `leftToExpiry` then shows.
 * - `#found` is a bounded cache of the state. It never holds a change, or an expired key.
 */
export abstract class StoredKeys {
  readonly work: WorkMeter;
  /** For a Redis step on a full disk: see `EntryDraft.weigh`. */
  weighs = false;
  /** Whether the request may use the keys from `databaseKey`. */
  hasDatabases = false;
  readonly lifetimes: Lifetimes;
  /** `collections` and `strings` are undefined until the request meets a key with pages. */
  collections: Collections | undefined;
  strings: Strings | undefined;
  protected readonly state: KeyState;
  /** Keys that were taken as expired, although the time is not settled. */
  protected expired: Map<string, Uint8Array> | undefined;
  /**
   * Set if a step has met more expired keys than it deletes. It holds the `expired` events of the
   * keys among them that the step changes.
   */
  protected leftToExpiry: KeyEvent[] | undefined;
  readonly #components: StoredKeysComponents;
  #time: KnownTime | (() => KnownTime);
  /**
   * The collections, paged strings and large values that were read, by `textOf`. After
   * `rememberKeys`, it also holds small values and absent keys.
   */
  #found: Map<string, Found> | undefined;
  /** How full `#found` is, from 0 to 1. */
  #fullness = 0;
  #remembersAll = false;
  #lastKey: Uint8Array | undefined;
  #lastText = '';

  constructor(
    components: StoredKeysComponents,
    state: KeyState,
    time: KnownTime | (() => KnownTime),
  ) {
    this.#components = components;
    this.lifetimes = components.lifetimes;
    this.state = state;
    this.#time = time;
    this.work = new WorkMeter(components);
  }

  /** Called by collections and paged strings before they change. */
  abstract noteChange(bytes: number): void;

  /** Whether the request consists of Redis steps. */
  protected abstract isStep(): boolean;

  get time(): KnownTime {
    if (typeof this.#time === 'function') this.#time = this.#time();
    return this.#time;
  }

  /** The leader's time of day, as far as this node knows it. */
  get timeOfDay(): number {
    return this.time.now.day ?? timeOfDayOn(this.#components.clock);
  }

  /** Whether the request has treated a key as expired, which only the leader may decide. */
  get hasExpired(): boolean {
    return this.expired !== undefined;
  }

  /**
   * Caches lookups, so that `get` looks up each key only once. That pays if keys are read again, or
   * written. The state must not change from now until `deleteExpired`.
   */
  rememberKeys(): void {
    this.#remembersAll = true;
  }

  /** In a rehearsal, announces that the request will read `key` (`isWhole`) or replace it. */
  expect(key: Uint8Array, isWhole: boolean): void {
    this.state.expect?.(key, isWhole);
    if (key.length <= MAX_OWNED_KEY_BYTES) this.state.expect?.(lifetimeLookupKey(key), true);
  }

  /** Reads a key as it was before the changes of this request. */
  stored(key: Uint8Array): KeyEntry | undefined {
    return this.isHidden(key) ? undefined : this.#stored(key);
  }

  /** Whether the stored key has expired. Reads its value only if its deadline is over. */
  isExpired(key: Uint8Array, record: StoredValue | undefined = this.recordOf(key)): boolean {
    if (record === undefined || !this.#isDue(decodeLifetime(record.value))) return false;
    const found = this.state.locate(key);
    this.work.spend(KEY_WORK + (found?.value.length ?? 0));
    return found !== undefined && this.#live(key, found, record) === undefined;
  }

  /** Like `isExpired`, for a key that was just listed. Without deadlines, it reads no record. */
  protected isListedExpired(key: Uint8Array): boolean {
    const isCounted = this.state instanceof AppliedState;
    return (!isCounted || this.#components.counts.mayHaveDeadlines) && this.isExpired(key);
  }

  /** Whether `key`, which has this lifetime, has expired. */
  isOver(key: Uint8Array, lifetime: StoredLifetime | undefined): boolean {
    if (!this.#isDue(lifetime)) return false;
    if (!this.time.isSettled) this.#noteExpired(key);
    return true;
  }

  describe(entry: KeyEntry | undefined): FoundEntry {
    if (entry === undefined) return ABSENT;
    return { value: entry.value, revision: entry.index, ttlMs: this.ttlMs(entry) };
  }

  /** Returns the lifetime that a put with the option `keep` gives the key. */
  lifetimeOf(key: Uint8Array): StoredLifetime | undefined {
    const record = this.recordOf(key);
    return record && this.#stored(key, record)?.lifetime;
  }

  /** Returns the session that owns the stored key. */
  ownerOf(key: Uint8Array): Uint8Array | undefined {
    const record = this.recordOf(key);
    const found = record && this.state.locate(key);
    const lifetime = found && lifetimeOf(found, record);
    return lifetime !== undefined && 'session' in lifetime ? lifetime.session : undefined;
  }

  /**
   * Returns the deadline of a Redis key that expires in `ttlMs`, at the time of day `expiresAt`.
   */
  exactlyAfter(ttlMs: number, expiresAt: number): StoredLifetime {
    return this.lifetimes.exactlyAfter(ttlMs, expiresAt, this.time.now);
  }

  /** Returns the remaining time to live. Undefined if the key has no deadline. */
  ttlMs({ lifetime }: Pick<KeyEntry, 'lifetime'>): number | undefined {
    if (lifetime === undefined || !('due' in lifetime)) return undefined;
    return this.lifetimes.remainingMs(lifetime, this.time.now);
  }

  /** Returns the first stored key of a range from `key` on that has not expired. */
  firstFrom(key: Uint8Array, { lt }: KeyBounds): Uint8Array | undefined {
    if (!this.isExpired(key)) return key;
    for (let gte = successor(key); ;) {
      const keys = this.state.keysInOrder({ gte, lt }, thresholds.expiredKeys);
      const first = keys.find((one) => !this.state.isDeleted(one) && !this.isExpired(one));
      if (first !== undefined || keys.length < thresholds.expiredKeys) return first;
      gte = successor(keys.at(-1)!);
    }
  }

  /** Returns what is cached for a key. */
  protected remembered(text: string): { readonly record: StoredValue | undefined } | undefined {
    return this.#found?.get(text);
  }

  /** Empties `expired`, whose keys are about to be deleted, and the cache. */
  protected takeExpired(): Uint8Array[] {
    const keys = [...this.expired!.values()];
    this.expired = undefined;
    this.#forget();
    this.#remembersAll = false;
    return keys;
  }

  protected openCollections(): Collections {
    this.collections ??= new Collections(this.#pagesHost());
    return this.collections;
  }

  protected openStrings(): Strings {
    this.strings ??= new Strings(this.#pagesHost());
    return this.strings;
  }

  #pagesHost(): CollectionsHost {
    return {
      view: (key) => this.state.view(key),
      state: this.state,
      spend: (work) => this.work.spend(work),
      changing: (bytes) => this.noteChange(bytes),
      isDiskFull: this.weighs,
    };
  }

  protected isHidden(key: Uint8Array): boolean {
    return isSystemKey(key) && !(this.hasDatabases && databaseOf(key) !== undefined);
  }

  /** Whether a lifetime is over. Reads the time only if the lifetime has a deadline. */
  #isDue(lifetime: StoredLifetime | undefined): boolean {
    return lifetime !== undefined && isDue(lifetime, this.time.latest);
  }

  /**
   * Returns `key` as text for the maps. The last key is cached, because a command usually names one
   * key several times, and the next command often names it too.
   */
  protected textOf(key: Uint8Array): string {
    if (key !== this.#lastKey) {
      if (!isLatin1Of(this.#lastText, key)) this.#lastText = latin1(key);
      this.#lastKey = key;
    }
    return this.#lastText;
  }

  /** Returns the lifetime record of a stored key. */
  recordOf(key: Uint8Array): StoredValue | undefined {
    return this.state.mayHaveLifetimes ? lifetimeRecord(this.state, key) : undefined;
  }

  #stored(key: Uint8Array, knownRecord?: StoredValue): KeyEntry | undefined {
    const cached = this.#found?.get(this.textOf(key));
    if (cached !== undefined) {
      this.work.spendOnValue(cached.metered);
      return cached.entry;
    }
    const record = knownRecord ?? this.recordOf(key);
    const found = this.state.locate(key);
    const metered = found?.value;
    this.work.spendOnValue(metered);
    const entry = found && this.#live(key, found, record);
    // An absent key with a record may have expired, which `deleteExpired` must notice.
    if (entry === undefined ? record : (entry.collection ?? entry.paged)) return entry;
    const bytes = metered?.length ?? 0;
    const isLarge = bytes > thresholds.largeValueBytes;
    if (isLarge || (this.#remembersAll && bytes <= MAX_FOUND_BYTES)) {
      const all = this.#makeRoom(isLarge ? LARGE_VALUES : thresholds.foundKeys);
      all.set(this.textOf(key), { entry, record, metered });
    }
    return entry;
  }

  #live(key: Uint8Array, found: Located, record?: StoredValue): KeyEntry | undefined {
    const lifetime = lifetimeOf(found, record);
    if (this.isOver(key, lifetime)) return undefined;
    const { value, index } = found;
    const head = record && keyIndexOf(record) === index ? record.value : undefined;
    const stored = head && collectionIn(head);
    const string = head && stringIn(head);
    if (stored === undefined && string === undefined) {
      if (!isCopied(value)) return new LargeEntry(value, index, lifetime);
      return { value, index, lifetime, collection: undefined };
    }
    const all = this.#makeRoom(thresholds.openCollections);
    const entry = string
      ? new PagedEntry(this.openStrings().open(key, value, string), lifetime, record!)
      : {
          value: wholeOf(value),
          index,
          lifetime,
          collection: this.openCollections().open(stored!),
        };
    all.set(this.textOf(key), { entry, record, metered: undefined });
    return entry;
  }

  /** Returns `#found` with room for a key of a kind of which `most` fill it. */
  #makeRoom(most: number): Map<string, Found> {
    if (this.#fullness >= 1) this.#forget();
    this.#fullness += 1 / most;
    this.#found ??= new Map();
    return this.#found;
  }

  #forget(): void {
    this.#found = undefined;
    this.#fullness = 0;
    this.collections?.forget();
  }

  #noteExpired(key: Uint8Array): void {
    this.expired ??= new Map();
    if (this.expired.size < 2 * MAX_CALL_KEYS) this.expired.set(this.textOf(key), key);
    else if (this.isStep()) this.leftToExpiry ??= [];
    else throw stillExpiring();
  }
}

export function stillExpiring(): DleError {
  return unavailable('many of these keys have expired and are being deleted; try again');
}
