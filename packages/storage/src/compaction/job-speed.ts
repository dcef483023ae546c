import type { Clock } from '@dle/common';
import type { Log } from '../log/log.js';
import type { CompactionCounters } from '../shared/types.js';
import type { FileStatistics, SealedFileStats } from './file-statistics.js';

/** Default limit for reads and writes together, in bytes per second. */
const DEFAULT_BYTES_PER_SECOND = 128 * 1024 * 1024;
/**
 * Bytes that a job may read and write for each byte written to the log. With two thirds of the data
 * live, a job reads and writes five bytes to free one. With a fixed limit, a fast writer would fill
 * the disk.
 */
const BYTES_PER_LOG_BYTE = 10;
/** If the files exceed their target size by this factor, there is no default limit. */
const FAR_BEHIND = 1.03;

export interface JobSpeedComponents {
  readonly clock: Clock;
  readonly log: Log;
  readonly statistics: FileStatistics;
  readonly counters: CompactionCounters;
}

/**
 * Decides how fast jobs may read and write. Compaction must free space at least as fast as writes
 * use it. This slows down reads only slightly, because jobs run in another thread.
 */
export class JobSpeed {
  readonly #components: JobSpeedComponents;
  /** The limit of the user in bytes per second. Undefined: automatic. */
  readonly #stated: number | undefined;
  readonly #logGrowth: GrowthRate;

  constructor(components: JobSpeedComponents, stated: number | undefined) {
    this.#components = components;
    this.#stated = stated;
    this.#logGrowth = new GrowthRate(components.clock, this.#logBytes);
  }

  /**
   * Returns the rate limit for the next job in bytes per second; 0 for no limit. `files` are all
   * sealed files, not only its inputs.
   */
  among(files: readonly SealedFileStats[]): number {
    if (this.#stated !== undefined) return this.#stated;
    const sum = (of: (file: SealedFileStats) => number): number =>
      files.reduce((total, file) => total + of(file), 0);
    const wanted = sum(({ keep }) => keep) * this.#components.statistics.spaceRatio();
    const growth = this.#logGrowth.measure(this.#logBytes);
    if (sum(({ bytes }) => bytes) > wanted * FAR_BEHIND) return 0;
    return Math.max(DEFAULT_BYTES_PER_SECOND, growth * BYTES_PER_LOG_BYTE);
  }

  /** Total bytes written to the log, plus a constant. */
  get #logBytes(): number {
    const { counters, log } = this.#components;
    return log.counters.bytes + counters.bytesFreed - counters.bytesWritten;
  }
}

/** Shortest time between two measurements. Shorter ones would be inaccurate. */
const MIN_SPAN_MS = 50;

/** Measures how fast a number of bytes grows. */
export class GrowthRate {
  readonly #clock: Clock;
  #measuredAt: number;
  #bytes: number;
  #perSecond = 0;

  constructor(clock: Clock, bytes: number) {
    this.#clock = clock;
    this.#measuredAt = clock.now();
    this.#bytes = bytes;
  }

  /** Returns the growth in bytes per second since the last measurement. */
  measure(bytes: number): number {
    const span = this.#clock.now() - this.#measuredAt;
    if (span < MIN_SPAN_MS) return this.#perSecond;
    this.#perSecond = (Math.max(0, bytes - this.#bytes) / span) * 1_000;
    this.#measuredAt += span;
    this.#bytes = bytes;
    return this.#perSecond;
  }
}
