import type { Clock } from '@dle/common';
import { sleep } from '@dle/common/internal';

/** A sender that is late by up to this time may make up for it, in milliseconds. */
const MAX_LATE_MS = 250;

/** Limits the bandwidth of all snapshots and backups that a node sends. */
export class RateLimit {
  readonly #clock: Clock;
  #bytesPerSecond: number;
  /** When the next bytes may be sent. */
  #freeAt = Number.NEGATIVE_INFINITY;

  constructor(components: { readonly clock: Clock }, bytesPerSecond: number) {
    this.#clock = components.clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  setBytesPerSecond(bytesPerSecond: number): void {
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** A larger chunk would be a burst far above a low limit. */
  get maxChunkBytes(): number {
    return Math.ceil(this.#bytesPerSecond / 4);
  }

  /** Resolves when `bytes` may be sent. Bytes that `maxWaitMs` lets pass early do not count. */
  take(bytes: number, maxWaitMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    const now = this.#clock.now();
    const from = now - this.#freeAt > MAX_LATE_MS ? now : this.#freeAt;
    if (from - now > maxWaitMs) return sleep(this.#clock, maxWaitMs);
    this.#freeAt = from + (bytes / this.#bytesPerSecond) * 1_000;
    return from <= now ? Promise.resolve() : sleep(this.#clock, from - now);
  }
}
