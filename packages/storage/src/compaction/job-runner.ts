import { DleError, isDleError } from '@dle/common';
import { type DiskReserve, type DiskSpace, withReserve } from '../files/disk-reserve.js';
import type { FileRemover } from '../files/file-remover.js';
import type { Log } from '../log/log.js';
import { sum } from './choose-inputs.js';
import { isInputDamage } from './compaction-job.js';
import type {
  BackgroundJobs,
  CompactionInput,
  CompactionOrder,
  CompactionOutcome,
  RunningCompaction,
} from './compaction-order.js';
import type {
  FileStatistics,
  FileStatisticsComponents,
  SealedFileStats,
} from './file-statistics.js';
import type { Plan } from './plan-job.js';

export interface JobRunnerComponents extends FileStatisticsComponents {
  readonly log: Log;
  readonly reserve: DiskReserve;
  readonly background: BackgroundJobs;
  readonly fileRemover: FileRemover;
  /** See `IndexFile.remove`. Each job outdates that file, and may need its space. */
  readonly removeIndexFile: () => boolean;
  /** Called with the size of the records that a job has examined since the last call. */
  readonly onExamined: (bytes: number) => void;
  /** Called with errors that a job met in its input files. */
  readonly onDamage: (thrown: unknown) => void;
}

interface JobRunnerOptions {
  readonly directory: string;
  readonly segmentBytes: () => number;
  readonly statistics: FileStatistics;
  readonly diskSpace: DiskSpace & { readonly isFull: boolean };
}

type OnProgress = (doneBytes: number, totalBytes: number) => void;

/**
 * Runs one job at a time:
 *
 * 1. Copy the live records of its inputs into new sorted tables, in the background thread.
 * 2. Write a manifest with the new files, and delete the old ones.
 *
 * The finished outputs of a job that ends early stay, unless the disk lacks the space for them.
 */
export class JobRunner {
  /**
   * See `Situation`. Nothing else tells how well the records of several files compress together.
   */
  maxMergedBytes: number = Number.POSITIVE_INFINITY;
  readonly #components: JobRunnerComponents;
  readonly #options: JobRunnerOptions;
  #running: RunningCompaction | undefined;
  #isStopped = false;

  constructor(components: JobRunnerComponents, options: JobRunnerOptions) {
    this.#components = components;
    this.#options = options;
  }

  /** Asks the current job to stop soon, also if it has not begun to copy yet. */
  readonly stop = (): void => {
    this.#isStopped = true;
    this.#running?.stop();
  };

