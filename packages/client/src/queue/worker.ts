import { checkOptions, DleError, type DleErrorCode, isDleError, toBytes } from '@dle/common';
import { type Complete, linkSignal, timeOfDayOn } from '@dle/common/internal';
import type { FoundEntry } from '@dle/protocol';
import {
  CURRENT_WORKER,
  decodeJob,
  doneUntil,
  encodeJob,
  idOf,
  type JobRecord,
  positionIn,
  type QueueKeys,
  stalledJob,
} from '@dle/protocol/internal';
import { inThisContext } from '../base/context.js';
import { describeDuration, NO_TIMEOUT_MS } from '../base/duration.js';
import { BACKOFFS, backOff, retry } from '../base/retry.js';
import type { Requirement } from '../kv/transactor.js';
import { operationOf, type Txn, type TxnOperation } from '../kv/txn.js';
import type { TxnAnswer } from '../kv/writes.js';
import type { Session } from '../sessions/session.js';
import { type Attempt, type JobHandler, type JobRun, runAttempt } from './attempt.js';
import { refusalOfChanges } from './done-changes.js';
import { afterError } from './job-changes.js';
import { describeError, retryAskedBy } from './job-errors.js';
import type { Queues, QueuesComponents } from './queues.js';

/** Options of `queue.work`. */
export interface WorkOptions {
  /** How many jobs this worker runs at the same time. Default 1. */
  readonly concurrency?: number | undefined;
  /** Maximum number of attempts for a job. Default 5. */
  readonly tries?: number | undefined;
  /**
   * Backoff after the first failed attempt, in milliseconds. Each later one is four times as long,
   * up to an hour. Default 1,000.
   */
  readonly pauseMs?: number | undefined;
  /**
   * How long the cluster waits for a keep-alive from the worker before others get its jobs, 5,000
   * to 600,000 ms. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
  /** An attempt fails after this time, unless its job has a limit of its own. Default: none. */
  readonly jobTimeoutMs?: number | undefined;
  /**
   * Called with each error of the handler, and if the worker has lost a job. Default: a warning of
   * the process.
   */
  readonly onError?: ((error: unknown, id: string) => unknown) | undefined;
}

type Settings = Complete<Omit<WorkOptions, 'jobTimeoutMs'>> & Pick<WorkOptions, 'jobTimeoutMs'>;

export interface WorkerComponents<Job> extends QueuesComponents {
  readonly queues: Queues;
  readonly keys: QueueKeys;
  readonly decode: (id: string, job: Uint8Array) => Job;
  readonly handler: JobHandler<Job>;
  /** How long the id of a job that is done stays taken, in milliseconds. */
  readonly keepMs: number;
  /** Tells the application about a problem of the worker. */
  readonly warn: (text: string) => void;
}

/** One registration of a worker. Requests of an earlier epoch fail their condition. */
interface WorkerEpoch {
  readonly session: Session;
  /** Aborts when the worker closes or the session ends. */
  readonly signal: AbortSignal;
  readonly owner: string;
  /** Revision of the key of the owner. */
  readonly revision: number;
  /** The conditions and the operation of the transaction that moves the next job to this worker. */
  readonly taking: Complete<Pick<Txn, 'if' | 'do'>>;
  /**
   * Set if the cluster may have given this worker a job without the worker learning of it. The next
   * epoch gives that job back.
   */
  isOver: boolean;
}

/** A job that this worker has taken. */
interface Taken {
  readonly key: string;
  readonly position: string;
  readonly id: string;
  readonly record: JobRecord;
  /** Undefined while the worker rewrites the record. */
  revision: number | undefined;
  /** Whether the stored record says that the job runs alone. */
  isAlone: boolean;
  /**
   * Aborts the handler. It is not derived from the signal of the session, because Node keeps memory
   * for each derived signal.
   */
  readonly controller: AbortController;
}

/** After its `timeoutMs`, `close` waits up to this many more milliseconds to give jobs back. */
const GIVE_BACK_MS = 1_000;
/** Errors from which a worker recovers without a warning. */
const RECOVERABLE_CODES: readonly DleErrorCode[] = [
  'DLE_SESSION_ENDED',
  'DLE_ABORTED',
  'DLE_CURSOR_LOST',
  'DLE_RESULT_LOST',
];

