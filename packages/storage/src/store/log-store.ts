import { type Codec, checkOptions, DleError, systemClock } from '@dle/common';
import { endOfTurn, transientBytesOf } from '@dle/common/internal';
import type { BackupReport } from '../backup/backups.js';
import { type RestoreReport, restore } from '../backup/restore.js';
import type { CompactOptions } from '../compaction/compactor.js';
import type { FoundDamage } from '../files/damage.js';
import { takeSpace, withReserve } from '../files/disk-reserve.js';
import type { Floor } from '../files/log-floor.js';
import { refuseOtherDatabase } from '../files/other-database.js';
import { isStoreName } from '../files/store-names.js';
import type { ColdReads } from '../keyspace/cold-reads.js';
import type { OnCounted, OnFound } from '../keyspace/key-applier.js';
import { unpooled } from '../keyspace/value-pool.js';
import type { Log } from '../log/log.js';
import { repair } from '../repair/repair.js';
import type { RepairReport } from '../repair/report.js';
import type { StoreIterator } from '../scan/store-iterator.js';
import type { ClearOptions, IteratorOptions, ReadOptions, Snapshot } from '../scan/types.js';
import type { ScrubOptions, ScrubReport } from '../scrub/scrubber.js';
import { copyOf, KeyEncoder, ownBytesOf } from '../shared/bytes.js';
import type {
  BytesLike,
  Durability,
  KeySnapshot,
  StoredBytes,
  StoredEntry,
  StoredKey,
  StoredValue,
  TaskOptions,
  VerifyReport,
  WriteNeed,
} from '../shared/types.js';
import {
  type SnapshotExport,
  StoreKeySnapshot,
  StoreSnapshotExport,
} from '../snapshot/snapshot-export.js';
import { type ImportOptions, SnapshotImporter } from '../snapshot/snapshot-importer.js';
import { absolutePath } from '../vfs/absolute-path.js';
import type { GroupWriter } from './group-writer.js';
import { waitForLock } from './lock-wait.js';
import { offerParts } from './node-parts.js';
import {
  BATCH_OPTIONS,
  COMPACT_OPTIONS,
  checkArray,
  checkFunction,
  checkWriteOptions,
  componentsOf,
  conditionsOf,
  DECODED_AT_ONCE,
  given,
  givenToOpen,
  givenToTask,
  IMPORT_OPTIONS,
  isFlush,
  SCRUB_OPTIONS,
  snapshotOf,
  TASK_OPTIONS,
  WRITE_OPTIONS,
} from './options.js';
import { isShared, openShared, type Share } from './shared-stores.js';
import { type InSpaces, namesSpace, type SpacesConditionalOptions, StoreSpace } from './space.js';
import { StoreStates } from './states.js';
import type { ReplicatedParts, StandaloneParts } from './store-parts.js';
import { openParts, type StoreParts, statsOf, uncompressedLiveBytes } from './store-parts.js';
import type {
  BatchOperation,
  Change,
  Condition,
  ConditionalWriteOptions,
  LogStoreComponents,
  LogStoreOptions,
  LogStoreStats,
  WriteOptions,
} from './types.js';

/**
 * A durable key-value store in one directory. Values are in a log, and an index in memory points to
 * the newest value of each key. All writes of one event-loop turn share one write and one flush.
 * Every read verifies the checksums of what it returns.
 */
export class LogStore {
  readonly #states: StoreStates;
  /** The current state. */
  #parts: StoreParts;
  readonly #durability: Durability;
  readonly #encoder = new KeyEncoder();
  #closed: Promise<void> | undefined;
  /** Set if the store was opened with `shared`. */
  #share: Share | undefined;

