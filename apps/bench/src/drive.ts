import { untilAborted } from '@dle/common/internal';
import { isOutcomeUnknown, untilKnown } from './until-known.js';

/**
 * Starts operation `at`. Returns a promise if its caller has to wait, and undefined if it is done.
 * `drive` numbers its callers from 0.
 */
export type Operate = (at: number, caller?: number) => Promise<unknown> | undefined;

export interface DriveOptions {
  /** The number of concurrent callers. Each waits for its operation before it starts the next. */
  readonly inFlight: number;
  /** Most operations. */
  readonly count: number;
  /** No operation starts after this time. Default: no limit. */
  readonly maxMs?: number;
  readonly signal: AbortSignal;
}

/** The result of one uninterrupted measurement. */
export interface Round {
  readonly elapsedMs: number;
  /** Time of each operation, from the call until it returned or its promise resolved. */
  readonly latenciesMs: Float64Array;
}

/**
 * Runs operations as fast as `inFlight` callers can, and measures each one. A write whose answer is
 * lost in an election is retried, and its time includes all attempts.
 */
export async function drive(operate: Operate, options: DriveOptions): Promise<Round> {
  const { inFlight, count, maxMs = Number.POSITIVE_INFINITY, signal } = options;
  const latenciesMs = new Float64Array(count);
  const began = performance.now();
  const deadline = began + maxMs;
  let next = 0;
  let isOver = false;

  const call = async (caller: number): Promise<void> => {
    while (next < count && !isOver) {
      const at = next++;
      const start = performance.now();
      try {
        const waiting = operate(at, caller);
        if (waiting !== undefined) await waiting;
      } catch (thrown) {
        if (!isOutcomeUnknown(thrown)) throw thrown;
        await retry(operate, at, caller);
      }
      const end = performance.now();
      latenciesMs[at] = end - start;
      isOver ||= end > deadline;
    }
  };

  const callers = Array.from({ length: Math.min(inFlight, count) }, (_, caller) => call(caller));
  try {
    await untilAborted(signal, Promise.all(callers));
  } finally {
    isOver = true;
  }
  return { elapsedMs: performance.now() - began, latenciesMs: latenciesMs.subarray(0, next) };
}

/**
 * This is a separate function, because a closure in the loop of `drive` would allocate a context
 * for each operation.
 */
function retry(operate: Operate, at: number, caller: number): Promise<unknown> {
  return untilKnown(() => operate(at, caller));
}
