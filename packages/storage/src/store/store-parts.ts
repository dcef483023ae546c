import { join } from 'node:path';
import { type Clock, DleError, EMPTY_BYTES, type Random } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import { Backups } from '../backup/backups.js';
import { Background } from '../compaction/background.js';
import { Backlog } from '../compaction/backlog.js';
import { Compactor } from '../compaction/compactor.js';
import { GrowthRate } from '../compaction/job-speed.js';
import { Relocation } from '../compaction/relocation.js';
import { Catalog } from '../files/catalog.js';
import { DamageList, damageNamedIn } from '../files/damage.js';
import { DiskReserve, RESERVED_SEGMENTS } from '../files/disk-reserve.js';
import { FileRemover } from '../files/file-remover.js';
import { LogFloor, WHOLE_STORE } from '../files/log-floor.js';
import { ManifestWriter } from '../files/manifest-writer.js';
import { keyFileName } from '../key-files/key-file-format.js';
import { KeyFiles } from '../key-files/key-files.js';
import type { KeyCounter } from '../keyspace/key-applier.js';
import { createKeyState, type KeyState } from '../keyspace/key-state.js';
import type { EntryBatch } from '../log/entry-batch.js';
import { Log } from '../log/log.js';
import { SegmentFiles } from '../log/segment-files.js';
import { OrderedReads } from '../scan/ordered-reads.js';
import { Scrubber } from '../scrub/scrubber.js';
import { closeAll } from '../shared/close-all.js';
import { withAdvice } from '../shared/errors.js';
import { checkBytes, DEFAULT_KEY_CACHE_BYTES, DEFAULT_SEGMENT_BYTES } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import { Clears, settleClears } from './clear.js';
import { DependentWrites } from './dependent-writes.js';
import { EntryFiles } from './entry-files.js';
import { GroupWriter } from './group-writer.js';
import { IndexFile, savedSeed } from './index-file.js';
import { openBesideWriter } from './read-only.js';
import { SealedQueue } from './sealed-queue.js';
import { NEEDS_CAUTION, Start } from './start.js';
import { largestOf, reserveFor, segmentBytesAt, segmentBytesFor } from './store-sizes.js';
import type { LogStoreOptions, LogStoreStats } from './types.js';

const NO_FLOOR = { index: 0, term: 0, state: EMPTY_BYTES };

interface Place {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly directory: string;
}

/** Parts of a standalone store. Raft does their work in a replicated one. */
export interface StandaloneParts {
  readonly writer: GroupWriter;
  readonly dependent: DependentWrites;
  readonly clears: Clears;
  readonly backups: Backups;
}

/** Parts of a replicated store, whose log Raft writes. */
export interface ReplicatedParts {
  readonly sealed: SealedQueue;
  readonly floor: LogFloor;
  readonly entryFiles: EntryFiles;
}

/** All parts of an open store. */
export interface StoreParts {
  readonly place: Place;
  readonly log: Log;
  readonly keys: KeyState;
  readonly files: SegmentFiles;
  readonly catalog: Catalog;
  readonly background: Background;
  readonly keyFiles: KeyFiles;
  readonly indexFile: IndexFile;
  readonly reserve: DiskReserve;
  readonly compactor: Compactor;
  readonly backlog: Backlog;
  readonly manifestWriter: ManifestWriter;
  readonly fileRemover: FileRemover;
  readonly ordered: OrderedReads;
  readonly damages: DamageList;
  readonly scrubber: Scrubber;
  /** Exactly one of these two is set. */
  readonly standalone: StandaloneParts | undefined;
  readonly replicated: ReplicatedParts | undefined;
}

export interface PartsComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly random: Random;
  readonly counter?: KeyCounter | undefined;
}

/** Opens a store. A read-only one shows its state at this moment. */
export async function openParts(
  components: PartsComponents,
  directory: string,
  options: LogStoreOptions,
): Promise<StoreParts> {
  const { readOnly = false, replicated = false } = options;
  if (readOnly && replicated) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'a replicated store cannot be opened with readOnly');
  }
  const open = (vfs: Vfs, isWritten: boolean): Promise<StoreParts> =>
    connectParts({ ...components, vfs }, directory, options, isWritten);
  try {
    const { vfs } = components;
    return await (readOnly ? openBesideWriter(vfs, directory, open) : open(vfs, false));
  } catch (thrown) {
    // A damaged member of a cluster is repaired from the other members.
    throw replicated ? thrown : withAdvice(thrown);
  }
}

