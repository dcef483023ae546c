import { type Clock, DleError, isDleError, untilAborted } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import { FILE_OVERHEAD_BYTES } from '../files/disk-reserve.js';
import type { FileRemover } from '../files/file-remover.js';
import { LongReads } from '../files/long-reads.js';
import { JOB_CACHE_BYTES } from '../shared/limits.js';
import type { CompactionCounters } from '../shared/types.js';
import type { Background, RunningCompaction } from './background.js';
import {
  type ChoiceLimits,
  chooseForReads,
  chooseInputs,
  ScanCounter,
  takesTooMuchSpace,
} from './choose-inputs.js';
import { isInputDamage } from './compaction-job.js';
import type { CompactionInput, CompactionOrder, CompactionOutcome } from './compaction-order.js';
import {
  FileStatistics,
  type FileStatisticsComponents,
  type SealedFileStats,
} from './file-statistics.js';
import { FullDisk, RETRY_FULL_MS } from './full-disk.js';
import { JobSpeed } from './job-speed.js';

/**
 * The longest delay in milliseconds between a change of the store and the check whether to compact.
 * It grows with the number of files, because the check then takes longer.
 */
const CHECK_MS = 250;
const CHECK_MS_PER_FILE = 0.1;
/** Number of ordered reads after which to check whether files should be merged for them. */
const SCANS_PER_CHECK = 64;
/** Delay after a failed job. */
const RETRY_MS = 5_000;
/**
 * The share of the free space that the live records of a job may take, with several input files and
 * with a single one. A single file may take more, because every file must fit into the reserve;
 * otherwise its space could never be freed. The rest is for key files. The margin matters, because
 * a job that runs out of space leaves less free space than before.
 */
const KEPT_PART_OF_MANY = 0.6;
const KEPT_PART_OF_ONE = 0.7;

export interface CompactionProgress {
  /** Bytes of records examined so far, and an estimate of the total. */
  readonly doneBytes: number;
  readonly totalBytes: number;
}

export interface CompactOptions {
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: CompactionProgress) => void;
}

export interface CompactorComponents extends FileStatisticsComponents {
  readonly clock: Clock;
  readonly background: Background;
  readonly fileRemover: FileRemover;
  /** See `IndexFile.remove`. Each job outdates that file, and may need its space. */
  readonly removeIndexFile: () => boolean;
  /** Called with the size of the records that a job has examined since the last call. */
  readonly onExamined: (bytes: number) => void;
  /** Called with errors that a job met in its input files. */
  readonly onDamage: (thrown: unknown) => void;
}

export interface CompactorOptions {
  readonly directory: string;
  /** Returns the current size of new segments. */
  readonly segmentBytes: () => number;
  readonly automatic: boolean;
  /** The rate limit of jobs. If it is undefined, `JobSpeed` chooses one. */
  readonly bytesPerSecond: number | undefined;
}

/** The running job of `compact`. */
interface RequestedJob {
  atEnd?: () => Promise<void>;
}

/**
 * Frees the space of overwritten and deleted records, one job at a time:
 *
 * 1. Choose sealed files with few live records.
 * 2. Copy their live records into new sorted segments, in the background thread.
 * 3. Write a manifest with the new files, and delete the old ones.
 */
export class Compactor {
  readonly counters: CompactionCounters;
  readonly diskSpace: FullDisk;
  readonly longReads: LongReads;
  readonly #components: CompactorComponents;
  readonly #options: CompactorOptions;
  readonly #statistics: FileStatistics;
  readonly #speed: JobSpeed;
  #job: Promise<unknown> | undefined;
  #running: RunningCompaction | undefined;
  /** Stops the latest job that the store has started by itself. */
  #automatic: AbortController | undefined;
  #requested: RequestedJob | undefined;
  #cancelTimer: (() => void) | undefined;
  /** Time of the next check. */
  #due = Number.POSITIVE_INFINITY;
  #notBefore = 0;
  #scans = new ScanCounter();
  #closed = false;

