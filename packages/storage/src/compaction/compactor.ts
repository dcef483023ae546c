import { type Clock, DleError, isDleError } from '@dle/common';
import { quickNow, untilAborted } from '@dle/common/internal';
import { LongReads } from '../files/long-reads.js';
import type { CompactionCounters } from '../shared/types.js';
import { sum } from './choose-inputs.js';
import { FileStatistics, type SealedFileStats } from './file-statistics.js';
import { FullDisk, RETRY_FULL_MS } from './full-disk.js';
import { JobRunner, type JobRunnerComponents } from './job-runner.js';
import {
  hasManyDeletes,
  limitsOf,
  type Plan,
  planJob,
  type Reason,
  type Situation,
} from './plan-job.js';

/**
 * The longest delay in milliseconds between a change of the store and the check whether to compact.
 * It grows with the number of files, because the check then takes longer.
 */
const CHECK_MS = 250;
const CHECK_MS_PER_FILE = 0.1;
/** Delay after a failed job. */
const RETRY_MS = 5_000;

/** The progress of `compact`. */
export interface CompactionProgress {
  /** Bytes of records examined so far, and an estimate of the total. */
  readonly doneBytes: number;
  readonly totalBytes: number;
}

/** Options of `compact`. */
export interface CompactOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: CompactionProgress) => void) | undefined;
}

