import { type Clock, compareBytes, DleError } from '@dle/common';
import { EMPTY_BYTES, prefixEnd, quickNow, timeOfDayOn } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import type { ReadTime } from '../state/reads/key-reads.js';
import { decodeLifetime, isDue, type StoredLifetime } from '../state/records/lifetime-records.js';
import {
  CLOCK_KEY,
  CLOCK_NAMES,
  type ClockName,
  deadlineIn,
  deadlinesFrom,
  lifetimeKey,
  type Moment,
} from '../state/records/system-keys.js';
import { dayOfStamp, decodeStamp, type Stamp } from '../state/time/stamps.js';

/** A stamp has two times that are rounded down, so the node's clock can be this far ahead. */
const ROUNDING_MS = 2;
/** A range looks at this many deadlines that are over, and then at as many lifetimes of its keys. */
const MAX_LISTED = 1_024;

/** Thrown for a key at its deadline. Only the node may decide that it has expired. */
export const NEEDS_NODE: DleError = new DleError('DLE_UNAVAILABLE', 'a key is at its deadline');

export interface ReaderTimeComponents {
  readonly clock: Clock;
  readonly store: LogStore;
  /** Whether no node runs, so that this clock decides. */
  readonly isAlone: () => boolean;
}

/**
 * The time of the cluster, for a process that reads the files of a node. The wall clock tells the
 * age of a stamp when it is first seen, and the monotonic clock continues from there.
 */
export class ReaderTime implements ReadTime {
  readonly #components: ReaderTimeComponents;
  #stamp: Stamp = { slow: 0, real: 0 };
  #stampIndex = 0;
  /** The monotonic time at which the stamp was written. */
  #stampedAt = 0;
  /** The applied index at which the stamp was last looked up. */
  #checkedIndex = -1;
  /** Lower bounds for the deadlines in the store. */
  #nextDue: Record<ClockName, number> = { slow: 0, real: 0 };

  constructor(components: ReaderTimeComponents) {
    this.#components = components;
  }

  /** @throws `NEEDS_NODE` */
  isOver(_key: Uint8Array, lifetime: StoredLifetime | undefined): boolean {
    if (!isDue(lifetime, this.#latest())) return false;
    if (this.#components.isAlone()) return true;
    throw NEEDS_NODE;
  }

  ttlMs({ lifetime }: { readonly lifetime: StoredLifetime | undefined }): number | undefined {
    if (lifetime === undefined || !('due' in lifetime)) return undefined;
    const ageMs = this.#ageMs();
    return Math.max(1, Math.floor(lifetime.due - this.#stamp[lifetime.clock] - ageMs));
  }

  /**
   * Returns the time by which a range has to leave out keys, or undefined if it has no such key.
   * `isSettled`: the node has dealt with the keys that had expired when the call began. It has
   * deleted them, or written a stamp.
   *
   * @throws `NEEDS_NODE`
   */
  expiredAt(range: KeyBounds, isSettled: boolean): Moment | undefined {
    const latest = this.#latest();
    const isAlone = this.#components.isAlone();
    const time = isSettled && !isAlone ? this.#stamp : latest;
    if (!CLOCK_NAMES.some((clock) => this.#hasDueKey(clock, time, range))) return undefined;
    if (isSettled || isAlone) return time;
    throw NEEDS_NODE;
  }

  /** To be called for each new deadline, or with none if the store may have got any. */
  noteDeadline(deadline?: { readonly clock: ClockName; readonly due: number }): void {
    if (deadline === undefined) this.#nextDue = { slow: 0, real: 0 };
    else this.#nextDue[deadline.clock] = Math.min(this.#nextDue[deadline.clock], deadline.due);
  }

  #hasDueKey(clock: ClockName, moment: Moment, range: KeyBounds): boolean {
    const [time, { gte, lt }] = [moment[clock], range];
    if (this.#nextDue[clock] > time) return false;
    const listed = this.#components.store.keys(deadlinesFrom({ clock, due: this.#nextDue[clock] }));
    try {
      for (let count = 0; count < MAX_LISTED; count++) {
        const [record] = listed.nextvSync(1);
        const deadline = record && deadlineIn(record);
        if (count === 0) this.#nextDue[clock] = deadline?.due ?? Number.POSITIVE_INFINITY;
        if (deadline === undefined || deadline.due > time) return false;
        const { key } = deadline;
        if (compareBytes(key, gte) >= 0 && (!lt || compareBytes(key, lt) < 0)) return true;
      }
      return this.#mayHaveDueLifetime(moment, range);
    } finally {
      listed.end();
    }
  }

  #mayHaveDueLifetime(moment: Moment, { gte, lt }: KeyBounds): boolean {
    const end = lt === undefined ? prefixEnd(lifetimeKey(EMPTY_BYTES)) : lifetimeKey(lt);
    const listed = this.#components.store.entries({ gte: lifetimeKey(gte), lt: end });
    try {
      for (let count = 0; count < MAX_LISTED; count++) {
        const [record] = listed.nextvSync(1);
        if (record === undefined) return false;
        if (isDue(decodeLifetime(record.value), moment)) return true;
      }
      return true;
    } finally {
      listed.end();
    }
  }

  /** The latest time that the node may have. The monotonic clock stops while a machine sleeps. */
  #latest(): Moment {
    const ageMs = Math.max(this.#ageMs(), this.#ageByDay());
    const ms = this.#components.isAlone() ? ageMs : ageMs + ROUNDING_MS;
    return { slow: this.#stamp.slow + ms, real: this.#stamp.real + ms };
  }

  /** Looks for a new stamp, and returns the age of the newest. */
  #ageMs(): number {
    const { store, clock } = this.#components;
    const now = quickNow(clock);
    if (this.#checkedIndex !== store.appliedIndex) {
      const found = store.getEntry(CLOCK_KEY);
      this.#checkedIndex = store.appliedIndex;
      if (found !== undefined && found.index !== this.#stampIndex) {
        this.#stamp = decodeStamp(found.value);
        this.#stampIndex = found.index;
        this.#stampedAt = now - this.#ageByDay();
      }
    }
    return now - this.#stampedAt;
  }

  #ageByDay(): number {
    const { days } = this.#stamp;
    const day = timeOfDayOn(this.#components.clock);
    return days === undefined ? 0 : Math.max(0, day - dayOfStamp(days, day));
  }
}
