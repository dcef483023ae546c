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
import { Keeper } from './keeper.js';
import {
  decodeTicket,
  describeError,
  encodeTicket,
  failedTicket,
  idOf,
  lastPart,
  type QueueKeys,
  type Ticket,
  timerName,
  timerTtl,
  WORKER,
} from './queue-keys.js';

/** What a handler gets beside the job. */
export interface JobRun {
  readonly id: string;
  /** Number of earlier tries that have failed. */
  readonly tries: number;
  /** Aborts when another worker may get the job. The handler should then stop. */
  readonly signal: AbortSignal;
  /** Adds changes that are stored in the same step as the end of the job. */
  readonly done: (...changes: readonly TxnOperation[]) => void;
}

export type JobHandler<Job> = (job: Job, run: JobRun) => unknown;

export interface WorkOptions {
  /** How many jobs this worker carries out at the same time. Default 1. */
  readonly concurrency?: number;
  /** How often a job is tried before it counts as failed. Default 5. */
  readonly tries?: number;
  /**
   * Pause after the first failed try, in milliseconds. Each later pause is four times as long, up
   * to an hour. Default 1,000.
   */
  readonly pauseMs?: number;
  /**
   * How long the cluster waits for a sign of life from the worker before others get its jobs, 5,000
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
  /** Tells the program about a problem of the worker. */
  readonly warn: (text: string) => void;
}

/** The presence of a worker in the cluster. */
interface Shift {
  readonly session: Session;
  /** Aborts when the worker closes or the session ends. */
  readonly signal: AbortSignal;
  readonly owner: string;
  /** Revision of the key of the owner. */
  readonly revision: number;
  /** Whether the worker may hold a job that it does not know. A new shift gives it back. */
  isOver: boolean;
}

/** A job that this worker has taken. */
interface Taken {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly ticket: Ticket;
  readonly place: string;
  readonly id: string;
}

