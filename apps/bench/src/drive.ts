import { untilAborted } from '@dle/common';

/**
 * Starts operation `at`. Returns a promise if its caller has to wait, and undefined if it is done.
 */
export type Operate = (at: number) => Promise<unknown> | undefined;

export interface DriveOptions {
  /** Number of concurrent operations, as if so many callers each waited for one. */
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

/** Runs operations as fast as `inFlight` callers can, and measures each one. */
export async function drive(operate: Operate, options: DriveOptions): Promise<Round> {
  const { inFlight, count, maxMs = Number.POSITIVE_INFINITY, signal } = options;
  const latenciesMs = new Float64Array(count);
  const began = performance.now();
  const deadline = began + maxMs;
  let next = 0;
  let isOver = false;

  const caller = async (): Promise<void> => {
    while (next < count && !isOver) {
      const at = next++;
      const start = performance.now();
      const waiting = operate(at);
      if (waiting !== undefined) await waiting;
      const end = performance.now();
      latenciesMs[at] = end - start;
      isOver ||= end > deadline;
    }
  };

  const callers = Array.from({ length: Math.min(inFlight, count) }, caller);
  try {
    await untilAborted(signal, Promise.all(callers));
  } finally {
    isOver = true;
  }
  return { elapsedMs: performance.now() - began, latenciesMs: latenciesMs.subarray(0, next) };
}
