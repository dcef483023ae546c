import type { Clock } from '@dle/common';
import { TurnTask } from '@dle/common/internal';
import type { SharedMemory } from '../wire/shared-memory.js';

/**
 * The time of one event-loop turn that client requests may take, in milliseconds. It is shorter
 * than a heartbeat interval, because members depend on timely heartbeats.
 */
const MAX_TURN_MS = 20;
/** The same time after `hurry`. */
const HURRIED_TURN_MS = 2;
/** The least time that postponed work gets, however much other work waits, in milliseconds. */
const MIN_SHARE_MS = 0.2;
/** The values that one turn reads may have this part of the memory for clients. */
const MEMORY_SHARE = 1 / 4;

interface Waiting {
  readonly work: () => void;
  next: Waiting | undefined;
}

/**
 * Limits the time that client requests take of each event-loop turn. Further requests wait for the
 * next turns, in the order of their arrival, and share their time. Members and timers are handled
 * in between.
 *
 * A turn also ends when it has read many bytes. A reply may be counted for its connection only at
 * the end of the turn, so this bounds the memory that no account knows yet.
 */
export class FairTurns {
  readonly #clock: Clock;
  readonly #memory: SharedMemory | undefined;
  readonly #maxBytes: number;
  #bytes = 0;
  #beganAt: number | undefined;
  #first: Waiting | undefined;
  #last: Waiting | undefined;
  #count = 0;
  #turnMs = MAX_TURN_MS;
  #nextTurnMs = MAX_TURN_MS;
  /** When the share of the postponed work that is running ends. Undefined if none is running. */
  #shareEndsAt: number | undefined;
  /**
   * Whether the running work has called `hasTime`. The first call returns true, to ensure progress.
   */
  #hasAsked = false;
  #isPaused = false;
  readonly #turnEnd: TurnTask;

  constructor(components: { readonly clock: Clock; readonly memory?: SharedMemory }) {
    this.#clock = components.clock;
    this.#turnEnd = new TurnTask(components.clock, this.#next);
    this.#memory = components.memory;
    this.#maxBytes = MEMORY_SHARE * (components.memory?.maxBytes ?? Number.POSITIVE_INFINITY);
  }

  /** Whether there is time for more requests in this turn. `now` is the time of the clock. */
  hasTime(now: number): boolean {
    if (this.#isPaused) return false;
    if (this.#shareEndsAt !== undefined) {
      const isFirst = !this.#hasAsked;
      this.#hasAsked = true;
      return isFirst || (now < this.#shareEndsAt && this.#bytes < this.#maxBytes);
    }
    if (this.#beganAt === undefined) {
      this.#begin(now);
      return true;
    }
    return this.#count === 0 && now - this.#beganAt < this.#turnMs && this.#bytes < this.#maxBytes;
  }

  /**
   * Notes that the running work has read values of this size.
   *
   * @internal
   */
  spend(bytes: number): void {
    this.#bytes += bytes;
    this.#memory?.garbage.pass(bytes);
  }

  /** Calls `work` in one of the next turns. */
  postpone(work: () => void): void {
    const waiting: Waiting = { work, next: undefined };
    if (this.#last === undefined) this.#first = waiting;
    else this.#last.next = waiting;
    this.#last = waiting;
    this.#count++;
    if (this.#beganAt === undefined) this.#begin(this.#clock.now());
  }

  /**
   * Shortens the running turn and the next one, for work that advances only once in each turn.
   *
   * @internal
   */
  hurry(): void {
    if (this.#beganAt === undefined) return;
    this.#turnMs = HURRIED_TURN_MS;
    this.#nextTurnMs = HURRIED_TURN_MS;
  }

  /**
   * Lets all work wait, or go on. Work that waits in this way does not keep the process running.
   *
   * @internal
   */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused && this.#beganAt === undefined) this.#begin(this.#clock.now());
  }

  #begin(now: number): void {
    this.#beganAt = now;
    this.#bytes = 0;
    this.#turnEnd.schedule();
  }

  readonly #next = (): void => {
    this.#beganAt = undefined;
    this.#turnMs = this.#count === 0 ? MAX_TURN_MS : this.#nextTurnMs;
    this.#nextTurnMs = MAX_TURN_MS;
    if (this.#count === 0 || this.#isPaused) return;
    let now = this.#clock.now();
    this.#beganAt = now;
    this.#bytes = 0;
    const endsAt = now + this.#turnMs;
    try {
      // Work that is postponed again goes after work that has waited longer, into a later turn.
      for (
        let left = this.#count;
        left > 0 && now < endsAt && this.#bytes < this.#maxBytes;
        left--
      ) {
        this.#shareEndsAt = now + Math.max(MIN_SHARE_MS, (endsAt - now) / left);
        this.#hasAsked = false;
        this.#take()();
        now = this.#clock.now();
      }
    } finally {
      this.#shareEndsAt = undefined;
      this.#turnEnd.schedule();
    }
  };

  #take(): () => void {
    const { work, next } = this.#first!;
    // Otherwise one node in the old heap would keep all later work alive.
    this.#first!.next = undefined;
    this.#first = next;
    if (next === undefined) this.#last = undefined;
    this.#count--;
    return work;
  }
}