  constructor(components: CompactorComponents, options: CompactorOptions) {
    this.#components = components;
    this.#options = options;
    this.#statistics = new FileStatistics(components);
    this.counters = components.manifestWriter.counters;
    const { clock, log } = components;
    const { counters } = this;
    const statistics = this.#statistics;
    this.#speed = new JobSpeed({ clock, log, statistics, counters }, options.bytesPerSecond);
    this.longReads = new LongReads(components.catalog);
    this.diskSpace = new FullDisk(components, options.segmentBytes, {
      schedule: (withinMs) => this.#watch(withinMs),
      endReads: async () => {
        if (!this.longReads.giveWay()) return false;
        await components.fileRemover.idle();
        return true;
      },
      canFreeSpace: () =>
        options.automatic && this.#chooseUrgent(this.#statistics.collect()).length > 0,
      canRewrite: (keptBytes, takenBytes) =>
        options.automatic &&
        keptBytes <=
          this.#limits(components.reserve.spaceForCompaction - takenBytes, true).maxKeptBytes,
      freeSpace: () => this.#freeSpace(),
    });
    components.keyFiles.onBuilt.add(() => {
      this.diskSpace.createReserve();
      // The segment that has just got its key file can now be compacted.
      this.touch(0);
    });
    components.keyFiles.onRebuilt.add((id) => {
      this.#statistics.trust(id);
      this.touch();
    });
    components.log.onFlushed(() => this.touch());
    this.touch();
  }

  /** Whether a job is running. */
  get isRunning(): boolean {
    return this.#job !== undefined;
  }

  /** Schedules a check after a change of the store. */
  touch(withinMs: number = CHECK_MS): void {
    const { files } = this.#components.catalog;
    const delayMs = withinMs + files.length * CHECK_MS_PER_FILE;
    if (this.#options.automatic || this.diskSpace.isFull) this.#watch(delayMs);
  }

  /** Counts an ordered read that has accessed all files. A cheap one has a `cost` below 1. */
  countScan(cost: number): void {
    if (this.#scans.count(cost) % SCANS_PER_CHECK === 0) this.touch();
  }

  /** Schedules a check in `delayMs` milliseconds, unless one is due earlier. */
  #watch(delayMs: number): void {
    const { clock } = this.#components;
    const due = quickNow(clock) + delayMs;
    if (this.#closed || due >= this.#due) return;
    this.#cancelTimer?.();
    this.#due = due;
    this.#cancelTimer = clock.setTimer(() => {
      this.#due = Number.POSITIVE_INFINITY;
      this.#checkNow();
    }, delayMs);
  }

