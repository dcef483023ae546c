import type { Clock } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';

/**
 * The least amount of log that is kept: a snapshot has a fixed cost, and watches need some history.
 */
const MIN_RETAINED_BYTES = 32 * 1024 * 1024;
/** A member catches up faster from a snapshot than from a log this many times its size. */
const LOG_PER_LIVE_BYTE = 2;
/**
 * The log that is kept while no member and no watch is behind. The log is not compressed, so this
 * part of the data takes about a fifth of the space that all of it takes in compressed files.
 */
const KEPT_PER_LIVE_BYTE = 1 / 16;
/** How long the size of the live data is reused, in milliseconds. */
const MEASURE_MS = 500;
/** How long the log grows for a watch after its last poll from far behind, in milliseconds. */
const SLOW_WATCH_MS = 30_000;

export interface LogRetentionComponents {
  readonly clock: Clock;
  readonly store: Pick<LogStore, 'log' | 'stats'>;
}

/**
 * Decides how much of the log is worth keeping, for a node without `logRetentionBytes`. Raft keeps
 * at most the default of that option, and in addition what members that respond still need.
 */
export class LogRetention {
  readonly #components: LogRetentionComponents;
  /** Without compression, so that it is about the same at all members. */
  #liveBytes = 0;
  #measureAt = Number.NEGATIVE_INFINITY;
  #slowWatchUntil = Number.NEGATIVE_INFINITY;

  constructor(components: LogRetentionComponents) {
    this.#components = components;
  }

  get bytes(): number {
    const now = quickNow(this.#components.clock);
    // This measures the data for `commonBytes`.
    this.bytesForData(now);
    return now < this.#slowWatchUntil ? Number.POSITIVE_INFINITY : this.commonBytes;
  }

  /** Returns the size up to which the log is a faster way to catch up than a snapshot. */
  bytesForData(now: number = quickNow(this.#components.clock)): number {
    const { store } = this.#components;
    if (now >= this.#measureAt) {
      this.#measureAt = now + MEASURE_MS;
      const { liveBytes, uncompressedLiveBytes = liveBytes } = store.stats();
      this.#liveBytes = uncompressedLiveBytes;
    }
    return Math.max(MIN_RETAINED_BYTES, this.#liveBytes * LOG_PER_LIVE_BYTE);
  }

  /** How much of the log all members keep. The other members do not know this node's watches. */
  get commonBytes(): number {
    return Math.max(MIN_RETAINED_BYTES, this.#liveBytes * KEPT_PER_LIVE_BYTE);
  }

  /**
   * Notes that a watch asks for the changes after `revision`. If it is far behind, more log is
   * kept, because no snapshot can replace those changes.
   */
  watched(revision: number): void {
    const { clock, store } = this.#components;
    const { log } = store;
    const next = revision + 1;
    if (next < log.firstIndex || next > log.lastIndex) return;
    if (log.bytesFrom(next) > this.commonBytes / 2)
      this.#slowWatchUntil = clock.now() + SLOW_WATCH_MS;
  }
}