/** Longest pause between two tries, in milliseconds. */
export const MAX_PAUSE_MS = 3_600_000;
/** Errors after which a worker goes on by itself. */
const PASSING_CODES: readonly DleErrorCode[] = [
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
  readonly #keeper: Keeper;
  /** Aborts when the worker takes no more jobs. */
  readonly #closing = new AbortController();
  /** Aborts when the worker gives its jobs back. */
  readonly #stopping = new AbortController();
  /** Aborts when the worker has closed and no job runs any more. */
  readonly #idle = new AbortController();
  #session: Session | undefined;
  #shift: Promise<Shift> | undefined;
  /** Ends when no call of this worker waits for a job. */
  #waiting: Promise<unknown> = Promise.resolve();
  /**
   * The jobs that this worker carries out, by revision. Each has a signal of its own: Node keeps
   * some memory for each signal that `anySignal` derives from a session, as long as it lives.
   */
  readonly #running = new Map<number, AbortController>();
  /** The last error of the cluster that was told. */
  #told: string | undefined;
  #slots: Promise<unknown> = Promise.resolve();
  #closed: Promise<void> | undefined;

  private constructor(components: WorkerComponents<Job>, options: Required<WorkOptions>) {
    this.#components = components;
    this.#options = options;
    this.#keeper = new Keeper(components.client, components.keys, options.tries);
  }

  /** Resolves when the worker takes jobs. */
  static async start<Job>(
    components: WorkerComponents<Job>,
    options: Required<WorkOptions>,
  ): Promise<Worker<Job>> {
    const worker = new Worker(components, options);
    await worker.#openShift();
    const slots = Array.from({ length: options.concurrency }, () => worker.#repeat(worker.#work));
    worker.#slots = Promise.all(slots);
    void worker.#repeat(worker.#keep);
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
    void this.#slots.then(() => this.#idle.abort());
    await once(this.#stopping.signal, 'abort');
    await this.#shift?.catch(() => undefined);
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
  async #repeat(work: (shift: Shift) => Promise<void>): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      try {
        await work.call(this, await this.#openShift());
      } catch (thrown) {
        if (isDleError(thrown, 'DLE_CLOSED')) return;
        this.#tell(thrown);
        await backOff(this.#components.runtime, BACKOFFS.worker, 1, signal);
      }
    }
  }

  /** Warns about an error that will not pass by itself. */
  #tell(thrown: unknown): void {
    const { code, message } = DleError.from(thrown);
    const passes = isTransient(thrown) || PASSING_CODES.includes(code);
    if (passes || this.#closing.signal.aborted || this.#told === message) return;
    this.#told = message;
    this.#components.warn(`a worker cannot take jobs: ${message}`);
  }

  /** Returns the current shift, or begins a new one. */
  async #openShift(): Promise<Shift> {
    const last = this.#shift;
    const shift = await last?.catch(() => undefined);
    if (shift !== undefined && !shift.isOver && !shift.session.signal.aborted) return shift;
    if (this.#shift === last) this.#shift = this.#beginNext();
    return this.#shift!;
  }

  async #beginNext(): Promise<Shift> {
    if (this.#session?.signal.aborted !== false) {
      const { signal } = this.#closing;
      const session = await this.#components.openSession({ ttlMs: this.#options.ttlMs, signal });
      session.signal.addEventListener('abort', () => this.#abortRuns(session.signal.reason));
      this.#session = session;
    }
    return this.#begin(this.#session, (revision) => this.#running.has(revision));
  }

  /** Begins a shift, and gives back the jobs of earlier shifts that are not running. */
  async #begin(session: Session, isRunning: (revision: number) => boolean): Promise<Shift> {
    const { client, keys } = this.#components;
    const owner = WORKER + Buffer.from(session.id).toString('hex');
    // Calls of earlier shifts that are still on their way expect another revision.
    const { revision } = await client.put(keys.owner(owner), '', { session });
    await this.#keeper.giveBack(owner, isRunning);
    const signal = anySignal([this.#closing.signal, session.signal]);
    return { session, signal, owner, revision, isOver: false };
  }

  async #keep({ session, signal }: Shift): Promise<void> {
    const { client, keys } = this.#components;
    const keep = (lock: { readonly signal: AbortSignal }): Promise<void> =>
      this.#keeper.run(anySignal([signal, lock.signal]));
    await client.withLock(keys.keeper, keep, { session, signal });
  }

  /** Carries out one job after the other, until the queue is empty. */
  async #work(shift: Shift): Promise<void> {
    try {
      let taken = await this.#next(shift);
      while (taken !== undefined) taken = await this.#run(shift, taken);
    } catch (thrown) {
      shift.isOver = true;
      throw thrown;
    }
  }

  /** Waits for the next job. Returns nothing if the shift is over. */
  async #next(shift: Shift): Promise<Taken | undefined> {
    const taken = await this.#take(shift, 0);
    if (taken !== undefined || shift.isOver) return taken;
    // Only one call of a worker waits in the cluster.
    const next = this.#waiting.then(() => this.#take(shift, NO_TIMEOUT_MS));
    this.#waiting = next.catch(() => {});
    return next;
  }

  /** Moves the next job to this worker, if there is one after `waitMs`. */
  async #take(shift: Shift, waitMs: number): Promise<Taken | undefined> {
    const { client, keys } = this.#components;
    const { signal, owner, revision } = shift;
    const { if: tests, do: moves } = this.#takingFor(shift);
    const txn = {
      if: [...tests, { range: { prefix: keys.ready }, exists: true } as const],
      do: moves,
      else: [{ get: keys.owner(owner) }],
    };
    const answer = await client.txn(txn, { waitMs, signal });
    this.#told = undefined;
    if (answer.succeeded) return this.#taken(shift, answer, 0);
    shift.isOver ||= (answer.results[0] as FoundEntry | undefined)?.revision !== revision;
    return undefined;
  }

  /** Returns the tests and the operation that move the next job to this worker. */
  #takingFor({ owner, revision }: Shift): Required<Pick<Txn, 'if' | 'do'>> {
    const { keys } = this.#components;
    return {
      if: [
        { key: keys.owner(owner), revision },
        { key: keys.paused, absent: true },
      ],
      do: [{ move: keys.ready, to: keys.heldBy(owner) }],
    };
  }

  /** Returns the job that a transaction has moved. `at`: place of the operation. */
  #taken(shift: Shift, { results, revision }: TxnAnswer, at: number): Taken | undefined {
    // The cluster does not repeat a long answer that was lost. The next shift then gives the job
    // back.
    if (results.length === 0) shift.isOver = true;
    const moved = results[at] as FoundEntry | undefined;
    if (shift.isOver || this.#closing.signal.aborted || moved?.key === undefined) return undefined;
    this.#running.set(revision, new AbortController());
    const [ticket, place] = [decodeTicket(moved.value!), lastPart(moved.key)];
    return { key: moved.key, revision, ticket, place, id: idOf(ticket, place) };
  }

  /** Carries out a job. Returns the next one if there is one. */
  async #run(shift: Shift, taken: Taken): Promise<Taken | undefined> {
    const { decode, handler, warn } = this.#components;
    const { ticket, id } = taken;
    const run = this.#running.get(taken.revision)!;
    const { signal } = run;
    // The session may have ended before the answer arrived.
    if (shift.session.signal.aborted) run.abort(shift.session.signal.reason);
    const changes: TxnOperation[] = [];
    let hasEnded = false;
    const done = (...more: readonly TxnOperation[]): void => {
      if (hasEnded)
        warn(`job ${id} has called done after its handler: these changes are not stored`);
      else changes.push(...more);
    };
    try {
      await handler(decode(id, ticket.job), { id, tries: ticket.tries ?? 0, signal, done });
      hasEnded = true;
      return await this.#end(shift, taken, [...changes, ...this.#keepId(ticket)]);
    } catch (thrown) {
      // A job that is given back has not failed.
      if (signal.aborted) return undefined;
      this.#failed(thrown, id);
      return await this.#end(shift, taken, this.#retry(taken, thrown));
    } finally {
      this.#running.delete(taken.revision);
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
   * Ends the try, unless this worker has lost the job, and takes the next job in the same step.
   * `changes`: what becomes of the job.
   */
  async #end(
    shift: Shift,
    { key, revision }: Taken,
    changes: readonly TxnOperation[],
  ): Promise<Taken | undefined> {
    const { client, runtime } = this.#components;
    const end = { if: [{ key, revision }], do: [{ del: key }, ...changes] };
    if (!this.#closing.signal.aborted && !shift.isOver) {
      const next = this.#takingFor(shift);
      const both = { if: [...end.if, ...next.if], do: [...end.do, ...next.do] };
      const answer = await client.txn(both).catch((thrown: unknown) => {
        // The worker may hold a job that it does not know.
        if (DleError.from(thrown).effect === 'unknown') shift.isOver = true;
      });
      if (answer?.succeeded === true) return this.#taken(shift, answer, end.do.length);
    }
    const { signal } = this.#stopping;
    const canRetry = (error: unknown): boolean => !signal.aborted && isTransient(error);
    await retry(runtime, { backoff: BACKOFFS.worker, signal, canRetry }, () => client.txn(end));
    return undefined;
  }

  #retry({ place, ticket }: Taken, error: unknown): readonly TxnOperation[] {
    const { keys } = this.#components;
    const { random } = this.#components.runtime;
    const tries = (ticket.tries ?? 0) + 1;
    const next = failedTicket(ticket, error);
    if (tries >= this.#options.tries) {
      return [{ put: keys.failed + place, value: encodeTicket(next) }];
    }
    const pauseMs = Math.min(this.#options.pauseMs * 4 ** (tries - 1), MAX_PAUSE_MS);
    // Jobs that have failed together do not come back together.
    const delayMs = pauseMs * (1 + randomBelow(random, 200) / 1_000);
    const timer = timerName(random);
    return [
      { put: keys.heldBy(timer) + place, value: encodeTicket(next) },
      { put: keys.owner(timer), value: '', ttlMs: timerTtl(delayMs) },
    ];
  }

  #keepId({ id }: Ticket): readonly TxnOperation[] {
    const { keys, keepMs } = this.#components;
    return id === undefined ? [] : [{ put: keys.id(id), value: '', ttlMs: keepMs }];
  }
}

/** Whether the cluster could not be reached, or its answer was lost. */
function isTransient(error: unknown): boolean {
  const { retryable, effect } = DleError.from(error);
  return retryable || effect === 'unknown';
}
