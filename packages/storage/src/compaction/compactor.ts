import { type Clock, DleError, isDleError, untilAborted } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import { type DiskReserve, FILE_OVERHEAD_BYTES } from '../files/disk-reserve.js';
import type { FileRemover } from '../files/file-remover.js';
import { LongReads } from '../files/long-reads.js';
import type { Log } from '../log/log.js';
import { JOB_CACHE_BYTES } from '../shared/limits.js';
import type { CompactionCounters } from '../shared/types.js';
import type { Background, RunningCompaction } from './background.js';
import {
  type ChoiceLimits,
  chooseInputs,
  isOverdue,
  sum,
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

/**
 * The longest delay in milliseconds between a change of the store and the check whether to compact.
 * It grows with the number of files, because the check then takes longer.
 */
const CHECK_MS = 250;
const CHECK_MS_PER_FILE = 0.1;
/**
 * Default limits for the reads and writes of a job that is not needed for space. At its limit, an
 * automatic job takes about a quarter of a core, and so hardly slows down a busy program.
 */
const BYTES_PER_SECOND = { automatic: 32 * 1024 * 1024, requested: 128 * 1024 * 1024 };
/**
 * The live data that a process rewrites at most for each segment that it has filled: while its
 * writes wait, and when it closes the store. In segments.
 */
const SHARE = { ofWrites: 2, ofClose: 8 };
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

/** The progress of `compact`. */
export interface CompactionProgress {
  /** Bytes of records examined so far, and an estimate of the total. */
  readonly doneBytes: number;
  readonly totalBytes: number;
}

/** Options of `compact`. */
export interface CompactOptions {
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: CompactionProgress) => void;
}

export interface CompactorComponents extends FileStatisticsComponents {
  readonly clock: Clock;
  readonly log: Log;
  readonly reserve: DiskReserve;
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
  readonly compresses: () => boolean;
  /** The rate limit of jobs, if the user has set one. */
  readonly bytesPerSecond: number | undefined;
}

/** The running job of `compact`. */
interface RequestedJob {
  atEnd?: () => Promise<void>;
}

interface JobOptions extends CompactOptions {
  readonly compresses: boolean;
  /** 0 for no limit. */
  readonly bytesPerSecond: number;
  /** Whether writes or `close` wait for the end of the job. */
  readonly isShare?: boolean;
}

