import { type Clock, compareBytes, type DleError, equalBytes } from '@dle/common';
import { isLatin1Of, latin1, timeOfDayOn } from '@dle/common/internal';
import {
  checkKeyLength,
  checkValueLength,
  type FoundEntry,
  type KeyBounds,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  MAX_OWNED_KEY_BYTES,
} from '@dle/protocol';
import { Collection, type CollectionType } from '@dle/redis';
import type { PagedString } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import { Collections, type CollectionsHost, dropPages } from '../redis-values/collections.js';
import { StoredScripts } from '../redis-values/stored-scripts.js';
import { endString, PagedEntry, Strings } from '../redis-values/strings.js';
import { unavailable } from '../shared/errors.js';
import { LARGE_STEPS_LEVEL } from '../shared/level.js';
import { type StepLimits, tooManyBytes, tooManyKeys } from '../shared/step-limits.js';
import { thresholds } from '../shared/thresholds.js';
import { KEY_WORK, LIST_WORK, type WorkComponents, WorkMeter } from '../shared/work-meter.js';
import { type Batch, EntryDraft, tooManyChanges } from '../state/batch.js';
import { addEvents, eventFlagsIn, type KeyEvent } from '../state/key-events.js';
import { LargeDraft } from '../state/large-draft.js';
import { isWithin, type LatestState, successor } from '../state/latest-state.js';
import {
  collectionIn,
  decodeLifetime,
  isDue,
  keyIndexOf,
  kindOfLifetime,
  type StoredCollection,
  type StoredLifetime,
  stringIn,
} from '../state/lifetime-records.js';
import type { PageCache } from '../state/page-cache.js';
import { STRING_LABEL } from '../state/string-records.js';
import {
  type Deadline,
  databaseOf,
  isSystemKey,
  lifetimeLookupKey,
  type Moment,
  refuseSystemKey,
} from '../state/system-keys.js';
import { deleteExpired } from '../time/expiry.js';
import { checkOwnedKey, type Lifetimes, lifetimeOf, lifetimeRecord } from '../time/lifetimes.js';
import { Changes, type Packing } from './changes.js';

/** What the objects of a changed paged string take in memory. It counts against the limit. */
const STRING_BYTES = 4_096;
/** A longer value is not remembered: without the addon, it is a copy. */
const MAX_FOUND_BYTES = 1_024;
export const ABSENT: FoundEntry = { value: undefined, revision: 0, ttlMs: undefined };

/** The applied state, or the state after the last entry of the log. */
export interface KeyState {
  read(key: Uint8Array): StoredValue | undefined;
  /** Does the same as `read`, faster and without the index. */
  view(key: Uint8Array): Uint8Array | undefined;
  /** Returns the first `limit` keys of a range. Some may not exist. */
  keysInOrder(range: KeyBounds, limit: number): Uint8Array[];
  /** Whether a key from `keysInOrder` is being deleted. */
  isDeleted(key: Uint8Array): boolean;
  /** Number of keys in a Redis database. @throws DleError `DLE_UNAVAILABLE` */
  keyCount(database: number): number;
  /** Only the state of the leader's writes has one. */
  readonly pageCache?: PageCache;
  /** Set for a rehearsal or a read in slices. See `ColdReads.expect`. */
  expect?(key: Uint8Array, isWhole: boolean): boolean;
  /** Set for a read in slices. See `ReadAhead`. */
  walking?(walk: object, lookAhead: () => void): void;
  readonly scriptCount: number;
  /** False if no key has a time to live, an owner or members. */
  readonly mayHaveLifetimes: boolean;
}

/** What a node knows about the time of the leader. */
export interface KnownTime {
  /** The best estimate. Remaining times count from here. */
  readonly now: Moment;
  /** Keys with a later deadline have not expired. */
  readonly latest: Moment;
  /** Whether the other keys count as expired without a word of the leader in the log. */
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
}

