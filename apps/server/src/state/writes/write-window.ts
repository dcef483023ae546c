import { thresholds } from '../../base/shared/thresholds.js';

/**
 * A write should take at most this many times as long as the fastest write. The factor is 2 because
 * even without a queue, a write may arrive during a flush and wait for the next flush.
 */
const TARGET_FACTOR = 2;
/** The target duration of a write is never below this many milliseconds. */
const MIN_TARGET_MS = 10;
/**
 * After this time the window begins again at its minimum, in milliseconds. The network may have
 * changed, and only a small window shows how fast a write can be.
 */
const PERIOD_MS = 30_000;

/**
 * The congestion window for large writes: how many of their bytes may be in progress. A small write
 * waits behind about that many bytes, so the window is as small as the throughput allows. As in
 * delay-based TCP, it grows while more bytes hardly delay a write (between distant nodes, for
 * example), and shrinks otherwise.
 */
export class WriteWindow {
  #bytes = thresholds.minWindowBytes;
  #fastestMs = Number.POSITIVE_INFINITY;
  #periodBeganAt = Number.NEGATIVE_INFINITY;

  /** Whether a write of `bytes` may start beside `runningBytes`: at least half of it fits. */
  fits(bytes: number, runningBytes: number): boolean {
    return runningBytes === 0 || runningBytes + bytes / 2 <= this.#bytes;
  }

  /** Adapts the window to a successful write. `runningBytes` were in progress when it started. */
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
    // The duration grows at most in proportion to the bytes, so this window meets the target.
    const bytes = (runningBytes * targetMs) / ms;
    // A write that met the target never shrinks the window, which may not have been full.
    const wanted = ms <= targetMs ? Math.max(bytes, this.#bytes) : bytes;
    this.#bytes = Math.min(thresholds.maxWindowBytes, Math.max(thresholds.minWindowBytes, wanted));
  }
}
