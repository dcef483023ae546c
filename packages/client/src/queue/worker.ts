import { once } from 'node:events';
import { anySignal, DleError, type DleErrorCode, isDleError, randomBelow } from '@dle/common';
import type { FoundEntry } from '@dle/protocol';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { BACKOFFS, backOff, type RetryComponents, retry } from '../base/retry.js';
import type { Txn, TxnOperation } from '../kv/txn.js';
import type { TxnAnswer } from '../kv/writes.js';
import type { KvCalls } from '../kv-calls.js';
import type { Session } from '../sessions/session.js';
import type { SessionOptions } from '../sessions/sessions.js';
import {
  decodeRecord,
  describeError,
  encodeRecord,
  failedRecord,
  idOf,
  type JobRecord,
  lastPart,
  type QueueKeys,
  timerName,
  timerTtl,
  WORKER,
} from './queue-keys.js';
import { Reaper } from './reaper.js';

/** What a handler gets beside the job. */
export interface JobRun {
  readonly id: string;
  /** Number of earlier attempts that have failed. */
  readonly tries: number;
  /** Aborts when another worker may get the job. The handler should then stop. */
  readonly signal: AbortSignal;
  /** Adds changes that are stored in the same step as the end of the job. */
  readonly done: (...changes: readonly TxnOperation[]) => void;
}

export type JobHandler<Job> = (job: Job, run: JobRun) => unknown;

export interface WorkOptions {
  /** How many jobs this worker runs at the same time. Default 1. */
  readonly concurrency?: number;
  /** Maximum number of attempts before a job counts as failed. Default 5. */
  readonly tries?: number;
  /**
   * Backoff after the first failed attempt, in milliseconds. Each further backoff is four times as
   * long, up to an hour. Default 1,000.
   */
  readonly pauseMs?: number;
  /**
   * How long the cluster waits for a keep-alive from the worker before others get its jobs, 5,000
   * to 600,000 ms. Default 10,000.
   */
  readonly ttlMs?: number;
  /** Called with each error of the handler. Default: a warning of the process. */
  readonly onError?: (error: unknown, id: string) => void;
}

export interface WorkerComponents<Job> {
  readonly client: KvCalls;
  readonly openSession: (options: SessionOptions) => Promise<Session>;
  readonly runtime: RetryComponents;
  readonly keys: QueueKeys;
  readonly decode: (id: string, job: Uint8Array) => Job;
  readonly handler: JobHandler<Job>;
  /** How long the id of a job that is done stays taken, in milliseconds. */
  readonly keepMs: number;
  /** Tells the application about a problem of the worker. */
  readonly warn: (text: string) => void;
}

/**
 * One registration of a worker in the cluster. Each claim of a job tests the revision of its epoch,
 * like a fencing token, so a delayed request of an earlier epoch claims nothing.
 */
interface WorkerEpoch {
  readonly session: Session;
  /** Aborts when the worker closes or the session ends. */
  readonly signal: AbortSignal;
  readonly owner: string;
  /** Revision of the key of the owner. */
  readonly revision: number;
  /** Whether the worker may hold a job that it does not know. A new epoch gives it back. */
  isOver: boolean;
}

/** A job that this worker has claimed: its record is under `held/OWNER/`. */
interface ClaimedJob {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly record: JobRecord;
  readonly position: string;
  readonly id: string;
}

/** Longest backoff between two attempts, in milliseconds. */
export const MAX_BACKOFF_MS = 3_600_000;
/** Errors after which a worker goes on by itself. */
const TRANSIENT_CODES: readonly DleErrorCode[] = [
  'DLE_SESSION_ENDED',
  'DLE_ABORTED',
  'DLE_LOCK_LOST',
  'DLE_HISTORY_GONE',
  'DLE_CURSOR_LOST',
];

