import { type Clock, DleError } from '@dle/common';
import { describeDuration } from '../base/duration.js';
import type { TxnOperation } from '../kv/txn.js';

/** What a handler gets beside the job. */
export interface JobRun {
  readonly id: string;
  /** Number of earlier attempts that have failed. */
  readonly tries: number;
  /** How often a worker was lost with the job. The handler may have run each time. */
  readonly stalls: number;
  /**
   * Aborts when another worker may get the job, or its time is over. The handler should then stop.
   * The job is not done, even if the handler returns without an error.
   */
  readonly signal: AbortSignal;
  /** Adds changes that are stored in the same step as the end of the job. */
  readonly done: (...changes: readonly TxnOperation[]) => void;
}

export type JobHandler<Job> = (job: Job, run: JobRun) => unknown;

/** `stopped`: the worker has given the job back, or has lost it. */
export type AttemptOutcome =
  | { readonly type: 'done'; readonly changes: readonly TxnOperation[] }
  | { readonly type: 'failed'; readonly error: unknown }
  | { readonly type: 'stopped' };

export interface Attempt {
  readonly id: string;
  readonly tries: number;
  readonly stalls: number;
  readonly timeoutMs: number | undefined;
  readonly controller: AbortController;
}

/**
 * After its time limit, a handler gets as long again to stop, but at most this time in
 * milliseconds. The next attempt then rarely runs beside it.
 */
const MAX_GRACE_MS = 3_000;

/** Calls a handler once. Never rejects. */
export async function runAttempt(
  { clock, warn }: { readonly clock: Clock; readonly warn: (text: string) => void },
  { id, tries, stalls, timeoutMs, controller }: Attempt,
  handler: (run: JobRun) => unknown,
): Promise<AttemptOutcome> {
  const changes: TxnOperation[] = [];
  let [hasEnded, hasSignal] = [false, false];
  const run: JobRun = {
    id,
    tries,
    stalls,
    get signal() {
      hasSignal = true;
      return controller.signal;
    },
    done: (...more) => {
      if (!hasEnded) changes.push(...more);
      else warn(`job ${id} has called done after its handler: these changes are not stored`);
    },
  };
  const limit = timeoutMs === undefined ? undefined : new TimeLimit(clock, timeoutMs, controller);
  try {
    await (limit === undefined ? handler(run) : Promise.race([handler(run), limit.over]));
    // A handler that knows the signal may have returned because of it, with its work half done.
    const isCut = limit?.error !== undefined || (hasSignal && controller.signal.aborted);
    if (!isCut) return { type: 'done', changes };
  } catch (error) {
    if (!controller.signal.aborted) return { type: 'failed', error };
  } finally {
    hasEnded = true;
    limit?.cancel();
  }
  return limit?.error === undefined ? { type: 'stopped' } : { type: 'failed', error: limit.error };
}

/** Aborts an attempt when its time is over. */
class TimeLimit {
  /** Set when the time is over. */
  error: DleError | undefined;
  /** Resolves when the handler has also had its time to stop. */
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
