import { pooledBytes } from '@dle/common/internal';
import { decodeNumber, type Moment, putNumber } from '../records/system-keys.js';

/*
 * Only the wall clock can tell how long no node has run. If it was set back, it is unknown whether
 * it was wrong before or is wrong since. So a stamp has its time by two settings of that clock.
 */

/** A time by two settings of the wall clock. They are equal unless that clock was set back. */
export interface Days {
  /** By the setting that was furthest ahead. */
  readonly highest: number;
  /** By the setting under which the newest deadline was written. */
  readonly ofDeadline: number;
}

/** The time of the cluster, as the leader writes it into the log. */
export interface Stamp extends Moment {
  /** Undefined in old data that lacks `day`. */
  readonly days?: Days | undefined;
}

export function encodeStamp({ slow, real, day }: Moment, days: Days): Uint8Array {
  const value = pooledBytes(40);
  putNumber(value, 0, Math.floor(slow));
  putNumber(value, 8, Math.floor(real));
  putNumber(value, 16, Math.floor(day!));
  putNumber(value, 24, days.highest);
  putNumber(value, 32, days.ofDeadline);
  return value;
}

export function decodeStamp(value: Uint8Array): Stamp {
  const slow = decodeNumber(value);
  const real = value.length > 8 ? decodeNumber(value, 8) : 0;
  if (value.length <= 16) return { slow, real };
  const day = decodeNumber(value, 16);
  const highest = value.length > 24 ? decodeNumber(value, 24) : day;
  const ofDeadline = value.length > 32 ? decodeNumber(value, 32) : day;
  return { slow, real, day, days: { highest, ofDeadline } };
}

/**
 * Returns the time of a stamp by the setting that the wall clock, which shows `day`, has now: the
 * nearer one. So the correction of a clock that was behind is no downtime, and downtime still
 * counts after a clock was ahead.
 */
export function dayOfStamp({ highest, ofDeadline }: Days, day: number): number {
  return day - ofDeadline < highest - day ? ofDeadline : highest;
}

/** Follows the settings of the wall clock at a leader, as its distances from the real-time clock. */
export class WallClockSettings {
  #highest = Number.NEGATIVE_INFINITY;
  #ofDeadline: number | undefined;

  /** Continues the settings in the newest stamp. The wall clock shows `day`. */
  constructor({ real, days }: Stamp = { slow: 0, real: 0 }, day = 0) {
    if (days === undefined) return;
    this.#highest = days.highest - real;
    this.#ofDeadline = dayOfStamp(days, day) - real;
  }

  /** To be called when a deadline is written. */
  noteDeadline(real: number, day: number): void {
    this.#ofDeadline = Math.floor(day - real);
  }

  /** Returns the days of a stamp that is written now. */
  daysAt(real: number, day: number): Days {
    const setting = Math.floor(day - real);
    this.#ofDeadline ??= setting;
    this.#highest = Math.max(this.#highest, this.#ofDeadline, setting);
    const dayBy = (distance: number): number => Math.max(0, Math.floor(real) + distance);
    return { highest: dayBy(this.#highest), ofDeadline: dayBy(this.#ofDeadline) };
  }
}
