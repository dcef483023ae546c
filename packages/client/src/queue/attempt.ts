import { type Clock, DleError } from '@dle/common';
import { describeDuration } from '../base/duration.js';
import { areJobsTraced, traceJob } from '../base/tracing.js';
import type { OperationsIn, Spaces } from '../kv/space-txn.js';
import type { TxnOperation } from '../kv/txn.js';
import type { Transaction, TransactionWork, TransactOptions } from '../transact/transaction.js';
import { fixedChanges } from './done-changes.js';

/** The second argument of a job handler. */
export interface JobRun {
  readonly id: string;
  /** Number of earlier attempts that have failed. */
  readonly tries: number;
  /** How often a worker was lost while it held the job. The handler may have run each time. */
  readonly stalls: number;
  /**
   * Aborts when another worker may get the job, or when the time limit of the attempt is over. The
   * handler should then stop. If it has read this field, the job does not count as done after an
   * abort, even if the handler returns without an error.
   */
  readonly signal: AbortSignal;
  /**
   * Adds changes to the transaction that marks the job as done. Each can name a `space`.
   *
   * @throws DleError `DLE_CLOSED`: the attempt is over, so the changes cannot be stored;
   *   `DLE_INVALID_ARGUMENT` and others: a change is invalid, which fails the job without a retry
   */
  readonly done: <All extends Spaces = []>(
    ...changes: OperationsIn<readonly TxnOperation[], All>
  ) => void;
  /**
   * Runs a transaction as `Client.transact` does, and marks the job as done in its commit. Call it
   * last: the job stays done, whatever the handler does afterwards.
   *
   * @throws DleError `DLE_CLOSED`: the attempt is over, or the worker has lost the job
   */
  readonly transact: <Result>(
    work: TransactionWork<Result>,
    options?: TransactOptions,
  ) => Promise<Result>;
}

/** The function that a worker calls for each job. */
export type JobHandler<Job> = (job: Job, run: JobRun) => unknown;

/**
 * How an attempt has ended. `stopped` means that the worker has given the job back, or has lost it.
 * `committed` means that a transaction of the handler has marked it as done.
 */
export type AttemptOutcome =
  | { readonly type: 'done'; readonly changes: readonly TxnOperation[] }
  | { readonly type: 'failed'; readonly error: unknown }
  | { readonly type: 'stopped' }
  | { readonly type: 'committed'; readonly lateError?: unknown };

export interface Attempt {
  readonly queue: string;
  readonly id: string;
  readonly tries: number;
  readonly stalls: number;
  readonly timeoutMs: number | undefined;
  readonly controller: AbortController;
  /** Runs a transaction that also marks the job as done, and stores `changes`. */
  readonly commit: <Result>(
    work: TransactionWork<Result>,
    options: TransactOptions | undefined,
    changes: readonly TxnOperation[],
  ) => Promise<Result>;
}

/**
 * After its time limit, a handler gets a grace period of the same length to stop, but at most this
 * many milliseconds. So the next attempt rarely overlaps with it.
 */
const MAX_GRACE_MS = 3_000;

interface AttemptComponents {
  readonly clock: Clock;
  /** The client whose spaces the changes can name. */
  readonly client: object;
}

/** Calls a handler once. Never rejects. */
export function runAttempt(
  components: AttemptComponents,
  attempt: Attempt,
  handler: (run: JobRun) => unknown,
): Promise<AttemptOutcome> {
  if (!areJobsTraced()) return callHandler(components, attempt, handler);
  const { queue, id, tries, controller } = attempt;
  let outcome: AttemptOutcome;
  return traceJob({ queue, id, tries }, async () => {
    outcome = await callHandler(components, attempt, handler);
    if (outcome.type === 'done' || outcome.type === 'committed') return outcome;
    throw outcome.type === 'failed' ? outcome.error : controller.signal.reason;
  }).catch(() => outcome);
}

async function callHandler(
  { clock, client }: AttemptComponents,
  { id, tries, stalls, timeoutMs, controller, commit }: Attempt,
  handler: (run: JobRun) => unknown,
): Promise<AttemptOutcome> {
  const changes: TxnOperation[] = [];
  let [hasEnded, hasSignal, isCommitted] = [false, false, false];
  let committing: Promise<unknown> | undefined;
  const checkOpen = (): void => {
    if (isCommitted || committing !== undefined) {
      const message = `job ${id}: run.transact ends the job, so call it once, and last`;
      throw new DleError('DLE_CLOSED', message);
    }
    if (hasEnded || isCut()) throw lateDoneError(id, controller.signal);
  };
  const run: JobRun = {
    id,
    tries,
    stalls,
    get signal() {
      hasSignal = true;
      return controller.signal;
    },
    done: (...more) => {
      checkOpen();
      changes.push(...fixedChanges(client, more as readonly TxnOperation[]));
    },
    transact: async (work, options) => {
      checkOpen();
      const inTime = async (tx: Transaction) => {
        const result = await work(tx);
        if (isCut()) throw lateDoneError(id, controller.signal);
        return result;
      };
      const committed = commit(inTime, options, changes);
      committing = committed;
      try {
        const result = await committed;
        isCommitted = true;
        return result;
      } finally {
        committing = undefined;
      }
    },
  };
  // A handler that has read the signal may return because of the abort, with its work half done.
  const isCut = (): boolean =>
    limit?.error !== undefined || (hasSignal && controller.signal.aborted);
  const limit = timeoutMs === undefined ? undefined : new TimeLimit(clock, timeoutMs, controller);
  try {
    await (limit === undefined ? handler(run) : Promise.race([handler(run), limit.over]));
    // A transaction that the handler has not awaited decides the job all the same.
    if (committing !== undefined) await committing;
    if (isCommitted) return { type: 'committed' };
    if (!isCut()) return { type: 'done', changes };
  } catch (error) {
    if (isCommitted) return { type: 'committed', lateError: error };
    if (!controller.signal.aborted) return { type: 'failed', error };
  } finally {
    hasEnded = true;
    limit?.cancel();
  }
  return limit?.error === undefined ? { type: 'stopped' } : { type: 'failed', error: limit.error };
}

function lateDoneError(id: string, { aborted, reason }: AbortSignal): DleError {
  const why = aborted
    ? 'its attempt was aborted'
    : 'its handler had returned: await all work in the handler';
  const message = `job ${id}: the changes are not stored, because done was called after ${why}`;
  return new DleError('DLE_CLOSED', message, { cause: reason });
}

/** Aborts an attempt when its time is over. */
class TimeLimit {
  /** Set when the time is over. */
  error: DleError | undefined;
  /** Resolves when the time limit and the grace period after it are both over. */
  readonly over: Promise<void>;
  cancel: () => void = () => {};

  constructor(clock: Clock, timeoutMs: number, controller: AbortController) {
    this.over = new Promise((resolve) => {
      this.cancel = clock.setTimer(() => {
        const message = `the job took longer than its jobTimeoutMs of ${describeDuration(timeoutMs)}`;
        this.error = new DleError('DLE_TIMEOUT', message);
        this.cancel = clock.setTimer(resolve, Math.min(timeoutMs, MAX_GRACE_MS));
        controller.abort(this.error);
      }, timeoutMs);
    });
  }
}
