import { type Clock, DleError, isDleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { Catalog, RetiredFile } from '../files/catalog.js';
import type { ClearList } from '../files/clear-list.js';
import type { DamageList } from '../files/damage.js';
import type { LiveBytes } from '../files/live-bytes.js';
import type { RecordLoader } from '../files/record-loader.js';
import type { NativeIndex } from '../files/segment-maps.js';
import type { SegmentReader } from '../files/segment-reader.js';
import type { KeyIndex } from '../key-index/key-index.js';
import { NO_POSITION, type Position, type SegmentSlots, slotOf } from '../key-index/position.js';
import type { ColdReads } from '../keyspace/cold-reads.js';
import type { KeyReader } from '../keyspace/key-reader.js';
import { unpooled, ValuePool } from '../keyspace/value-pool.js';
import type { Clear } from '../log/clears.js';
import type { DeadExtents } from '../log/dead-extents.js';
import { isWhole } from '../log/key-span.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { copyOf } from '../shared/bytes.js';
import type { StoredBytes, StoredKey, StoredValue } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';
import { EmptySpans } from './empty-spans.js';
import { fileReads } from './file-reads.js';
import { typescriptGatherer } from './gather-keys.js';
import type { KeyCacheOptions } from './key-cache.js';
import { nativeGatherer } from './native-gatherer.js';
import { NativeScan } from './native-scan.js';
import { boundBytes, type Range, rangeOf, spanOf } from './range.js';
import { type ClearedKeys, removeCleared } from './remove-cleared.js';
import type { Scan, ScanOptions, Shape } from './scan.js';
import { SealedSources } from './sealed-sources.js';
import { type IteratorHost, StoreIterator } from './store-iterator.js';
import { run, type ScanTask, type ScanWait, TimeSlices } from './task.js';
import type { IteratorOptions, Snapshot, SnapshotStats } from './types.js';
import { TypescriptScan } from './typescript-scan.js';
import { type AppliedLog, UnindexedFiles, type UnindexedSegment } from './unindexed-files.js';
import { StoreSnapshot, View, type ViewFiles, ViewSources } from './view.js';

/** Number of keys that `keysSync` and `count` read at a time. */
const KEYS_AT_ONCE = 1_024;
/**
 * Two cold records count as consecutive if their positions differ by less than this, which is 2
 * MiB.
 */
const NEAR_POSITIONS = 256 * 1024;

export interface OrderedComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly files: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly catalog: Catalog;
  readonly segments: SegmentReader;
  readonly native: NativeIndex | undefined;
  readonly reader: KeyReader;
  readonly loader: RecordLoader;
  readonly cold: ColdReads;
  readonly index: KeyIndex;
  readonly live: LiveBytes;
  /** Positions of replaced entries. */
  readonly dead: DeadExtents;
  readonly applied: AppliedLog &
    ClearedKeys & {
      readonly appliedIndex: number;
      readonly size: number;
      readonly isExact: boolean;
      readonly hasIndex: boolean;
      readonly clears: ClearList;
    };
  /** Receives damaged hint files. */
  readonly damages: DamageList;
}

export interface OrderedOptions extends KeyCacheOptions {
  readonly directory: string;
  /** Segments without a hint file when the store is opened, except for the active segment. */
  readonly unindexed: readonly UnindexedSegment[];
  /** Whether a server's requests share the thread, so that keys are sorted in smaller steps. */
  readonly sharesThread: boolean;
}

/** The log of a lightly loaded node has many tiny frames, and a MiB of them takes over 10 ms. */
const SMALL_PIECE_BYTES = 256 * 1024;

/** The name of the public method for each shape, for error messages. */
const METHODS: Readonly<Record<Shape, string>> = {
  pairs: 'iterator',
  keys: 'keys',
  values: 'values',
  entries: 'entries',
  keyEntries: 'keyEntries',
};

/**
 * Reads in key order, and reads of snapshots. Both use views of the store: the keys of all sealed
 * files, and the keys of the segments that have no hint file yet. Views never change. Taking one is
 * cheap, because the first read prepares what it needs.
 */