  /**
   * Opens the store in `directory`, a path or a `file:` URL, or creates it. Rejects with
   * `DLE_LOCKED`, `DLE_CORRUPT` and `DLE_FORMAT` (naming file and offset), `DLE_DISK_FULL` (only
   * for a new store), `DLE_IO`, `DLE_INVALID_ARGUMENT` (also for the directory of a node).
   */
  static async open(
    directory: string | URL,
    options?: LogStoreOptions,
    components: LogStoreComponents = {},
  ): Promise<LogStore> {
    const checked = givenToOpen(options);
    const { durability = 'flush' } = checked;
    isFlush(durability);
    const place = absolutePath(directory, 'open');
    const { counter, following } = components;
    const open = () =>
      openParts({ ...componentsOf(components), counter, following }, place, checked);
    const create = async (): Promise<LogStore> => {
      // An injected file system has no directories that people could confuse.
      if (components.vfs === undefined) await refuseOtherDatabase(place, 'store');
      const parts = await waitForLock(open, componentsOf(components).clock, checked.lockTimeoutMs);
      return new LogStore(new StoreStates(parts, open), durability);
    };
    if (!isShared(checked)) return create();
    const shared = await openShared(
      { directory: place, vfs: components.vfs },
      checked,
      async (share) => {
        const store = await create();
        store.#share = share;
        return store;
      },
    );
    // A store that is open is found without waiting, and a loop of such calls must let timers run.
    await endOfTurn(components.clock ?? systemClock);
    return shared;
  }

  /**
   * Whether `directory` holds a store, which may be open or damaged. Changes nothing. Rejects with
   * `DLE_IO`, `DLE_INVALID_ARGUMENT`.
   */
  static async exists(
    directory: string | URL,
    components: Pick<LogStoreComponents, 'vfs'> = {},
  ): Promise<boolean> {
    const names = await componentsOf(components).vfs.list(absolutePath(directory, 'exists'));
    return names.some(isStoreName);
  }

  /**
   * Creates a store in `directory` from a backup. The directory must be empty or missing. The whole
   * backup is verified and copied, so the new store does not depend on it. The store is durable
   * when the promise resolves. An interrupted restore can be retried. Rejects with `DLE_CORRUPT`
   * (the backup is damaged), `DLE_INVALID_ARGUMENT`, `DLE_LOCKED`, `DLE_FORMAT`, `DLE_DISK_FULL`,
   * `DLE_IO`, or the reason of `signal`.
   */
  static async restore(
    backup: string | URL,
    directory: string | URL,
    options?: TaskOptions,
    components: LogStoreComponents = {},
  ): Promise<RestoreReport> {
    const [from, to] = [absolutePath(backup, 'restore'), absolutePath(directory, 'restore')];
    return restore(
      componentsOf(components),
      from,
      to,
      givenToTask(options, TASK_OPTIONS, 'restore'),
    );
  }

  /**
   * Repairs a damaged store, which must not be open. A new store with the newest undamaged record
   * of each key replaces the damaged one. The damaged files are moved to the subdirectory
   * `damaged`. This needs as much disk space as the live data and its hint files. The report lists
   * what was lost. An undamaged store stays as it is. Run an interrupted repair again; until then,
   * `open` may refuse the store. Rejects with `DLE_INVALID_ARGUMENT` (no store), `DLE_LOCKED`,
   * `DLE_FORMAT`, `DLE_DISK_FULL`, `DLE_IO`, or the reason of `signal`.
   */
  static async repair(
    directory: string | URL,
    options?: TaskOptions,
    components: LogStoreComponents = {},
  ): Promise<RepairReport> {
    const checked = givenToTask(options, TASK_OPTIONS, 'repair');
    return repair(componentsOf(components), absolutePath(directory, 'repair'), checked);
  }

  /**
   * Begins or continues to import a snapshot from another node. The replicated store in `directory`
   * may stay open. After the last chunk, close the store and call `finish`. The next `open` then
   * finds the snapshot in place of the old store: with the same store id and local state, the floor
   * of the snapshot, and an empty log. An unfinished import for another floor is dropped. Rejects
   * with `DLE_INVALID_ARGUMENT`, `DLE_LOCKED` (another import is running), `DLE_DISK_FULL`,
   * `DLE_IO`, `DLE_CORRUPT`.
   *
   * @internal
   */
  static async beginImport(
    directory: string | URL,
    options: ImportOptions,
    components: Pick<LogStoreComponents, 'vfs'> = {},
  ): Promise<SnapshotImporter> {
    checkOptions(options, IMPORT_OPTIONS, 'beginImport');
    const { vfs } = componentsOf(components);
    return SnapshotImporter.begin(vfs, absolutePath(directory, 'beginImport'), options);
  }