  /**
   * Rewrites all sealed files into one sorted run that holds only live records. Resolves when the
   * space is free, except for files that readers hold. Rejects with `DLE_DISK_FULL`, `DLE_CORRUPT`,
   * `DLE_IO`, `DLE_STORAGE_POISONED`, `DLE_CLOSED`, or the reason of `signal`. The finished part of
   * the work stays.
   */
  async compact(options: CompactOptions = {}): Promise<void> {
    const { background, keyFiles, log } = this.#components;
    const { signal } = options;
    signal?.throwIfAborted();
    this.#components.removeIndexFile();
    // Only sealed segments with a key file can be rewritten.
    const { retention } = this.#components;
    const until = <T>(work: Promise<T>): Promise<T> => untilAborted(signal, work);
    if (this.#lastMayHoldRecords() && retention.coversAll()) await until(log.rollOver());
    else await until(log.whenFlushed(log.accepted));
    keyFiles.build();
    await until(keyFiles.idle());
    // An error of another job is reported to its own caller.
    while (this.#job !== undefined) {
      // Stop an automatic job, because this call would rewrite its outputs at once.
      this.#automatic?.abort();
      await until(background.hold(this.#job.catch(() => undefined)));
    }
    signal?.throwIfAborted();
    await background.hold(this.#begin(() => this.#compactAll(options)));
    signal?.throwIfAborted();
    await this.#components.fileRemover.idle();
  }

  /** See `BacklogComponents.advance`. It starts a job that is due without the usual delay. */
  async advance(): Promise<boolean> {
    const { background, fileRemover, keyFiles, log } = this.#components;
    try {
      // The log calls in the middle of a write, when it must not be asked for a flush.
      await background.pause();
      await log.whenFlushed(log.rolledAt);
      await keyFiles.idle();
      this.#checkNow();
      if (this.#job === undefined) return false;
      await background.hold(this.#job);
      await fileRemover.idle();
      return true;
    } catch {
      // The log and the job report their own errors.
      return false;
    }
  }

  /**
   * Calls `work` while no file is rewritten. Stops an automatic job, whose finished outputs stay.
   *
   * The job of `compact` would have to start over each time, and might never end. So during that
   * job, this only calls `meanwhile`, while the job moves no key in the key index. The job calls
   * the latest `work` at its end.
   */
  async whileIdle(work: () => Promise<void>, meanwhile: () => Promise<void>): Promise<void> {
    while (this.#job !== undefined) {
      if (this.#requested !== undefined) {
        this.#requested.atEnd = work;
        return this.#components.relocation.betweenMoves(meanwhile);
      }
      // The job may not have begun to copy yet.
      this.#automatic?.abort();
      this.#running?.stop();
      await this.#job.catch(() => undefined);
    }
    await this.#begin(work);
  }

  /** Stops the running job. Its finished outputs stay. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelTimer?.();
    this.#running?.stop();
    const { background } = this.#components;
    const closing = this.diskSpace.close();
    if (this.#job !== undefined) await background.hold(this.#job.catch(() => undefined));
    await closing;
  }

  /**
   * Deletes the files without live records. Call it after `close`: a script that clears the store
   * and ends would otherwise never free any space. A failure leaves the files to the next start.
   */
  async removeSpent(): Promise<void> {
    const { log, keyFiles, manifestWriter } = this.#components;
    if (!this.#options.automatic || log.failure !== undefined) return;
    try {
      // Only sealed segments with a key file can be deleted.
      await log.whenFlushed(log.rolledAt);
      await keyFiles.idle();
      const spent = this.#statistics.collect().filter(({ isSpent }) => isSpent);
      if (spent.length === 0) return;
      this.#components.removeIndexFile();
      await manifestWriter.prepare();
      await this.#remove(spent);
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
      this.counters.failed++;
    }
  }

  #remove(spent: readonly SealedFileStats[]): Promise<void> {
    const files = spent.map(({ file }) => file);
    return this.#components.manifestWriter.install(files, recordsIn(spent));
  }

  /** Runs a job. There is only one at a time. */
  #begin<Result>(work: () => Promise<Result>): Promise<Result> {
    const job = work().finally(() => {
      this.#job = undefined;
      this.#running = undefined;
      // The disk may have filled up during the job.
      this.touch();
    });
    this.#job = job;
    return job;
  }

  #checkNow(): void {
    const { clock, log } = this.#components;
    if (this.#job !== undefined || this.#closed || log.failure !== undefined) return;
    if (clock.now() < this.#notBefore) {
      this.touch();
      return;
    }
    if (this.diskSpace.isFull) {
      const scheduleNext = (hasFreed: boolean): void => {
        if (this.diskSpace.isFull || !hasFreed) this.#notBefore = clock.now() + RETRY_FULL_MS;
        this.touch(0);
      };
      void this.#begin(() => this.diskSpace.recover()).then(scheduleNext, () =>
        scheduleNext(false),
      );
      return;
    }
    // Try to create the reserve, because the floor may have risen since the last key file was
    // written.
    this.diskSpace.createReserve();
    const files = this.#statistics.collect();
    const { freeBytes } = this.#components.reserve;
    const limits = this.#limits(freeBytes, false);
    if (this.#choose(files, Number.MAX_SAFE_INTEGER, false).length === 0) {
      this.#mergeForReads(files, limits);
      return;
    }
    const chosen = this.#choose(files, freeBytes, false);
    if (chosen.length === 0) {
      // There may be enough space in the reserve for a small job. Use it only to free space, not to
      // reduce the number of runs.
      if (takesTooMuchSpace(files, limits) && this.#chooseUrgent(files).length > 0)
        this.diskSpace.startFreeing();
      return;
    }
    this.#start(chosen, files);
  }

  /** Merges files that are often read in order, if there are many of them. */
  #mergeForReads(files: readonly SealedFileStats[], limits: ChoiceLimits): void {
    const { pinnedBytes } = this.#components.catalog;
    const scansOf = ({ file }: SealedFileStats): number => this.#scans.countOf(file);
    const chosen = chooseForReads(files, scansOf, { ...limits, pinnedBytes });
    if (chosen.length > 0) this.#start(chosen, files);
  }

  /** Starts a job for the chosen ones among all `files`. */
  #start(chosen: readonly SealedFileStats[], files: readonly SealedFileStats[]): void {
    const speed = this.#speed.among(files);
    this.#automatic = new AbortController();
    const { signal } = this.#automatic;
    void this.#begin(() => this.#run(chosen, speed, { signal })).then(
      // More files may need compaction by now.
      () => this.#watch(0),
      (thrown: unknown) => {
        if (isDleError(thrown, 'DLE_DISK_FULL')) this.diskSpace.startFreeing();
        else this.#notBefore = this.#components.clock.now() + RETRY_MS;
        // Forget the counted reads, so that a failed merge is not repeated before new reads pay for
        // it.
        this.#scans = new ScanCounter();
        this.touch();
      },
    );
  }

  /** Chooses the files to rewrite with `freeBytes` bytes of free disk space. */
  #choose(
    files: readonly SealedFileStats[],
    freeBytes: number,
    isUrgent: boolean,
  ): SealedFileStats[] {
    return chooseInputs(files, this.#limits(freeBytes, isUrgent));
  }

  #limits(freeBytes: number, isUrgent: boolean): ChoiceLimits {
    const segmentBytes = this.#options.segmentBytes();
    const forRecords = (freeBytes * segmentBytes) / (segmentBytes + FILE_OVERHEAD_BYTES);
    return {
      segmentBytes,
      maxKeptBytes: forRecords * KEPT_PART_OF_MANY,
      maxKeptOfOne: forRecords * KEPT_PART_OF_ONE,
      spaceRatio: this.#statistics.spaceRatio(),
      maxLogBytes: JOB_CACHE_BYTES,
      isUrgent,
    };
  }

  /** Chooses the files that free the most space on a full disk. */
  #chooseUrgent(files: readonly SealedFileStats[]): SealedFileStats[] {
    return this.#choose(files, this.#components.reserve.spaceForCompaction, true);
  }

