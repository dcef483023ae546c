import type { Clock } from '@dle/common';
import { timeOfDayOn } from '@dle/common/internal';
import { type Batch, EntryDraft } from '../records/batch.js';
import { decodeNumber, encodeNumber, TIME_LIMIT_KEY } from '../records/system-keys.js';

/** The limit in the log is this far ahead when it is written, in microseconds. */
const RESERVED_US = 100_000;
/**
 * The speed of this clock while it is ahead of the time of day, so that the time of day catches up.
 */
const SPEED = 0.95;
/** A clock that is more than a week ahead has followed a wrong date, and is set back. */
const MAX_AHEAD_US = 7 * 86_400e6;

/**
 * The clock behind `TIME` of Redis, at the leader. It shows the time of day in microseconds, and
 * never the same time twice. The log stores an upper limit for all times that were read, and the
 * next leader continues from there, even if its own time of day is behind.
 */
export class DayClock {
  readonly #clock: Clock;
  /** The last time, and when it was read by the monotonic clock. */
  #time = 0;
  #readAt: number;
  /** Whether the time has been read since the last `reserve`, which must then check the limit. */
  #isRead = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#readAt = clock.now();
  }

  /** `limit`: the record that earlier leaders have left. */
  startLeading(limit: Uint8Array | undefined): void {
    this.#time = limit === undefined ? 0 : decodeNumber(limit);
    this.#readAt = this.#clock.now();
  }

  read(): number {
    const now = this.#clock.now();
    const day = timeOfDayOn(this.#clock) * 1_000;
    const next = this.#time + Math.max(1, Math.floor((now - this.#readAt) * 1_000 * SPEED));
    this.#time = next < day || next > day + MAX_AHEAD_US ? Math.floor(day) : next;
    this.#readAt = now;
    this.#isRead = true;
    return this.#time;
  }

  /** Raises the limit if a time has passed it. Call it before the entry of a step is added. */
  reserve(batch: Batch): void {
    if (!this.#isRead) return;
    this.#isRead = false;
    const stored = batch.state.view(TIME_LIMIT_KEY);
    const aheadUs = stored === undefined ? -1 : decodeNumber(stored) - this.#time;
    if (aheadUs >= 0 && aheadUs <= RESERVED_US) return;
    const draft = new EntryDraft();
    // A script that reads the time and deletes keys must work on a full disk.
    draft.putFreeing(TIME_LIMIT_KEY, encodeNumber(this.#time + RESERVED_US));
    batch.add(draft);
  }
}
