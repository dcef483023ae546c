import { DleError } from '@dle/common';
import { EMPTY_BYTES, quickNow } from '@dle/common/internal';
import { Backups } from '../backup/backups.js';
import { LogFloor } from '../files/log-floor.js';
import { recordBytesOf } from '../hint-files/sorted-table.js';
import type { KeyState } from '../keyspace/key-state.js';
import type { EntryBatch } from '../log/entry-batch.js';
import type { Log } from '../log/log.js';
import { Scrubber } from '../scrub/scrubber.js';
import { closeAll } from '../shared/close-all.js';
import { withAdvice } from '../shared/errors.js';
import { checkBytes } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import { Clears, settleClears } from './clear.js';
import { DependentWrites } from './dependent-writes.js';
import type { EntryFiles } from './entry-files.js';
import { GroupWriter } from './group-writer.js';
import { GrowthRate } from './growth-rate.js';
import { openBesideWriter } from './read-only.js';
import {
  abandonStore,
  type PartsComponents,
  type Recovered,
  type RecoveryOptions,
  recoverStore,
} from './recover-store.js';
import { SealedQueue } from './sealed-queue.js';
import type { LogStoreOptions, LogStoreStats } from './types.js';
import {
  backgroundOptions,
  type CompactionParts,
  listSealedFiles,
  type SealedParts,
  startCompaction,
} from './upkeep.js';

const NO_FLOOR = { index: 0, term: 0, state: EMPTY_BYTES };

/** Parts of a standalone store. Raft does their work in a replicated one. */
export interface StandaloneParts {
  readonly writer: GroupWriter;
  readonly dependent: DependentWrites;
  readonly clears: Clears;
  readonly backups: Backups;
}

/** Parts of a replicated store, whose log Raft writes. */
export interface ReplicatedParts {
  /** Undefined in a read-only store. */
  readonly sealed: SealedQueue | undefined;
  readonly floor: LogFloor;
  readonly entryFiles: EntryFiles;
}

/** The parts that both kinds of stores have. */
type CommonParts = Recovered & SealedParts & CompactionParts;

/** All parts of an open store. */
export interface StoreParts extends Omit<CommonParts, 'start' | 'names'> {
  readonly scrubber: Scrubber;
  /** Exactly one of these two is set. */
  readonly standalone: StandaloneParts | undefined;
  readonly replicated: ReplicatedParts | undefined;
}

/** Opens a store. A read-only one shows its state at this moment. */
export async function openParts(
  components: PartsComponents,
  directory: string,
  options: LogStoreOptions,
): Promise<StoreParts> {
  const { readOnly = false, replicated = false } = options;
  if (readOnly && replicated && components.following === undefined) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'a replicated store cannot be opened with readOnly');
  }
  checkBytes('keyCacheBytes', options.keyCacheBytes ?? 0);
  const open = (vfs: Vfs, isWritten: boolean): Promise<StoreParts> =>
    connectParts({ ...components, vfs }, { ...options, directory, isWritten });
  try {
    const { vfs } = components;
    return await (readOnly ? openBesideWriter(vfs, directory, open, replicated) : open(vfs, false));
  } catch (thrown) {
    // A damaged member of a cluster is repaired from the other members.
    throw replicated ? thrown : withAdvice(thrown);
  }
}

/** Recovers a store, starts its background work, and adds the parts that its kind needs. */
async function connectParts(
  components: PartsComponents,
  options: RecoveryOptions,
): Promise<StoreParts> {
  const recovered = await recoverStore(components, options);
  const { log, keys, hintFiles, indexFile, start } = recovered;
  try {
    const scrub = backgroundOptions('scrub', options);
    const floor = options.replicated
      ? new LogFloor({ log, applied: keys.space }, start.manifest?.floor ?? NO_FLOOR)
      : undefined;
    const listed = { ...recovered, ...listSealedFiles(recovered, options) };
    const parts = { ...listed, ...(await startCompaction(listed, floor, options)) };
    await settleClears(parts);
    const replicated = floor && (await connectReplicated(parts, floor, options));
    const withoutHintFile = () => {
      const waiting = options.readOnly
        ? log.withoutCheckpoint
        : (replicated?.sealed?.waiting ?? []);
      return [...hintFiles.missing, ...waiting];
    };
    const { directory, ...place } = parts.place;
    const scrubber = new Scrubber({ ...parts, ...place, withoutHintFile }, { directory, ...scrub });
    const standalone = floor ? undefined : connectStandalone(parts, scrubber, options);
    log.onSealed(() => indexFile.remove());
    log.onFailed(() => hintFiles.abandon());
    return { ...parts, scrubber, standalone, replicated };
  } catch (thrown) {
    await abandonStore(recovered);
    throw thrown;
  }
}

