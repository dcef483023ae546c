import type { Clock } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import { dayOfStamp, type Stamp } from './stamps.js';

/** The reading of another member, which it took at some moment of a round trip. */
export interface RealReading {
  readonly real: number;
  /** The term of the leader whose clock the member continues. */
  readonly term: number;
  readonly askedAt: number;
  readonly receivedAt: number;
}

/**
 * The clock by which keys expire. It keeps running at every member, with or without a leader.
 *
 * Stamps and readings arrive late by an unknown time. A clock that was set to them would lose that
 * time for good, so they only correct a clock that they prove wrong.
 */
export class RealTimeClock {
  readonly #clock: Clock;
  /** The time of the cluster minus the monotonic time of this process. */
  #offset: number;
  #term: number | undefined;
  #stamp: Stamp = { slow: 0, real: 0 };
  #stampTerm = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offset = -clock.now();
  }

  /**
   * The term of the last leader whose clock this one is known to continue. Undefined after a start,
   * while this node may have missed downtime.
   */
  get term(): number | undefined {
    return this.#term;
  }

  /** Returns the time of the cluster at the monotonic time `now`. */
  at(now: number): number {
    return now + this.#offset;
  }

  /** To be called with the newest applied stamp, and the term of its entry. */
  noteStamp(stamp: Stamp, term: number, now: number): void {
    this.#stamp = stamp;
    this.#stampTerm = term;
    if (this.#term === undefined || stamp.real > this.at(now)) this.#offset = stamp.real - now;
  }

  /** Only the leader, or a member that knows a later leader, can set this clock back. */
  hear({ real, term, askedAt, receivedAt }: RealReading, isOfLeader: boolean): void {
    if (term < (this.#term ?? 0)) return;
    const isNewer = term !== this.#term;
    const own = isNewer ? this.#estimate() : this.#offset;
    const least = Math.max(real - receivedAt, this.#stamp.real - this.#clock.now());
    const isAhead = (isNewer || isOfLeader) && own > real - askedAt;
    this.#offset = isAhead ? least : Math.max(own, least);
    this.#term = term;
  }

  startLeading(term: number): void {
    this.#offset = this.#estimate();
    this.#term = term;
  }

  /**
   * Returns the offset that continues the clock of the leader that wrote the newest stamp. Without
   * a reading of that clock, only the time of day can tell how old the stamp is.
   */
  #estimate(): number {
    const { real, days } = this.#stamp;
    const term = this.#term;
    if (days === undefined || (term !== undefined && term >= this.#stampTerm)) return this.#offset;
    const day = timeOfDayOn(this.#clock);
    const byDay = real + Math.max(0, day - dayOfStamp(days, day)) - this.#clock.now();
    if (term === undefined) return Math.max(this.#offset, byDay);
    // That leader's clock may have been behind this one, and its keys must not expire early.
    return Math.min(this.#offset, byDay);
  }
}