export class RangeScans implements IteratorHost {
  readonly slices: TimeSlices;
  readonly #components: OrderedComponents;
  readonly #sealed: SealedSources;
  readonly #unindexed: UnindexedFiles;
  readonly #pool = new ValuePool();
  /** The view that the next read shares, unless the store has changed. */
  #latest: View | undefined;
  readonly #views = new Set<ViewSources>();
  readonly emptySpans: EmptySpans = new EmptySpans(this.#views);
  readonly #snapshots = new Set<{ readonly takenAt: number }>();
  /**
   * The number of asynchronous reads, for which `close` waits. With a set of their promises, V8
   * would keep all results until a full garbage collection.
   */
  #reading = 0;
  #idle: PromiseWithResolvers<void> | undefined;
  /**
   * These two clean up after snapshots and iterators that are garbage-collected without `close`.
   */
  readonly #unreleased = new FinalizationRegistry<ViewSources>((sources) => this.#free(sources));
  readonly #unclosed = new FinalizationRegistry<{ view: View; taken: { takenAt: number } }>(
    ({ view, taken }) => {
      view.release();
      this.#snapshots.delete(taken);
    },
  );
  /** The pending clears whose keys have left the key index. */
  readonly #removed = new WeakSet<Clear>();
  /** The position of the last cold record for which a scan has waited. */
  #lastCold: Position = NO_POSITION;
  #closed = false;