/** Connects the parts of a store, from the log up to compaction and scrub. */
async function connectParts(
  { vfs, clock, random, counter }: PartsComponents,
  directory: string,
  options: LogStoreOptions,
  isWritten: boolean,
  isCautious: boolean = false,
): Promise<StoreParts> {
  const { readOnly = false } = options;
  const { segmentSize = DEFAULT_SEGMENT_BYTES, idleFlushMs, tailCacheBytes } = options;
  const { replicated: isReplicated = false, reachesSegment, isOnlyCopy } = options;
  const { keyCacheBytes = DEFAULT_KEY_CACHE_BYTES } = options;
  checkBytes('keyCacheBytes', keyCacheBytes);
  const files = new SegmentFiles(vfs, directory);
  const keys = createKeyState(
    { files, random, clock },
    segmentSize,
    await savedSeed(vfs, directory),
  );
  /** The minimum segment size for the rate at which the last segment was filled. Only in a node. */
  let forSpeed = 0;
  const segmentBytes = (): number => {
    const segments = opened?.counters.bytes ?? 0;
    // Raft needs these entries by their indexes, so they are not garbage. Smaller segments would
    // only mean more files to merge for ordered reads.
    const kept = isReplicated ? (opened?.bytesFrom(opened.firstIndex) ?? 0) : 0;
    const live = Math.min(segments, keys.live.total + kept);
    // On a full disk, little of the log is kept, and segments must be small again.
    const least = Math.min(forSpeed, Math.ceil(kept / 2));
    return Math.max(least, segmentBytesFor({ live, segments }, segmentSize));
  };
  const background = new Background({ vfs, clock }, directory);
  const keyFiles = new KeyFiles({ vfs, builder: background }, directory);
  const entryFiles = new EntryFiles({ vfs, keyFiles, pause: background.pause }, directory);
  const indexFile = new IndexFile({ vfs, files, keyFiles, keys, counter, pause: background.pause });
  const start = new Start(
    { vfs, files, keyFiles, entryFiles, indexFile, keys: keys.space, counter },
    { directory, replicated: isReplicated, isCautious },
  );
  let standalone: StandaloneParts | undefined;
  let opened: Log | undefined;
  try {
    const log = await Log.open(
      { vfs, clock, random },
      {
        directory,
        segmentSize,
        nextSegmentBytes: segmentBytes,
        idleFlushMs,
        tailCacheBytes,
        reachesSegment,
        hasMilestone: !isReplicated,
        isOnlyCopy,
        readOnly,
        isWritten,
      },
      { ...start.observers, gather: () => standalone?.writer.append() },
    );
    opened = log;
    start.confirm(log.entries);
    await keys.space.recovered();
    const names = await vfs.list(directory);
    await keyFiles.removeStale(names);
    indexFile.removeUnused(names, readOnly);
    const { sorted = [] } = start.manifest ?? {};
    log.space.adjust(
      sorted.length,
      sorted.reduce((sum, { bytes }) => sum + bytes, 0),
    );
    const { slots, live, native, index } = keys;
    const applied = keys.space;
    const maps = native?.maps;
    const fileRemover = new FileRemover(
      { vfs, files, slots, live, maps, log, pause: background.pause },
      directory,
    );
    const damages = new DamageList();
    let reads: OrderedReads | undefined;
    const catalog = new Catalog({
      releaseIdle: () => reads?.dropView(),
      lastId: () => log.space.lastId,
      free: (file) => {
        damages.clear(files.pathOf(file.id));
        damages.clear(join(directory, keyFileName(file.id)));
        keyFiles.forget(file.id);
        fileRemover.free(file);
        ordered.forget(file);
      },
    });
    keys.loader.catalog = catalog;
    const onDamage = (thrown: unknown): void => {
      const damage = damageNamedIn(thrown, catalog);
      if (damage !== undefined) damages.add(damage);
    };
    keyFiles.onFailed.add(onDamage);
    keyFiles.onBuilt.add(() => indexFile.remove());
    keyFiles.onBuilt.add(start.listed(catalog));
    const reserve = new DiskReserve({ vfs, pause: background.pause }, directory, () => {
      // Large enough for existing segments and for new ones.
      const largest = Math.max(log.space.activeBytes, largestOf(catalog.files));
      const segment = Math.max(segmentBytes(), Math.min(segmentSize, largest));
      const { bytes } = log.counters;
      return reserveFor({ segment, bytes, files: catalog.files.length }, isReplicated);
    });
    await reserve.open(log.counters.segments >= RESERVED_SEGMENTS);
    const { dead } = log.entries;
    const ordered = new OrderedReads(
      { vfs, clock, files, catalog, dead, applied, damages, ...keys },
      { directory, unindexed: start.unindexed, keyCacheBytes, cachesPasses: !isReplicated },
    );
    reads = ordered;
    keyFiles.onBuilt.add(({ segment }) => ordered.keyFileBuilt(segment));
    keyFiles.onRebuilt.add((id) => ordered.keyFileRebuilt(id));
    const floor = isReplicated
      ? new LogFloor({ log, applied }, start.manifest?.floor ?? NO_FLOOR)
      : undefined;
    const relocation = new Relocation({
      pause: background.pause,
      log,
      catalog,
      index,
      slots,
      files,
      live,
      native,
    });
    const liveBytesOf = (id: number): number => live.liveOf(relocation.slotOf(id));
    const manifestWriter = new ManifestWriter(
      { vfs, log, catalog, files, keyFiles, clears: applied.clears, liveBytesOf, floor },
      directory,
      start.manifest,
    );
    const compactor = new Compactor(
      {
        clock,
        log,
        catalog,
        keyFiles,
        background,
        relocation,
        manifestWriter,
        keys: keys.space,
        reserve,
        retention: floor ?? WHOLE_STORE,
        fileRemover,
        onDamage,
        removeIndexFile: () => indexFile.remove(),
        onExamined: (bytes) => backlog.examined(bytes),
      },
      { directory, segmentBytes, ...backgroundOptions('compaction', options) },
    );
    const backlog: Backlog = new Backlog({
      clock,
      sizes: () => ({
        files: log.counters.bytes - relocation.outputBytes,
        live: live.total,
        retained: catalog.pinnedBytes + (isReplicated ? log.bytesFrom(log.firstIndex) : 0),
        segment: segmentBytes(),
      }),
      advance: () => compactor.advance(),
    });
    if (backgroundOptions('compaction', options).automatic) {
      backlog.check();
      let checkedSegment = log.lastSegment;
      // Writes that need no flush can fill many segments before one is sealed.
      log.onSubmitted(() => {
        if (checkedSegment === log.lastSegment) return;
        checkedSegment = log.lastSegment;
        backlog.check();
      });
    }
    log.freeSpace = () => compactor.diskSpace.releaseForDeletes();
    ordered.onRead.add((cost) => compactor.countScan(cost));
    let replicated: ReplicatedParts | undefined;
    const withoutKeyFile = () => {
      const waiting = readOnly ? log.withoutCheckpoint : (replicated?.sealed.waiting ?? []);
      return [...keyFiles.missing, ...waiting];
    };
    const scrubber = new Scrubber(
      { vfs, clock, log, catalog, keyFiles, withoutKeyFile, damages, manifestWriter },
      { directory, ...backgroundOptions('scrub', options) },
    );
    await settleClears({ keys, background, compactor, ordered });
    if (floor === undefined) {
      const backups = new Backups({ vfs, log, catalog, manifestWriter, applied }, directory);
      const writer = new GroupWriter(
        { log, backlog, diskSpace: compactor.diskSpace },
        { prepare: (batch) => applied.prepare(batch), apply: (batch) => apply(keys, log, batch) },
      );
      const clears = new Clears({ keys, background, compactor, ordered, log }, writer, segmentSize);
      standalone = { writer, dependent: new DependentWrites(writer, keys.reader), clears, backups };
      if (!readOnly) keyFiles.build(...log.withoutCheckpoint);
      log.onSealed((segment) => keyFiles.build(segment));
    } else {
      entryFiles.removeUnused(names);
      for (const header of keyFiles.headers) entryFiles.add(header, log.entries);
      keyFiles.onBuilt.add((header) => entryFiles.add(header, log.entries));
      keyFiles.build();
      keys.cold.turnOn();
      replicated = { floor, entryFiles, sealed: new SealedQueue({ log, keyFiles, applied }) };
      const written = () =>
        log.counters.bytes + compactor.counters.bytesFreed - compactor.counters.bytesWritten;
      const growth = new GrowthRate(clock, written());
      log.onSealed(() => {
        forSpeed = segmentBytesAt(growth.measure(written()), segmentSize);
        maps?.releaseSparse(catalog.files);
      });
      if (maps !== undefined) log.onFlushed(() => maps.releaseInTime(quickNow(clock)));
      // An ordered read would sort the keys of each segment whose key file is not loaded yet.
      await keyFiles.idle();
    }
    log.onSealed(() => indexFile.remove());
    log.onFailed(() => keyFiles.abandon());
    const place = { vfs, clock, directory };
    const care = { damages, scrubber, fileRemover, backlog, indexFile, reserve };
    const common = { background, keyFiles, compactor, manifestWriter, ordered, ...care };
    return { place, log, keys, files, catalog, ...common, standalone, replicated };
  } catch (thrown) {
    // Report the original error, not an error of the cleanup.
    await closeAll(
      () => keyFiles.close(),
      () => entryFiles.idle(),
      () => background.close(),
      () => opened?.close(),
      async () => keys.reader.close(),
      () => files.close(),
    ).catch(() => undefined);
    if (thrown !== NEEDS_CAUTION) throw thrown;
    return connectParts({ vfs, clock, random, counter }, directory, options, isWritten, true);
  }
}

