import type { Clock } from '@dle/common';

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
