import { compareBytes, type DleError, isDleError } from '@dle/common';
import { failedAssertion } from '@dle/common/internal';
import type { KeyBounds, Puts } from '@dle/protocol';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';
import type { LogStore, StoredValue } from '@dle/storage';
import { type ColdReads, NOT_IN_MEMORY, RecordKind } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { thresholds } from '../../base/shared/thresholds.js';
import { FirstKeys } from './first-keys.js';
import { type Located, locate } from './located.js';
import { PendingWrites } from './pending-writes.js';
import { RecentDeletes } from './recent-deletes.js';
import { databaseOf, isDeadlineKey, isLifetimeKey, isSlotKey, isSystemKey } from './system-keys.js';

/** The leader evaluates no writes while more bytes of its log than this are not applied. */
const MAX_TAIL_BYTES: number = 64 * 1024 * 1024;

/** What is known about the applied state without reading it. */
export interface AppliedCounts {
  keyCount(database: number): number;
  readonly scripts: number;
  readonly mayHaveLifetimes: boolean;
}

/**
 * The state after the last entry of the leader's log. It combines the applied state with the
 * entries that are not applied yet.
 */
export class LatestState {
  readonly #store: LogStore;
  readonly #cold: ColdReads;
  readonly #counts: AppliedCounts;
  /** Index of the last entry with a lifetime that was added as pending. */
  #lifetimeIndex = 0;
  readonly #pending = new PendingWrites();
  /** Apart from the others, so that the slot of plain puts does not force them into their table. */
  readonly #pendingSlots = new PendingWrites();
  /** The last entry that the state contains. All up to it are applied, or in `#pending`. */
  lastIndex = 0;
  /** The last index of the latest atomic entry group that was skipped. */
  #groupEnd = 0;
  readonly #firstKeys: FirstKeys;
  /** `#deletes` covers the entries after this index. Undefined until the log has been read. */
  #deletesAfter: number | undefined;
  #deletes: RecentDeletes | undefined;