/** Flushes all writes and unlocks the directory. */
export function closeParts({ standalone, log, keys, ...parts }: StoreParts): Promise<void> {
  const { ordered, compactor, manifestWriter, keyFiles, background } = parts;
  const { fileRemover, files, scrubber } = parts;
  standalone?.writer.append();
  return closeAll(
    () => keys.loader.close(),
    () => scrubber.close(),
    () => standalone?.backups.close(),
    () => ordered.close(),
    () => compactor.close(),
    () => standalone && compactor.removeSpent(),
    () => manifestWriter.idle(),
    () => keyFiles.close(),
    () => parts.replicated?.entryFiles.idle(),
    () => background.close(),
    // All files must be deleted before the directory is unlocked.
    () => fileRemover.idle(),
    () => log.close(() => parts.indexFile.save({ ...parts, log })),
    () => keys.many.idle(),
    async () => keys.reader.close(),
    () => files.close(),
    async () => standalone?.writer.checkNothingLost(),
  );
}

/** Returns the options `compaction` or `scrub` with defaults. */
function backgroundOptions(
  name: 'compaction' | 'scrub',
  { [name]: given, readOnly = false }: LogStoreOptions,
): { automatic: boolean; bytesPerSecond: number | undefined } {
  const { automatic = true, bytesPerSecond } = given ?? {};
  if (bytesPerSecond !== undefined) checkBytes(`${name}.bytesPerSecond`, bytesPerSecond);
  return { automatic: automatic && !readOnly, bytesPerSecond };
}