interface Put extends KeyEntry {
  readonly key: Uint8Array;
  readonly checksum: number | undefined;
  /** Whether the key is known to exist in the state. */
  readonly isStored: boolean;
  /** The stored lifetime record of the key, once it is read. Null if there is none. */
  record: StoredValue | null | undefined;
  collection: Collection | undefined;
  /** Stands for `collection` while that is not in use. */
  parked: Uint8Array | undefined;
}

/** What a request has found under a key without pages. */
interface Found {
  readonly entry: KeyEntry | undefined;
  readonly record: StoredValue | undefined;
}

/** A put, or a delete without a value. */
type Change = Put | (Omit<Put, 'value'> & { readonly value: undefined });

const PACKING: Packing<Change> = {
  plainOf: (change) => {
    const { lifetime, collection, checksum } = change;
    const isPlain = (collection ?? checksum) === undefined && !(lifetime && 'session' in lifetime);
    if (!isPlain || change.paged !== undefined) return undefined;
    const { key, value, isStored, parked } = change;
    const isParked = parked !== undefined;
    return { key, value: parked ?? value, lifetime: lifetime as Deadline, isStored, isParked };
  },
  changeOf: ({ key, value, lifetime, isStored, isParked }) =>
    ({
      key,
      value: isParked ? Collection.labelOf(value!) : value,
      index: 0,
      lifetime,
      collection: undefined,
      paged: undefined,
      checksum: undefined,
      isStored,
      record: undefined,
      parked: isParked ? value : undefined,
    }) as Change,
};

export interface RequestKeysComponents extends WorkComponents {
  readonly lifetimes: Lifetimes;
  /** Returns the cluster version. */
  readonly level: () => number;
}

/** Returns the keys for one write at the leader. */
export type RequestKeysOf = (state: LatestState) => RequestKeys;

/**
 * The keys of clients, as one request sees and changes them. Every request does so through this
 * class, whichever port it came through, so the rules are the same for all:
 *
 * - Keys of the cluster are absent, and cannot be written.
 * - An expired key is absent. An entry before that of the request deletes it. If there are too many
 *   for that, a stamp keeps later leaders from going back in time.
 * - A put replaces the lifetime of the key: its deadline, or its owner.
 * - A Redis collection is replaced, deleted and expired as a whole, with its pages.
 * - The changes take effect as a whole, with limits for their size and for the time to make them.
 */
export class RequestKeys {
  readonly work: WorkMeter;
  /** Whether nodes below `LARGE_STEPS_LEVEL` may have to read what the request writes. */
  readonly keepsOldFormats: boolean;
  /** For a Redis step on a full disk: see `EntryDraft.weigh`. */
  weighs = false;
  /** The size of the keys and values of all changes. */
  bytes = 0;
  /** Rises with each change. */
  version = 0;
  /** Whether the request has asked for the number of keys. */
  hasCounted = false;
  /** Whether the request may use the keys from `databaseKey`. */
  hasDatabases = false;
  readonly stepLimits: StepLimits;
  /** The limits for `changed` and `#valueBytes`. A call has its limit for bytes in its entry. */
  #maxKeys: number = MAX_CALL_KEYS;
  #maxBytes = Number.POSITIVE_INFINITY;
  /** The size of the last value of each changed key, with the key. */
  #valueBytes = 0;
  /** The same for everything else, such as members. It is an estimate that can be twice too high. */
  #otherBytes = 0;
  /** The keys that the request has put and the state lacks. Undefined until it lists keys. */
  #created: Map<string, Uint8Array> | undefined;
  readonly #clock: Clock;
  readonly #lifetimes: Lifetimes;
  readonly #state: KeyState;
  #time: KnownTime | (() => KnownTime);
  #changes: Changes<Change> | undefined;
  /** These maps are by `latin1` the key. Most requests need none of them. */
  #large: Map<string, StoredValue> | undefined;
  /** Keys that were taken as expired, although the time is not settled. */
  #expired: Map<string, Uint8Array> | undefined;
  /** Set if a step has met more expired keys than it deletes: the events of those it changes. */
  #leftToExpiry: KeyEvent[] | undefined;
  /** The stored collections and paged strings that it has read, with their lifetime records. */
  #opened: Map<string, KeyEntry & { readonly record: StoredValue }> | undefined;
  /** The same for other keys, also absent ones. Undefined unless `rememberKeys` was called. */
  #found: Map<string, Found> | undefined;
  #collections: Collections | undefined;
  /** About how many changes have a collection as an object. */
  #unparked = 0;
  #parksAt = thresholds.openCollections;
  #strings: Strings | undefined;
  #scripts: StoredScripts | undefined;
  #lastKey: Uint8Array | undefined;
  #lastText = '';