  constructor(store: LogStore, counts: AppliedCounts) {
    this.#store = store;
    this.#cold = store.cold;
    this.#counts = counts;
    this.#firstKeys = new FirstKeys({
      list: (range, limit) => this.keysInOrder(range, limit),
      exists: (key) => this.has(key),
    });
  }

  get appliedIndex(): number {
    return this.#store.appliedIndex;
  }

  /**
   * Reads the entries of the log that were not added here: those of Raft itself, and all
   * unapplied ones after `reset`.
   *
   * @throws DleError `DLE_UNAVAILABLE` if too many entries are not applied yet
   */
  readLogTail(): void {
    const { log, appliedIndex } = this.#store;
    const to = log.entries.lastIndex;
    if (appliedIndex > this.lastIndex) this.#firstKeys.clear();
    this.#deletesAfter ??= appliedIndex;
    const from = Math.max(appliedIndex, this.lastIndex) + 1;
    if (from <= to) {
      if (log.bytesFrom(from) > MAX_TAIL_BYTES) {
        throw unavailable('the leader has not applied its log yet; try again');
      }
      log.entries.visit(from, to, (batch, first, last) => {
        batch.slice(first, last).forEachRecord(({ kind, key, value, index }) => {
          if (kind === RecordKind.put) this.addPending(key, value, index);
          else if (kind === RecordKind.delete) this.addPending(key, undefined, index);
        });
      });
    }
    this.lastIndex = to;
  }

  /** Adds a put, or a delete if `value` is undefined. To be called in log order. */
  addPending(key: Uint8Array, value: Uint8Array | undefined, index: number): void {
    if (!(index >= this.lastIndex)) throw failedAssertion('records become pending in log order');
    this.#pendingFor(key).add(key, value, index);
    this.lastIndex = index;
    if (isLifetimeKey(key) && isSystemKey(key)) this.#lifetimeIndex = index;
    if (value === undefined) this.noteDelete(key, index);
    else if (!this.#firstKeys.isEmpty) this.#firstKeys.added(key);
  }

  /** Adds an entry for each put, from `firstIndex` on. */
  addPuts(puts: Puts, firstIndex: number): void {
    if (!(firstIndex > this.lastIndex)) throw failedAssertion('puts become pending in log order');
    this.#pending.addPuts(puts, firstIndex);
    this.lastIndex = firstIndex + puts.count - 1;
    if (!this.#firstKeys.isEmpty) for (const { key } of puts) this.#firstKeys.added(key);
  }

  /**
   * Notes that an atomic entry group was appended, whose records are too many to keep as pending.
   * No write may be evaluated until the group is applied.
   */
  skipGroup(): void {
    this.#firstKeys.clear();
    this.#groupEnd = this.#store.log.lastIndex;
  }

  /** Whether a group that was skipped is not applied yet. */
  get lacksGroup(): boolean {
    return this.#groupEnd > this.#store.appliedIndex;
  }

  /** To be called when more entries have been applied. Returns the index of the last one. */
  applied(): number {
    const { appliedIndex } = this.#store;
    this.#pending.removeUpTo(appliedIndex);
    this.#pendingSlots.removeUpTo(appliedIndex);
    return appliedIndex;
  }

  /**
   * Takes back the entries from `index` on, which the log has refused. The earlier ones stay: an
   * overloaded leader has too many of them to read them again for each refusal.
   */
  takeBack(index: number): void {
    this.#pending.removeFrom(index);
    this.#pendingSlots.removeFrom(index);
    this.#firstKeys.clear();
    this.lastIndex = index - 1;
    if ((this.#deletes?.lastIndex ?? 0) < index) return;
    this.#deletes = undefined;
    this.#deletesAfter = this.lastIndex;
  }

  /** Forgets all pending records, which another leader may replace. */
  reset(): void {
    this.#pending.clear();
    this.#pendingSlots.clear();
    this.#firstKeys.clear();
    this.#deletes = undefined;
    this.#deletesAfter = undefined;
    this.lastIndex = 0;
    this.#groupEnd = 0;
  }

  /** Returns the value of `key` and the index of its entry. @throws DleError `DLE_CORRUPT` */
  read(key: Uint8Array): StoredValue | undefined {
    const pending = this.#pendingFor(key).get(key);
    if (pending === undefined) return this.#store.getEntry(key);
    const { value, index } = pending;
    return value && { value, index };
  }

  /** False if no key has a time to live or an owner. */
  get mayHaveLifetimes(): boolean {
    return this.#counts.mayHaveLifetimes || this.#lifetimeIndex > this.#store.appliedIndex;
  }

  /** Returns the size of the entries after `index`. Infinite if the log has purged that one. */
  logBytesAfter(index: number): number {
    const { log } = this.#store;
    if (index < log.firstIndex) return Number.POSITIVE_INFINITY;
    return index < log.lastIndex ? log.bytesFrom(index + 1) : 0;
  }

  /**
   * Returns how many of the `most` entries from `index` on are of one term. Undefined if the log
   * has purged them.
   */
  countInTerm(index: number, most: number): number | undefined {
    const { log } = this.#store;
    if (index < log.firstIndex - 1) return undefined;
    const [term, end] = [log.termAt(index), Math.min(index + most, log.lastIndex + 1)];
    let next = index + 1;
    while (next < end && log.termAt(next) === term) next++;
    return next - index;
  }

  /** Number of applied Lua scripts. */
  get scriptCount(): number {
    return this.#counts.scripts;
  }

  /** Number of keys in a Redis database. @throws DleError `DLE_UNAVAILABLE` */
  keyCount(database: number): number {
    let count = this.#counts.keyCount(database);
    for (const { key, value } of this.#pending.values()) {
      if (databaseOf(key) !== database) continue;
      const [before, after] = [this.#store.has(key), value !== undefined];
      if (before !== after) count += after ? 1 : -1;
    }
    return count;
  }

  /** Notes that the entry `index` deletes `key`. Only the keys of clients can be watched. */
  noteDelete(key: Uint8Array, index: number): void {
    if (databaseOf(key) === undefined) return;
    this.#deletes ??= new RecentDeletes();
    this.#deletes.add(key, index);
  }

  /** Whether `key` may have been deleted after the entry `index`. Certain for recent entries. */
  mayBeDeletedSince(key: Uint8Array, index: number): boolean {
    if (this.#deletesAfter === undefined || index < this.#deletesAfter) return true;
    // A delete after `lastIndex` does not count: a write may have noted it and then got no entry.
    return index < this.lastIndex && this.#deletes?.mayInclude(key, index) === true;
  }

  /** Whether an entry that is not applied yet deletes `key`. */
  isDeleted(key: Uint8Array): boolean {
    const pending = this.#pendingFor(key).get(key);
    return pending !== undefined && pending.value === undefined;
  }

  has(key: Uint8Array): boolean {
    const pending = this.#pendingFor(key).get(key);
    return pending === undefined ? this.#store.has(key) : pending.value !== undefined;
  }

  /** Whether a write should check for cold records that will be read only when it is applied. */
  get looksAhead(): boolean {
    return this.#cold.refuses && this.#cold.isLikely;
  }

  /**
   * Asks the store to prefetch the records that the changes replace. Returns whether one is cold.
   */
  expectOldRecords(
    changes: Iterable<{ readonly key: Uint8Array; readonly value?: unknown }>,
  ): boolean {
    let isCold = false;
    for (const { key, value } of changes) {
      if (!this.#cold.expect(key, false)) continue;
      // A new deadline has no old record, but may share its hash with a cold one. A retry would
      // have a later deadline, and so meet another record.
      isCold ||= value === undefined || !(isSystemKey(key) && isDeadlineKey(key));
    }
    return isCold;
  }

  /** @throws DleError `NOT_IN_MEMORY` if one of the changes replaces a cold record */
  requireOldRecords(changes: Iterable<{ readonly key: Uint8Array }>): void {
    if (this.expectOldRecords(changes)) throw NOT_IN_MEMORY;
  }

  /** Whether a read of `key` would wait for the disk. */
  isCold(key: Uint8Array): boolean {
    return this.#cold.isCold(key, true);
  }

  /** Does the same as `read`, but copies a large value only on demand, within the current task. */
  locate(key: Uint8Array): Located | undefined {
    const pending = this.#pendingFor(key).get(key);
    if (pending === undefined) return locate(this.#store, key);
    const { value, index } = pending;
    return value && { value, index };
  }

  /** Does the same as `read`, faster and without the index. */
  view(key: Uint8Array): Uint8Array | undefined {
    const pending = this.#pendingFor(key).get(key);
    return pending === undefined ? this.#store.getSync(key) : pending.value;
  }

  /** To be called regularly. */
  review(): void {
    this.#firstKeys.review();
  }

  /** Returns the first key of a range. */
  firstKeyIn(range: KeyBounds): Uint8Array | undefined {
    return this.#firstKeys.find(range);
  }

  /** Returns the keys of a range, unordered. It stops at `limit + 1` keys. */
  keysIn(range: KeyBounds, limit: number): Uint8Array[] {
    const { gte, lt } = range;
    const found: Uint8Array[] = [];
    const iterator = this.#store.keys(lt === undefined ? { gte } : { gte, lt });
    try {
      while (found.length <= limit) {
        const some = iterator.nextvSync(thresholds.listedKeys);
        if (some.length === 0) break;
        for (const key of some) if (this.#pendingFor(key).get(key) === undefined) found.push(key);
      }
    } finally {
      void iterator.close();
    }
    for (const { key, value } of this.#pendingFor(gte).values()) {
      if (value !== undefined && isWithin(range, key)) found.push(key);
    }
    return found.slice(0, limit + 1);
  }

  /** Returns the first `limit` keys of a range. It may contain keys that are being deleted. */
  keysInOrder(range: KeyBounds, limit: number): Uint8Array[] {
    const found = firstKeysIn(this.#store, range, limit);
    const last = found.length < limit ? undefined : found.at(-1);
    for (const { key, value } of this.#pending.values()) {
      if (value === undefined || !isWithin(range, key)) continue;
      if (last === undefined || compareBytes(key, last) < 0) found.push(key);
    }
    found.sort(compareBytes);
    return found
      .filter((key, at) => at === 0 || compareBytes(found[at - 1]!, key) !== 0)
      .slice(0, limit);
  }

  #pendingFor(key: Uint8Array): PendingWrites {
    return isSlotKey(key) ? this.#pendingSlots : this.#pending;
  }
}

/** Reads the keys of ranges in slices. Listing them again in one step is then fast. */
export async function prefetchKeys(store: LogStore, ranges: readonly KeyBounds[]): Promise<void> {
  for (const { gte, lt } of ranges) {
    const bounds = { ...(lt === undefined ? { gte } : { gte, lt }), limit: MAX_CALL_KEYS + 1 };
    for await (const _ of store.keys(bounds));
  }
}

/** Returns the first `limit` keys of a range in the store. */
export function firstKeysIn(store: LogStore, { gte, lt }: KeyBounds, limit: number): Uint8Array[] {
  const iterator = store.keys(lt === undefined ? { gte } : { gte, lt });
  try {
    let found: Uint8Array[] = [];
    // `nextvSync` may return too few keys because of an error, which its next call then throws.
    while (found.length < limit) {
      const some = iterator.nextvSync(limit - found.length);
      if (some.length === 0) break;
      found = found.concat(some);
    }
    return found;
  } finally {
    void iterator.close();
  }
}

/** Returns the first key after `key`. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Whether `error` says that the store could not be read, so the key may or may not exist. */
export function isUnreadable(error: DleError): boolean {
  return isDleError(error, 'DLE_CORRUPT', 'DLE_FORMAT', 'DLE_IO', 'DLE_CLOSED');
}

export function isWithin({ gte, lt }: KeyBounds, key: Uint8Array): boolean {
  return compareBytes(key, gte) >= 0 && (lt === undefined || compareBytes(key, lt) < 0);
}
