import { type Clock, DleError } from '@dle/common';
import { quickNow } from '@dle/common/internal';
import type { FairTurns } from '@dle/net';
import { MAX_CALL_KEYS } from '@dle/protocol/internal';
import type { Busy } from './busy.js';
import { type StepLimits, tooSlow } from './step-limits.js';
import { thresholds } from './thresholds.js';

/* Work is counted in bytes: the unit is about the time to verify and copy one byte of a value. */

/** The work of looking up or changing a key, without its bytes. */
export const KEY_WORK = 1_024;
/** The work of beginning a range scan. */
export const LIST_WORK: number = 64 * KEY_WORK;

/**
 * Every call may do this much work without a time limit. It is enough for the largest reply and for
 * the maximum number of keys.
 */
const FREE_WORK = 64 * 1024 * 1024;
/** The meter reads the clock once per this much work. */
const LOOK_WORK = 64 * KEY_WORK;
/** After `FREE_WORK`, a call may continue for this fraction of the election timeout. */
const CALL_SHARE = 1 / 5;
/** Even if other clients have used up the turn, steps go on for this time, in milliseconds. */
const MIN_SLICE_MS = 1;
/**
 * `SCRIPT KILL` can stop a script only after this many milliseconds, so that it spares the ordinary
 * scripts of a loaded node.
 */
const KILLABLE_MS = 100;

export interface WorkComponents {
  readonly stepLimits: StepLimits;
  readonly clock: Clock;
  readonly turns: Pick<FairTurns, 'hasTime' | 'spend'>;
  readonly busy: Busy;
  readonly electionTimeoutMs: number;
}

/**
 * Measures the work of one request, which takes effect as a whole and cannot pause. A call of a
 * native client is refused before it can delay the heartbeats. A Redis step may run for
 * `stepTimeoutMs`. Between two steps, a request can continue in the next turn of the event loop.
 */
export class WorkMeter {
  /** Called when a step turns out to be long. It may end the step with an error. */
  whenLong: (() => void) | undefined;
  /** The largest piece of work so far, such as reading a value. Small ones count as 0. */
  largest = 0;
  readonly #components: WorkComponents;
  #done = 0;
  #isStep = false;
  #script: 'none' | 'short' | 'offered' = 'none';
  #hasFreeValue = false;
  /** `spend` reads the clock when this much work is done. */
  #looksAt = FREE_WORK;
  #beganAt: number | undefined;
  /** `isTurnOver` reads the clock when this much work is done. */
  #turnLooksAt = LOOK_WORK;
  #sliceEndsAt: number | undefined;

  constructor(components: WorkComponents) {
    this.#components = components;
  }

  now(): number {
    return quickNow(this.#components.clock);
  }

  /** Begins another call, with limits of its own. */
  beginCall(): void {
    this.#looksAt = this.#done + FREE_WORK;
    this.#beganAt = undefined;
  }

  /** Begins a Redis step. */
  beginStep(): void {
    this.#isStep = true;
    this.#hasFreeValue = true;
    this.#looksAt = this.#done + thresholds.untimedWork;
    this.#beganAt = undefined;
  }

  /** Makes `spend` throw `error` after `work` further units of work. */
  endAfter(work: number, error: DleError): void {
    this.#looksAt = this.#done + work;
    this.whenLong = () => {
      throw error;
    };
  }

  beginScript(): void {
    this.#script = 'short';
  }

  /** @throws DleError `DLE_ABORTED` if the script was killed, even just before its end */
  endScript(): void {
    const wasOffered = this.#script === 'offered';
    this.#script = 'none';
    if (wasOffered && this.#components.busy.endScript()) throw killed();
  }

  /** Reports progress of work that has no time limit, such as encoding a large step. */
  renew(): void {
    this.#components.busy.renew();
  }

  /** Whether the step has used half of its time limit. Work that can stop anywhere should stop. */
  get isLate(): boolean {
    const { clock, stepLimits } = this.#components;
    const beganAt = this.#beganAt;
    return beganAt !== undefined && clock.now() - beganAt > stepLimits.stepTimeoutMs / 2;
  }

  /** @throws DleError `DLE_LIMIT` if the step takes too long, `DLE_ABORTED` if it was killed */
  spend(work: number): void {
    this.#done += work;
    if (work > thresholds.largeValueBytes) {
      this.largest = Math.max(this.largest, work);
      this.#components.turns.spend(work);
    }
    if (this.#done < this.#looksAt) return;
    this.#looksAt = this.#done + LOOK_WORK;
    const { clock, busy, electionTimeoutMs, stepLimits } = this.#components;
    const now = clock.now();
    if (this.#beganAt === undefined) {
      this.whenLong?.();
      this.#beganAt = now;
      busy.renew();
    }
    if (this.#script !== 'none' && now - this.#beganAt > KILLABLE_MS) {
      this.#script = 'offered';
      if (busy.offerScript()) throw killed();
    }
    const maxMs = this.#isStep ? stepLimits.stepTimeoutMs : electionTimeoutMs * CALL_SHARE;
    if (now - this.#beganAt > maxMs) throw this.#isStep ? tooSlow(maxMs) : tooLong(maxMs);
  }

  /**
   * Counts the work of reading a key. The first large value of a step does not make the step long,
   * because reading one value cannot be split into slices anyway.
   */
  spendOnValue(value: { readonly length: number } | undefined): void {
    const bytes = value?.length ?? 0;
    if (bytes > LOOK_WORK && this.#hasFreeValue) {
      this.#hasFreeValue = false;
      this.#looksAt += bytes;
    }
    this.spend(KEY_WORK + bytes);
  }

  /** Whether the next step has to wait for the next turn. */
  get isTurnOver(): boolean {
    if (this.#done < this.#turnLooksAt) return false;
    this.#turnLooksAt = this.#done + LOOK_WORK;
    const { clock, turns } = this.#components;
    const now = clock.now();
    // A step that was long enough to be timed has already used up the minimum slice.
    this.#sliceEndsAt ??= this.#beganAt === undefined ? now + MIN_SLICE_MS : now;
    return now >= this.#sliceEndsAt && !turns.hasTime(now);
  }
}

/** The message begins with the same words as in Redis, because clients match them. */
function killed(): DleError {
  const message = 'Script killed by user with SCRIPT KILL. It has changed nothing';
  return new DleError('DLE_ABORTED', message);
}

function tooLong(maxMs: number): DleError {
  const message =
    `the call takes more than ${maxMs} ms without yielding, a fifth of electionTimeoutMs, and has ` +
    `changed nothing: split it into calls of at most ${MAX_CALL_KEYS} keys and 12 MiB`;
  return new DleError('DLE_LIMIT', message);
}