/** Takes jobs out of a queue and gives them to a handler. */
export class Worker<Job> implements AsyncDisposable {
  readonly #components: WorkerComponents<Job>;
  readonly #options: Required<WorkOptions>;
  readonly #reaper: Reaper;
  /** Aborts when the worker takes no more jobs. */
  readonly #closing = new AbortController();
  /** Aborts when the worker gives its jobs back. */
  readonly #stopping = new AbortController();
  /** Aborts when the worker has closed and no job runs any more. */
  readonly #idle = new AbortController();
  #session: Session | undefined;
  #epoch: Promise<WorkerEpoch> | undefined;
  /** Ends when no call of this worker waits for a job. */
  #waiting: Promise<unknown> = Promise.resolve();
  /**
   * The jobs that this worker runs, by revision. Each has a signal of its own: Node keeps some
   * memory for each signal that `anySignal` derives from a session, as long as it lives.
   */
  readonly #running = new Map<number, AbortController>();
  /** The last error of the cluster that caused a warning. */
  #lastWarning: string | undefined;
  #runners: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | undefined;

  private constructor(components: WorkerComponents<Job>, options: Required<WorkOptions>) {
    this.#components = components;
    this.#options = options;
    this.#reaper = new Reaper(components.client, components.keys, options.tries);
  }

  /** Resolves when the worker takes jobs. */
  static async start<Job>(
    components: WorkerComponents<Job>,
    options: Required<WorkOptions>,
  ): Promise<Worker<Job>> {
    const worker = new Worker(components, options);
    await worker.#openEpoch();
    const runners = Array.from({ length: options.concurrency }, () => worker.#loop(worker.#work));
    worker.#runners = Promise.all(runners);
    void worker.#loop(worker.#reap);
    return worker;
  }

  /** Aborts when the worker takes no more jobs. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Takes no more jobs, and waits up to `timeoutMs` for the running ones, 10 seconds by default.
   * Then aborts their signals and gives them back, so that other workers start them at once. A
   * further call can shorten the time.
   */
  close({ timeoutMs = 10_000 }: { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#closing.abort();
    const stop = (): void => this.#stop(new DleError('DLE_ABORTED', 'the worker was closed'));
    void this.#components.runtime.pool.closing.wait(timeoutMs, this.#idle.signal).then(stop);
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(): Promise<void> {
    void this.#runners.then(() => this.#idle.abort());
    await once(this.#stopping.signal, 'abort');
    await this.#epoch?.catch(() => undefined);
    const session = this.#session;
    if (session === undefined || session.signal.aborted) return;
    try {
      await this.#begin(session, () => false);
      await session.close();
    } catch {
      // The cluster cannot be reached. Others get the jobs when the session has ended.
      void session.close().catch(() => {});
    }
  }

  #stop(reason: DleError): void {
    this.#stopping.abort(reason);
    this.#abortRuns(reason);
  }

  /** Tells all handlers that others may get their jobs. */
  #abortRuns(reason: DleError): void {
    for (const run of this.#running.values()) run.abort(reason);
  }

  /** Calls `work` again and again until the worker closes. */
  async #loop(work: (epoch: WorkerEpoch) => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await work.call(this, await this.#openEpoch());
      } catch (thrown) {
        if (isDleError(thrown, 'DLE_CLOSED')) return;
        this.#warnIfLasting(thrown);
        await backOff(this.#components.runtime, BACKOFFS.worker, 1, signal);
      }
    }
  }

  /** Warns about an error that will not pass by itself. */
  #warnIfLasting(thrown: unknown): void {
    const { code, message } = DleError.from(thrown);
    const isPassing = isTransient(thrown) || TRANSIENT_CODES.includes(code);
    if (isPassing || this.#closing.signal.aborted || this.#lastWarning === message) return;
    this.#lastWarning = message;
    this.#components.warn(`a worker cannot take jobs: ${message}`);
  }

  /** Returns the current epoch, or begins a new one. */
  async #openEpoch(): Promise<WorkerEpoch> {
    const last = this.#epoch;
    const epoch = await last?.catch(() => undefined);
    if (epoch !== undefined && !epoch.isOver && !epoch.session.signal.aborted) return epoch;
    if (this.#epoch === last) this.#epoch = this.#beginNext();
    return this.#epoch!;
  }

  async #beginNext(): Promise<WorkerEpoch> {
    if (this.#session?.signal.aborted !== false) {
      const { signal } = this.#closing;
      const session = await this.#components.openSession({ ttlMs: this.#options.ttlMs, signal });
      session.signal.addEventListener('abort', () => this.#abortRuns(session.signal.reason));
      this.#session = session;
    }
    return this.#begin(this.#session, (revision) => this.#running.has(revision));
  }

  /** Begins an epoch, and gives back the jobs of earlier epochs that are not running. */
  async #begin(session: Session, isRunning: (revision: number) => boolean): Promise<WorkerEpoch> {
    const { client, keys } = this.#components;
    const owner = WORKER + Buffer.from(session.id).toString('hex');
    // Calls of earlier epochs that are still on their way expect another revision.
    const { revision } = await client.put(keys.owner(owner), '', { session });
    await this.#reaper.giveBack(owner, isRunning);
    const signal = anySignal([this.#closing.signal, session.signal]);
    return { session, signal, owner, revision, isOver: false };
  }

  /** Waits to become the reaper of the queue, and then does its work. */
  async #reap({ session, signal }: WorkerEpoch): Promise<void> {
    const { client, keys } = this.#components;
    const reap = (lock: { readonly signal: AbortSignal }): Promise<void> =>
      this.#reaper.run(anySignal([signal, lock.signal]));
    await client.withLock(keys.reaperLock, reap, { session, signal });
  }

  /** Runs one job after the other, until the queue is empty. */
  async #work(epoch: WorkerEpoch): Promise<void> {
    try {
      let claimed = await this.#next(epoch);
      while (claimed !== undefined) claimed = await this.#run(epoch, claimed);
    } catch (thrown) {
      epoch.isOver = true;
      throw thrown;
    }
  }