/**
 * Makes a batch visible to reads. If that fails, all reads fail, because the state would be
 * incomplete.
 */
function apply(keys: KeyState, log: Log, batch: EntryBatch): void {
  try {
    keys.space.apply(log.entries, batch);
    log.releaseEntriesBelow(keys.space.appliedIndex + 1);
  } catch (thrown) {
    keys.reader.fail(DleError.from(thrown));
    throw thrown;
  }
}

/** Collects the values for `LogStore.stats`. */
export function statsOf(parts: StoreParts): LogStoreStats {
  const { log, keys, keyFiles, compactor, ordered, catalog, scrubber, damages } = parts;
  const sorted = catalog.files.filter(({ kind }) => kind === 'sorted');
  const { segments, bytes, flushes, frames } = log.counters;
  return {
    segments,
    bytes,
    flushes,
    frames,
    keys: keys.space.size,
    indexBytes: keys.space.indexBytes,
    sortedKeyBytes: ordered.bytes,
    keyFiles: { ...keyFiles.counters },
    directories: { ...keyFiles.counters },
    compaction: { ...compactor.counters },
    isCompacting: compactor.isRunning,
    sortedRuns: new Set(sorted.map(({ run }) => run)).size,
    liveBytes: keys.live.total,
    snapshots: ordered.stats,
    scrub: scrubber.counters,
    damage: damages.all,
    lastIndex: log.lastIndex,
    appliedIndex: keys.space.appliedIndex,
    poisoned: log.failure !== undefined && !log.isReadOnly,
  };
}
