import type { Clock } from '@dle/common';
import { pooledBytes, timeOfDayOn } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { ClockReading } from '../shared/clock-reading.js';
import type { EntryDraft } from '../state/batch.js';
import {
  CLOCK_KEY,
  decodeNumber,
  type Moment,
  putNumber,
  TIME_LIMIT_KEY,
} from '../state/system-keys.js';
import { DayClock } from './day-clock.js';

/** Maximum age of the newest stamp while keys have deadlines, in milliseconds. */
const MAX_STAMP_AGE_MS = 10_000;
/**
 * The least time that counts as passed since a stamp when it is applied, in milliseconds. A stamp
 * is rounded down.
 */
const SINCE_STAMP_MS = 0.001;

/** A time of the cluster, and when this node saw it by its own monotonic clock. */
export interface Seen {
  readonly time: Moment;
  readonly seenAt: number;
}

/**
 * The time by which keys expire. The leader writes it into the log as a stamp. Each member notes
 * when it saw the newest stamp, and continues from there when it becomes the leader. So neither a
 * jump of the time of day nor a difference between the members' times of day affects it.
 *
 * It consists of two clocks. The conservative clock (`slow`) never runs faster than real time, and
 * stands still while the cluster is down. The real-time clock (`real`) runs at the speed of the
 * leader's clock, and counts downtime by the time of day.
 *
 * The newest stamp counts, and not the highest time, because the leader that wrote the newest stamp
 * has set its deadlines by the same clock.
 */
export class ClusterClock {
  /** The speed of the conservative clock, relative to real time. */
  readonly slowness: number;
  /** The time of day that Redis clients read. No key expires by it. */
  readonly day: DayClock;
  readonly #clock: Clock;
  readonly #store: LogStore;
  readonly #drift: number;
  /** The newest applied stamp, with the index of its entry. */
  #stamp: Seen & { readonly index: number };
  /** Whether a key has used the real-time clock. Until then, stamps leave that clock out. */
  #hasRealTimeClock = false;
  /** Whether the downtime has been counted, by this node as a leader or by an earlier leader. */
  #isRunning = false;
  /** The last reading of another member. */
  #heard: (Seen & { readonly index: number }) | undefined;
  /** The conservative time of the last stamp that this node wrote as the leader. */
  #stampedAt = Number.NEGATIVE_INFINITY;
  #stampedReal = 0;
  /** The applied index at which `mayHaveNewStamp` has last returned true. */
  #reviewedIndex = 0;

  /** `maxDriftPercent`: how much the clocks of members may differ in speed. */
  constructor(
    components: { readonly clock: Clock; readonly store: LogStore },
    maxDriftPercent: number,
  ) {
    this.#clock = components.clock;
    this.#store = components.store;
    this.day = new DayClock(components.clock);
    this.#drift = maxDriftPercent / 100;
    this.slowness = 1 - this.#drift;
    this.#stamp = { index: 0, time: { slow: 0, real: 0 }, seenAt: components.clock.now() };
  }

  now(): Moment {
    return this.#after(this.#stamp.time, this.#clock.now() - this.#stamp.seenAt, this.#day());
  }

  /** Estimates the leader's current time from an earlier reading. */
  estimate({ time, seenAt }: Seen): Moment {
    const ms = this.#clock.now() - seenAt;
    return this.#after(time, ms, time.day && Math.floor(time.day + ms));
  }

  /** Advances a time that a follower has got from the leader to the newest applied stamp. */
  notBeforeStamp({ slow, real, day }: Moment): Moment {
    const { time } = this.#stamp;
    return {
      slow: Math.max(slow, time.slow + SINCE_STAMP_MS),
      real: Math.max(real, time.real + SINCE_STAMP_MS),
      day,
    };
  }