function connectStandalone(
  parts: CommonParts,
  scrubber: Scrubber,
  { readOnly }: LogStoreOptions,
): StandaloneParts {
  const { place, log, keys, hintFiles, catalog, manifestWriter, backlog, compactor } = parts;
  const { vfs, directory } = place;
  const applied = keys.space;
  const backups = new Backups({ vfs, log, catalog, manifestWriter, applied, scrubber }, directory);
  const writer = new GroupWriter(
    { log, backlog, diskSpace: compactor.diskSpace },
    { prepare: (batch) => applied.prepare(batch), apply: (batch) => apply(keys, log, batch) },
  );
  parts.writes.gather = () => writer.append();
  if (!readOnly) hintFiles.build(...log.withoutCheckpoint);
  log.onSealed((segment) => hintFiles.build(segment));
  const clears = new Clears(parts, writer, parts.sizes.most);
  return { writer, dependent: new DependentWrites(writer, keys.reader), clears, backups };
}

async function connectReplicated(
  parts: CommonParts,
  floor: LogFloor,
  { readOnly }: LogStoreOptions,
): Promise<ReplicatedParts> {
  const { place, log, keys, hintFiles, entryFiles, catalog, compactor, sizes } = parts;
  const { clock } = place;
  const maps = keys.native?.maps;
  entryFiles.removeUnused(parts.names);
  if (readOnly) {
    // This only closes them.
    entryFiles.removeUpTo(Number.POSITIVE_INFINITY);
    return { floor, entryFiles, sealed: undefined };
  }
  for (const header of hintFiles.headers) entryFiles.add(header, log.entries);
  hintFiles.onBuilt.add((header) => entryFiles.add(header, log.entries));
  hintFiles.build();
  keys.cold.turnOn();
  const sealed = new SealedQueue({ log, hintFiles, applied: keys.space });
  const { counters } = compactor;
  const written = () => log.counters.bytes + counters.bytesFreed - counters.bytesWritten;
  const growth = new GrowthRate(clock, written());
  log.onSealed(() => {
    sizes.growth = growth.measure(written());
    maps?.releaseSparse(catalog.files);
  });
  if (maps !== undefined) log.onFlushed(() => maps.releaseInTime(quickNow(clock)));
  // A range scan would sort the keys of each segment whose hint file is not loaded yet.
  await hintFiles.idle();
  return { floor, entryFiles, sealed };
}

/** Flushes all writes and unlocks the directory. */
export function closeParts({ standalone, log, keys, ...parts }: StoreParts): Promise<void> {
  const { ordered, compactor, manifestWriter, hintFiles, background } = parts;
  const { fileRemover, files, scrubber } = parts;
  standalone?.writer.append();
  return closeAll(
    () => keys.loader.close(),
    () => scrubber.close(),
    () => standalone?.backups.close(),
    () => ordered.close(),
    () => compactor.close(),
    () => standalone && compactor.doShare(),
    () => manifestWriter.idle(),
    () => hintFiles.close(),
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

/** Estimates the size of the live records as they are in the log, and in a snapshot's chunks. */
export function uncompressedLiveBytes({ keys, catalog }: StoreParts): number {
  let bytes = keys.live.total;
  for (const { id, header } of catalog.files) {
    if (header.compressed === undefined) continue;
    const expansion = header.compressed.plainBytes / Math.max(1, recordBytesOf(header));
    bytes += keys.live.liveOf(keys.slots.slotOf(id)) * (expansion - 1);
  }
  return Math.round(bytes);
}

/** Collects the values for `LogStore.stats`. */
export function statsOf(parts: StoreParts): LogStoreStats {
  const { log, keys, hintFiles, compactor, ordered, catalog, scrubber, damages } = parts;
  const sorted = catalog.files.filter(({ kind }) => kind === 'sorted');
  const { segments, bytes, flushes, frames } = log.counters;
  const compression = { bytes: 0, uncompressedBytes: 0 };
  for (const { header } of sorted) {
    if (header.compressed === undefined) continue;
    compression.bytes += header.segmentBytes;
    compression.uncompressedBytes += header.compressed.plainBytes;
  }
  return {
    segments,
    bytes,
    flushes,
    frames,
    keys: keys.space.size,
    indexBytes: keys.space.indexBytes,
    sortedKeyBytes: ordered.bytes,
    keyFiles: { ...hintFiles.counters },
    compaction: { ...compactor.counters },
    isCompacting: compactor.isRunning,
    sortedRuns: new Set(sorted.map(({ run }) => run)).size,
    liveBytes: keys.live.total,
    uncompressedLiveBytes: uncompressedLiveBytes(parts),
    compression,
    snapshots: ordered.stats,
    scrub: scrubber.counters,
    damage: damages.all,
    lastIndex: log.lastIndex,
    appliedIndex: keys.space.appliedIndex,
    poisoned: log.failure !== undefined && !log.isReadOnly,
  };
}
