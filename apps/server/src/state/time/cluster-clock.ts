import type { Clock } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { ClockReading, HeardReading, Stamped } from '../../base/shared/clock-reading.js';
import type { EntryDraft } from '../records/batch.js';
import { CLOCK_KEY, type Moment, TIME_LIMIT_KEY } from '../records/system-keys.js';
import { DayClock } from './day-clock.js';
import { RealTimeClock } from './real-time-clock.js';
import { decodeStamp, encodeStamp, type Stamp, WallClockSettings } from './stamps.js';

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

/** A conservative time, with the index of the stamp that it continues. */
interface SlowTime {
  readonly index: number;
  readonly slow: number;
  readonly seenAt: number;
}

/** The same, with the times in that stamp. */
interface HeardTime extends SlowTime {
  readonly stamped: Stamped | undefined;
}

export interface ClusterClockComponents {
  readonly clock: Clock;
  readonly store: LogStore;
}

/**
 * The time by which keys expire. The leader writes it into the log as a stamp. Each member
 * continues it by its monotonic clock, so neither a jump of the time of day nor a difference
 * between the members' times of day affects it.
 *
 * It consists of two clocks. New deadlines are on `real`, the `RealTimeClock`. Old data also has
 * deadlines on the conservative clock (`slow`), which never runs faster than real time. It
 * continues from the newest stamp, and not from the highest time, because the leader that wrote the
 * newest stamp has set its deadlines by the same clock. Only if no member has kept running does the
 * time of day tell how old that stamp is.
 */
export class ClusterClock {
  /** The speed of the conservative clock, relative to real time. */
  readonly slowness: number;
  /** The time of day that Redis clients read. No key expires by it. */
  readonly day: DayClock;
  readonly #clock: Clock;
  readonly #store: LogStore;
  readonly #drift: number;
  readonly #real: RealTimeClock;
  #slow: SlowTime;
  /** The newest stamp that this node has read from its store. */
  #stamp: Stamp = { slow: 0, real: 0 };
  #settings = new WallClockSettings();
  /** The term that this node has led, until another leader sets the conservative clock. */
  #ownTerm: number | undefined;
  /** Whether the stamps have the real-time clock and the time of day. */
  #hasRealTimeClock = false;
  /** The last reading of another member. */
  #heard: HeardTime | undefined;
  /** The conservative time of the last stamp that this node wrote as the leader. */
  #stampedAt = Number.NEGATIVE_INFINITY;
  #stampedReal = 0;
  #stampedDay = 0;
  /** The applied index at which `mayHaveNewStamp` has last returned true. */
  #reviewedIndex = 0;

  /** `maxDriftPercent`: how much the clocks of members may differ in speed. */
  constructor(components: ClusterClockComponents, maxDriftPercent: number) {
    this.#clock = components.clock;
    this.#store = components.store;
    this.day = new DayClock(components.clock);
    this.#drift = maxDriftPercent / 100;
    this.slowness = 1 - this.#drift;
    this.#real = new RealTimeClock(components.clock);
    this.#slow = { index: 0, slow: 0, seenAt: components.clock.now() };
  }

