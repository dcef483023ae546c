import { compareBytes } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import {
  checkKeyLength,
  checkValueLength,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  MAX_OWNED_KEY_BYTES,
} from '@dle/protocol/internal';
import type { Collection, CollectionType } from '@dle/redis';
import type { PagedString } from '@dle/redis/internal';
import type { StoredValue } from '@dle/storage';
import { type StepLimits, tooManyBytes, tooManyKeys } from '../../base/shared/step-limits.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { KEY_WORK, LIST_WORK } from '../../base/shared/work-meter.js';
import { type Batch, EntryDraft, tooManyChanges } from '../records/batch.js';
import { addEvents, eventFlagsIn, type KeyEvent } from '../records/key-events.js';
import { LargeDraft } from '../records/large-draft.js';
import { isWithin, type LatestState } from '../records/latest-state.js';
import type { StoredLifetime } from '../records/lifetime-records.js';
import { STRING_LABEL } from '../records/string-records.js';
import { type Deadline, databaseOf, refuseSystemKey } from '../records/system-keys.js';
import { StoredScripts } from '../redis-values/stored-scripts.js';
import { deleteExpired } from '../time/expiry.js';
import { checkOwnedKey } from '../time/lifetimes.js';
import { Changes } from './changes.js';
import { type Change, PACKING, type Put } from './key-change.js';
import type { KeyEntry, KeyState, KnownTime } from './key-state.js';
import { StoredKeys, type StoredKeysComponents, stillExpiring } from './stored-keys.js';
import { writeChanges } from './write-changes.js';

/** The memory that the objects of a changed paged string take. It counts against `maxStepBytes`. */
const STRING_BYTES = 4_096;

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
 *
 * This class keeps the changes, and shows them on top of the `StoredKeys`. `writeChanges` turns
 * them into records. A request goes through these states, of which a read needs only the first:
 *
 * | state   | begins with     | what holds                                                       |
 * | ------- | --------------- | ---------------------------------------------------------------- |
 * | reading | the constructor | `#changes` is undefined. `forgetChanges` returns to this state.  |
 * | changed | a put or delete | Only this object has the changes, so dropping it undoes them.    |
 * | cleaned | `deleteExpired` | The batch deletes the expired keys that the request has met.     |
 * | written | `write`         | The draft has the changes. After a large step, they are freed.   |
 *
 * Invariants:
 *
 * - `#changes` has the last change of each key, which `get`, `list`, `exists` and `count` prefer.
 * - A changed collection is either an object (`collection`) or bytes (`parked`), never both.
 * - Once `#created` exists, it has exactly the keys that a change puts and the state lacks.
 * - `#maxBytes` is finite exactly in Redis steps. Each step moves both limits up by what is used.
 * - A change is recorded before a limit refuses it, so the request must not be written then.
 */
export class RequestKeys extends StoredKeys {
  /** The size of the keys and values of all changes. */
  bytes = 0;
  /** A counter that rises with each change. */
  version = 0;
  /** Whether the request has asked for the number of keys. */
  hasCounted = false;
  readonly stepLimits: StepLimits;
  /**
   * The limits for the number and the size of the changes. Only Redis steps have a byte limit here:
   * the limit of a native call is checked in its entry.
   */
  #maxKeys: number = MAX_CALL_KEYS;
  #maxBytes = Number.POSITIVE_INFINITY;
  /** The total size of the changed keys and their last values. */
  #valueBytes = 0;
  /** The size of all other changes, such as members. This estimate can be twice too high. */
  #otherBytes = 0;
  /** The keys that the request has put and the state lacks. Undefined until it lists keys. */
  #created: Map<string, Uint8Array> | undefined;
  #changes: Changes<Change> | undefined;
  /** The approximate number of changes whose collection is an object rather than bytes. */
  #unparked = 0;
  #parksAt = thresholds.openCollections;
  #scripts: StoredScripts | undefined;
  /** The new deadlines of plain values, by `textOf`. These keys are not in `#changes`. */
  #touched: Map<string, { readonly key: Uint8Array; readonly deadline: Deadline }> | undefined;
  #eventFlags: string | undefined;

