import type { Clock } from '@dle/common';
import { countSleep } from '@dle/common/internal';
import type { Actor, VirtualTime } from './virtual-time.js';

/** Shortest timer of Node in milliseconds. */
const LEAST_TIMER_MS = 1;

export interface LifeOptions {
  readonly number: number;
  /** Speed of its clock; 1 is correct. */
  readonly rate: number;
  /** Initial value of its clock in milliseconds. */
  readonly startMs: number;
  /** Whether its machine was switched off. */
  readonly isDown: () => boolean;
}

/**
 * One process, from its start to its end. All its events are bound to it, so none of them can reach
 * the next process on the same machine.
 */
export class Life implements Actor {
  readonly number: number;
  readonly clock: Clock;
  /** The process, if this is one of its further threads. */
  readonly process: Life | undefined;
  readonly #options: LifeOptions;
  #frozenUntil = 0;
  #blockedUntil = 0;
  readonly #time: VirtualTime;
  readonly #isDown: () => boolean;
  /**
   * Total time for which its machine was suspended, and the beginning of the current suspension.
   */
  #sleptMs = 0;
  #sleepsSince = Number.POSITIVE_INFINITY;
  #ended = false;

  constructor(time: VirtualTime, options: LifeOptions, process?: Life) {
    this.process = process;
    this.#options = options;
    const { number, rate, startMs, isDown } = options;
    this.number = number;
    this.#time = time;
    this.#isDown = isDown;
    const origin = time.now;
    const boot = (): number => startMs + (time.now - origin) * rate;
    const monotonic = (): number => boot() - this.#asleepMs * rate;
    this.clock = {
      now: countSleep({ monotonic, wall: boot, boot }),
      setTimer: (callback, delayMs) =>
        time.schedule(Math.max(LEAST_TIMER_MS, delayMs / rate), this, callback),
      defer: (callback) => void time.schedule(0, this, callback),
      // Whole milliseconds, as of `Date.now`.
      timeOfDay: () => Math.floor(boot()),
    };
  }

  /** Setting it pauses all threads of the process. */
  get pausedUntil(): number {
    return Math.max((this.process ?? this).#frozenUntil, this.#blockedUntil);
  }

  set pausedUntil(time: number) {
    this.#frozenUntil = time;
  }

  /** Lets this thread compute for `forMs`. The other threads go on. */
  block(forMs: number): void {
    this.#blockedUntil = this.#time.now + forMs;
  }

  /** Starts another thread of this process. */
  thread(): Life {
    const options = { ...this.#options, startMs: this.clock.now(), isDown: () => this.gone };
    return new Life(this.#time, options, this);
  }

  get gone(): boolean {
    return this.#ended || this.#isDown();
  }

  end(): void {
    this.#ended = true;
  }

  /** Suspends the machine until the end of the pause. Its monotonic clock stands still. */
  sleep(): void {
    this.#sleepsSince = this.#time.now;
  }

  get #asleepMs(): number {
    const { now } = this.#time;
    if (this.#sleepsSince < now && this.pausedUntil <= now) {
      this.#sleptMs += this.pausedUntil - this.#sleepsSince;
      this.#sleepsSince = Number.POSITIVE_INFINITY;
    }
    return this.#sleptMs + Math.max(0, now - this.#sleepsSince);
  }
}