/** Takes jobs out of a queue and gives them to a handler. */
export class Worker<Job> implements AsyncDisposable {
  /**
   * Resolves when the worker has closed. Rejects with `DLE_FOREIGN_CLUSTER` if the endpoints now
   * belong to another cluster. Like any unhandled rejection, that ends the process.
   */
  readonly closed: Promise<void>;
  readonly #components: WorkerComponents<Job>;
  readonly #options: Settings;
  /** Aborts when the worker takes no more jobs. */
  readonly #closing = new AbortController();
  /** Aborts when the worker gives its jobs back. */
  readonly #stopping = new AbortController();
  /** Aborts when `close` stops waiting for the cluster. */
  readonly #leaving = new AbortController();
  /** The listeners of signals run in the context of the call that has started the worker. */
  readonly #abort = inThisContext((controller: AbortController, reason: unknown) =>
    controller.abort(reason),
  );
  readonly #running = new Set<Taken>();
  readonly #left: Promise<void>;
  #session: Session | undefined;
  /** Aborts when the worker closes or its session ends. */
  #sessionSignal = AbortSignal.abort();
  #epoch: Promise<WorkerEpoch> | undefined;
  /** Resolves when no call of this worker waits for a job. */
  #waiting: Promise<unknown> = Promise.resolve();
  /** The message of the last error that the worker has warned about, so that it is not repeated. */
  #told: string | undefined;
  #failure: DleError | undefined;

  private constructor(components: WorkerComponents<Job>, options: Settings) {
    this.#components = components;
    this.#options = options;
    this.#left = aborted(this.#stopping.signal).then(() => this.#leave());
    this.closed = this.#left.then(() => this.#failure && Promise.reject(this.#failure));
  }

  /** Resolves when the worker takes jobs. @internal */
  static async start<Job>(
    components: WorkerComponents<Job>,
    options: Settings,
  ): Promise<Worker<Job>> {
    const { queues, keys } = components;
    // Check the release of the cluster: earlier ones refuse this call, and would not make the jobs
    // of a lost worker ready again.
    await queues.count(keys.name, undefined);
    const worker = new Worker(components, options);
    try {
      await worker.#openEpoch();
    } catch (thrown) {
      // If this fails, the session ends after its time to live.
      worker.#session?.close().catch(() => {});
      throw thrown;
    }
    queues.workers.add(worker);
    queues.gate.slots += options.concurrency;
    const slots = Array.from({ length: options.concurrency }, () => worker.#runSlot());
    void Promise.all(slots).then(() => worker.#stop());
    return worker;
  }

  /** Aborts when the worker takes no more jobs. */
  get signal(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Takes no more jobs, and waits up to `timeoutMs` for the running ones, 10 seconds by default.
   * Then aborts their signals and gives them back, so that other workers start them at once. That
   * takes at most a second more. A further call can shorten the time.
   */
  async close(options?: { readonly timeoutMs?: number | undefined }): Promise<void> {
    checkOptions(options, { timeoutMs: true }, 'close');
    const { timeoutMs = 10_000 } = options ?? {};
    if (typeof timeoutMs !== 'number' || Number.isNaN(timeoutMs)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'timeoutMs must be a number of milliseconds');
    }
    this.#abort(this.#closing, this.#failure);
    const { pool, keepAlive } = this.#components.runtime;
    const waitMs = Math.max(0, Math.min(timeoutMs, NO_TIMEOUT_MS));
    const keepTime = async (): Promise<void> => {
      await pool.closing.wait(waitMs, this.#leaving.signal);
      this.#stop();
      await pool.closing.wait(GIVE_BACK_MS, this.#leaving.signal);
      this.#leaving.abort();
    };
    await keepAlive.hold(Promise.all([keepTime(), this.#left]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #stop(): void {
    const reason = this.#failure ?? new DleError('DLE_ABORTED', 'the worker was closed');
    this.#abort(this.#closing, reason);
    this.#stopping.abort(reason);
    this.#abortRuns(reason);
  }

  /** Aborts the signals of all running handlers, because other workers may get their jobs. */
  #abortRuns(reason: DleError): void {
    for (const { controller } of this.#running) this.#abort(controller, reason);
  }

  async #leave(): Promise<void> {
    const { queues } = this.#components;
    const giveBack = async (): Promise<void> => {
      await this.#epoch?.catch(() => undefined);
      const session = this.#session;
      if (session === undefined || session.signal.aborted) return;
      await this.#register(session, () => false).finally(() => session.close());
    };
    // If the cluster cannot be reached, others get the jobs when the session has ended.
    await Promise.race([giveBack().catch(() => {}), aborted(this.#leaving.signal)]);
    this.#leaving.abort();
    queues.workers.delete(this);
    queues.gate.slots -= this.#options.concurrency;
  }

  /** Runs one job after the other until the worker closes. */
  async #runSlot(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      let epoch: WorkerEpoch | undefined;
      try {
        epoch = await this.#openEpoch();
        let taken = await this.#next(epoch);
        while (taken !== undefined) taken = await this.#run(epoch, taken);
      } catch (thrown) {
        if (epoch !== undefined) epoch.isOver = true;
        if (isDleError(thrown, 'DLE_CLOSED')) return;
        this.#tell(DleError.from(thrown));
        await backOff(this.#components.runtime, BACKOFFS.worker, 1, signal);
      }
    }
  }

  /** Warns about an error that is not transient. `DLE_FOREIGN_CLUSTER` closes the worker. */
  #tell(error: DleError): void {
    if (this.#closing.signal.aborted) return;
    if (error.code === 'DLE_FOREIGN_CLUSTER') {
      this.#failure = error;
      void this.close({ timeoutMs: 0 });
      return;
    }
    if (isTransient(error) || RECOVERABLE_CODES.includes(error.code)) return;
    if (this.#told !== error.message) this.#components.warn(`a worker waits: ${error.message}`);
    this.#told = error.message;
  }

  /** Returns the current epoch, or begins a new one. */
  async #openEpoch(): Promise<WorkerEpoch> {
    const last = this.#epoch;
    const epoch = await last?.catch(() => undefined);
    if (epoch !== undefined && !epoch.isOver && !epoch.session.signal.aborted) return epoch;
    if (this.#epoch === last) this.#epoch = this.#beginEpoch();
    return this.#epoch!;
  }

  async #beginEpoch(): Promise<WorkerEpoch> {
    if (this.#session?.signal.aborted !== false) {
      const { signal } = this.#closing;
      const session = await this.#components.openSession({ ttlMs: this.#options.ttlMs, signal });
      session.signal.addEventListener('abort', () => this.#abortRuns(session.signal.reason));
      this.#session = session;
      this.#sessionSignal = linkSignal(signal, session.signal).signal;
    }
    const isRunning = (key: string, revision: number): boolean =>
      [...this.#running].some((job) => job.key === key && (job.revision ?? revision) === revision);
    return this.#register(this.#session, isRunning);
  }

  /** Begins an epoch, and gives back the jobs of earlier epochs that are not running. */
  async #register(
    session: Session,
    isRunning: (key: string, revision: number) => boolean,
  ): Promise<WorkerEpoch> {
    const { client, keys } = this.#components;
    const signal = this.#sessionSignal;
    const owner = CURRENT_WORKER + session.id.toHex();
    const options = { signal: this.#leaving.signal };
    const { revision } = await client.put(keys.owner(owner), '', { session, ...options });
    const returns: Txn[] = [];
    for await (const held of client.range({ prefix: keys.heldBy(owner) }, options)) {
      const key = held.key.toString();
      if (isRunning(key, held.revision)) continue;
      const value = encodeJob({ ...decodeJob(held.value!), aloneIn: undefined });
      const put = keys.ready + positionIn(key);
      returns.push({ if: [{ key, revision: held.revision }], do: [{ del: key }, { put, value }] });
    }
    await Promise.all(returns.map((txn) => client.txn(txn, options)));
    // Each job needs these keys, so they are encoded once.
    const taking = {
      if: [
        { key: toBytes(keys.owner(owner)), revision },
        { key: toBytes(keys.paused), absent: true } as const,
      ],
      do: [{ move: toBytes(keys.ready), to: toBytes(keys.heldBy(owner)) }],
    };
    return { session, signal, owner, revision, taking, isOver: false };
  }

  /** Waits for the next job. Returns nothing if the epoch is over. */
  async #next(epoch: WorkerEpoch): Promise<Taken | undefined> {
    const taken = await this.#take(epoch, 0);
    if (taken !== undefined || epoch.isOver) return taken;
    // The slots of a worker take turns, so that only one of its calls waits in the cluster.
    const next = this.#waiting.then(() => this.#take(epoch, NO_TIMEOUT_MS));
    this.#waiting = next.catch(() => {});
    return next;
  }

  /** Moves the next ready job to this worker. Waits up to `waitMs` for one. */
  async #take(epoch: WorkerEpoch, waitMs: number): Promise<Taken | undefined> {
    const { txnIn, keys } = this.#components;
    const { session, signal, owner, revision } = epoch;
    const { if: tests, do: moves } = epoch.taking;
    const txn = {
      if: [...tests, { range: { prefix: keys.ready }, exists: true } as const],
      do: moves,
      else: [{ get: keys.owner(owner) }],
    };
    // A session has room for a limited number of waiting calls, so each worker uses its own.
    const answer = await txnIn(session, txn, { waitMs, signal });
    if (answer.succeeded) return this.#taken(epoch, answer, 0);
    epoch.isOver ||= (answer.results[0] as FoundEntry | undefined)?.revision !== revision;
    return undefined;
  }

  /**
   * Returns the job that a transaction has moved to this worker. `at` is the index of the move
   * among its operations.
   */
  #taken(epoch: WorkerEpoch, { results, revision }: TxnAnswer, at: number): Taken | undefined {
    this.#told = undefined;
    const moved = results[at] as FoundEntry | undefined;
    if (epoch.isOver || epoch.signal.aborted || moved?.key === undefined) return undefined;
    const key = Buffer.from(moved.key).toString();
    const [record, position] = [decodeJob(moved.value!), positionIn(key)];
    const [id, controller] = [idOf(record, position), new AbortController()];
    const taken = { key, position, id, record, revision, isAlone: false, controller };
    this.#running.add(taken);
    return taken;
  }

  /**
   * Runs a job. Returns the next one if there is one. If stalls have left the job one attempt, it
   * runs alone: only then does the loss of this worker prove that the job is the cause.
   */
  async #run(epoch: WorkerEpoch, taken: Taken): Promise<Taken | undefined> {
    const { gate } = this.#components.queues;
    const { tries = 0, stalls = 0 } = taken.record;
    const isLast = tries + stalls + 1 >= this.#options.tries;
    try {
      if (!isLast || (stalls === 0 && gate.slots > 1)) {
        return await gate.shared(epoch.signal, () => this.#attempt(epoch, taken));
      }
      return await gate.alone(epoch.signal, async () =>
        (await this.#markAlone(epoch, taken)) ? this.#attempt(epoch, taken) : undefined,
      );
    } finally {
      this.#running.delete(taken);
    }
  }

  /**
   * Stores in the record of the job that it now runs alone. Returns whether the worker still holds
   * the job.
   */
  async #markAlone({ owner, session, signal }: WorkerEpoch, taken: Taken): Promise<boolean> {
    const { key, record, revision } = taken;
    const value = encodeJob({ ...record, aloneIn: owner });
    taken.revision = undefined;
    const mark = { if: [{ key, revision: revision! }], do: [{ put: key, value }] };
    const answer = await this.#components.txnIn(session, mark, { signal });
    taken.revision = answer.revision;
    taken.isAlone = true;
    return answer.succeeded;
  }

  async #attempt(epoch: WorkerEpoch, taken: Taken): Promise<Taken | undefined> {
    const { client, decode, handler, keys, runtime } = this.#components;
    const { id, record, controller } = taken;
    const { tries = 0, stalls = 0, timeoutMs = this.#options.jobTimeoutMs } = record;
    const commit: Attempt['commit'] = (work, options, changes) =>
      this.#components.transact(work, options, this.#completion(taken, changes));
    let outcome = await runAttempt(
      { clock: runtime.clock, client },
      { queue: keys.name, id, tries, stalls, timeoutMs, controller, commit },
      (run: JobRun) => handler(decode(id, record.job), run),
    );
    if (outcome.type === 'committed') {
      if ('lateError' in outcome) void this.#report(outcome.lateError, id);
      return undefined;
    }
    if (outcome.type === 'done') {
      try {
        // The operation on the id comes first. If it frees the id, the handler's changes can add a
        // new job with it.
        return await this.#end(epoch, taken, [...this.#keepId(record), ...outcome.changes], true);
      } catch (thrown) {
        // The cluster has refused the changes of the handler.
        const error = refusalOfChanges(thrown);
        outcome = this.#stopping.signal.aborted ? { type: 'stopped' } : { type: 'failed', error };
      }
    }
    if (outcome.type === 'stopped') {
      this.#reportLoss(id);
      return undefined;
    }
    const { error } = outcome;
    if (typeof retryAskedBy(error) !== 'number') void this.#report(error, id);
    const change = afterError(runtime, keys, this.#options, taken, error);
    return this.#end(epoch, taken, [change], false);
  }

  /**
   * Ends the attempt, unless this worker has lost the job, and takes the next job in the same
   * transaction. `changes` are the handler's changes if `isDone`, and otherwise the retry or
   * failure of the job.
   */
  async #end(
    epoch: WorkerEpoch,
    taken: Taken,
    changes: readonly TxnOperation[],
    isDone: boolean,
  ): Promise<Taken | undefined> {
    const { client, keys } = this.#components;
    const { revision, record, position } = taken;
    const key = Buffer.from(taken.key);
    const end = { if: [{ key, revision: revision! }], do: [{ del: key }, ...changes] };
    if (!epoch.signal.aborted && !epoch.isOver) {
      const next = epoch.taking;
      const both = { if: [...end.if, ...next.if], do: [...end.do, ...next.do] };
      const answer = await client.txn(both).catch((thrown: unknown) => {
        // If the outcome is unknown, the worker may have got a next job without learning of it.
        if (DleError.from(thrown).effect === 'unknown') epoch.isOver = true;
      });
      if (answer?.succeeded === true) return this.#taken(epoch, answer, end.do.length);
    }
    const ended = await this.#insist({ ...end, else: [{ get: keys.owner(epoch.owner) }] });
    // If the worker is still registered, it has not lost the job: the job was removed, or an
    // earlier request has ended it.
    if (ended.succeeded || (ended.results[0] as FoundEntry | undefined)?.revision) return undefined;
    if (isDone) {
      // The leader has taken the job back as stalled. It can still be completed here, unless
      // another worker has taken it.
      const held = taken.isAlone ? { ...record, aloneIn: epoch.owner } : record;
      const { state, value } = stalledJob(held, epoch.owner);
      const returned = keys[state] + position;
      const late = { if: [{ key: returned, value }], do: [{ del: returned }, ...changes] };
      if ((await this.#insist(late)).succeeded) return undefined;
    }
    this.#reportLoss(taken.id);
    return undefined;
  }

  /** Returns what a transaction of the handler needs to mark the job as done. */
  #completion(
    { id, key: text, revision, record }: Taken,
    changes: readonly TxnOperation[],
  ): Requirement {
    const key = Buffer.from(text);
    const all = [{ del: key }, ...this.#keepId(record), ...changes];
    const message = `job ${id}: nothing is stored, because the job was removed, or this worker has lost it`;
    return {
      condition: { type: 'revision', key, revision: revision! },
      operations: all.map((change) => operationOf(change, () => 'unlimited')),
      error: () => new DleError('DLE_CLOSED', message),
    };
  }

  #keepId({ id }: JobRecord): readonly TxnOperation[] {
    const { keys, keepMs, runtime } = this.#components;
    if (id === undefined) return [];
    if (keepMs === 0) return [{ del: keys.id(id) }];
    const value = doneUntil(Math.ceil(timeOfDayOn(runtime.clock) + keepMs));
    return [{ put: keys.id(id), value, ttlMs: keepMs }];
  }

  /** Runs a transaction, and retries it while the cluster cannot be reached. */
  #insist(txn: Txn): Promise<TxnAnswer> {
    const { client, runtime } = this.#components;
    const { signal } = this.#stopping;
    const canRetry = (thrown: unknown): boolean => {
      const error = DleError.from(thrown);
      if (signal.aborted || !isTransient(error)) return false;
      this.#tell(error);
      return true;
    };
    const options = { signal: this.#leaving.signal };
    return retry(runtime, { backoff: BACKOFFS.worker, signal, canRetry }, () =>
      client.txn(txn, options),
    );
  }

  /**
   * Tells `onError` that the worker has lost a job. A job that `close` has given back does not
   * count as lost.
   */
  #reportLoss(id: string): void {
    if (this.#stopping.signal.aborted) return;
    const message =
      'the worker has lost the job, which may run again: the cluster had no keep-alive from it ' +
      `within ttlMs (${describeDuration(this.#options.ttlMs)}). If the handler computes for so ` +
      'long, raise ttlMs or use a worker thread';
    void this.#report(new DleError('DLE_SESSION_ENDED', message), id);
  }

  async #report(error: unknown, id: string): Promise<void> {
    try {
      await this.#options.onError(error, id);
    } catch (thrown) {
      this.#components.warn(`onError has thrown: ${describeError(thrown)}`);
    }
  }
}

function isTransient({ retryable, effect }: DleError): boolean {
  return retryable || effect === 'unknown';
}

function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve());
  });
}