  /** Returns the latest time that the leader's clock can show now, if it showed `time` after `askedAt`. */
  latest(time: Moment, askedAt: number): Moment {
    // Two milliseconds are added, because the leader has rounded its time down.
    const ms = (this.#clock.now() - askedAt) * (1 + 2 * this.#drift) + 2;
    return this.#after(time, ms, undefined);
  }

  /** Whether the leader has to write a stamp. Only needed while keys have deadlines. */
  get needsStamp(): boolean {
    return this.#age >= MAX_STAMP_AGE_MS;
  }

  /**
   * Returns the deadline, on the conservative clock, of a key that is written now. The caller must
   * pass the draft of the entry to `stampDeadline`.
   */
  deadline(ttlMs: number): number {
    return Math.ceil(this.now().slow + ttlMs);
  }

  /**
   * Adds a stamp to an entry that contains a deadline, unless the log has a stamp of this
   * millisecond. So a member that has the deadline also has the time from which it was computed.
   */
  stampDeadline(draft: EntryDraft, isReal: boolean): void {
    if (isReal && !this.#hasRealTimeClock) {
      this.#hasRealTimeClock = true;
      this.#stampedAt = Number.NEGATIVE_INFINITY;
    }
    if (draft.isStamped) return;
    const { time, seenAt } = this.#stamp;
    const isRealLater = isReal && time.real + this.#clock.now() - seenAt >= this.#stampedReal + 1;
    if (isRealLater || this.#age >= 1) this.stamp(draft);
  }

  stamp(draft: EntryDraft): void {
    const { slow, real, day } = this.now();
    const value = pooledBytes(day === undefined ? 8 : 24);
    putNumber(value, 0, Math.floor(slow));
    if (day !== undefined) {
      putNumber(value, 8, Math.floor(real));
      putNumber(value, 16, Math.floor(day));
    }
    draft.put(CLOCK_KEY, value);
    draft.isStamped = true;
    draft.whenAccepted(() => {
      this.#stampedAt = Math.floor(slow);
      this.#stampedReal = Math.floor(real);
    });
  }

  /**
   * Whether a periodic review should read the stamp now. A new stamp is in memory. A cold stamp
   * must be old, so it is prefetched and left for the next review.
   */
  mayHaveNewStamp(): boolean {
    const { appliedIndex, cold } = this.#store;
    if (appliedIndex === this.#reviewedIndex) return false;
    if (cold.expect(CLOCK_KEY, true)) {
      cold.loadMissing();
      return false;
    }
    this.#reviewedIndex = appliedIndex;
    return true;
  }

  /** Adopts a newer stamp of the leader, on a follower. @throws DleError `DLE_CORRUPT` */
  update(): void {
    const found = this.#store.getEntry(CLOCK_KEY);
    if (found === undefined || found.index === this.#stamp.index) return;
    const { index, value } = found;
    const slow = decodeNumber(value);
    const real = value.length > 8 ? decodeNumber(value, 8) : 0;
    const day = value.length > 16 ? decodeNumber(value, 16) : undefined;
    this.#hasRealTimeClock = day !== undefined;
    const read = { index, time: { slow, real, day }, seenAt: this.#clock.now() };
    this.#stamp = this.#heard?.index === index ? this.#heard : read;
  }

  /**
   * The reading that this node sends to the others. Undefined while it may have missed downtime.
   */
  get reading(): ClockReading | undefined {
    if (!this.#isRunning) return undefined;
    const { slow, real } = this.#after(
      this.#stamp.time,
      this.#clock.now() - this.#stamp.seenAt,
      undefined,
    );
    return { stamp: this.#stamp.index, slow, real };
  }

  /**
   * Sets a follower's clock from a reading of the leader, or at first of any member. A node that
   * starts or catches up needs this, because a stamp does not say how old it is.
   */
  hear({ stamp: index, slow, real }: ClockReading, isOfLeader: boolean): void {
    if (this.#isRunning && !isOfLeader) return;
    this.#isRunning = true;
    this.#heard = { index, time: { slow, real }, seenAt: this.#clock.now() };
    if (index === this.#stamp.index) this.#stamp = this.#heard;
  }

  /** @throws DleError `DLE_CORRUPT` */
  startLeading(): void {
    this.update();
    this.day.startLeading(this.#store.getEntry(TIME_LIMIT_KEY)?.value);
    this.#stampedAt = Number.NEGATIVE_INFINITY;
    const { time } = this.#stamp;
    if (!this.#isRunning && time.day !== undefined) {
      const now = this.now();
      const real = Math.max(now.real, time.real + now.day! - time.day);
      this.#stamp = { ...this.#stamp, time: { ...now, real }, seenAt: this.#clock.now() };
    }
    this.#isRunning = true;
  }

  /**
   * Notes that a stamp of this leader is committed. The clock then continues from there if the node
   * stops leading.
   *
   * @throws DleError `DLE_CORRUPT`
   */
  noteOwnStamp(): void {
    const index = this.#store.getEntry(CLOCK_KEY)?.index ?? 0;
    if (index !== this.#stamp.index) {
      this.#stamp = { index, time: this.now(), seenAt: this.#clock.now() };
    }
  }

  #after({ slow, real }: Moment, ms: number, day: number | undefined): Moment {
    return { slow: slow + ms * this.slowness, real: real + ms, day };
  }

  #day(): number | undefined {
    return this.#hasRealTimeClock ? timeOfDayOn(this.#clock) : undefined;
  }

  get #age(): number {
    const { time, seenAt } = this.#stamp;
    return time.slow + (this.#clock.now() - seenAt) * this.slowness - this.#stampedAt;
  }
}
