import { type Clock, DleError } from '@dle/common';
import type { FairTurns } from '@dle/net';
import { MAX_CALL_KEYS } from '@dle/protocol';
import type { Busy } from './busy.js';

/* Work is counted in bytes: the unit is about the time to verify and copy one byte of a value. */

/** The work of looking up or changing a key, without its bytes. */
export const KEY_WORK = 1_024;
/** The work of beginning an ordered read. */
export const LIST_WORK: number = 64 * KEY_WORK;

/** A step is never refused for so much work: the largest reply, and as many keys as a call has. */
const FREE_WORK = 64 * 1024 * 1024;
/** The same for a step that gets a second attempt as a long one. Its work is harder to estimate. */
const FREE_WORK_BEFORE_LONG = 2 * 1024 * 1024;
/** The clock is read once in so much work. */
const LOOK_WORK = 64 * KEY_WORK;
/** After its free work, a step may go on for this part of the election timeout. */
const STEP_SHARE = 1 / 5;
/** Even if other clients have used up the turn, steps go on for this time, in milliseconds. */
const MIN_SLICE_MS = 1;

export interface WorkComponents {
  readonly clock: Clock;
  readonly turns: Pick<FairTurns, 'hasTime'>;
  readonly busy: Busy;
  readonly electionTimeoutMs: number;
  readonly stepTimeoutMs: number;
}

/**
 * Measures the work for one request. A step, such as a transaction, takes effect as a whole and
 * cannot pause, so it is refused before it endangers the leadership. Between steps, the request
 * can go on in the next turn of the event loop.
 */
export class Work {
  readonly #components: WorkComponents;
  #done = 0;
  /** `spend` reads the clock when this much work is done. */
  #stepLooksAt = FREE_WORK;
  #stepEndsAt: number | undefined;
  /** The time of a step for which the leader has announced a pause. */
  #longMs: number | undefined;
  /** `isTurnOver` reads the clock when this much work is done. */
  #turnLooksAt = LOOK_WORK;
  #sliceEndsAt: number | undefined;

  constructor(components: WorkComponents) {
    this.#components = components;
  }

  beginStep(mayBeLong: boolean = false): void {
    this.#stepLooksAt = this.#done + (mayBeLong ? FREE_WORK_BEFORE_LONG : FREE_WORK);
    if (this.#longMs === undefined) this.#stepEndsAt = undefined;
  }

  /** Gives the steps `ms` from now on. See `LongSteps`. */
  allow(ms: number): void {
    this.#longMs = ms;
    this.#stepEndsAt = this.#components.clock.now() + ms;
  }

  /** @throws DleError `DLE_LIMIT` if the step takes too long */
  spend(work: number): void {
    this.#done += work;
    if (this.#done < this.#stepLooksAt) return;
    this.#stepLooksAt = this.#done + LOOK_WORK;
    const { clock, electionTimeoutMs } = this.#components;
    const [now, maxMs] = [clock.now(), electionTimeoutMs * STEP_SHARE];
    this.#stepEndsAt ??= now + maxMs;
    if (now <= this.#stepEndsAt) return;
    throw this.#longMs === undefined ? tooLong(maxMs) : stopped(this.#longMs);
  }

  /** Whether the next step has to wait for the next turn. */
  get isTurnOver(): boolean {
    if (this.#done < this.#turnLooksAt) return false;
    this.#turnLooksAt = this.#done + LOOK_WORK;
    const { clock, turns } = this.#components;
    const now = clock.now();
    // A step that was long enough to be timed has had its slice.
    this.#sliceEndsAt ??= this.#done < FREE_WORK / 8 ? now + MIN_SLICE_MS : now;
    return now >= this.#sliceEndsAt && !turns.hasTime(now);
  }
}

function tooLong(maxMs: number): DleError {
  const message =
    `the call takes more than ${maxMs} ms without yielding, a fifth of electionTimeoutMs, and has ` +
    `changed nothing: split it into calls of at most ${MAX_CALL_KEYS} keys and 12 MiB`;
  return new DleError('DLE_LIMIT', message);
}

function stopped(ms: number): DleError {
  const message =
    `the call takes more than ${Math.round(ms)} ms without yielding, and has changed nothing: ` +
    'split it, or raise electionTimeoutMs, of which it may take three';
  return new DleError('DLE_LIMIT', message);
}
