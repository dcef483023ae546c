import type { Clock } from '@dle/common';
import type { BusySections } from './busy.js';

const LEAST_TIMER_MS = 1;

/**
 * The clock for the timeouts of calls. It stands still while long steps hold up the cluster: at
 * this node, at the leader, or at so many members that the rest are no majority. Safety must not
 * depend on this clock, so leases and times to live do not use it.
 */
export class PatientClock implements Clock {
  readonly #clock: Clock;
  readonly #busy: Pick<BusySections, 'blockedMs'>;
  #othersMs = 0;

  constructor(clock: Clock, busy: Pick<BusySections, 'blockedMs'>) {
    this.#clock = clock;
    this.#busy = busy;
  }

  /** How long the steps of this node have blocked it in total. */
  get blockedMs(): number {
    return this.#busy.blockedMs;
  }

  /** How long this clock has stood still in total. */
  get heldUpMs(): number {
    return this.#busy.blockedMs + this.#othersMs;
  }

  /** Records that long steps of other members have held up the cluster for the last `ms`. */
  holdUp(ms: number): void {
    this.#othersMs += ms;
  }

  /** This time is not monotonic: it can go back by the interval between two busy heartbeats. */
  now(): number {
    return this.#clock.now() - this.heldUpMs;
  }

  setTimer(callback: () => void, delayMs: number): () => void {
    const { heldUpMs } = this;
    const dueAt = this.now() + delayMs;
    const fire = (): void => {
      const leftMs = this.heldUpMs === heldUpMs ? 0 : dueAt - this.now();
      if (leftMs >= LEAST_TIMER_MS) cancel = this.#clock.setTimer(fire, leftMs);
      else callback();
    };
    let cancel = this.#clock.setTimer(fire, delayMs);
    return () => cancel();
  }

  defer(callback: () => void): void {
    this.#clock.defer(callback);
  }
}
