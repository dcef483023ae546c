import type { Clock } from '@dle/common';
import { type Histogram, noCounts, quantile } from '../../base/metrics/instruments.js';
import type { NodeMetrics } from '../../base/metrics/node-metrics.js';
import type { BusySections } from '../../base/shared/busy.js';

/**
 * Every sixth tick uses a short delay. Otherwise a process that gets the CPU about once per
 * interval would never appear late.
 */
const SHORT_TICK = { every: 6, ms: 12 };
/** `Stalls` must be able to tell a pause of twice this time from an idle event loop. */
const MAX_INTERVAL_MS = 125;

/** What a regular timer has measured. Times are in milliseconds. */
export interface Tick {
  readonly now: number;
  readonly intervalMs: number;
  /** How late the timer was, without the time of steps. */
  readonly lateMs: number;
  /** The longest flush of the log that has ended since the last tick. */
  readonly flushMs: number;
}

export interface TickComponents {
  readonly clock: Clock;
  /** The time of long steps is excluded: they block the event loop too, but cause no election. */
  readonly busy: Pick<BusySections, 'blockedMs'>;
  readonly metrics?: Pick<NodeMetrics, 'flushes'> | undefined;
}

/** The one timer by which a node notices a late event loop. It runs while it has listeners. */
export class Ticks {
  readonly #components: TickComponents;
  readonly #intervalMs: number;
  readonly #listeners = new Set<(tick: Tick) => void>();
  #ticks = 0;
  #cancel: () => void = () => {};

  constructor(components: TickComponents, intervalMs: number) {
    this.#components = components;
    this.#intervalMs = Math.min(intervalMs, MAX_INTERVAL_MS);
  }

  /** Calls `listener` about once in each interval. Returns a function that ends that. */
  listen(listener: (tick: Tick) => void): () => void {
    if (this.#listeners.size === 0)
      this.#tickLater(longestSince(this.#components.metrics?.flushes));
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) this.#cancel();
    };
  }

  #tickLater(longestFlushMs: () => number): void {
    const { clock, busy } = this.#components;
    const intervalMs = this.#intervalMs;
    const delayMs = ++this.#ticks % SHORT_TICK.every === 0 ? SHORT_TICK.ms : intervalMs;
    const dueAt = clock.now() + delayMs - busy.blockedMs;
    this.#cancel = clock.setTimer(() => {
      const now = clock.now();
      const tick = {
        now,
        intervalMs,
        lateMs: now - busy.blockedMs - dueAt,
        flushMs: longestFlushMs(),
      };
      this.#tickLater(longestFlushMs);
      for (const listener of this.#listeners) listener(tick);
    }, delayMs);
  }
}

/** Returns a function that gives the approximate longest duration since its last call, or 0. */
function longestSince(histogram: Pick<Histogram, 'addTo' | 'sum'> | undefined): () => number {
  const [before, added] = [noCounts(), noCounts()];
  histogram?.addTo(before);
  let sum = histogram?.sum;
  return () => {
    if (histogram?.sum === sum) return 0;
    sum = histogram?.sum;
    histogram?.addTo(added.fill(0));
    for (let bucket = 0; bucket < added.length; bucket++) {
      added[bucket]! -= before[bucket]!;
      before[bucket]! += added[bucket]!;
    }
    return quantile(added, 1) ?? 0;
  };
}