  /** Returns whether the job is complete. `onProgress` must not throw. */
  async run(plan: Plan<SealedFileStats>, onProgress?: OnProgress): Promise<boolean> {
    const { manifestWriter, relocation, catalog } = this.#components;
    const { counters } = manifestWriter;
    this.#isStopped = false;
    this.#components.removeIndexFile();
    try {
      // Files without live records are removed without reading them.
      const spent = plan.inputs.filter(({ isSpent }) => isSpent);
      const read = plan.inputs.filter(({ isSpent }) => !isSpent);
      await manifestWriter.prepare();
      if (read.length === 0) {
        await this.#install(spent, recordsIn(spent));
        return true;
      }
      const outcome = await catalog.whileCopying(read, () => this.#copy(read, plan, onProgress));
      counters.bytesRead += outcome.bytesRead;
      counters.bytesWritten += outcome.bytesWritten;
      const dropped = outcome.dropped + recordsIn(spent);
      await this.#install(outcome.complete ? plan.inputs : spent, dropped);
      if (!outcome.complete) return false;
      counters.jobs++;
      this.maxMergedBytes *= 2;
      return true;
    } catch (thrown) {
      counters.failed++;
      if (isInputDamage(thrown)) {
        this.#options.statistics.noteDamage(DleError.from(thrown).details);
        this.#components.onDamage(thrown);
      }
      throw thrown;
    } finally {
      relocation.releaseUnused();
      if (plan.isAwaited) this.#components.onExamined(sum(plan.inputs, 'bytes'));
    }
  }

  /** The new manifest frees the space of the old files, and so may use that of the reserve. */
  #install(gone: readonly SealedFileStats[], dropped: number): Promise<void> {
    const files = gone.map(({ file }) => file);
    const install = () => this.#components.manifestWriter.install(files, dropped);
    return withReserve(this.#options.diskSpace, install);
  }

  /** Copies the live records of `read`. Undoes that if it would leave less space than it found. */
  async #copy(
    read: readonly SealedFileStats[],
    plan: Plan<SealedFileStats>,
    onProgress: OnProgress | undefined,
  ): Promise<CompactionOutcome> {
    const { relocation, reserve } = this.#components;
    const inputBytes = read.reduce((bytes, { file }) => bytes + file.header.segmentBytes, 0);
    let outcome: CompactionOutcome;
    try {
      outcome = await this.#outcomeOf(read, plan, onProgress);
      if (plan.mustShrink && relocation.outputBytes > inputBytes) {
        throw new DleError('DLE_DISK_FULL', 'these files take more space if they are merged');
      }
      // Without a new manifest, the inputs would stay beside the outputs.
      if (!reserve.hasSpaceForManifest) {
        throw new DleError('DLE_DISK_FULL', 'these files leave no space for the manifest');
      }
    } catch (thrown) {
      const isFull = isDleError(thrown, 'DLE_DISK_FULL');
      if (isFull) this.maxMergedBytes = sum(read, 'keepAtMost') / 2;
      if (isFull || plan.mustShrink) await this.#undo(read);
      throw thrown;
    }
    if (outcome.complete || !this.#options.diskSpace.isFull) return outcome;
    await this.#undo(read);
    return { ...outcome, bytesWritten: 0 };
  }

  async #outcomeOf(
    read: readonly SealedFileStats[],
    plan: Plan<SealedFileStats>,
    onProgress: OnProgress | undefined,
  ): Promise<CompactionOutcome> {
    const { relocation, background, onExamined } = this.#components;
    const order = this.#orderFor(read, plan);
    const total = read.reduce((bytes, { recordBytes }) => bytes + recordBytes, 0);
    let examined = 0;
    const host = relocation.host(order.run, (doneBytes) => {
      // A short process would end as soon as its writes go on, and the job with it.
      if (!plan.isAwaited) onExamined(doneBytes - examined);
      examined = doneBytes;
      onProgress?.(doneBytes, Math.max(total, doneBytes));
    });
    this.#running = background.compact(order, host);
    if (this.#isStopped) this.#running.stop();
    try {
      return await this.#running.done;
    } finally {
      this.#running = undefined;
      await relocation.idle();
    }
  }

  /** Points the key index back to `read`, and deletes the outputs of the job. */
  async #undo(read: readonly SealedFileStats[]): Promise<void> {
    const { relocation, manifestWriter, fileRemover, log } = this.#components;
    const { outputs } = relocation;
    if (outputs.length === 0) return;
    try {
      await relocation.undo(read.map(({ file }) => file));
    } catch (thrown) {
      // A later job would take the newer copy of a record, to which only some keys lead now.
      log.fail(thrown);
      throw thrown;
    }
    await withReserve(this.#options.diskSpace, () => manifestWriter.discard(outputs));
    relocation.outputBytes = 0;
    await fileRemover.idle();
  }

  #orderFor(
    read: readonly SealedFileStats[],
    { inputs, compresses, keepsEncoding, bytesPerSecond }: Plan<SealedFileStats>,
  ): CompactionOrder {
    const { catalog, relocation, manifestWriter, log } = this.#components;
    const { directory, segmentBytes, statistics } = this.#options;
    const leaving = new Set(inputs.map(({ id }) => id));
    // The other files matter only for deletes. It takes milliseconds to send tens of thousands of
    // them to the background thread.
    const hasDeletes = read.some(({ file }) => file.header.tombstones > 0);
    const others = catalog.files
      .filter(({ id }) => hasDeletes && !leaving.has(id) && !statistics.isDamaged(id))
      .map(({ id, run, header }) => ({ id, run, firstIndex: header.firstIndex }));
    return {
      directory,
      storeId: log.storeId,
      inputs: read.map(inputOf).sort((a, b) => a.id - b.id),
      others,
      keepTombstones: statistics.hasUnknownKeys(),
      run: manifestWriter.nextRun,
      segmentBytes: segmentBytes(),
      compresses,
      keepsEncoding,
      seed: relocation.seed,
      bytesPerSecond,
    };
  }
}

function recordsIn(files: readonly SealedFileStats[]): number {
  return files.reduce((records, { file }) => records + file.header.keys, 0);
}

function inputOf({ id, kind, run, slot, file }: SealedFileStats): CompactionInput {
  return { id, kind, run, slot, firstIndex: file.header.firstIndex };
}