  constructor(components: OrderedComponents, options: OrderedOptions) {
    const { vfs, clock, files, slots, dead, applied, native, damages, live } = components;
    this.#components = components;
    this.slices = new TimeSlices(clock);
    if (!applied.hasIndex) components.reader.scan = (key) => this.#scanFor(key);
    const pieceBytes = options.sharesThread ? SMALL_PIECE_BYTES : undefined;
    const gatherer = native === undefined ? typescriptGatherer : nativeGatherer(native, pieceBytes);
    const unindexed = {
      files,
      slots,
      gatherer,
      readFrom: fileReads(components),
      dead: (file: number) => dead.of(file),
      pause: this.slices.pause,
      onMerged: () => this.dropView(),
      unpaused: { bytes: 0 },
    };
    this.#unindexed = new UnindexedFiles(unindexed, applied, options.unindexed);
    this.#sealed = new SealedSources(
      {
        vfs,
        damages,
        lookup: native?.lookup,
        unindexed,
        hasLiveRecords: ({ id }) =>
          !applied.hasIndex ||
          live.liveOf(slots.slotOf(id)) !== 0 ||
          components.catalog.isCopied(id),
        // Read at once if the bytes are cached: a read in the thread pool would take longer than
        // the rest of a short range.
        readCached: (file, length, position) => {
          if (native === undefined || file.descriptor === undefined) return undefined;
          return gatherer.readCached(file, length, position);
        },
      },
      options.directory,
      options,
    );
  }

  /** Memory of the cached blocks, and of the sorted keys of segments without a hint file. */
  get bytes(): number {
    return this.#sealed.cacheBytes + this.#unindexed.bytes;
  }

  iterator<T>(options: IteratorOptions, shape: Shape): StoreIterator<T> {
    this.checkOpen();
    const range = rangeOf(options, METHODS[shape]);
    return this.#iterate(range, shape, options);
  }

  snapshot(): Snapshot {
    this.checkOpen();
    const view = this.#takeView();
    const taken = { takenAt: this.#components.clock.now() };
    const snapshot = new StoreSnapshot(view, (closed) => {
      this.#snapshots.delete(taken);
      this.#unclosed.unregister(closed);
    });
    this.#snapshots.add(taken);
    this.#unclosed.register(snapshot, { view, taken }, snapshot);
    return snapshot;
  }

  /** Takes a snapshot, and lists the files that hold its records. */
  snapshotWithFiles(): { readonly snapshot: Snapshot; readonly files: ViewFiles } {
    const { catalog, files } = this.#components;
    const snapshot = this.snapshot();
    const { unindexed: parts, clears } = this.#viewOf(snapshot).sources.state;
    const sealed = catalog.files.filter((file) => !this.#sealed.isSpent(file));
    const unindexed = parts.map(({ file: { id, kind }, prefix: { end } }) => ({ id, kind, end }));
    const ids = [...sealed, ...unindexed].map(({ id }) => id);
    const dead = new Map(ids.map((id) => [id, this.#components.dead.of(id)]));
    return { snapshot, files: { directory: files.directory, sealed, unindexed, dead, clears } };
  }

  /** Keeps the files of `snapshot` during `read`, even if the snapshot or the store is closed. */
  async keepFiles<T>(snapshot: Snapshot, read: () => Promise<T>): Promise<T> {
    const view = this.#viewOf(snapshot).retain();
    try {
      return await this.#track(read);
    } finally {
      view.release();
    }
  }

  /** Returns a copy of the value of `key` in `snapshot`. */
  getSync(key: Uint8Array, snapshot: Snapshot): StoredBytes | undefined {
    const view = this.#viewOf(snapshot);
    const newest = this.#newestOf(key, view);
    if (newest !== undefined) return unpooled(newest.value);
    const [value] = this.#readSync(only(boundBytes(key)), 'values', snapshot);
    return value && copyOf(value);
  }

  /** As `getSync`, without waiting for the disk in this thread. */
  async get(key: Uint8Array, snapshot: Snapshot): Promise<StoredBytes | undefined> {
    const view = this.#viewOf(snapshot);
    const { catalog, reader } = this.#components;
    const isCached = reader.isCached(key);
    const cached = isCached ? this.#newestOf(key, view) : undefined;
    if (cached !== undefined) return this.slices.deliver(unpooled(cached.value));
    const own = boundBytes(key);
    // The iterator keeps the state, even if the snapshot is closed during the read.
    const older = this.#iterate<StoredBytes>(only(own), 'values', { snapshot });
    // Compaction may move the newest record and delete its file during the read.
    const hold = catalog.hold();
    try {
      if (!isCached) {
        const newest = await this.#track(() => reader.read(own).catch(ignoreDamage));
        if (newest !== undefined && newest.index <= snapshot.index) return copyOf(newest.value);
      }
      const [value] = await older.all();
      return value && copyOf(value);
    } finally {
      hold.release();
      void older.close();
    }
  }

  has(key: Uint8Array, snapshot: Snapshot): boolean {
    if (this.#newestOf(key, this.#viewOf(snapshot)) !== undefined) return true;
    const [found] = this.keysSync(only(boundBytes(key)), snapshot);
    return found !== undefined;
  }

  /** As `LogStore.count`. */
  async count(options: IteratorOptions): Promise<number> {
    this.checkOpen();
    const range = rangeOf(options, 'count');
    const { applied } = this.#components;
    const span = spanOf(range);
    // The size of the key index is exact only for the current state, and only when no cleared keys
    // and no unknown ones are left in it.
    const isExact = options.snapshot === undefined && applied.isExact;
    options.signal?.throwIfAborted();
    if (isExact && span !== undefined && isWhole(span)) return Math.min(applied.size, range.limit);
    return await this.#count(range, options);
  }

  async #count(range: Range, options: IteratorOptions): Promise<number> {
    const keys = this.#iterate<StoredKey>(range, 'keyEntries', options);
    try {
      for (let count = 0; ;) {
        const { length } = await keys.nextPacked(KEYS_AT_ONCE, Number.POSITIVE_INFINITY);
        if (length === 0) return count;
        count += length;
      }
    } finally {
      await keys.close();
    }
  }

  /** Yields the keys of a range. It blocks the thread while it reads. */
  keysSync(range: Range, snapshot?: Snapshot): Generator<Uint8Array> {
    return this.#readSync(range, 'keys', snapshot);
  }

  *#readSync<T = StoredBytes>(range: Range, shape: Shape, snapshot?: Snapshot): Generator<T> {
    const iterator = this.#iterate<T>(range, shape, { snapshot });
    try {
      for (let keys = iterator.nextvSync(KEYS_AT_ONCE); keys.length > 0;) {
        yield* keys;
        keys = iterator.nextvSync(KEYS_AT_ONCE);
      }
    } finally {
      iterator.end();
    }
  }

  /**
   * Removes cleared keys from the key index. No file may be rewritten meanwhile. If it rejects with
   * a read error, the clears stay pending, and reads keep checking keys against them.
   */
  async settleClears(): Promise<void> {
    const { applied, slots } = this.#components;
    const newest = applied.clears.pending.at(-1);
    if (newest !== undefined) await this.#settleAtOnce(newest);
    for (const clear of applied.clears.pending) {
      const files = Array.from(await this.#removeKeysOf(clear), (slot) => slots.segmentAt(slot));
      applied.clears.settle(clear, new Set(files));
    }
  }

  /**
   * As `settleClears`, beside a compaction that moves no key meanwhile. The clears stay pending,
   * because its unfinished output may hold cleared records too.
   */
  async removeClearedKeys(): Promise<void> {
    for (const clear of this.#components.applied.clears.pending) {
      if (this.#removed.has(clear)) continue;
      await this.#removeKeysOf(clear);
      this.#removed.add(clear);
    }
  }

  /** Returns the slots of the files that hold records which `clear` has deleted. */
  async #removeKeysOf(clear: Clear): Promise<Set<number>> {
    const { applied, catalog } = this.#components;
    this.checkOpen();
    const view = this.#takeView();
    try {
      // A view leaves out the outputs of a running compaction, but the key index points into them.
      const sealed = this.#sealed.group(catalog.files);
      const all = new ViewSources({ ...view.sources.state, sealed }, this.slices.pause);
      const { sources } = await this.run(all.before(clear.index));
      return await this.run(removeCleared(applied, clear, sources, this.slices));
    } finally {
      view.release();
    }
  }

  /**
   * If a clear has left no key at all, it counts as a clear of the whole store, which is faster.
   */
  async #settleAtOnce(clear: Clear): Promise<void> {
    const { applied } = this.#components;
    const { from, to } = clear;
    if ((await this.count({ lt: from, limit: 1 })) > 0) return;
    if (to !== undefined && (await this.count({ gte: to, limit: 1 })) > 0) return;
    // This is safe only if the clear is the last applied entry. Otherwise keys may have been
    // written since.
    const isNewest = applied.appliedIndex === clear.index;
    if (isNewest) applied.clearKeys({ ...clear, from: EMPTY_BYTES, to: undefined });
  }

  /** Call it when the catalog contains the segment `id`, which has a hint file now. */
  hintFileBuilt(id: number): void {
    this.#unindexed.hintFileBuilt(id);
    this.dropView();
  }

  /** Call it when a new hint file replaces the damaged hint file of the segment `id`. */
  hintFileRebuilt(id: number): void {
    this.#sealed.hintFileRebuilt(id);
  }

  /** Call it when the file is deleted. */
  forget(file: RetiredFile): void {
    this.#sealed.forget(file);
  }

  get stats(): SnapshotStats {
    const now = this.#components.clock.now();
    let oldest = now;
    for (const { takenAt } of this.#snapshots) oldest = Math.min(oldest, takenAt);
    return {
      count: this.#snapshots.size,
      oldestAgeMs: now - oldest,
      pinnedBytes: this.#components.catalog.pinnedBytes,
    };
  }

  /** Snapshots and iterators reject with `DLE_CLOSED` from now on. */
  async close(): Promise<void> {
    this.#closed = true;
    while (this.#reading > 0) {
      this.#idle ??= Promise.withResolvers();
      await this.#idle.promise;
    }
    this.dropView();
    for (const sources of [...this.#views]) this.#free(sources);
    this.#snapshots.clear();
    await this.#sealed.close();
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  checkOpen(): void {
    if (this.#closed) throw new DleError('DLE_CLOSED', 'the store is closed');
  }

  scan(options: ScanOptions): Scan {
    const { segments, native, loader } = this.#components;
    if (native !== undefined) return new NativeScan(segments, native, this.#pool, options);
    return new TypescriptScan(segments, loader, this.#pool, options);
  }

  loadFor(scan: Scan): ScanWait {
    const { loader, cold } = this.#components;
    const wanted = scan.cold!;
    const [first, last] = [Math.min(...wanted.keys()), Math.max(...wanted.keys())];
    const isNear = (position: Position): boolean =>
      slotOf(position) === slotOf(first) && Math.abs(position - first) < NEAR_POSITIONS;
    const isSequential = isNear(last) && isNear(this.#lastCold);
    this.#lastCold = last;
    return { runSync: () => cold.onWait?.(), run: () => loader.load(wanted, { isSequential }) };
  }

  expectKeys(range: Range): void {
    this.#components.cold.expectKeys(async () => {
      this.checkOpen();
      await this.#count(range, {});
    });
  }

  run<T>(task: ScanTask<T>): T | Promise<T> {
    const result = run(task);
    return result instanceof Promise ? this.#track(() => result) : result;
  }

  mayHave(key: Uint8Array): boolean {
    const { applied, index } = this.#components;
    return !applied.hasIndex || index.firstCandidate(key) !== NO_POSITION;
  }

  /** Stops sharing the latest view with new reads. Call it before the files change. */
  dropView(): void {
    const view = this.#latest;
    if (view === undefined) return;
    this.#latest = undefined;
    view.release();
    if (this.#views.has(view.sources)) this.#unreleased.register(view, view.sources, view.sources);
  }

  readonly #free = (sources: ViewSources): void => {
    if (!this.#views.delete(sources)) return;
    this.#unreleased.unregister(sources);
    sources.state.hold.release();
    for (const { file, prefix } of sources.state.unindexed) file.release(prefix);
  };

  #iterate<T>(
    range: Range,
    shape: Shape,
    { signal, snapshot }: Pick<IteratorOptions, 'signal' | 'snapshot'>,
  ): StoreIterator<T> {
    const isClosed = snapshot instanceof StoreSnapshot && snapshot.isClosed;
    const refusal = isClosed ? new DleError('DLE_CLOSED', 'the snapshot is closed') : undefined;
    const isNow = snapshot === undefined || isClosed;
    const view = isNow ? this.#takeView() : this.#viewOf(snapshot).retain();
    return new StoreIterator<T>(this, { view, range, shape, signal, refusal });
  }

  #scanFor(key: Uint8Array): StoredValue | undefined {
    const [entry] = this.#readSync<StoredValue>(only(boundBytes(key)), 'entries');
    return entry;
  }

  /** Returns the newest record of `key` if `view` contains it. This is the fastest lookup. */
  #newestOf(key: Uint8Array, view: View): StoredValue<StoredBytes> | undefined {
    try {
      const newest = this.#components.reader.getEntry(key);
      return newest !== undefined && newest.index <= view.sources.index ? newest : undefined;
    } catch (thrown) {
      return ignoreDamage(thrown);
    }
  }

  #track<T>(read: () => Promise<T>): Promise<T> {
    const promise = read();
    this.#reading++;
    promise.then(this.#readEnded, this.#readEnded);
    return promise;
  }

  readonly #readEnded = (): void => {
    if (--this.#reading > 0) return;
    this.#idle?.resolve();
    this.#idle = undefined;
  };

  /** Whether `snapshot` is an open snapshot of this state of the store. */
  hasTaken(snapshot: Snapshot): boolean {
    return (
      snapshot instanceof StoreSnapshot &&
      !snapshot.isClosed &&
      this.#views.has(snapshot.view.sources)
    );
  }

  #viewOf(snapshot: Snapshot): View {
    this.checkOpen();
    if (snapshot instanceof StoreSnapshot) {
      const { view } = snapshot;
      if (this.#views.has(view.sources)) return view;
    }
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      'the option snapshot must be a snapshot of this store',
    );
  }

  #takeView(): View {
    const { applied, catalog } = this.#components;
    const state = this.#latest?.sources.state;
    const isSame = state?.index === applied.appliedIndex && state.clears === applied.clears.all;
    if (!isSame || state.lastId !== catalog.lastId) this.dropView();
    this.#latest ??= this.#newView();
    return this.#latest.retain();
  }

  #newView(): View {
    const { catalog, applied } = this.#components;
    const hold = catalog.hold();
    const unindexed = this.#unindexed.prefixes();
    const sealed = this.#sealed.sourcesOf(catalog.originals);
    const { appliedIndex: index, clears } = applied;
    const state = { index, hold, lastId: catalog.lastId, sealed, unindexed, clears: clears.all };
    const sources = new ViewSources(state, this.slices.pause);
    this.#views.add(sources);
    return new View(sources, this.#free);
  }
}

function only(key: Uint8Array): Range {
  const bound = { key, inclusive: true };
  return { lower: bound, upper: bound, reverse: false, limit: 1 };
}

/**
 * Returns `undefined` for an error about damage. The damaged record may be newer than the view. If
 * the view needs it, the next read reports the damage again.
 */
function ignoreDamage(thrown: unknown): undefined {
  if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
  return undefined;
}
