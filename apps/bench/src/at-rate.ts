import { setTimeout } from 'node:timers/promises';
import type { Operate } from './drive.js';

export interface RateOptions {
  /** Operations per second. */
  readonly rate: number;
  /** Called about once a millisecond with the time since the start. Ends the load if it is true. */
  readonly isOver: (elapsedMs: number) => boolean;
  readonly signal: AbortSignal;
}

/**
 * The result of a load at a fixed rate. Times are milliseconds since the start. Operation `at` was
 * planned for `at * intervalMs`.
 */
export interface Paced {
  readonly intervalMs: number;
  /** The time at which each operation ended, or NaN if it failed. */
  readonly endsMs: readonly number[];
  /** The error of the first operation that failed. */
  readonly failure: unknown;
}

/**
 * Starts operations at a fixed rate, whether or not earlier ones have ended (an open loop). It
 * sleeps in between, because a busy loop would take a processor from the nodes.
 */
export async function atRate(operate: Operate, options: RateOptions): Promise<Paced> {
  const { rate, isOver, signal } = options;
  const intervalMs = 1_000 / rate;
  const endsMs: number[] = [];
  let failure: unknown;
  let running = 0;
  const began = performance.now();

  const pause = async (): Promise<void> => {
    await setTimeout(1);
    signal.throwIfAborted();
  };
  const failed = (thrown: unknown): void => {
    failure ??= thrown;
    running--;
  };
  const start = (at: number): void => {
    running++;
    const ended = (): void => {
      endsMs[at] = performance.now() - began;
      running--;
    };
    Promise.resolve(operate(at)).then(ended, failed);
  };

  for (;;) {
    const elapsedMs = performance.now() - began;
    while (endsMs.length * intervalMs <= elapsedMs) start(endsMs.push(Number.NaN) - 1);
    if (isOver(elapsedMs)) break;
    await pause();
  }
  while (running > 0) await pause();
  return { intervalMs, endsMs, failure };
}

/** Returns the sorted latencies of the successful operations, counted from their planned starts. */
export function latenciesOf({ intervalMs, endsMs }: Paced): Float64Array {
  const all = Float64Array.from(endsMs, (end, at) => end - at * intervalMs);
  return all.filter((latency) => !Number.isNaN(latency)).sort();
}

/** Returns the longest time between the ends of two successful operations. */
export function longestGapMs({ endsMs }: Paced): number {
  const ends = Float64Array.from(endsMs)
    .filter((end) => !Number.isNaN(end))
    .sort();
  return ends.reduce((gap, end, at) => Math.max(gap, end - (ends[at - 1] ?? end)), 0);
}