  /** A function for `time` is called once, if the request needs the time. */
  constructor(
    components: RequestKeysComponents,
    state: KeyState,
    time: KnownTime | (() => KnownTime),
  ) {
    this.#clock = components.clock;
    this.#lifetimes = components.lifetimes;
    this.#state = state;
    this.#time = time;
    this.work = new WorkMeter(components);
    this.stepLimits = components.stepLimits;
    this.keepsOldFormats = components.level() < LARGE_STEPS_LEVEL;
  }

  get time(): KnownTime {
    if (typeof this.#time === 'function') this.#time = this.#time();
    return this.#time;
  }

  /** That of the leader, as far as this node knows it. */
  get timeOfDay(): number {
    return this.time.now.day ?? timeOfDayOn(this.#clock);
  }

  /** Whether the request has taken a key as expired that only the leader can declare so. */
  get hasExpired(): boolean {
    return this.#expired !== undefined;
  }

  get scripts(): StoredScripts {
    this.#scripts ??= new StoredScripts(this.#state, !this.keepsOldFormats);
    return this.#scripts;
  }

  /** The changes that Redis clients want to hear of. Empty for none. */
  get eventFlags(): string {
    return eventFlagsIn(this.#state);
  }

  /** Begins a Redis step. It has its limits to itself, whatever the steps before it have changed. */
  beginStep(): void {
    this.work.beginStep();
    this.#maxKeys = this.changed + this.stepLimits.maxStepKeys;
    this.#maxBytes = this.#valueBytes + this.#otherBytes / 2 + this.stepLimits.maxStepBytes;
  }

  /**
   * Lets `get` look up each key once. That pays if keys are read again, or written. Only for a
   * request during which the state stands still until `deleteExpired`.
   */
  rememberKeys(): void {
    this.#found ??= new Map();
  }

  /** Returns the draft for the changes of Redis steps. */
  draftOfSteps(batch: Batch): EntryDraft {
    return this.keepsOldFormats
      ? new EntryDraft()
      : new LargeDraft(batch, this.stepLimits, () => this.work.renew());
  }

  /** Number of changed keys. */
  get changed(): number {
    return this.#changes?.size ?? 0;
  }

  hasChanged(key: Uint8Array): boolean {
    return this.#changeOf(key) !== undefined;
  }

  /** In a rehearsal: says that the request will read `key`, or without `isWhole` replace it. */
  expect(key: Uint8Array, isWhole: boolean): void {
    this.#state.expect?.(key, isWhole);
    if (key.length <= MAX_OWNED_KEY_BYTES) this.#state.expect?.(lifetimeLookupKey(key), true);
  }

  /** Does the same for the keys that the request has changed. */
  expectChanged(): void {
    for (const { key } of this.#changes?.values() ?? []) this.expect(key, false);
  }

  /** Reads a key as it was before the changes of this request. */
  stored(key: Uint8Array): KeyEntry | undefined {
    return this.#isHidden(key) ? undefined : this.#stored(key, this.#record(key));
  }

  /** Reads a key with the changes of this request. The index may be 0. */
  get(key: Uint8Array): KeyEntry | undefined {
    const change = this.#changeOf(key);
    if (change !== undefined) {
      this.work.spend(KEY_WORK + (change.value?.length ?? 0));
      if (change.parked !== undefined) return this.#unpark(change as Put);
      return change.value === undefined ? undefined : change;
    }
    if (this.#isHidden(key)) return undefined;
    const opened = this.#opened?.get(this.#latin1(key));
    if (opened !== undefined) return opened;
    const all = this.#found;
    if (all === undefined) return this.#lookUp(key, this.#record(key));
    const found = all.get(this.#latin1(key));
    if (found !== undefined) {
      this.work.spendOnValue(found.entry?.value);
      return found.entry;
    }
    const record = this.#record(key);
    const entry = this.#lookUp(key, record);
    // An absent key with a record may have expired, which `deleteExpired` must notice.
    if (entry === undefined ? record === undefined : isSmallAndPlain(entry)) {
      if (all.size === thresholds.foundKeys) all.clear();
      all.set(this.#latin1(key), { entry, record });
    }
    return entry;
  }

  /** Whether the stored key has expired. Reads its value only if its deadline is over. */
  isExpired(key: Uint8Array, record: StoredValue | undefined = this.#record(key)): boolean {
    if (record === undefined || !this.#isDue(decodeLifetime(record.value))) return false;
    const found = this.#state.read(key);
    this.work.spend(KEY_WORK + (found?.value.length ?? 0));
    return found !== undefined && this.#live(key, found, record) === undefined;
  }

  /** Returns what clients get for `found`, a value with the record of its lifetime. */
  entryOf(key: Uint8Array, found: StoredValue | undefined, record?: StoredValue): FoundEntry {
    this.work.spend(KEY_WORK + (found?.value.length ?? 0));
    return this.describe(found && this.#live(key, found, record));
  }

  describe(entry: KeyEntry | undefined): FoundEntry {
    if (entry === undefined) return ABSENT;
    return { value: entry.value, revision: entry.index, ttlMs: this.ttlMs(entry) };
  }

  /** Returns the lifetime that a put with the option `keep` gives the key. */
  lifetimeOf(key: Uint8Array): StoredLifetime | undefined {
    const record = this.#record(key);
    return record && this.#stored(key, record)?.lifetime;
  }

  /** Returns the session that owns the stored key. */
  ownerOf(key: Uint8Array): Uint8Array | undefined {
    const record = this.#record(key);
    const found = record && this.#state.read(key);
    const lifetime = found && lifetimeOf(found, record);
    return lifetime !== undefined && 'session' in lifetime ? lifetime.session : undefined;
  }

  /** Returns the deadline of a Redis key that expires in `ttlMs`, at the time of day `expiresAt`. */
  exactlyAfter(ttlMs: number, expiresAt: number): StoredLifetime {
    return this.#lifetimes.exactlyAfter(ttlMs, expiresAt, this.time.now);
  }

  /** Returns the remaining time to live. Undefined if the key has no deadline. */
  ttlMs({ lifetime }: Pick<KeyEntry, 'lifetime'>): number | undefined {
    if (lifetime === undefined || !('due' in lifetime)) return undefined;
    return this.#lifetimes.remainingMs(lifetime, this.time.now);
  }

  /** Returns the first `limit` keys of ranges that are in order. `exists` tells which count. */
  list(ranges: readonly KeyBounds[], limit: number): Uint8Array[] {
    let keys: Uint8Array[] = [];
    for (const part of ranges) {
      if (keys.length < limit)
        keys = keys.concat(this.#state.keysInOrder(part, limit - keys.length));
    }
    this.work.spend(LIST_WORK + keys.length * KEY_WORK);
    if (this.#changes === undefined) return keys;
    if (this.#created === undefined) {
      this.#created = new Map();
      for (const change of this.#changes.values()) this.#noteCreated(change);
    }
    if (this.#created.size === 0) return keys;
    const listed = new Set(keys.map(latin1));
    this.work.spend(this.#created.size * KEY_WORK);
    for (const [text, key] of this.#created) {
      if (!listed.has(text) && ranges.some((range) => isWithin(range, key))) keys.push(key);
    }
    return keys.sort(compareBytes).slice(0, limit);
  }

  /** Whether a key from a list of the state exists. Its value is not read. */
  exists(listed: Uint8Array): boolean {
    this.work.spend(KEY_WORK);
    const change = this.#changeOf(listed);
    if (change !== undefined) return change.value !== undefined;
    return !this.#state.isDeleted(listed) && !this.isExpired(listed);
  }

  /** Returns the first stored key of a range from `key` on that has not expired. */
  firstFrom(key: Uint8Array, { lt }: KeyBounds): Uint8Array | undefined {
    if (!this.isExpired(key)) return key;
    for (let gte = successor(key); ; ) {
      const keys = this.#state.keysInOrder({ gte, lt }, thresholds.expiredKeys);
      const first = keys.find((one) => !this.#state.isDeleted(one) && !this.isExpired(one));
      if (first !== undefined || keys.length < thresholds.expiredKeys) return first;
      gte = successor(keys.at(-1)!);
    }
  }

  /** Returns the number of keys in a Redis database, with expired ones that are not deleted yet. */
  count(database: number): number {
    let keyCount = this.#state.keyCount(database);
    this.hasCounted = true;
    for (const { key, value } of this.#changes?.values() ?? []) {
      this.work.spend(KEY_WORK);
      if (databaseOf(key) !== database) continue;
      if (this.#state.view(key) !== undefined) keyCount--;
      if (value !== undefined) keyCount++;
    }
    for (const [text, key] of this.#expired ?? []) {
      if (databaseOf(key) === database && !this.#changes?.get(text, key)) keyCount--;
    }
    return keyCount;
  }

  /**
   * Without `lifetime`, the key lives until it is deleted. `checksum`: of key and value, if the
   * client has sent one.
   *
   * @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_INVALID_ARGUMENT`, `DLE_LIMIT`
   */
  put(key: Uint8Array, value: Uint8Array, lifetime?: StoredLifetime, checksum?: number): void {
    this.#put(key, value, lifetime, checksum, undefined);
  }

  /** Returns a collection that belongs to no key yet. */
  createCollection(type: CollectionType): Collection {
    return this.#openCollections().create(type);
  }

  /** Does the same as `put`. A collection can be under one key only. */
  putCollection(key: Uint8Array, collection: Collection, lifetime?: StoredLifetime): void {
    this.#put(key, collection.label, lifetime, undefined, collection);
  }

  /** Returns a string for `key` with `value`, its present one. Undefined if it can have no pages. */
  createString(key: Uint8Array, value: Uint8Array): PagedString | undefined {
    if (this.keepsOldFormats || key.length > MAX_OWNED_KEY_BYTES) return undefined;
    const index = value.length === 0 || this.hasChanged(key) ? 0 : this.stored(key)!.index;
    return this.#openStrings().create(key, value, index);
  }

  /** Does the same as `put`. A paged string can be under one key only. */
  putString(key: Uint8Array, string: PagedString, lifetime?: StoredLifetime): void {
    checkOwnedKey(key);
    this.#put(key, STRING_LABEL, lifetime, undefined, undefined, string);
  }

  /** Returns whether the key existed. @throws DleError `DLE_LIMIT` */
  delete(key: Uint8Array): boolean {
    // `get` would open each collection.
    const isAmongMany = this.changed > MAX_CALL_KEYS && !this.hasChanged(key);
    if (isAmongMany && !this.#isHidden(key)) {
      return this.#state.view(key) !== undefined && this.deleteListed(key);
    }
    if (this.get(key) === undefined) return false;
    this.#remove(key);
    return true;
  }

  /** Does the same as `delete` for a key from a list of the state, without reading its value. */
  deleteListed(key: Uint8Array): boolean {
    if (!this.exists(key)) return false;
    this.#remove(key);
    return true;
  }

  /** To be called for each change beside puts and deletes. @throws DleError `DLE_LIMIT` */
  noteChange(bytes: number): void {
    this.#otherBytes += bytes;
    this.#grow(bytes);
  }

  /** Turns the changed collections into bytes, if there are many. None may be in use. */
  parkCollections(): void {
    const objects = this.#changes?.objects;
    if (objects === undefined || this.#unparked < this.#parksAt) return;
    this.#unparked = 0;
    for (const change of objects.values()) {
      if (change.collection === undefined) continue;
      change.parked = this.#collections!.park(change.collection);
      if (change.parked === undefined) this.#unparked++;
      else change.collection = undefined;
    }
    this.#changes!.pack();
    // Each call looks at the objects that stay, so the calls become rarer as these grow.
    this.#parksAt = this.#unparked + thresholds.openCollections + objects.size / 4;
  }

  forgetChanges(): void {
    this.#changes = undefined;
    this.#created = undefined;
    this.bytes = 0;
  }

  /** Adds the entries that delete the expired keys which the request has met, if there are any. */
  deleteExpired(batch: Batch): boolean {
    if (this.#changes !== undefined && this.#state.mayHaveLifetimes) {
      const note = (key: Uint8Array, record?: StoredValue): void => {
        if (!this.isExpired(key, record) || this.#expired?.has(this.#latin1(key))) return;
        if (this.eventFlags !== '') this.#leftToExpiry?.push({ name: 'expired', key });
      };
      for (const { key, isStored } of this.#changes.packed()) if (!isStored) note(key);
      for (const [text, change] of this.#changes.objects) {
        const found = this.#opened?.get(text) ?? this.#found?.get(text);
        change.record = (found === undefined ? this.#record(change.key) : found.record) ?? null;
        if (found === undefined && change.record) note(change.key, change.record);
      }
    }
    if (this.#expired === undefined) return false;
    const keys = [...this.#expired.values()];
    this.#expired = undefined;
    this.#large = undefined;
    this.#found = undefined;
    for (const change of this.#changes?.objects.values() ?? []) change.record = undefined;
    for (let at = 0; at < keys.length; at += thresholds.expiredKeys) {
      const draft = new EntryDraft();
      deleteExpired(this.#lifetimes, batch, draft, keys.slice(at, at + thresholds.expiredKeys));
      batch.add(draft);
    }
    if (this.#leftToExpiry !== undefined) {
      if (batch.isDiskFull) throw stillExpiring();
      this.#lifetimes.stamp(batch);
    }
    return true;
  }

  /**
   * Adds the changes to `draft`, which must be the next entry of `batch`. Call `deleteExpired`
   * before. `events`: what Redis clients hear of the entry, if its puts and deletes do not tell.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_UNAVAILABLE`
   */
  write(batch: Batch, draft: EntryDraft, events?: readonly KeyEvent[]): void {
    this.#scripts?.write(draft);
    if (this.#changes === undefined) return;
    draft.maxKeys = this.#maxKeys;
    let replaced: StoredCollection[] | undefined;
    let ended: [Uint8Array, StoredValue][] | undefined;
    const isLarge = this.bytes > MAX_CALL_BYTES && draft instanceof LargeDraft;
    // The draft encodes as it goes, and the memory must not hold everything twice.
    for (const change of isLarge ? this.#changes.drain() : this.#changes.values()) {
      const { key, value, lifetime, checksum, isStored, parked, paged } = change;
      const collection = parked ? this.#collections!.unpark(parked) : change.collection;
      const record = change.record === null ? undefined : (change.record ?? this.#record(key));
      const before = record && collectionIn(record.value);
      const after = collection && this.#collections!.write(batch, draft, collection);
      const isSame = before !== undefined && after !== undefined && equalBytes(before.id, after.id);
      if (collection !== undefined && !isSame) this.#collections!.noteMoved(collection);
      const string = paged && this.#strings!.write(batch, draft, key, paged);
      if (
        record &&
        kindOfLifetime(record.value) === 'string' &&
        string?.baseIndex !== keyIndexOf(record)
      ) {
        ended ??= [];
        ended.push([key, record]);
      }
      if (paged !== undefined) {
        // `Strings` has written the key.
      } else if (isSame && !collection!.hasGrown) draft.putFreeing(key, value!);
      else if (value !== undefined) draft.put(key, value, checksum);
      else if (isStored || batch.state.has(key)) draft.delete(key);
      // The request has put the key and deleted it again.
      else batch.state.noteDelete(key, batch.index);
      if ((record ?? lifetime ?? after ?? string) === undefined) continue;
      this.#lifetimes.replace(draft, key, record, lifetime, after, string);
      if (before === undefined || isSame) continue;
      replaced ??= [];
      replaced.push(before);
    }
    for (const [key, record] of ended ?? []) {
      endString(batch, draft, key, record, this.#strings?.isWritten(stringIn(record.value)!));
    }
    let swept = 0;
    for (const stored of replaced ?? []) {
      if (this.#collections?.isMoved(stored) !== true) swept += dropPages(batch, draft, stored);
    }
    if (this.weighs) draft.weigh(batch.state, swept);
    if (events !== undefined) addEvents(batch, draft, this.#leftToExpiry?.concat(events) ?? events);
  }

  #openCollections(): Collections {
    this.#collections ??= new Collections(this.#pagesHost(), this.#state.pageCache);
    return this.#collections;
  }

  #openStrings(): Strings {
    this.#strings ??= new Strings(this.#pagesHost());
    return this.#strings;
  }

  #pagesHost(): CollectionsHost {
    return {
      view: (key) => this.#state.view(key),
      state: this.#state,
      spend: (work) => this.work.spend(work),
      changing: (bytes) => this.noteChange(bytes),
      keepsOldFormats: this.keepsOldFormats,
      isDiskFull: this.weighs,
    };
  }

  #isStep(): boolean {
    return Number.isFinite(this.#maxBytes);
  }

  #isHidden(key: Uint8Array): boolean {
    return isSystemKey(key) && !(this.hasDatabases && databaseOf(key) !== undefined);
  }

  /** Needs the time only for a deadline. */
  #isDue(lifetime: StoredLifetime | undefined): boolean {
    return lifetime !== undefined && isDue(lifetime, this.time.latest);
  }

  #put(
    key: Uint8Array,
    value: Uint8Array,
    lifetime: StoredLifetime | undefined,
    checksum: number | undefined,
    collection: Collection | undefined,
    paged?: PagedString,
  ): void {
    checkKeyLength(key.length);
    checkValueLength(value.length);
    if (this.#isHidden(key)) refuseSystemKey(key);
    if (lifetime !== undefined || collection !== undefined) checkOwnedKey(key);
    this.work.spend(KEY_WORK + value.length);
    this.#change({
      key,
      value,
      index: 0,
      lifetime,
      collection,
      paged,
      checksum,
      isStored: false,
      record: undefined,
      parked: undefined,
    });
  }

  #remove(key: Uint8Array): void {
    const isStored = this.#changeOf(key)?.isStored ?? true;
    this.#change({
      key,
      value: undefined,
      index: 0,
      lifetime: undefined,
      collection: undefined,
      paged: undefined,
      checksum: undefined,
      isStored,
      record: undefined,
      parked: undefined,
    });
  }

  #change(change: Change): void {
    this.#changes ??= new Changes(PACKING);
    const changes = this.#changes;
    const bytes = change.key.length + (change.value?.length ?? 0);
    const before = changes.set(this.#latin1(change.key), change);
    this.#valueBytes += before ? bytes - before.key.length - (before.value?.length ?? 0) : bytes;
    if (change.collection !== undefined && before?.collection === undefined) this.#unparked++;
    if (change.paged !== undefined && before?.paged === undefined) this.#otherBytes += STRING_BYTES;
    if (this.#created !== undefined) this.#noteCreated(change);
    this.#grow(bytes);
    if (changes.size <= this.#maxKeys) return;
    throw this.#isStep() ? tooManyKeys(this.stepLimits.maxStepKeys) : tooManyChanges(this.#maxKeys);
  }

  #unpark(change: Put): Put {
    const collection = this.#collections!.unpark(change.parked!);
    this.work.spend(change.parked!.length);
    const open = { ...change, collection, parked: undefined };
    this.#changes!.set(this.#latin1(change.key), open);
    this.#unparked++;
    return open;
  }

  #grow(bytes: number): void {
    this.bytes += bytes;
    this.version++;
    const excess = this.#valueBytes + this.#otherBytes / 2 - this.#maxBytes;
    if (excess <= 0) return;
    throw tooManyBytes(this.stepLimits.maxStepBytes, this.stepLimits.maxStepBytes + excess);
  }

  #noteCreated({ key, value }: Change): void {
    const text = this.#latin1(key);
    this.work.spend(KEY_WORK);
    if (value === undefined) this.#created!.delete(text);
    else if (this.#state.view(key) === undefined) this.#created!.set(text, key);
  }

  #changeOf(key: Uint8Array): Change | undefined {
    return this.#changes?.get(this.#latin1(key), key);
  }

  /** A command usually names one key several times, and the next one often has it too. */
  #latin1(key: Uint8Array): string {
    if (key !== this.#lastKey) {
      if (!isLatin1Of(this.#lastText, key)) this.#lastText = latin1(key);
      this.#lastKey = key;
    }
    return this.#lastText;
  }

  #record(key: Uint8Array): StoredValue | undefined {
    return this.#state.mayHaveLifetimes ? lifetimeRecord(this.#state, key) : undefined;
  }

  #lookUp(key: Uint8Array, record: StoredValue | undefined): KeyEntry | undefined {
    if (record !== undefined || this.#large !== undefined) return this.#stored(key, record);
    const value = this.#state.view(key);
    this.work.spendOnValue(value);
    if (value === undefined) return undefined;
    if (value.length > thresholds.largeValueBytes) this.#large = new Map();
    return { value, index: 0, lifetime: undefined, collection: undefined };
  }

  #stored(key: Uint8Array, record: StoredValue | undefined): KeyEntry | undefined {
    const found = this.#large?.get(this.#latin1(key)) ?? this.#state.read(key);
    this.work.spendOnValue(found?.value);
    if (found === undefined) return undefined;
    if (found.value.length > thresholds.largeValueBytes) {
      this.#large ??= new Map();
      // Without the native addon, each value is a copy.
      if (this.#large.size === 4) this.#large.clear();
      this.#large.set(this.#latin1(key), found);
    }
    return this.#live(key, found, record);
  }

  #live(key: Uint8Array, found: StoredValue, record?: StoredValue): KeyEntry | undefined {
    const lifetime = lifetimeOf(found, record);
    if (this.#isDue(lifetime)) {
      if (!this.time.isSettled) this.#noteExpired(key);
      return undefined;
    }
    const { value, index } = found;
    const head = record && keyIndexOf(record) === index ? record.value : undefined;
    const stored = head && collectionIn(head);
    const string = head && stringIn(head);
    if (head !== undefined && this.#opened?.size === thresholds.openCollections) {
      this.#opened.clear();
      this.#collections?.forget();
    }
    const collection = stored && this.#openCollections().open(stored, index);
    if (collection === undefined && string === undefined) {
      return { value, index, lifetime, collection };
    }
    const entry = string
      ? new PagedEntry(this.#openStrings().open(key, value, string), lifetime, record!)
      : { value, index, lifetime, collection, record: record! };
    this.#opened ??= new Map();
    this.#opened.set(this.#latin1(key), entry);
    return entry;
  }

  #noteExpired(key: Uint8Array): void {
    this.#expired ??= new Map();
    if (this.#expired.size < 2 * MAX_CALL_KEYS) this.#expired.set(this.#latin1(key), key);
    else if (this.#isStep()) this.#leftToExpiry ??= [];
    else throw stillExpiring();
  }
}

function isSmallAndPlain(entry: KeyEntry): boolean {
  return (entry.collection ?? entry.paged) === undefined && entry.value.length <= MAX_FOUND_BYTES;
}

function stillExpiring(): DleError {
  return unavailable('many of these keys have expired and are being deleted; try again');
}