  /** If `time` is a function, it is called once, when the request first needs the time. */
  constructor(
    components: StoredKeysComponents,
    state: KeyState,
    time: KnownTime | (() => KnownTime),
  ) {
    super(components, state, time);
    this.stepLimits = components.stepLimits;
  }

  get scripts(): StoredScripts {
    this.#scripts ??= new StoredScripts(this.state);
    return this.#scripts;
  }

  /** The flags of `notify-keyspace-events`: the changes that Redis clients are told of. */
  get eventFlags(): string {
    this.#eventFlags ??= eventFlagsIn(this.state);
    return this.#eventFlags;
  }

  /** Begins a Redis step, which gets the full limits, whatever earlier steps have changed. */
  beginStep(): void {
    this.work.beginStep();
    this.#maxKeys = this.changed + this.stepLimits.maxStepKeys;
    this.#maxBytes = this.#valueBytes + this.#otherBytes / 2 + this.stepLimits.maxStepBytes;
  }

  /** Returns the draft for the changes of Redis steps. */
  draftOfSteps(batch: Batch): EntryDraft {
    return new LargeDraft(batch, this.stepLimits, () => this.work.renew());
  }

  /** Number of changed keys. */
  get changed(): number {
    return this.#changes?.size ?? 0;
  }

  hasChanged(key: Uint8Array): boolean {
    return this.#changeOf(key) !== undefined || this.#touched?.has(this.textOf(key)) === true;
  }