export interface CompactorComponents extends JobRunnerComponents {
  readonly clock: Clock;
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

/**
 * Sorts the log, frees the space of overwritten and deleted records, and keeps the number of sorted
 * runs low. For each reason to compact, it asks `planJob` for a job, and runs one at a time.
 */
export class Compactor {
  readonly counters: CompactionCounters;
  readonly diskSpace: FullDisk;
  readonly longReads: LongReads;
  readonly #components: CompactorComponents;
  readonly #options: CompactorOptions;
  readonly #statistics: FileStatistics;
  readonly #runner: JobRunner;
  /** See `#deadBytes`. */
  readonly #deadAtStart: number;
  #job: Promise<unknown> | undefined;
  /** The running job, if a timer or waiting writes have started it. */
  #automatic: Plan | undefined;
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
      canFreeSpace: () => this.#mayFreeSpace() && this.#planUrgent().inputs.length > 0,
      canRewrite: (keptBytes, takenBytes) => {
        const situation = this.#situation(components.reserve.spaceForCompaction - takenBytes);
        return this.#mayFreeSpace() && keptBytes <= limitsOf(situation).maxKeptOfOne;
      },
      freeSpace: () => this.#freeSpace(),
    });
    const { diskSpace } = this;
    this.#runner = new JobRunner(components, {
      ...options,
      statistics: this.#statistics,
      diskSpace,
    });
    this.#deadAtStart = this.#deadBytes();
    components.hintFiles.onBuilt.add(() => {
      this.diskSpace.createReserve();
      // The segment that has just got its hint file can now be compacted.
      this.touch(0);
    });
    components.hintFiles.onRebuilt.add((id) => {
      this.#statistics.trust(id);
      this.touch();
    });
    components.log.onSealed(() => this.#sealedSegments++);
    components.log.onFlushed(() => {
      if (this.#due === Number.POSITIVE_INFINITY) this.touch();
    });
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
      this.#checkNow('timer');
    }, delayMs);
  }

  /**
   * Rewrites all sealed files into one sorted run that holds only live records. Resolves when the
   * space is free, except for files that readers hold. Rejects with `DLE_DISK_FULL`, `DLE_CORRUPT`,
   * `DLE_IO`, `DLE_STORAGE_POISONED`, `DLE_CLOSED`, or the reason of `signal`.
   */
  async compact(options: CompactOptions = {}): Promise<void> {
    const { background, hintFiles, log } = this.#components;
    const { signal } = options;
    signal?.throwIfAborted();
    this.#components.removeIndexFile();
    // Only sealed segments with a hint file can be rewritten.
    const { retention } = this.#components;
    const until = <T>(work: Promise<T>): Promise<T> => untilAborted(signal, work);
    if (this.#lastMayHoldRecords() && retention.coversAll()) await until(log.rollOver());
    else await until(log.whenFlushed(log.accepted));
    hintFiles.build();
    await until(hintFiles.idle());
    // An error of another job is reported to its own caller.
    while (this.#job !== undefined) {
      // Stop an automatic job, because this call would rewrite its outputs at once.
      if (this.#automatic !== undefined) this.#runner.stop();
      await until(background.hold(this.#job.catch(() => undefined)));
    }
    signal?.throwIfAborted();
    await background.hold(this.#begin(() => this.#compactAll(options)));
    signal?.throwIfAborted();
    await this.#components.fileRemover.idle();
  }

  /**
   * See `CompactionBacklogComponents.advance`. It starts a job that is due without the usual delay.
   */
  async advance(): Promise<boolean> {
    const { background, fileRemover, hintFiles, log } = this.#components;
    try {
      // The log calls in the middle of a write, when it must not be asked for a flush.
      await background.pause();
      await log.whenFlushed(log.rolledAt);
      await hintFiles.idle();
      this.#giveWay();
      this.#checkNow('writes');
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
   * Calls `work` while no file is rewritten. Stops an automatic job.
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
      this.#runner.stop();
      await this.#job.catch(() => undefined);
    }
    await this.#begin(work);
  }

  /** Stops the running job. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#cancelTimer?.();
    this.#runner.stop();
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
    const { log, hintFiles, background, relocation } = this.#components;
    const { automatic, segmentBytes } = this.#options;
    if (!automatic || log.failure !== undefined) return;
    try {
      await log.whenFlushed(log.rolledAt);
      const garbageBytes = Math.max(0, this.#deadBytes() - this.#deadAtStart);
      const { live } = relocation;
      const deleteBytes =
        garbageBytes > 0 ? live.tombstonesOf(relocation.slotOf(log.lastSegment)) : 0;
      const hasSealedDeletes =
        !this.diskSpace.isFull && hasManyDeletes(deleteBytes, live.total, segmentBytes());
      // Only sealed segments with a hint file can be rewritten.
      if (hasSealedDeletes) await log.rollOver();
      await hintFiles.idle();
      const debt = { sealedSegments: this.#sealedSegments, garbageBytes, hasSealedDeletes };
      for (let paidBytes = 0; ;) {
        const plan = this.#plan({ is: 'close', ...debt, paidBytes });
        if (plan.inputs.length === 0) return;
        const isFree = plan.inputs.every(({ isSpent }) => isSpent);
        if (!isFree) paidBytes += Math.max(sum(plan.inputs, 'keepAtMost'), segmentBytes());
        await background.hold(this.#runner.run(plan));
      }
    } catch (thrown) {
      if (!isDleError(thrown)) throw thrown;
    }
  }

  /** Grows with each byte that is written and not live, or was live and is not any more. */
  #deadBytes(): number {
    const { keys, relocation } = this.#components;
    return keys.appliedBytes - relocation.live.total;
  }

  /** Runs a job. There is only one at a time. */
  #begin<Result>(work: () => Promise<Result>): Promise<Result> {
    const job = work().finally(() => {
      this.#job = undefined;
      this.#automatic = undefined;
      // The disk may have filled up during the job.
      this.touch();
    });
    this.#job = job;
    return job;
  }

  /** Stops an automatic job that is not needed for space, in favor of one that is. */
  #giveWay(): void {
    if (this.#automatic?.needsSpace === false) this.#runner.stop();
  }

  /** Starts the job that is due. */
  #checkNow(reason: 'timer' | 'writes'): void {
    const { clock, log } = this.#components;
    if (this.diskSpace.isFull) this.#giveWay();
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
    // Try to create the reserve, because the floor may have risen since the last hint file was
    // written.
    this.diskSpace.createReserve();
    const plan = this.#plan({ is: reason });
    if (plan.inputs.length === 0) {
      // There may be enough space in the reserve for a small job.
      if (plan.needsSpace && this.#planUrgent().inputs.length > 0) this.diskSpace.startFreeing();
      return;
    }
    this.#automatic = plan;
    void this.#begin(() => this.#runner.run(plan)).then(
      // More files may need compaction by now.
      () => this.#watch(0),
      (thrown: unknown) => {
        if (isDleError(thrown, 'DLE_DISK_FULL')) this.diskSpace.startFreeing();
        else this.#notBefore = clock.now() + RETRY_MS;
        this.touch();
      },
    );
  }

  #plan(reason: Reason): Plan<SealedFileStats> {
    const { reserve } = this.#components;
    const isUrgent = reason.is === 'fullDisk';
    // On a full disk, the free space is that of the reserve, and only urgent jobs may take it.
    const usual = this.diskSpace.isFull ? 0 : reserve.freeBytes;
    const situation = this.#situation(isUrgent ? reserve.spaceForCompaction : usual);
    const files = this.#statistics.collect(isUrgent || situation.compresses);
    return planJob(reason, { ...situation, files });
  }

  #planUrgent(): Plan<SealedFileStats> {
    const refusesDeletes = this.#components.reserve.lacksSpaceForDeletes(0);
    return this.#plan({ is: 'fullDisk', refusesDeletes });
  }

  #situation(freeBytes: number): Omit<Situation, 'files'> {
    const { segmentBytes, compresses, bytesPerSecond } = this.#options;
    return {
      freeBytes,
      segmentBytes: segmentBytes(),
      maxMergedBytes: this.#runner.maxMergedBytes,
      compresses: compresses(),
      bytesPerSecond,
    };
  }

  #mayFreeSpace(): boolean {
    return this.#options.automatic || this.#requested !== undefined;
  }

  /** Runs a job in the space of the reserve. Returns whether it has freed any space. */
  async #freeSpace(): Promise<boolean> {
    const freed = (): number => this.counters.bytesFreed - this.counters.bytesWritten;
    const before = freed();
    for (let isDone = false; !isDone && !this.#closed;) {
      const { maxMergedBytes } = this.#runner;
      const plan = this.#planUrgent();
      isDone = true;
      if (plan.inputs.length === 0) break;
      await this.#runner.run(plan).catch((thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
        // A job with fewer files may fit.
        isDone = plan.inputs.length === 1 || this.#runner.maxMergedBytes >= maxMergedBytes;
      });
    }
    await this.#components.fileRemover.idle();
    return freed() > before;
  }

  async #compactAll(options: CompactOptions): Promise<void> {
    const requested: RequestedJob = {};
    const report = new ProgressReport(options, this.#runner.stop);
    this.#requested = requested;
    options.signal?.addEventListener('abort', this.#runner.stop);
    try {
      await this.#rewriteAll(report).catch(async (thrown: unknown) => {
        if (!isDleError(thrown, 'DLE_DISK_FULL') || !(await this.#freeAll(report))) throw thrown;
        await this.#rewriteAll(report);
      });
    } finally {
      options.signal?.removeEventListener('abort', this.#runner.stop);
      this.#requested = undefined;
      if (requested.atEnd !== undefined) {
        await this.#components.relocation.betweenMoves(requested.atEnd);
      }
    }
  }

  /** Repeats until a job completes. The loss of the background thread stops one before its end. */
  async #rewriteAll(report: ProgressReport): Promise<void> {
    for (let isDone = false; !isDone; report.throwIfStopped()) {
      if (this.#closed) throw new DleError('DLE_CLOSED', 'the store is closed');
      const plan = this.#plan({ is: 'request' });
      isDone = plan.inputs.length === 0 || (await this.#runner.run(plan, report.add));
    }
  }

  /** Frees the space of dead records file by file, as on a full disk. Returns whether it has. */
  async #freeAll(report: ProgressReport): Promise<boolean> {
    let hasFreed = false;
    while (!this.#closed && this.#planUrgent().inputs.length > 0) {
      report.throwIfStopped();
      const before = this.counters.bytesFreed;
      this.diskSpace.startFreeing();
      await this.diskSpace.recover();
      if (this.counters.bytesFreed === before) break;
      hasFreed = true;
    }
    report.throwIfStopped();
    return hasFreed;
  }

  /** Whether the last segment may hold records that no sealed segment holds. */
  #lastMayHoldRecords(): boolean {
    const { log, keys } = this.#components;
    const { lastSegment, activeSegment } = log;
    // A last segment that was found at the start and is not being written may be sealed already.
    return lastSegment > 0 && (activeSegment === undefined || keys.end.segment === lastSegment);
  }
}

/** Calls the `onProgress` of `compact`. An error there stops the job, as `signal` does. */
class ProgressReport {
  readonly #options: CompactOptions;
  readonly #stop: () => void;
  readonly #failures: unknown[] = [];
  #doneBytes = 0;

  constructor(options: CompactOptions, stop: () => void) {
    this.#options = options;
    this.#stop = stop;
  }

  readonly add = (doneBytes: number, totalBytes: number): void => {
    // The job may start over. The reported progress must not go back.
    if (doneBytes < this.#doneBytes) return;
    this.#doneBytes = doneBytes;
    try {
      this.#options.onProgress?.({ doneBytes, totalBytes });
    } catch (thrown) {
      this.#failures.push(thrown);
      this.#stop();
    }
  };

  throwIfStopped(): void {
    if (this.#failures.length > 0) throw this.#failures[0];
    this.#options.signal?.throwIfAborted();
  }
}