  now(): Moment {
    const now = this.#clock.now();
    return { slow: this.#slowAt(now), real: this.#real.at(now), day: this.#day() };
  }

  /** Estimates the leader's current time from an earlier reading. */
  estimate({ time, seenAt }: Seen): Moment {
    const ms = this.#clock.now() - seenAt;
    return this.#after(time, ms, time.day && Math.floor(time.day + ms));
  }

  /** Advances a time that a follower has got from the leader to the newest applied stamp. */
  notBeforeStamp({ slow, real, day }: Moment): Moment {
    const time = this.#stamp;
    return {
      slow: Math.max(slow, time.slow + SINCE_STAMP_MS),
      real: Math.max(real, time.real + SINCE_STAMP_MS),
      day,
    };
  }

  /**
   * Returns the latest time that the leader's clock can show now, if it showed `time` after
   * `askedAt`.
   */
  latest(time: Moment, askedAt: number): Moment {
    // Two milliseconds are added, because the leader has rounded its time down.
    const ms = (this.#clock.now() - askedAt) * (1 + 2 * this.#drift) + 2;
    return this.#after(time, ms, undefined);
  }

  /** Whether the leader has to write a stamp. Only needed while keys have deadlines. */
  get needsStamp(): boolean {
    // The next start would count a correction of the wall clock as downtime.
    return Math.max(this.#age, timeOfDayOn(this.#clock) - this.#stampedDay) >= MAX_STAMP_AGE_MS;
  }

  /**
   * Returns the deadline, on the real-time clock, of a key that is written now. The caller must
   * pass the draft of the entry to `stampDeadline`.
   */
  deadline(ttlMs: number): number {
    return Math.ceil(this.#real.at(this.#clock.now()) + ttlMs);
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
    const real = this.#real.at(this.#clock.now());
    this.#settings.noteDeadline(real, timeOfDayOn(this.#clock));
    const isRealLater = isReal && real >= this.#stampedReal + 1;
    if (isRealLater || this.#age >= 1) this.stamp(draft);
  }

  stamp(draft: EntryDraft): void {
    this.#hasRealTimeClock = true;
    const now = this.now();
    const { slow, real, day } = now;
    draft.put(CLOCK_KEY, encodeStamp(now, this.#settings.daysAt(real, day!)));
    draft.isStamped = true;
    draft.whenAccepted(() => {
      this.#stampedAt = Math.floor(slow);
      this.#stampedReal = Math.floor(real);
      this.#stampedDay = day!;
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

  /** Reads the newest applied stamp. @throws DleError `DLE_CORRUPT` */
  update(): void {
    const found = this.#store.getEntry(CLOCK_KEY);
    if (found === undefined || found.index === this.#slow.index) return;
    const { index, value } = found;
    const stamp = decodeStamp(value);
    const { slow, day } = stamp;
    const [term, seenAt] = [this.#termOf(index), this.#clock.now()];
    const before = { ...this.#slow, stamped: this.#stamp };
    this.#stamp = stamp;
    this.#real.noteStamp(this.#stamp, term, seenAt);
    // A stamp of this node can be committed long after it has stopped leading.
    if (term === this.#ownTerm) {
      this.#slow = { ...this.#slow, index };
      return;
    }
    this.#hasRealTimeClock = day !== undefined;
    this.#follow(this.#heard?.index === index ? this.#heard : { index, slow, seenAt });
    this.#catchUpWith(before);
    if (this.#heard !== undefined) this.#catchUpWith(this.#heard);
  }

  /**
   * The reading that this node sends to the others. Undefined while it may have missed downtime.
   */
  get reading(): ClockReading | undefined {
    const { term } = this.#real;
    if (term === undefined) return undefined;
    const { slow, real } = this.now();
    const { day } = this.#stamp;
    const stamped = day === undefined ? undefined : { slow: this.#stamp.slow, day };
    return { stamp: this.#slow.index, stamped, slow, real, term };
  }

  /**
   * Compares a follower's clock with that of another member. A node that starts or catches up needs
   * this, because a stamp does not say how old it is. `leaderTerm` is given if that member leads.
   */
  hear({ reading, askedAt, receivedAt }: HeardReading, leaderTerm?: number): void {
    if (reading === undefined) return;
    const { stamp: index, stamped, slow, real } = reading;
    const isOfLeader = leaderTerm !== undefined;
    if (isOfLeader || this.#real.term === undefined) {
      this.#heard = { index, stamped, slow, seenAt: receivedAt };
      if (index === this.#slow.index) this.#follow(this.#heard);
      else this.#catchUpWith(this.#heard);
    }
    const term = reading.term ?? leaderTerm ?? (index < this.#slow.index ? 0 : this.#termOf(index));
    this.#real.hear({ real, term, askedAt, receivedAt }, isOfLeader);
  }

  /** @throws DleError `DLE_CORRUPT` */
  startLeading(term: number): void {
    this.update();
    this.day.startLeading(this.#store.getEntry(TIME_LIMIT_KEY)?.value);
    this.#stampedAt = Number.NEGATIVE_INFINITY;
    this.#settings = new WallClockSettings(this.#stamp, timeOfDayOn(this.#clock));
    const wasDown = this.#real.term === undefined;
    this.#real.startLeading(term);
    this.#ownTerm = term;
    if (!wasDown || this.#stamp.day === undefined) return;
    // The real-time clock has measured the age of the stamp by the time of day.
    const now = this.#clock.now();
    this.#advanceTo(this.#stamp.slow + this.#real.at(now) - this.#stamp.real, now);
  }

  /**
   * A stamp can be applied long after it was written, as when the cluster has had no majority. A
   * clock that continues an earlier stamp of the same leader gives its least age.
   */
  #catchUpWith({ index, stamped, slow, seenAt }: HeardTime): void {
    const newest = this.#stamp;
    if (stamped?.day === undefined || newest.day === undefined) return;
    if (index >= this.#slow.index || index < this.#store.floor.index) return;
    if (this.#termOf(index) !== this.#termOf(this.#slow.index)) return;
    // The leader's clock may have run slowly between the stamps, or have been frozen.
    const betweenMs = Math.max(
      (newest.slow - stamped.slow + 1) / this.slowness ** 2,
      newest.day - stamped.day + 1,
    );
    this.#advanceTo(newest.slow + (slow - stamped.slow) - betweenMs, seenAt);
  }

  /** Sets the conservative clock forward, if it showed less than `slow` at `seenAt`. */
  #advanceTo(slow: number, seenAt: number): void {
    if (slow > this.#slowAt(seenAt)) this.#slow = { index: this.#slow.index, slow, seenAt };
  }

  #follow(time: SlowTime): void {
    this.#slow = time;
    this.#ownTerm = undefined;
  }

  /** Returns the term of an applied entry, or of the nearest one that is in the log. */
  #termOf(index: number): number {
    const { floor, log, appliedIndex } = this.#store;
    const applied = Math.min(index, appliedIndex);
    return applied > floor.index ? log.termAt(applied) : floor.term;
  }

  #slowAt(now: number): number {
    const { slow, seenAt } = this.#slow;
    return slow + (now - seenAt) * this.slowness;
  }

  #after({ slow, real }: Moment, ms: number, day: number | undefined): Moment {
    return { slow: slow + ms * this.slowness, real: real + ms, day };
  }

  #day(): number | undefined {
    return this.#hasRealTimeClock ? timeOfDayOn(this.#clock) : undefined;
  }

  get #age(): number {
    return this.#slowAt(this.#clock.now()) - this.#stampedAt;
  }
}
