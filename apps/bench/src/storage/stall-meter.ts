import { monitorEventLoopDelay } from 'node:perf_hooks';

const RESOLUTION_MS = 1;
const NANOSECONDS_PER_MS = 1e6;

export interface Stalls {
  /** The longest turn of the event loop, as measured by either method. */
  readonly longestMs: number;
  /** 99.9th percentile of the delay of a timer that fires every millisecond. */
  readonly p999Ms: number;
}

/**
 * Measures pauses of the event loop in two ways. A timer of the runtime misses pauses between two
 * of its firings. The turns counted here miss pauses outside of them.
 */
export class StallMeter {
  readonly #monitor = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  #lastTurn = 0;
  #longestTurnMs = 0;

  start(): void {
    this.#lastTurn = performance.now();
    this.#monitor.enable();
  }

  /**
   * Must be called once in each turn of the event loop. Returns the longest turn so far in
   * milliseconds.
   */
  turn(): number {
    const now = performance.now();
    this.#longestTurnMs = Math.max(this.#longestTurnMs, now - this.#lastTurn);
    this.#lastTurn = now;
    return this.#longestTurnMs;
  }

  stop(): Stalls {
    this.#monitor.disable();
    // The runtime includes the interval itself.
    const late = (nanoseconds: number) =>
      Math.max(0, nanoseconds / NANOSECONDS_PER_MS - RESOLUTION_MS);
    return {
      longestMs: Math.max(this.#longestTurnMs, late(this.#monitor.max)),
      p999Ms: late(this.#monitor.percentile(99.9)),
    };
  }
}
