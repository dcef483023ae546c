import { statSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { type Clock, DleError, systemClock } from '@dle/common';
import { KeepAlive, sleep, TaskQueue } from '@dle/common/internal';
import { type ChunkJob, type ChunkOrder, createChunkJob } from '../chunks/chunk-jobs.js';
import { CompactionJob } from '../compaction/compaction-job.js';
import type {
  BackgroundJobs,
  CompactionHost,
  CompactionOrder,
  CompactionOutcome,
  RunningCompaction,
} from '../compaction/compaction-order.js';
import { buildHintFile } from '../hint-files/build-hint-file.js';
import type { HintFileHeader } from '../hint-files/hint-file-format.js';
import type { SegmentInfo } from '../hint-files/read-log-segment.js';
import { sortedName } from '../hint-files/sorted-table.js';
import { segmentName } from '../log/segment-header.js';
import { nativeStatus } from '../native/native.js';
import { fairPause } from '../shared/fair-pause.js';
import { restingPause } from '../shared/resting-pause.js';
import type { HeldDirectory } from '../vfs/held-directory.js';
import { NodeVfs } from '../vfs/node-vfs.js';
import type { Vfs } from '../vfs/vfs.js';
import type {
  Answer,
  PlainError,
  Question,
  Report,
  Request,
  ThreadSettings,
} from './background-messages.js';

const MIB = 1024 * 1024;
/**
 * The bytes that jobs may handle in the main thread: at first, in addition for each millisecond,
 * and at most. The background thread takes 15 MB of memory, which a store with little upkeep saves.
 * Each job counts with a minimum size, because it creates and flushes files.
 */
const ALLOWANCE = { first: 4.5 * MIB, perMs: 2 * 1024, most: 16 * MIB, leastJob: MIB };
/** Jobs that rest disturb less, so they may save more: enough for a segment and its compaction. */
const MOST_WITH_RESTS = 64 * MIB;
/** A snapshot of this size counts as the most that jobs may save, because it has no pauses. */
const SNAPSHOT_BYTES = MIB;
/**
 * The thread ends after this time without a job, in milliseconds. That frees its memory, but the
 * next thread needs almost half a second of CPU time to load and compile the code again.
 */
const IDLE_MS = 10_000;

/**
 * Runs the long work of a store in a background thread. With another `Vfs`, or if no thread can be
 * started, it runs the work in the main thread in short slices.
 */
export class Background implements BackgroundJobs {
  /** Lets other work run in the main thread. */
  readonly pause: () => Promise<void>;
  readonly #vfs: Vfs;
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #keepAlive = new KeepAlive();
  readonly #chunkJobs = new Set<ChunkJob>();
  readonly #rests: boolean;
  readonly #most: number;
  /** The number of callers that wait in `hold`. */
  #waiting = 0;
  #thread: BackgroundShare | undefined;
  #allowance = ALLOWANCE.first;
  #lastJobAt: number;

  /**
   * With `rests`, a server's requests come first: small jobs leave them most of the main thread,
   * and the background thread has a lower priority.
   */
  constructor(
    { vfs, clock }: { readonly vfs: Vfs; readonly clock: Clock },
    directory: string,
    rests: boolean = false,
  ) {
    this.#rests = rests;
    this.#most = rests ? MOST_WITH_RESTS : ALLOWANCE.most;
    this.#vfs = vfs;
    this.#clock = clock;
    this.#directory = directory;
    this.#lastJobAt = clock.now();
    this.pause = fairPause(clock);
    // A CommonJS bundle has no `import.meta.url`.
    const isBuilt = import.meta.url?.endsWith('.js') === true;
    if (isBuilt && vfs instanceof NodeVfs) this.#thread = new BackgroundShare({ yields: rests });
  }

  /** Creates a hint file. Rejects with `DLE_CORRUPT`, `DLE_DISK_FULL`, `DLE_IO`. */
  async build(segment: SegmentInfo): Promise<HintFileHeader> {
    const thread = this.#threadFor(() => this.#sizeOf(segment.id, segment.sorted === true));
    if (thread !== undefined) {
      try {
        return await thread.build(this.#held(), this.#directory, segment);
      } catch (thrown) {
        this.#giveUpThread(thrown);
      }
    }
    return buildHintFile(this.#vfs, this.#directory, segment, this.#pauseOfJob());
  }

  compact(order: CompactionOrder, host: Omit<CompactionHost, 'stopped'>): RunningCompaction {
    const thread = this.#threadFor(() =>
      order.inputs.reduce((sum, { id, kind }) => sum + this.#sizeOf(id, kind === 'sorted'), 0),
    );
    if (thread === undefined) {
      return this.#compactHere(order, { ...host, stopped: false });
    }
    const remote = thread.compact(this.#held(), order, { ...host, stopped: false });
    const done = remote.done.catch((thrown: unknown) => {
      this.#giveUpThread(thrown);
      // Finished outputs stay. The next job runs in the main thread.
      return { complete: false, dropped: 0, bytesRead: 0, bytesWritten: 0 };
    });
    return { done, stop: remote.stop };
  }

  /**
   * Returns a job that handles about `bytes` bytes in all. Its calls run one after the other. Its
   * `close` waits for them, and never rejects.
   */
  openChunkJob<Input, Output>(order: ChunkOrder, bytes: number): ChunkJob<Input, Output> {
    const calls = new TaskQueue();
    let running: ChunkJob | undefined;
    const start = async (input: Input): Promise<unknown> => {
      const thread = this.#threadFor(() => (bytes / SNAPSHOT_BYTES) * this.#most);
      if (thread !== undefined) {
        try {
          running = thread.openChunkJob(this.#held(), order);
          return await running.call(input);
        } catch (thrown) {
          this.#giveUpThread(DleError.from(thrown));
          await end();
        }
      }
      running = createChunkJob({ vfs: this.#vfs, clock: this.#clock }, order);
      return running.call(input);
    };
    const end = async (): Promise<void> => {
      await running?.close().catch(() => undefined);
      running = undefined;
    };
    const job: ChunkJob<Input, Output> = {
      call: (input) =>
        this.hold(calls.run(() => running?.call(input) ?? start(input))) as Promise<Output>,
      close: async () => {
        if (this.#chunkJobs.has(job)) await this.hold(calls.run(end));
        this.#chunkJobs.delete(job);
      },
    };
    this.#chunkJobs.add(job);
    return job;
  }

  /**
   * Keeps the process alive until `work` is settled. The background thread and the timers of the
   * clock do not keep it alive.
   */
  hold<Result>(work: Promise<Result>): Promise<Result> {
    if (!(this.#vfs instanceof NodeVfs)) return work;
    this.#waiting++;
    return this.#keepAlive.hold(work).finally(() => this.#waiting--);
  }

  async close(): Promise<void> {
    for (const job of this.#chunkJobs) await job.close();
    this.#keepAlive.close();
    await this.#thread?.close();
  }

  /**
   * Returns the thread for a job that exceeds the allowance. Such a job uses it up too, so a store
   * with much upkeep does all of it in the thread.
   */
  #threadFor(bytesOfJob: () => number): BackgroundShare | undefined {
    if (this.#thread === undefined) return undefined;
    const now = this.#clock.now();
    const saved = this.#allowance + (now - this.#lastJobAt) * ALLOWANCE.perMs;
    const left = Math.min(saved, this.#most) - Math.max(bytesOfJob(), ALLOWANCE.leastJob);
    this.#lastJobAt = now;
    this.#allowance = Math.max(0, left);
    return left < 0 ? this.#thread : undefined;
  }

  /**
   * Returns the pause of a job in the main thread. The job does not rest while a caller waits, or
   * without a thread, because it may then be large.
   */
  #pauseOfJob(): () => Promise<void> {
    const hurry = fairPause(this.#clock);
    if (!this.#rests || this.#thread === undefined) return hurry;
    return restingPause(this.#clock, (ms) =>
      ms === 0 || this.#waiting > 0 ? hurry() : this.#keepAlive.hold(sleep(this.#clock, ms)),
    );
  }

  #sizeOf(id: number, isSorted: boolean): number {
    const name = isSorted ? sortedName(id) : segmentName(id);
    try {
      return statSync(join(this.#directory, name)).size;
    } catch {
      // The job reports the error.
      return Number.POSITIVE_INFINITY;
    }
  }

  #held(): HeldDirectory | undefined {
    return this.#vfs instanceof NodeVfs ? this.#vfs.heldDirectory(this.#directory) : undefined;
  }

  #compactHere(
    order: CompactionOrder,
    host: CompactionHost & { stopped: boolean },
  ): RunningCompaction {
    const [vfs, clock, sharesThread] = [this.#vfs, this.#clock, this.#rests];
    const components = { vfs, clock, host, pause: this.#pauseOfJob(), sharesThread };
    const stop = (): void => {
      host.stopped = true;
    };
    return { done: new CompactionJob(components, order).run(), stop };
  }

  /**
   * Stops using the thread if the error is a failure of the thread itself. Rethrows all other
   * errors.
   */
  #giveUpThread(thrown: unknown): void {
    if (!(thrown instanceof DleError) || thrown.code !== 'DLE_INTERNAL') throw thrown;
    this.#thread = undefined;
  }
}

/**
 * The buffers of finished jobs are freed by the next garbage collection of the thread. A small
 * young generation makes that come soon.
 */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 3 };

type Asked = Extract<Report, { type: 'ask' }>;

interface Waiter {
  resolve(result: unknown): void;
  reject(error: DleError): void;
  readonly host: CompactionHost | undefined;
}

/** The background thread. All stores that were opened in the same thread share it. */
class BackgroundThread {
  users = 0;
  /** Whether the thread has ended. */
  hasEnded = false;
  readonly #worker: Worker;
  readonly #waiting = new Map<number, Waiter>();
  readonly #onEnd: () => void;
  #jobs = 0;
  #cancelEnd: (() => void) | undefined;

  constructor(workerData: ThreadSettings, onEnd: () => void) {
    this.#onEnd = onEnd;
    // The thread needs no loaders or inspectors of the application. It uses the addon in the same
    // mode as this thread, even if the environment has changed since.
    const env = { DLE_NATIVE: nativeStatus().mode };
    const options = { name: 'dle background', execArgv: [], env, resourceLimits: THREAD_LIMITS };
    this.#worker = new Worker(new URL('./background-worker.js', import.meta.url), {
      ...options,
      workerData,
    });
    this.#worker.on('message', (message: Report) => this.#take(message));
    const end = (thrown: unknown): void => {
      this.hasEnded = true;
      onEnd();
      for (const { reject } of this.#waiting.values()) reject(DleError.from(thrown));
      this.#waiting.clear();
    };
    this.#worker.on('error', end);
    this.#worker.on('exit', (code) => end(new Error(`the thread has ended with code ${code}`)));
    // A process may end without closing its stores. This must follow the listeners, because
    // listening for messages keeps the process alive.
    this.#worker.unref();
  }

  run(
    request: (job: number) => Request,
    host?: CompactionHost,
  ): { readonly job: number; readonly done: Promise<unknown> } {
    const job = ++this.#jobs;
    this.#cancelEnd?.();
    const done = new Promise((resolve, reject) => {
      this.#waiting.set(job, { resolve, reject, host });
      this.#worker.postMessage(request(job));
    });
    return { job, done };
  }

  stop(job: number): void {
    this.#worker.postMessage({ type: 'stop', job } satisfies Request);
  }

  end(): Promise<number> {
    this.#cancelEnd?.();
    this.hasEnded = true;
    this.#onEnd();
    return this.#worker.terminate();
  }

  #take(message: Report): void {
    const waiter = this.#waiting.get(message.job);
    if (waiter === undefined) return;
    if (message.type === 'ask') {
      void this.#answer(message, waiter.host!);
    } else if (message.type === 'copied') {
      waiter.host?.copied(message.slot, message.moves);
    } else if (message.type === 'progress') {
      waiter.host?.progress(message.bytes);
    } else {
      this.#waiting.delete(message.job);
      if (this.#waiting.size === 0)
        this.#cancelEnd = systemClock.setTimer(() => this.end(), IDLE_MS);
      if (message.type === 'done') waiter.resolve(message.result);
      else waiter.reject(errorOf(message.error));
    }
  }

  async #answer({ job, number, question }: Asked, host: CompactionHost): Promise<void> {
    let answer: Answer;
    try {
      answer = { value: await ask(host, question) };
    } catch (thrown) {
      const { code, message, details } = DleError.from(thrown);
      answer = { error: { code, message, details } };
    }
    this.#worker.postMessage({ type: 'answer', job, number, answer } satisfies Request);
  }
}

function errorOf({ code, message, details }: PlainError): DleError {
  return new DleError(code, message, details === undefined ? {} : { details });
}

function ask(host: CompactionHost, question: Question): Promise<unknown> {
  if (question.about === 'live') return host.areLive(question.candidates);
  if (question.about === 'begin') return host.begin();
  return host.finished(question.output);
}

let shared: BackgroundThread | undefined;

/**
 * A store's access to the background thread. The thread starts with a job, and ends when it is idle
 * or the last store closes.
 */
export class BackgroundShare {
  readonly #settings: ThreadSettings;
  #thread: BackgroundThread | undefined;

  /** The settings apply if this store is the one that starts the thread. */
  constructor(settings: ThreadSettings) {
    this.#settings = settings;
  }

  /**
   * Creates a hint file. Rejects with the error of the job, or with `DLE_INTERNAL` if the thread
   * itself has failed.
   */
  build(
    held: HeldDirectory | undefined,
    directory: string,
    segment: SegmentInfo,
  ): Promise<HintFileHeader> {
    const { done } = this.#begin().run((job) => ({ type: 'build', job, held, directory, segment }));
    return done as Promise<HintFileHeader>;
  }

  /** Runs `CompactionJob.run` in the background thread. */
  compact(
    held: HeldDirectory | undefined,
    order: CompactionOrder,
    host: CompactionHost,
  ): { readonly done: Promise<CompactionOutcome>; readonly stop: () => void } {
    const thread = this.#begin();
    const { job, done } = thread.run((job) => ({ type: 'compact', job, held, order }), host);
    return { done: done as Promise<CompactionOutcome>, stop: () => thread.stop(job) };
  }

  /** Opens a job in the background thread, which does not end while the job is open. */
  openChunkJob(held: HeldDirectory | undefined, order: ChunkOrder): ChunkJob {
    const thread = this.#begin();
    const { job: target, done } = thread.run((job) => ({ type: 'open', job, held, order }));
    // If the thread fails, the next call reports it.
    done.catch(() => undefined);
    return {
      call: (input) =>
        thread.hasEnded ? done : thread.run((job) => ({ type: 'call', job, target, input })).done,
      close: async () => {
        thread.stop(target);
        await done;
      },
    };
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    if (thread === undefined || --thread.users > 0) return;
    await thread.end();
  }

  #begin(): BackgroundThread {
    if (this.#thread?.hasEnded === false) return this.#thread;
    const thread =
      shared ??
      new BackgroundThread(this.#settings, () => {
        if (shared === thread) shared = undefined;
      });
    shared = thread;
    thread.users++;
    this.#thread = thread;
    return thread;
  }
}
