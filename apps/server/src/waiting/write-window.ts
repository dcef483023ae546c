import { thresholds } from '../shared/thresholds.js';

/**
 * A write should take at most so many times as long as the fastest one. Even without a queue, it
 * may arrive during a flush and wait for the next one.
 */
const TARGET_FACTOR = 2;
/** It may always take this long, in milliseconds. */
const MIN_TARGET_MS = 10;
/**
 * After this time the window begins again at its minimum, in milliseconds. The network may have
 * changed, and only a small window shows how fast a write can be.
 */
const PERIOD_MS = 30_000;

/**
 * How many bytes of large writes may be in progress. A small write waits for about that many, so
 * the window is as small as the throughput allows. It grows while more bytes hardly delay a write,
 * as between distant nodes, and shrinks otherwise, like the window of delay-based TCP.
 */
export class WriteWindow {
  #bytes = thresholds.minWindowBytes;
  #fastestMs = Number.POSITIVE_INFINITY;
  #periodBeganAt = Number.NEGATIVE_INFINITY;

  /** Whether a write of `bytes` may start beside `runningBytes`: at least half of it fits. */
  fits(bytes: number, runningBytes: number): boolean {
    return runningBytes === 0 || runningBytes + bytes / 2 <= this.#bytes;
  }

  /** Notes a write that has succeeded. `runningBytes` were in progress when it had started. */
  note(runningBytes: number, startedAt: number, now: number): void {
    if (now >= this.#periodBeganAt + PERIOD_MS) {
      this.#bytes = thresholds.minWindowBytes;
      this.#fastestMs = Number.POSITIVE_INFINITY;
      this.#periodBeganAt = now;
    }
    if (startedAt < this.#periodBeganAt || now === startedAt) return;
    const ms = now - startedAt;
    this.#fastestMs = Math.min(this.#fastestMs, ms);
    const targetMs = Math.max(MIN_TARGET_MS, this.#fastestMs * TARGET_FACTOR);
    // The duration grows at most in proportion to the bytes, so this many meet the target.
    const bytes = (runningBytes * targetMs) / ms;
    // A write that was in time may have started in a window that was not full.
    const wanted = ms <= targetMs ? Math.max(bytes, this.#bytes) : bytes;
    this.#bytes = Math.min(thresholds.maxWindowBytes, Math.max(thresholds.minWindowBytes, wanted));
  }
}
