import type { LatencyResult } from './subject.js';

const CLOCK_READINGS = 100_000;

/** Summarizes `timesMs` without the cost of the clock. Sorts `timesMs`. */
export function latencyOf(timesMs: Float64Array, clockMs: number = clockCostMs()): LatencyResult {
  const less = (time: number) => Math.max(0, time - clockMs);
  return {
    operations: timesMs.length,
    medianMs: less(percentile(timesMs.sort(), 50)),
    p99Ms: less(percentile(timesMs, 99)),
    clockMs,
  };
}

/** Returns the smallest value of `sorted` that is not exceeded by `percent` of the values. */
export function percentile(sorted: Float64Array, percent: number): number {
  return sorted[Math.max(0, Math.ceil((sorted.length * percent) / 100) - 1)] ?? Number.NaN;
}

/** Returns the median time between two immediate readings of the clock. */
export function clockCostMs(): number {
  const times = new Float64Array(CLOCK_READINGS);
  for (let at = 0; at < times.length; at++) {
    const start = performance.now();
    times[at] = performance.now() - start;
  }
  return percentile(times.sort(), 50);
}
