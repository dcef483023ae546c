import type { Clock } from './clock.js';
import { sleep } from './sleep.js';

/** Limits the bandwidth of background work: compaction, scrubbing, snapshots and backups. */
export class RateLimit {
  /** 0 means no limit. */
  bytesPerSecond: number;
  readonly #clock: Clock;
  readonly #maxLateMs: number;
  /** When the limit has allowed all bytes that were added. */
  #freeAt: number;

  /** Work that is late by up to `maxLateMs` may make up for it. */
  constructor(components: { readonly clock: Clock }, bytesPerSecond: number, maxLateMs = 250) {
    this.#clock = components.clock;
    this.bytesPerSecond = bytesPerSecond;
    this.#maxLateMs = maxLateMs;
    this.#freeAt = this.#clock.now();
  }

  /** How long the work has to wait because of the bytes that were added. */
  get waitMs(): number {
    return Math.max(0, this.#freeAt - this.#clock.now());
  }

  add(bytes: number): void {
    if (this.bytesPerSecond === 0) return;
    const now = this.#clock.now();
    const from = now - this.#freeAt > this.#maxLateMs ? now : this.#freeAt;
    this.#freeAt = from + (bytes / this.bytesPerSecond) * 1_000;
  }

  /** Resolves when `bytes` may be sent. Bytes that `maxWaitMs` lets pass early do not count. */
  take(bytes: number, maxWaitMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    const { waitMs } = this;
    if (waitMs <= maxWaitMs) this.add(bytes);
    return waitMs === 0 ? Promise.resolve() : sleep(this.#clock, Math.min(waitMs, maxWaitMs));
  }
}
