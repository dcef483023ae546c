import type { Clock } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import type { PatientClock } from '../../base/shared/patient-clock.js';
import type { Ticks } from '../../cluster/health/ticks.js';

/** An event loop that stands still for this long can miss that clients have timed out. */
const STALL_MS = 250;
/** A stall of this length is a hang, unless a long step has caused it. */
const HANG_MS = 1_000;

export interface StallsComponents {
  readonly clock: Clock;
  readonly ticks: Ticks;
  readonly patientClock: Pick<PatientClock, 'blockedMs'>;
}

/** Notices afterwards that the event loop of this node has stood still. */
export class Stalls {
  readonly stop: () => void;
  readonly #components: StallsComponents;
  #checkedAt: number;
  #blockedMs: number;
  /** The time of day at the last check. A frozen machine may show its stall only there. */
  #checkedDay: number;
  #stalledAt = Number.NEGATIVE_INFINITY;
  #hungAt = Number.NEGATIVE_INFINITY;

  constructor(components: StallsComponents) {
    const { clock, patientClock, ticks } = components;
    this.#components = components;
    this.#checkedAt = clock.now();
    this.#blockedMs = patientClock.blockedMs;
    this.#checkedDay = timeOfDayOn(clock);
    this.stop = ticks.listen(() => this.#check());
  }

  /** Returns when the last stall has ended. A machine that may have been frozen has stalled too. */
  stalledAt(): number {
    this.#check();
    return this.#stalledAt;
  }

  /** Returns when the last hang has ended. */
  hungAt(): number {
    this.#check();
    return this.#hungAt;
  }

  #check(): void {
    const { clock, patientClock } = this.#components;
    const { blockedMs } = patientClock;
    const day = timeOfDayOn(clock);
    const now = clock.now();
    const passedMs = now - this.#checkedAt;
    if (Math.max(passedMs, day - this.#checkedDay) >= STALL_MS) this.#stalledAt = now;
    if (passedMs - (blockedMs - this.#blockedMs) >= HANG_MS) this.#hungAt = now;
    this.#checkedAt = now;
    this.#blockedMs = blockedMs;
    this.#checkedDay = day;
  }
}