/**
 * Sorts the log, frees the space of overwritten and deleted records, and keeps the number of sorted
 * runs low, one job at a time:
 *
 * 1. Choose sealed files: see `chooseInputs`.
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
  #job: Promise<unknown> | undefined;
  #running: RunningCompaction | undefined;
  /** Stops the latest job that the store has started by itself. */
  #automatic: AbortController | undefined;
  /** Whether that job is not needed for space, and so gives way to one that is. */
  #givesWay = false;
  #sealedSegments = 0;
  #requested: RequestedJob | undefined;
  #cancelTimer: (() => void) | undefined;
  /** Time of the next check. */
  #due = Number.POSITIVE_INFINITY;
  #notBefore = 0;
  #closed = false;

  constructor(components: CompactorComponents, options: CompactorOptions) {
    this.#components = components;
    this.#options = options;
    this.#statistics = new FileStatistics(components);
    this.counters = components.manifestWriter.counters;
    this.longReads = new LongReads(components.catalog);
    this.diskSpace = new FullDisk(components, options.segmentBytes, {
      schedule: (withinMs) => this.#watch(withinMs),
      endReads: async () => {
        if (!this.longReads.giveWay()) return false;
        await components.fileRemover.idle();
        return true;
      },
      canFreeSpace: () => options.automatic && this.#chooseUrgent().length > 0,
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
    components.log.onSealed(() => this.#sealedSegments++);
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
      if (this.#givesWay) this.#automatic?.abort();
      this.#checkNow(true);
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
    this.#automatic?.abort();
    this.#running?.stop();
    const { background } = this.#components;
    const closing = this.diskSpace.close();
    if (this.#job !== undefined) await background.hold(this.#job.catch(() => undefined));
    await closing;
  }

  /**
   * Call it after `close`. Deletes the files without live records, and rewrites a share of the
   * others if they are overdue. A store that only short processes use would otherwise never be
   * compacted. A failure leaves the files to the next start.
   */
  async doShare(): Promise<void> {
    const { log, keyFiles, background } = this.#components;
    const { automatic, segmentBytes } = this.#options;
    if (!automatic || log.failure !== undefined) return;
    try {
      // Only sealed segments with a key file can be rewritten.
      await log.whenFlushed(log.rolledAt);
      await keyFiles.idle();
      const compresses = this.#options.compresses();
      const options = { compresses, bytesPerSecond: 0, isShare: true };
      let files = this.#statistics.collect(compresses);
      const isDue = !this.diskSpace.isFull && isOverdue(files, this.#limits(0, false));
      let left = isDue ? this.#sealedSegments * SHARE.ofClose * segmentBytes() : 0;
      for (; ; files = this.#statistics.collect(compresses)) {
        const spent = files.filter(({ isSpent }) => isSpent);
        const chosen = left > 0 ? this.#chooseShare(files, left) : spent;
        if (chosen.length === 0) return;
        left -= Math.max(sum(chosen, 'keepAtMost'), segmentBytes());
        await background.hold(this.#run(chosen, options));
      }
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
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

  /** Starts the job that is due. With `isShare`, that is a short one, and only for space. */
  #checkNow(isShare: boolean = false): void {
    const { clock, log, reserve } = this.#components;
    if (this.#givesWay && this.diskSpace.isFull) this.#automatic?.abort();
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
    const compresses = this.#options.compresses();
    const files = this.#statistics.collect(compresses);
    const limits = this.#limits(reserve.freeBytes, false);
    const needsSpace = takesTooMuchSpace(files, limits);
    const share = SHARE.ofWrites * limits.segmentBytes;
    const chosen = isShare ? this.#chooseShare(files, share) : chooseInputs(files, limits);
    if (chosen.length === 0) {
      // There may be enough space in the reserve for a small job.
      if (needsSpace && this.#chooseUrgent().length > 0) this.diskSpace.startFreeing();
      return;
    }
    if (isShare && !needsSpace) return;
    this.#automatic = new AbortController();
    this.#givesWay = !needsSpace;
    const { signal } = this.#automatic;
    const options = { signal, compresses, bytesPerSecond: this.#speed(needsSpace), isShare };
    void this.#begin(() => this.#run(chosen, options)).then(
      // More files may need compaction by now.
      () => this.#watch(0),
      (thrown: unknown) => {
        if (isDleError(thrown, 'DLE_DISK_FULL')) this.diskSpace.startFreeing();
        else this.#notBefore = clock.now() + RETRY_MS;
        this.touch();
      },
    );
  }

  #speed(needsSpace: boolean): number {
    const usual = BYTES_PER_SECOND[this.#requested ? 'requested' : 'automatic'];
    return this.#options.bytesPerSecond ?? (needsSpace ? 0 : usual);
  }

  /** Chooses a job that writes at most `bytes`, or a single file. */
  #chooseShare(files: readonly SealedFileStats[], bytes: number): SealedFileStats[] {
    const limits = this.#limits(this.#components.reserve.freeBytes, false);
    return chooseInputs(files, { ...limits, maxKeptBytes: Math.min(limits.maxKeptBytes, bytes) });
  }

  #limits(freeBytes: number, isUrgent: boolean): ChoiceLimits {
    const segmentBytes = this.#options.segmentBytes();
    const forRecords = (freeBytes * segmentBytes) / (segmentBytes + FILE_OVERHEAD_BYTES);
    return {
      segmentBytes,
      maxKeptBytes: forRecords * KEPT_PART_OF_MANY,
      maxKeptOfOne: forRecords * KEPT_PART_OF_ONE,
      maxLogBytes: JOB_CACHE_BYTES,
      isUrgent,
    };
  }

  /** Chooses the files that free the most space on a full disk. */
  #chooseUrgent(): SealedFileStats[] {
    const limits = this.#limits(this.#components.reserve.spaceForCompaction, true);
    return chooseInputs(this.#statistics.collect(true), limits);
  }

  /** Runs a job in the space of the reserve. Returns whether it has freed any space. */
  async #freeSpace(): Promise<boolean> {
    const chosen = this.#chooseUrgent();
    // Without compression, the records of a compressed file could take more space than before.
    const compresses = this.#options.compresses() || chosen.some(isCompressed);
    const freed = (): number => this.counters.bytesFreed - this.counters.bytesWritten;
    const before = freed();
    await this.#run(chosen, { compresses, bytesPerSecond: this.#speed(true) }).catch(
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
        const compresses = this.#options.compresses();
        const files = this.#statistics.collect(compresses);
        const bytesPerSecond = this.#speed(takesTooMuchSpace(files, this.#limits(0, false)));
        const job = { ...options, compresses, bytesPerSecond };
        isDone = isTidy(files, compresses) || (await this.#run(files, job));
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
  async #run(inputs: readonly SealedFileStats[], options: JobOptions): Promise<boolean> {
    const { manifestWriter, relocation, background } = this.#components;
    if (this.#closed && !options.isShare) throw closedError();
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
      const order = this.#orderFor(rewritten, inputs, options);
      const total = rewritten.reduce((sum, { recordBytes }) => sum + recordBytes, 0);
      const failures: unknown[] = [];
      let running: RunningCompaction | undefined;
      let examined = 0;
      const host = relocation.host(order.run, (doneBytes) => {
        // A short process would end as soon as its writes go on, and the job with it.
        if (!options.isShare) this.#components.onExamined(doneBytes - examined);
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
        return this.#outcomeOf(running, options);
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
      if (options.isShare) this.#components.onExamined(sum(inputs, 'bytes'));
    }
  }

  /** Waits for the running job. `signal` stops it. */
  async #outcomeOf(
    running: RunningCompaction,
    { signal, isShare }: JobOptions,
  ): Promise<CompactionOutcome> {
    const stop = (): void => running.stop();
    if (signal?.aborted === true || (this.#closed && !isShare)) stop();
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
    { compresses, bytesPerSecond }: JobOptions,
  ): CompactionOrder {
    const { catalog, relocation, manifestWriter } = this.#components;
    const leaving = new Set(inputs.map(({ id }) => id));
    // The other files matter only for deletes. It takes milliseconds to send tens of thousands of
    // them to the background thread.
    const hasDeletes = rewritten.some(({ file }) => file.header.tombstones > 0);
    const others = catalog.files
      .filter(({ id }) => hasDeletes && !leaving.has(id) && !this.#statistics.isDamaged(id))
      .map(({ id, run, header }) => ({ id, run, firstIndex: header.firstIndex }));
    const run = manifestWriter.nextRun;
    return {
      directory: this.#options.directory,
      storeId: this.#components.log.storeId,
      inputs: rewritten.map(inputOf).sort((a, b) => a.id - b.id),
      others,
      keepTombstones: this.#statistics.hasUnknownKeys(),
      run,
      segmentBytes: this.#options.segmentBytes(),
      compresses,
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

/** Whether the files are a single sorted run without dead records, in the wanted format. */
function isTidy(files: readonly SealedFileStats[], compresses: boolean): boolean {
  return files.every((one) => {
    const { kind, run, keep, recordBytes } = one;
    const isWanted = isCompressed(one) === compresses;
    return kind === 'sorted' && run === files[0]!.run && keep === recordBytes && isWanted;
  });
}

function isCompressed({ file }: SealedFileStats): boolean {
  return file.header.compressed !== undefined;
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