  /** Calls `expect` for each key that the request has changed. */
  expectChanged(): void {
    for (const { key } of this.#changes?.values() ?? []) this.expect(key, false);
  }

  /** Reads a key, including the changes of this request. The `index` of the result may be 0. */
  get(key: Uint8Array): KeyEntry | undefined {
    const change = this.#changeOf(key);
    if (change !== undefined) {
      this.work.spend(KEY_WORK + (change.value?.length ?? 0));
      if (change.parked !== undefined) return this.#unpark(change as Put);
      return change.value === undefined ? undefined : change;
    }
    return this.stored(key);
  }

  /** Returns the first `limit` keys of sorted ranges. Use `exists` to check each listed key. */
  list(ranges: readonly KeyBounds[], limit: number): Uint8Array[] {
    let keys: Uint8Array[] = [];
    for (const part of ranges) {
      if (keys.length < limit)
        keys = keys.concat(this.state.keysInOrder(part, limit - keys.length));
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

  /** Whether a key that `list` has returned exists. Its value is not read. */
  exists(listed: Uint8Array): boolean {
    this.work.spend(KEY_WORK);
    const change = this.#changeOf(listed);
    if (change !== undefined) return change.value !== undefined;
    return !this.state.isDeleted(listed) && !this.isListedExpired(listed);
  }

  /** Returns the number of keys in a Redis database, with expired ones that are not deleted yet. */
  count(database: number): number {
    let keyCount = this.state.keyCount(database);
    this.hasCounted = true;
    for (const { key, value } of this.#changes?.values() ?? []) {
      this.work.spend(KEY_WORK);
      if (databaseOf(key) !== database) continue;
      if (this.state.locate(key) !== undefined) keyCount--;
      if (value !== undefined) keyCount++;
    }
    for (const [text, key] of this.expired ?? []) {
      if (databaseOf(key) === database && !this.#changes?.get(text, key)) keyCount--;
    }
    return keyCount;
  }

  /**
   * Without `lifetime`, the key lives until it is deleted. `checksum`: of key and value, if the
   * client has sent one.
   *
   * @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_INVALID_ARGUMENT`,
   * `DLE_LIMIT`
   */
  put(key: Uint8Array, value: Uint8Array, lifetime?: StoredLifetime, checksum?: number): void {
    this.#put(key, value, lifetime, checksum, undefined);
  }

  /** Returns a collection that belongs to no key yet. */
  createCollection(type: CollectionType): Collection {
    return this.openCollections().create(type);
  }

  /** Like `put`, for a collection. A collection can be stored under one key only. */
  putCollection(key: Uint8Array, collection: Collection, lifetime?: StoredLifetime): void {
    this.#put(key, collection.label, lifetime, undefined, collection);
  }

  /**
   * Returns a paged string for `key`, whose current value is `value`. Undefined if the key cannot
   * have pages.
   */
  createString(key: Uint8Array, value: Uint8Array): PagedString | undefined {
    if (key.length > MAX_OWNED_KEY_BYTES) return undefined;
    if (value.length === 0 || this.hasChanged(key)) return this.openStrings().create(key, value, 0);
    // The string lives as long as the request, so it must not keep the copy of a large value.
    const { unread, index } = this.stored(key)!;
    return this.openStrings().create(key, unread ?? value, index);
  }

  /** See `StringStore.keep`. */
  keepString(key: Uint8Array, value: Uint8Array): PagedString | undefined {
    if (value.length <= thresholds.rewrittenStringBytes) return undefined;
    if (this.hasChanged(key)) return undefined;
    return this.openStrings().create(key, value, this.stored(key)!.index, true);
  }

  /** Like `put`, for a paged string. A paged string can be stored under one key only. */
  putString(key: Uint8Array, string: PagedString, lifetime?: StoredLifetime): void {
    checkOwnedKey(key);
    this.#put(key, STRING_LABEL, lifetime, undefined, undefined, string);
  }

  /**
   * Extends the time to live of a stored key to at least `ttlMs`, if it has one. The request must
   * not change the key otherwise. Returns whether the key exists.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_LIMIT`
   */
  touch(key: Uint8Array, ttlMs: number): boolean {
    const deadline = this.lifetimes.after(ttlMs);
    const found = this.stored(key);
    if (found === undefined) return false;
    if ((this.ttlMs(found) ?? ttlMs) >= ttlMs) return true;
    // A key with pages has its head in the lifetime record, so a new record is a new revision.
    if (found.collection !== undefined) this.putCollection(key, found.collection, deadline);
    else if (found.paged !== undefined) this.putString(key, found.paged, deadline);
    else {
      this.#touched ??= new Map();
      this.#touched.set(this.textOf(key), { key, deadline });
    }
    return true;
  }

  /** Returns whether the key existed. @throws DleError `DLE_LIMIT` */
  delete(key: Uint8Array): boolean {
    // Among many changes, avoid `get`, because it would open each collection.
    const isAmongMany = this.changed > MAX_CALL_KEYS && !this.hasChanged(key);
    if (isAmongMany && !this.isHidden(key)) {
      return this.state.locate(key) !== undefined && this.deleteListed(key);
    }
    if (this.get(key) === undefined) return false;
    this.#remove(key);
    return true;
  }

  /** Like `delete`, for a key that `list` has returned. Does not read the value. */
  deleteListed(key: Uint8Array): boolean {
    if (!this.exists(key)) return false;
    this.#remove(key);
    return true;
  }

  /** Counts a change other than a put or delete against the limits. @throws DleError `DLE_LIMIT` */
  noteChange(bytes: number): void {
    this.#otherBytes += bytes;
    this.#grow(bytes);
  }

  /**
   * Encodes the changed collections as bytes if there are many, to save memory. No collection may
   * be in use.
   */
  parkCollections(): void {
    const objects = this.#changes?.objects;
    if (objects === undefined || this.#unparked < this.#parksAt) return;
    this.#unparked = 0;
    for (const change of objects.values()) {
      if (change.collection === undefined) continue;
      change.parked = this.collections!.park(change.collection);
      if (change.parked === undefined) this.#unparked++;
      else change.collection = undefined;
    }
    this.#changes!.pack();
    // Each call scans the remaining objects, so the calls become rarer as their number grows.
    this.#parksAt = this.#unparked + thresholds.openCollections + objects.size / 4;
  }

  forgetChanges(): void {
    this.#changes = undefined;
    this.#touched = undefined;
    this.#created = undefined;
    this.bytes = 0;
  }

  /** Adds the entries that delete the expired keys which the request has met, if there are any. */
  deleteExpired(batch: Batch): boolean {
    if (this.#changes !== undefined && this.state.mayHaveLifetimes) {
      const note = (key: Uint8Array, record?: StoredValue): void => {
        if (!this.isExpired(key, record) || this.expired?.has(this.textOf(key))) return;
        if (this.eventFlags !== '') this.leftToExpiry?.push({ name: 'expired', key });
      };
      for (const { key, isStored } of this.#changes.packed()) if (!isStored) note(key);
      for (const [text, change] of this.#changes.objects) {
        const found = this.remembered(text);
        change.record = (found === undefined ? this.recordOf(change.key) : found.record) ?? null;
        if (found === undefined && change.record) note(change.key, change.record);
      }
    }
    if (this.expired === undefined) return false;
    const keys = this.takeExpired();
    for (const change of this.#changes?.objects.values() ?? []) change.record = undefined;
    for (let at = 0; at < keys.length; at += thresholds.expiredKeys) {
      const draft = new EntryDraft();
      deleteExpired(this.lifetimes, batch, draft, keys.slice(at, at + thresholds.expiredKeys));
      batch.add(draft);
    }
    if (this.leftToExpiry !== undefined) {
      if (batch.isDiskFull) throw stillExpiring();
      this.lifetimes.stamp(batch);
    }
    return true;
  }

  /**
   * Adds the changes to `draft`, which must be the next entry of `batch`. Call `deleteExpired`
   * before. `events`: the keyspace events of the entry, if they cannot be derived from its puts and
   * deletes.
   *
   * @throws DleError `DLE_LIMIT`, `DLE_UNAVAILABLE`
   */
  write(batch: Batch, draft: EntryDraft, events?: readonly KeyEvent[]): void {
    this.#scripts?.write(draft);
    if (this.#touched !== undefined) {
      for (const { key, deadline } of this.#touched.values()) {
        this.lifetimes.touch(draft, key, this.recordOf(key)!, deadline);
      }
    }
    if (this.#changes === undefined) return;
    draft.maxKeys = this.#maxKeys;
    const isLarge = this.bytes > MAX_CALL_BYTES && draft instanceof LargeDraft;
    // The draft encodes each change at once, so draining them avoids holding everything twice.
    const changes = isLarge ? this.#changes.drain() : this.#changes.values();
    const swept = writeChanges(this, changes, batch, draft);
    if (this.weighs) draft.weigh(batch.state, swept);
    if (events === undefined || this.eventFlags === '') return;
    addEvents(batch, draft, this.leftToExpiry?.concat(events) ?? events);
  }

  protected isStep(): boolean {
    return Number.isFinite(this.#maxBytes);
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
    if (this.isHidden(key)) refuseSystemKey(key);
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
    const before = changes.set(this.textOf(change.key), change);
    this.#valueBytes += before ? bytes - before.key.length - (before.value?.length ?? 0) : bytes;
    if (change.collection !== undefined && before?.collection === undefined) this.#unparked++;
    if (change.paged !== undefined && before?.paged === undefined) this.#otherBytes += STRING_BYTES;
    if (this.#created !== undefined) this.#noteCreated(change);
    this.#grow(bytes);
    if (changes.size <= this.#maxKeys) return;
    throw this.isStep() ? tooManyKeys(this.stepLimits.maxStepKeys) : tooManyChanges(this.#maxKeys);
  }

  #unpark(change: Put): Put {
    const collection = this.collections!.unpark(change.parked!);
    this.work.spend(change.parked!.length);
    const open = { ...change, collection, parked: undefined };
    this.#changes!.set(this.textOf(change.key), open);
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
    const text = this.textOf(key);
    this.work.spend(KEY_WORK);
    if (value === undefined) this.#created!.delete(text);
    else if (this.state.locate(key) === undefined) this.#created!.set(text, key);
  }

  #changeOf(key: Uint8Array): Change | undefined {
    return this.#changes?.get(this.textOf(key), key);
  }
}