  private constructor(states: StoreStates, durability: Durability) {
    if (!(states instanceof Object)) {
      const message = "open a store with await LogStore.open('./my-data'), not with new";
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#states = states;
    this.#parts = states.current;
    this.#durability = durability;
    offerParts(this, () => this.#parts);
  }

  /** The log of the store. In a replicated store, Raft appends to it. @internal */
  get log(): Log {
    return this.#parts.log;
  }

  /** @internal Lets a node, whose thread must not wait for the disk, load records in advance. */
  get cold(): ColdReads {
    return this.#parts.keys.cold;
  }

  /** Index of the last entry that is visible to reads. @internal */
  get appliedIndex(): number {
    return this.#parts.keys.space.appliedIndex;
  }

  /**
   * Stores `value` under `key`. Resolves when the write is as durable as requested; then it is also
   * visible to reads. Rejects with `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_DISK_FULL`
   * (retryable), `DLE_CLOSED` or `DLE_INVALID_ARGUMENT` if nothing was written. Rejects with
   * `DLE_STORAGE_POISONED` if a write or flush has failed; its `effect` says whether this write may
   * be stored.
   */
  put(key: BytesLike, value: BytesLike, options?: WriteOptions): Promise<void> {
    try {
      return writerOf(this.#parts).writeOne(
        this.#encoder.key(key),
        transientBytesOf(value, 'value'),
        this.#isDurable(options, 'put'),
      );
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /** Deletes `key`, which need not exist. Resolves and rejects as `put` does. */
  del(key: BytesLike, options?: WriteOptions): Promise<void> {
    try {
      const durable = this.#isDurable(options, 'del');
      return writerOf(this.#parts).writeOne(this.#encoder.key(key), undefined, durable);
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /**
   * Applies `operations` atomically. With `if`, it applies them only if all conditions are met, and
   * resolves with whether they are. The conditions see all writes that were accepted before, also
   * unfinished ones. No other write comes between the check and the operations.
   */
  async batch<Spaces extends readonly unknown[] | []>(
    operations: InSpaces<BatchOperation, Spaces>,
    options: SpacesConditionalOptions<Condition>,
  ): Promise<boolean>;
  /**
   * Applies all `operations` in order and atomically: reads see all of them or none. At most
   * 1,048,576 operations, and 320 MiB including 36 bytes for each. An operation or a condition with
   * the field `space` has a key and a value of that namespace. Resolves and rejects as `put` does.
   */
  async batch<Spaces extends readonly unknown[] | []>(
    operations: InSpaces<BatchOperation, Spaces>,
    options?: WriteOptions,
  ): Promise<void>;
  async batch(
    listed: readonly object[],
    options?: Partial<SpacesConditionalOptions<Condition>>,
  ): Promise<unknown> {
    try {
      const writer = writerOf(this.#parts);
      checkArray(listed, 'batch takes an array of operations');
      const asked = options as Partial<ConditionalWriteOptions> | undefined;
      const checked = given(asked, BATCH_OPTIONS, 'batch', checkWriteOptions);
      const durable = isFlush(checked?.durability ?? this.#durability);
      const resolve = <Part>(part: Part): Part => StoreSpace.resolve(this, part);
      const operations = (
        listed.some(namesSpace) ? listed.map(resolve) : listed
      ) as BatchOperation[];
      const conditions = conditionsOf(checked, resolve);
      const { slices } = this.#parts.ordered;
      if (conditions === undefined)
        return writer.writeMany(operations, durable) ?? slices.deliver(undefined);
      const areMet = await writableOf(this.#parts).dependent.batch(operations, conditions, durable);
      return areMet && operations.length > 0 ? true : slices.deliver(areMet);
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /**
   * Replaces the value of `key` by the result of `change`, or deletes the key for `DELETE_KEY`.
   * If the key exists and `change` returns nothing, it rejects with `DLE_INVALID_ARGUMENT`.
   * Resolves with the new value. No other write comes between the read and the write, and the read
   * includes unfinished writes, so concurrent updates are applied one after the other. `change` is
   * called once, before this method returns. It must be synchronous and must not write to the
   * store. If it throws, nothing is written, and the promise rejects with that error. Otherwise
   * rejects as `put` and `getSync` do.
   */
  async update(
    key: BytesLike,
    change: Change,
    options?: WriteOptions,
  ): Promise<StoredBytes | undefined> {
    try {
      const { dependent } = writableOf(this.#parts);
      const durable = this.#isDurable(options, 'update');
      const value = await dependent.update(ownBytesOf(key, 'key'), change, durable);
      return value ?? this.#parts.ordered.slices.deliver(undefined);
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /**
   * Returns a copy of the value; undefined if the key does not exist. The thread does not wait for
   * the disk. Rejects with `DLE_CORRUPT`, `DLE_IO`.
   */
  async get(key: BytesLike, options?: ReadOptions): Promise<StoredBytes | undefined> {
    try {
      const mayShare = options === DECODED_AT_ONCE;
      const snapshot = mayShare ? undefined : snapshotOf(options, 'get');
      if (snapshot !== undefined) {
        return await this.#states.rangeScans(snapshot).get(this.#encoder.key(key), snapshot);
      }
      const { reader } = this.#parts.keys;
      const bytes = this.#encoder.key(key);
      if (reader.isCached(bytes)) {
        const value = reader.getSync(bytes);
        return this.#parts.ordered.slices.deliver(mayShare ? value : unpooled(value));
      }
      // Compaction could otherwise move and delete the record during the read.
      const hold = this.#parts.catalog.hold();
      try {
        // The caller may reuse its bytes during the read.
        return await reader.get(ownBytesOf(key, 'key'));
      } finally {
        hold.release();
      }
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /**
   * Returns the value as `get` does, but synchronously. This is faster if the record is in the page
   * cache. Otherwise the thread waits for the disk. The first read from a snapshot may have to scan
   * a segment.
   */
  getSync(key: BytesLike, options?: ReadOptions): StoredBytes | undefined {
    const snapshot = snapshotOf(options, 'getSync');
    if (snapshot !== undefined) {
      return this.#states.rangeScans(snapshot).getSync(this.#encoder.key(key), snapshot);
    }
    return this.#parts.keys.reader.getSync(this.#encoder.key(key));
  }

  /**
   * Copies the value to the beginning of `target`. Returns the length of the value, or -1 if the
   * key does not exist. Throws `DLE_INVALID_ARGUMENT` and copies nothing if `target` is too short;
   * `details.valueLength` is the length of the value.
   */
  getInto(key: BytesLike, target: Uint8Array): number {
    return this.#parts.keys.reader.getInto(this.#encoder.key(key), target);
  }

  /**
   * Returns the value without a copy, which is the fastest read. Do not write to it. The value
   * stays valid after later writes, deletes, and the close of the store. It keeps the memory map
   * and the disk space of its whole segment until V8 collects it, which can take long. V8 counts
   * up to 24 MiB around the value as external memory. The result is a copy if the value is
   * compressed, without the native addon, and on other systems than Linux.
   */
  getView(key: BytesLike): StoredBytes | undefined {
    return this.#parts.keys.reader.getView(this.#encoder.key(key));
  }

  /**
   * Returns the value as `getSync` does, with the index of the log entry that wrote it. Undefined
   * if the key does not exist.
   */
  getEntry(key: BytesLike): StoredValue<StoredBytes> | undefined {
    return this.#parts.keys.reader.getEntry(this.#encoder.key(key));
  }

  /** Whether `key` exists. */
  has(key: BytesLike, options?: ReadOptions): boolean {
    const snapshot = snapshotOf(options, 'has');
    if (snapshot !== undefined) {
      return this.#states.rangeScans(snapshot).has(this.#encoder.key(key), snapshot);
    }
    return this.#parts.keys.reader.has(this.#encoder.key(key));
  }

  /** Whether each of `keys` exists, at the moment of the call. It reads as `has` does. */
  async hasMany(keys: readonly BytesLike[], options?: ReadOptions): Promise<boolean[]> {
    return this.#paced(async () => {
      checkArray(keys, 'hasMany takes an array of keys');
      return Array.from(keys, (key) => this.has(key, options));
    });
  }

  /**
   * Returns the values of several keys as `get` does, in the order of `keys`. All are from
   * the moment of the call.
   */
  async getMany(
    keys: readonly BytesLike[],
    options?: ReadOptions,
  ): Promise<(StoredBytes | undefined)[]> {
    try {
      checkArray(keys, 'getMany takes an array of keys');
      const snapshot = snapshotOf(options, 'getMany');
      if (snapshot !== undefined) {
        const values = await Promise.all(Array.from(keys, (key) => this.get(key, { snapshot })));
        return this.#parts.ordered.slices.deliver(values);
      }
      const cached = this.#parts.keys.many.getCached(keys);
      if (cached !== undefined) return this.#parts.ordered.slices.deliver(cached);
      const hold = this.#parts.catalog.hold();
      try {
        return await this.#parts.keys.many.get(keys);
      } finally {
        hold.release();
      }
    } catch (thrown) {
      return this.#parts.ordered.slices.refuse(thrown);
    }
  }

  /**
   * Returns the values of up to 500,000 keys synchronously. This is faster than a `getSync` for
   * each key, because the reads wait for memory together.
   */
  getManySync(keys: readonly BytesLike[], options?: ReadOptions): (StoredBytes | undefined)[] {
    checkArray(keys, 'getManySync takes an array of keys');
    const snapshot = snapshotOf(options, 'getManySync');
    if (snapshot !== undefined) return Array.from(keys, (key) => this.getSync(key, { snapshot }));
    return this.#parts.keys.many.getSync(keys);
  }

  /**
   * Copies the values of `keys` into `target`, one after the other, and returns their total length.
   * Sets `places[2 * n]` to the offset of the value number `n`, and `places[2 * n + 1]` to its
   * length, or to -1 if the key does not exist. Throws `DLE_INVALID_ARGUMENT` and copies nothing if
   * `target` is too short; `details.valuesLength` is the total length.
   */
  getManyInto(keys: readonly BytesLike[], target: Uint8Array, places: Int32Array): number {
    checkArray(keys, 'getManyInto takes an array of keys');
    return this.#parts.keys.many.getInto(keys, target, places);
  }

  /** Returns for each key what `getEntry` returns. Reads them together, as `getManySync` does. */
  getManyEntries(keys: readonly BytesLike[]): (StoredValue<StoredBytes> | undefined)[] {
    checkArray(keys, 'getManyEntries takes an array of keys');
    return this.#parts.keys.many.getEntries(keys);
  }

  /**
   * Returns the pairs of a range in key order. It reads the current state or a snapshot. Later
   * writes do not change the result. Throws `DLE_CLOSED`, `DLE_INVALID_ARGUMENT`.
   */
  iterator(options: IteratorOptions = {}): StoreIterator<[StoredBytes, StoredBytes]> {
    return this.#states.rangeScans(options?.snapshot).iterator(options, 'pairs');
  }

  /** Returns the keys of a range without reading any value. */
  keys(options: IteratorOptions = {}): StoreIterator<StoredBytes> {
    return this.#states.rangeScans(options?.snapshot).iterator(options, 'keys');
  }

  /** Returns the values of a range. */
  values(options: IteratorOptions = {}): StoreIterator<StoredBytes> {
    return this.#states.rangeScans(options?.snapshot).iterator(options, 'values');
  }

  /** As `iterator`, with the index of the log entry that wrote each value. */
  entries(options: IteratorOptions = {}): StoreIterator<StoredEntry<StoredBytes>> {
    return this.#states.rangeScans(options?.snapshot).iterator(options, 'entries');
  }

  /** As `entries`, without reading any value. */
  keyEntries(options: IteratorOptions = {}): StoreIterator<StoredKey<StoredBytes>> {
    return this.#states.rangeScans(options?.snapshot).iterator(options, 'keyEntries');
  }

  /**
   * Returns the number of keys in a range. It reads the keys of the range and no value. Without a
   * range and a snapshot, it reads nothing. Rejects as iterators do.
   */
  async count(options: IteratorOptions = {}): Promise<number> {
    return this.#paced(() => this.#states.rangeScans(options?.snapshot).count(options));
  }

  /**
   * Returns a read-only view of the current state, valid until it is closed. Throws as `iterator`
   * does.
   */
  snapshot(): Snapshot {
    return this.#parts.ordered.snapshot();
  }

  /**
   * Deletes the keys of a range atomically. It is as durable as other writes. It deletes what
   * earlier calls have written, finished or not, and nothing that later calls write. If there are
   * many keys, it writes a single small record. With `snapshot`, it deletes batches of up to 65,536
   * keys, and each batch is atomic. The call looks for the keys synchronously: for 1,000 of them,
   * for up to 65,000 on a full disk or after 64 large clears without a compaction, or for all that
   * it deletes with `limit` or `snapshot`. Rejects as `batch` and iterators do, and with the reason
   * of a `signal` that is already aborted.
   */
  async clear(options: ClearOptions = {}): Promise<void> {
    const durable = isFlush(this.#durability);
    return this.#paced(() => writableOf(this.#parts).clears.clear(options, durable));
  }

  /**
   * Returns the namespace `prefix`, whose values `codec` converts. Throws `DLE_INVALID_ARGUMENT`.
   */
  space<Value>(prefix: string, codec: Codec<Value>): StoreSpace<Value> {
    return new StoreSpace(this, prefix, codec);
  }

  /**
   * Resolves when everything written before is on the disk. Rejects with `DLE_STORAGE_POISONED`.
   */
  async flush(): Promise<void> {
    return this.#paced(async () => {
      const { standalone, backlog, log } = this.#parts;
      standalone?.writer.append();
      await (standalone?.writer.whenFlushed() ?? log.whenFlushed(log.accepted));
      if (standalone !== undefined && backlog.cleared !== undefined) await backlog.cleared;
    });
  }

  /**
   * Replicated mode: applies the committed entries up to `index`, so that reads see them. For each
   * delete that has found its key, or may have, `onFound` is called with the index of the entry, in
   * order. `onCounted` gets each record that adds or removes a key. Throws `DLE_CORRUPT`, `DLE_IO`
   * (if an entry must be read from disk), `DLE_CLOSED`.
   *
   * @internal
   */
  apply(index: number, onFound?: OnFound, onCounted?: OnCounted): void {
    this.#checkOpen();
    const { keys, log, replicated } = this.#parts;
    keys.space.applyUpTo(log.entries, index, onFound, onCounted);
    replicated?.sealed?.check();
  }

  /** Replicated mode: the last floor that was set. Its `index` is 0 if there is none. @internal */
  get floor(): Floor {
    return replicatedOf(this.#parts).floor.current;
  }

  /**
   * Replicated mode: declares that the entries up to `floor.index`, which must be applied, are no
   * longer needed by index. From then on, `log.firstIndex` is `floor.index + 1`, also after a
   * restart, and compaction may rewrite the segments below. Ignores a floor that is lower than the
   * current one. Resolves when the floor is durable. It flushes the log and writes a manifest, so
   * call it every few megabytes and not for every entry. Rejects with `DLE_INVALID_ARGUMENT` (not
   * applied, wrong term, more than 64 KiB of state), `DLE_STORAGE_POISONED`, `DLE_DISK_FULL`,
   * `DLE_IO`, `DLE_CLOSED`; then the old floor stays.
   *
   * @internal
   */
  async setFloor(floor: Floor): Promise<void> {
    const { entryFiles } = replicatedOf(this.#parts);
    this.#checkOpen();
    this.log.checkWritable();
    const { manifestWriter, compactor } = this.#parts;
    // Compaction below the old floor can free space.
    await withReserve(compactor.diskSpace, () => manifestWriter.setFloor(floor));
    if (this.#closed === undefined) entryFiles.removeUpTo(floor.index);
    compactor.touch();
  }

  /**
   * Replicated mode: allocates the disk space for entries of up to `bytes` bytes and some small
   * frames, so that appending them to `log` cannot fail. On a full disk, entries may use the
   * reserve according to `need`, and compaction starts to free space below the floor. Throws
   * `DLE_DISK_FULL` (retryable; nothing has changed), `DLE_IO`, `DLE_STORAGE_POISONED`,
   * `DLE_TOO_MANY_SEGMENTS`, `DLE_CLOSED`.
   *
   * @internal
   */
  reserve(bytes: number, need: WriteNeed): void {
    replicatedOf(this.#parts);
    const { compactor, log } = this.#parts;
    takeSpace(compactor.diskSpace, bytes, need, () => log.reserve(bytes));
  }

  /**
   * Replicated mode: exports the state after the last applied entry, to send it to another node in
   * chunks while writes continue. `state` is the state of Raft at that index. Throws `DLE_CLOSED`,
   * `DLE_INVALID_ARGUMENT` (nothing is applied yet).
   *
   * @internal
   */
  exportSnapshot(state: Uint8Array): SnapshotExport {
    replicatedOf(this.#parts);
    const index = this.appliedIndex;
    if (index === 0) throw new DleError('DLE_INVALID_ARGUMENT', 'nothing has been applied yet');
    const term = this.log.termAt(index);
    const storedBytes = this.#parts.keys.live.total;
    const sizes = { bytes: uncompressedLiveBytes(this.#parts), storedBytes };
    const content = { index, term, state: copyOf(state), ...sizes };
    return new StoreSnapshotExport(this.#parts, content);
  }

  /**
   * Returns all current keys and values, for a synchronous dump. Writes can continue meanwhile.
   * `iterator` does the same asynchronously.
   */
  snapshotKeys(): KeySnapshot {
    return new StoreKeySnapshot(this.iterator(), this.#parts.keys.space);
  }

  /**
   * Reads all files and verifies all checksums. The report lists all damage. Writes continue
   * meanwhile. Rejects with `DLE_IO`, `DLE_FORMAT`, `DLE_CLOSED`, or the reason of `signal`.
   */
  async verify(options?: TaskOptions): Promise<VerifyReport> {
    return this.#paced(async () => {
      const checked = givenToTask(options, TASK_OPTIONS, 'verify');
      this.#checkOpen();
      if (this.log.failure === undefined) await this.flush();
      return this.#parts.scrubber.verify(checked);
    });
  }

  /**
   * Verifies all flushed data, with a rate limit. The store does this in the background anyway,
   * within a day; this call does it now. It reports damage to `onDamage` as well, and rebuilds
   * damaged hint files and manifests. Rejects with `DLE_IO`, `DLE_CLOSED`, or the reason of
   * `signal`.
   */
  async scrub(options?: ScrubOptions): Promise<ScrubReport> {
    return this.#paced(async () => {
      const { background, scrubber } = this.#parts;
      return background.hold(scrubber.scrub(givenToTask(options, SCRUB_OPTIONS, 'scrub') ?? {}));
    });
  }

  /**
   * Calls `listener` once for each damaged place that the store finds in its files. The scrub,
   * compaction, range scans and the creation of hint files find such places. A read of a single key
   * throws the damage instead. `stats().damage` lists earlier damage. Returns a function that
   * removes the listener.
   */
  onDamage(listener: (damage: FoundDamage) => void): () => void {
    checkFunction(listener, 'onDamage takes a function');
    return this.#parts.damages.onDamage(listener);
  }

  /**
   * Rewrites the files without their overwritten and deleted records. The store is then one sorted
   * run. The store also compacts by itself when there is much to gain; this call does all possible
   * work now. It needs as much disk space as the live data. Rejects with `DLE_DISK_FULL`,
   * `DLE_CORRUPT`, `DLE_IO`, `DLE_STORAGE_POISONED`, `DLE_CLOSED`, or the reason of `signal`;
   * nothing is lost then. With too little space, it frees that of dead records first. In a
   * replicated store, the log above the floor does not change.
   */
  async compact(options?: CompactOptions): Promise<void> {
    return this.#paced(async () => {
      refuseReadOnly(this.#parts);
      return this.#parts.compactor.compact(givenToTask(options, COMPACT_OPTIONS, 'compact'));
    });
  }

  /**
   * Copies the store into `directory` while writes continue. The backup is a complete store, which
   * `open` can open. It shares no block with the store, and so needs as much space. The store is
   * verified first, so that damage never replaces an intact backup. The backup is durable when the
   * promise resolves. If the directory contains an older or interrupted backup of this store, it is
   * updated. An interrupted update leaves the older backup or the new one to `restore`. Rejects
   * with `DLE_INVALID_ARGUMENT` (other files in the directory; a replicated store), `DLE_LOCKED`,
   * `DLE_DISK_FULL`, `DLE_CORRUPT`, `DLE_IO`, `DLE_STORAGE_POISONED`, `DLE_CLOSED`, or the reason
   * of `signal`.
   */
  async backup(directory: string | URL, options?: TaskOptions): Promise<BackupReport> {
    return this.#paced(async () => {
      const checked = givenToTask(options, TASK_OPTIONS, 'backup');
      return standaloneOf(this.#parts).backups.make(absolutePath(directory, 'backup'), checked);
    });
  }

  /**
   * Lets a read-only store catch up with the writer. It then sees all writes that had finished
   * before the call. Open snapshots and iterators keep their state. Reads only what was written
   * or compacted since the last call, and concurrent calls share the work. If compaction has
   * removed a part of the log that it has not read, it takes as long as `open`. Does nothing if the
   * store was opened for writing. Rejects as `open` does; then the store may show only the first of
   * the new writes.
   */
  async refresh(): Promise<void> {
    return this.#paced(async () => {
      this.#checkOpen();
      if (!this.log.isReadOnly) return;
      await this.#states.refresh((current) => {
        this.#parts = current;
      });
    });
  }

  /** Returns counters and sizes of the store. */
  stats(): LogStoreStats {
    return statsOf(this.#parts);
  }

  /**
   * Flushes all writes and unlocks the directory. Idempotent. A store that was opened several times
   * with `shared` needs as many calls: all but the last only flush. Rejects with
   * `DLE_STORAGE_POISONED` if writes with `durability: 'none'` could not be flushed and no write or
   * `flush` has reported that; in a store with several users, also if one has. The store is closed
   * even then.
   */
  close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    if (this.#share?.leave() === false) {
      this.#parts.standalone?.writer.noteSeveralUsers();
      return this.flush();
    }
    this.#closed = this.#states.close();
    this.#share?.closing(this.#closed);
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Runs a call that may end without waiting. A loop of such calls must let timers run. */
  #paced<T>(call: () => Promise<T>): Promise<T> {
    return this.#parts.ordered.slices.pace(call);
  }

  #checkOpen(): void {
    if (this.#closed !== undefined) throw new DleError('DLE_CLOSED', 'the store is closed');
  }

  #isDurable(options: WriteOptions | undefined, call: string): boolean {
    const checked = given(options, WRITE_OPTIONS, call, checkWriteOptions);
    return isFlush(checked?.durability ?? this.#durability);
  }
}

// A store is standalone, read-only or replicated. Each kind refuses the calls of the others.

/** Also accepts a read-only store. */
function standaloneOf({ standalone }: StoreParts): StandaloneParts {
  if (standalone !== undefined) return standalone;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'this call needs a standalone store, but the store is replicated',
  );
}

function writableOf(parts: StoreParts): StandaloneParts {
  refuseReadOnly(parts);
  return standaloneOf(parts);
}

function writerOf(parts: StoreParts): GroupWriter {
  refuseReadOnly(parts);
  if (parts.standalone !== undefined) return parts.standalone.writer;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'a replicated store accepts writes only through its consensus log',
  );
}

function replicatedOf({ replicated }: StoreParts): ReplicatedParts {
  if (replicated !== undefined) return replicated;
  throw new DleError(
    'DLE_INVALID_ARGUMENT',
    'this call needs a replicated store, but the store is standalone',
  );
}

/** Throws `DLE_READ_ONLY`. */
function refuseReadOnly({ log }: StoreParts): void {
  if (log.isReadOnly) log.checkWritable();
}