  /** Runs a job in the space of the reserve. Returns whether it has freed any space. */
  async #freeSpace(): Promise<boolean> {
    const files = this.#statistics.collect();
    const freed = (): number => this.counters.bytesFreed - this.counters.bytesWritten;
    const before = freed();
    await this.#run(this.#chooseUrgent(files), this.#speed.among(files)).catch(
      (thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
      },
    );
    await this.#components.fileRemover.idle();
    return freed() > before;
  }

  async #compactAll({ signal, onProgress }: CompactOptions): Promise<void> {
    let doneBytes = 0;
    const options = {
      ...(signal && { signal }),
      onProgress: (progress: CompactionProgress): void => {
        // The job may start over. The reported progress must not go back.
        if (progress.doneBytes < doneBytes) return;
        doneBytes = progress.doneBytes;
        onProgress?.(progress);
      },
    };
    const requested: RequestedJob = {};
    this.#requested = requested;
    try {
      // Repeat until a job completes. The loss of the background thread stops one before its end.
      for (let isDone = false; !isDone; ) {
        if (this.#closed) throw closedError();
        const files = this.#statistics.collect();
        isDone = isTidy(files) || (await this.#run(files, this.#speed.among(files), options));
        signal?.throwIfAborted();
      }
    } finally {
      this.#requested = undefined;
      if (requested.atEnd !== undefined) {
        await this.#components.relocation.betweenMoves(requested.atEnd);
      }
    }
  }

  /** Runs one job. Returns whether it is complete. */
  async #run(
    inputs: readonly SealedFileStats[],
    bytesPerSecond: number,
    options: CompactOptions = {},
  ): Promise<boolean> {
    const { manifestWriter, relocation, background } = this.#components;
    if (this.#closed) throw closedError();
    this.#components.removeIndexFile();
    try {
      // Files without live records are removed without reading them.
      const spent = inputs.filter(({ isSpent }) => isSpent);
      const rewritten = inputs.filter(({ isSpent }) => !isSpent);
      await manifestWriter.prepare();
      if (rewritten.length === 0) {
        await this.#remove(spent);
        return true;
      }
      const order = this.#orderFor(rewritten, inputs, bytesPerSecond);
      const total = rewritten.reduce((sum, { recordBytes }) => sum + recordBytes, 0);
      const failures: unknown[] = [];
      let running: RunningCompaction | undefined;
      let examined = 0;
      const host = relocation.host(order.run, (doneBytes) => {
        this.#components.onExamined(doneBytes - examined);
        examined = doneBytes;
        try {
          options.onProgress?.({ doneBytes, totalBytes: Math.max(total, doneBytes) });
        } catch (thrown) {
          // Report an error of the callback to the caller, and stop the job.
          failures.push(thrown);
          running?.stop();
        }
      });
      const outcome = await this.#components.catalog.whileCopying(rewritten, () => {
        running = background.compact(order, host);
        this.#running = running;
        return this.#outcomeOf(running, options.signal);
      });
      this.counters.bytesRead += outcome.bytesRead;
      this.counters.bytesWritten += outcome.bytesWritten;
      const gone = outcome.complete ? inputs : spent;
      const dropped = outcome.dropped + recordsIn(spent);
      const files = gone.map(({ file }) => file);
      await manifestWriter.install(files, dropped);
      if (outcome.complete) this.counters.jobs++;
      if (failures.length > 0) throw failures[0];
      return outcome.complete;
    } catch (thrown) {
      this.counters.failed++;
      if (isInputDamage(thrown)) {
        this.#statistics.noteDamage(String(DleError.from(thrown).details?.file ?? ''));
        this.#components.onDamage(thrown);
      }
      throw thrown;
    } finally {
      relocation.releaseUnused();
    }
  }

  /** Waits for the running job. `signal` stops it. */
  async #outcomeOf(
    running: RunningCompaction,
    signal: AbortSignal | undefined,
  ): Promise<CompactionOutcome> {
    const stop = (): void => running.stop();
    if (signal?.aborted === true || this.#closed) stop();
    signal?.addEventListener('abort', stop);
    try {
      return await running.done;
    } finally {
      signal?.removeEventListener('abort', stop);
      await this.#components.relocation.idle();
    }
  }

  #orderFor(
    rewritten: readonly SealedFileStats[],
    inputs: readonly SealedFileStats[],
    bytesPerSecond: number,
  ): CompactionOrder {
    const { catalog, relocation, manifestWriter } = this.#components;
    const leaving = new Set(inputs.map(({ id }) => id));
    // The other files matter only for deletes. It takes milliseconds to send tens of thousands of
    // them to the background thread.
    const hasDeletes = rewritten.some(({ file }) => file.header.tombstones > 0);
    const others = catalog.files
      .filter(({ id }) => hasDeletes && !leaving.has(id) && !this.#statistics.isDamaged(id))
      .map(({ id, header }) => ({ id, firstIndex: header.firstIndex }));
    const run = manifestWriter.nextRun;
    return {
      directory: this.#options.directory,
      storeId: this.#components.log.storeId,
      inputs: rewritten.map(inputOf).sort((a, b) => a.id - b.id),
      others,
      keepTombstones: this.#statistics.hasUnknownKeys(),
      run,
      segmentBytes: this.#options.segmentBytes(),
      seed: relocation.seed,
      bytesPerSecond,
    };
  }

  /** Whether the last segment may hold records that no sealed segment holds. */
  #lastMayHoldRecords(): boolean {
    const { log, keys } = this.#components;
    const { lastSegment, activeSegment } = log;
    // A last segment that was found at the start and is not being written may be sealed already.
    return lastSegment > 0 && (activeSegment === undefined || keys.end.segment === lastSegment);
  }
}

/** Whether the files are a single sorted run without dead records. */
function isTidy(files: readonly SealedFileStats[]): boolean {
  return files.every(
    ({ kind, run, keep, recordBytes }) =>
      kind === 'sorted' && run === files[0]!.run && keep === recordBytes,
  );
}

function recordsIn(files: readonly SealedFileStats[]): number {
  return files.reduce((sum, { file }) => sum + file.header.keys, 0);
}

function inputOf({ id, kind, run, slot, file }: SealedFileStats): CompactionInput {
  return { id, kind, run, slot, firstIndex: file.header.firstIndex };
}

function closedError(): DleError {
  return new DleError('DLE_CLOSED', 'the store is closed');
}
