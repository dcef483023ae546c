import type { Clock } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';

/**
 * The clock by which a leader ends the leases of forwarded writes. The monotonic clock stands still
 * while a machine is frozen, and a lease would outlast the wait of its follower. So this clock also
 * counts each forward jump of the wall clock. A jump without a freeze only ends leases early.
 */
export class LeaseClock {
  readonly #clock: Clock;
  #jumps: number | undefined;
  #wallOffset: number;
  #gainedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#jumps = clock.jumps?.();
    this.#wallOffset = timeOfDayOn(clock) - clock.now();
  }

  now(): number {
    const clock = this.#clock;
    const jumps = clock.jumps?.();
    if (jumps !== this.#jumps) {
      const wallOffset = timeOfDayOn(clock) - clock.now();
      this.#gainedMs += Math.max(0, wallOffset - this.#wallOffset);
      this.#wallOffset = wallOffset;
      this.#jumps = jumps;
    }
    return clock.now() + this.#gainedMs;
  }
}