  /** Waits for the next job. Returns nothing if the epoch is over. */
  async #next(epoch: WorkerEpoch): Promise<ClaimedJob | undefined> {
    const claimed = await this.#claim(epoch, 0);
    if (claimed !== undefined || epoch.isOver) return claimed;
    // Only one call of a worker waits in the cluster.
    const next = this.#waiting.then(() => this.#claim(epoch, NO_TIMEOUT_MS));
    this.#waiting = next.catch(() => {});
    return next;
  }

  /** Moves the next job to this worker, if there is one after `waitMs`. */
  async #claim(epoch: WorkerEpoch, waitMs: number): Promise<ClaimedJob | undefined> {
    const { client, keys } = this.#components;
    const { signal, owner, revision } = epoch;
    const { if: tests, do: moves } = this.#claimFor(epoch);
    const txn = {
      if: [...tests, { range: { prefix: keys.ready }, exists: true } as const],
      do: moves,
      else: [{ get: keys.owner(owner) }],
    };
    const answer = await client.txn(txn, { waitMs, signal });
    this.#lastWarning = undefined;
    if (answer.succeeded) return this.#claimed(epoch, answer, 0);
    epoch.isOver ||= (answer.results[0] as FoundEntry | undefined)?.revision !== revision;
    return undefined;
  }

  /** Returns the tests and the operation that move the next job to this worker. */
  #claimFor({ owner, revision }: WorkerEpoch): Required<Pick<Txn, 'if' | 'do'>> {
    const { keys } = this.#components;
    return {
      if: [
        { key: keys.owner(owner), revision },
        { key: keys.paused, absent: true },
      ],
      do: [{ move: keys.ready, to: keys.heldBy(owner) }],
    };
  }

  /** Returns the job that a transaction has claimed. `at`: index of the operation. */
  #claimed(
    epoch: WorkerEpoch,
    { results, revision }: TxnAnswer,
    at: number,
  ): ClaimedJob | undefined {
    // The cluster does not keep a long answer for a retry. The next epoch then gives the job back.
    if (results.length === 0) epoch.isOver = true;
    const moved = results[at] as FoundEntry | undefined;
    if (epoch.isOver || this.#closing.signal.aborted || moved?.key === undefined) return undefined;
    this.#running.set(revision, new AbortController());
    const [record, position] = [decodeRecord(moved.value!), lastPart(moved.key)];
    return { key: moved.key, revision, record, position, id: idOf(record, position) };
  }

  /** Runs a job. Returns the next one if there is one. */
  async #run(epoch: WorkerEpoch, claimed: ClaimedJob): Promise<ClaimedJob | undefined> {
    const { decode, handler, warn } = this.#components;
    const { record, id } = claimed;
    const run = this.#running.get(claimed.revision)!;
    const { signal } = run;
    // The session may have ended before the answer arrived.
    if (epoch.session.signal.aborted) run.abort(epoch.session.signal.reason);
    const changes: TxnOperation[] = [];
    let hasEnded = false;
    const done = (...more: readonly TxnOperation[]): void => {
      if (hasEnded)
        warn(`job ${id} has called done after its handler: these changes are not stored`);
      else changes.push(...more);
    };
    try {
      await handler(decode(id, record.job), { id, tries: record.tries ?? 0, signal, done });
      hasEnded = true;
      return await this.#end(epoch, claimed, [...changes, ...this.#keepId(record)]);
    } catch (thrown) {
      // A job that is given back has not failed.
      if (signal.aborted) return undefined;
      this.#failed(thrown, id);
      return await this.#end(epoch, claimed, this.#retry(claimed, thrown));
    } finally {
      this.#running.delete(claimed.revision);
    }
  }

  #failed(thrown: unknown, id: string): void {
    try {
      this.#options.onError(thrown, id);
    } catch (error) {
      this.#components.warn(`onError has thrown: ${describeError(error)}`);
    }
  }

  /**
   * Ends the attempt, unless this worker has lost the job, and takes the next job in the same step.
   * `changes`: what becomes of the job.
   */
  async #end(
    epoch: WorkerEpoch,
    { key, revision }: ClaimedJob,
    changes: readonly TxnOperation[],
  ): Promise<ClaimedJob | undefined> {
    const { client, runtime } = this.#components;
    const end = { if: [{ key, revision }], do: [{ del: key }, ...changes] };
    if (!this.#closing.signal.aborted && !epoch.isOver) {
      const next = this.#claimFor(epoch);
      const both = { if: [...end.if, ...next.if], do: [...end.do, ...next.do] };
      const answer = await client.txn(both).catch((thrown: unknown) => {
        // The worker may hold a job that it does not know.
        if (DleError.from(thrown).effect === 'unknown') epoch.isOver = true;
      });
      if (answer?.succeeded === true) return this.#claimed(epoch, answer, end.do.length);
    }
    const { signal } = this.#stopping;
    const canRetry = (error: unknown): boolean => !signal.aborted && isTransient(error);
    await retry(runtime, { backoff: BACKOFFS.worker, signal, canRetry }, () => client.txn(end));
    return undefined;
  }

  /** Returns the changes after a failed attempt: the job waits for its retry, or has failed. */
  #retry({ position, record }: ClaimedJob, error: unknown): readonly TxnOperation[] {
    const { keys } = this.#components;
    const { random } = this.#components.runtime;
    const attempts = (record.tries ?? 0) + 1;
    const next = failedRecord(record, error);
    if (attempts >= this.#options.tries) {
      return [{ put: keys.failed + position, value: encodeRecord(next) }];
    }
    const backoffMs = Math.min(this.#options.pauseMs * 4 ** (attempts - 1), MAX_BACKOFF_MS);
    // Up to 20 % of jitter, so that jobs that have failed together are not retried together.
    const delayMs = backoffMs * (1 + randomBelow(random, 200) / 1_000);
    const timer = timerName(random);
    return [
      { put: keys.heldBy(timer) + position, value: encodeRecord(next) },
      { put: keys.owner(timer), value: '', ttlMs: timerTtl(delayMs) },
    ];
  }

  /** Returns the change that keeps the id of a finished job taken for `keepMs`. */
  #keepId({ id }: JobRecord): readonly TxnOperation[] {
    const { keys, keepMs } = this.#components;
    return id === undefined ? [] : [{ put: keys.id(id), value: '', ttlMs: keepMs }];
  }
}

/** Whether the cluster could not be reached, or its answer was lost. */
function isTransient(error: unknown): boolean {
  const { retryable, effect } = DleError.from(error);
  return retryable || effect === 'unknown';
}
