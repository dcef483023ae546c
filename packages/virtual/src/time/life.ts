import type { Clock } from '@dle/common';
import { countJumps, countSleep } from '@dle/common/internal';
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
  readonly #sleeps: Standstills;
  readonly #freezes: Standstills;
  #wallStepMs = 0;
  #ended = false;

  constructor(time: VirtualTime, options: LifeOptions, process?: Life) {
    this.process = process;
    this.#options = options;
    const { number, rate, startMs, isDown } = options;
    this.number = number;
    this.#time = time;
    this.#isDown = isDown;
    this.#sleeps = new Standstills(time, this);
    this.#freezes = new Standstills(time, this);
    const origin = time.now;
    const running = (): number => startMs + (time.now - origin) * rate;
    const wall = (): number => running() + this.#wallStepMs;
    const boot = (): number => running() - this.#freezes.totalMs * rate;
    const monotonic = (): number => boot() - this.#sleeps.totalMs * rate;
    this.clock = {
      now: countSleep({ monotonic, wall, boot }),
      jumps: countJumps({ monotonic, wall, boot }),
      setTimer: (callback, delayMs) =>
        time.schedule(Math.max(LEAST_TIMER_MS, delayMs / rate), this, callback),
      defer: (callback) => void time.schedule(0, this, callback),
      // Whole milliseconds, as of `Date.now`.
      timeOfDay: () => Math.floor(wall()),
    };
  }

  /**
   * The time until which this thread handles no events. Setting it pauses all threads of the
   * process.
   */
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
    this.#sleeps.begin();
  }

  /**
   * Freezes the virtual machine until the end of the pause. Its monotonic clock and its boot clock
   * stand still, and only its wall clock is right afterwards.
   */
  freeze(): void {
    this.#freezes.begin();
  }

  /** Sets the wall clock forward, or back if `ms` is negative. */
  stepWallClock(ms: number): void {
    this.#wallStepMs += ms;
  }
}

/** The pauses of a process in which one of its clocks stands still. */
class Standstills {
  readonly #time: VirtualTime;
  readonly #life: Life;
  #endedMs = 0;
  #since = Number.POSITIVE_INFINITY;

  constructor(time: VirtualTime, life: Life) {
    this.#time = time;
    this.#life = life;
  }

  begin(): void {
    this.#endedMs = this.totalMs;
    this.#since = this.#time.now;
  }

  get totalMs(): number {
    const { now } = this.#time;
    if (this.#since < now && this.#life.pausedUntil <= now) {
      this.#endedMs += this.#life.pausedUntil - this.#since;
      this.#since = Number.POSITIVE_INFINITY;
    }
    return this.#endedMs + Math.max(0, now - this.#since);
  }
}
