import type { Clock } from '@dle/common';
import type { Dice } from '@dle/common/testing';
import type { Life, VirtualTime } from '@dle/virtual';

/** Longest operation after the faults, in milliseconds. */
const CALM_MS = 1;

/** Interval in which a hanging operation checks whether it may continue. */
const LOOK_AGAIN_MS = 100;

export interface DevicePlan {
  /** Longest operation without a hang, in milliseconds. */
  readonly maxMs: number;
  /** Probability of a hang. */
  readonly hangs: number;
  readonly maxHangMs: number;
}

/**
 * The clock of a disk, for a `MemVfs`. Each operation takes a while, and concurrent ones complete
 * in any order. Operations belong to the process that started them.
 */
export class Device {
  readonly clock: Clock;
  /** Each operation takes so much longer, in milliseconds. */
  addedMs = 0;
  readonly #time: VirtualTime;
  readonly #dice: Dice;
  readonly #plan: DevicePlan;
  #isCalm = false;
  #slow = { times: 1, until: 0 };
  #hangsUntil = 0;

  constructor(
    components: { readonly time: VirtualTime; readonly dice: Dice; readonly life: () => Life },
    plan: DevicePlan,
  ) {
    const { time, dice, life } = components;
    this.#time = time;
    this.#dice = dice;
    this.#plan = plan;
    this.clock = {
      now: () => time.now,
      setTimer: (callback, delayMs) => time.schedule(delayMs, life(), callback),
      defer: (callback) => this.#complete(this.addedMs + this.#takes(), life(), callback),
    };
  }

  get isCalm(): boolean {
    return this.#isCalm;
  }

  /** Makes all operations fast. */
  calmDown(): void {
    this.#isCalm = true;
    this.#hangsUntil = 0;
    this.addedMs = 0;
  }

  /** Makes all operations `times` slower for a while. */
  slowDown(times: number, forMs: number): void {
    this.#slow = { times, until: this.#time.now + forMs };
  }

  /** Completes no operation before that time has passed. */
  hang(forMs: number): void {
    this.#hangsUntil = this.#time.now + forMs;
  }

  #complete(afterMs: number, life: Life, callback: () => void): void {
    this.#time.schedule(afterMs, life, () => {
      const leftMs = this.#hangsUntil - this.#time.now;
      if (leftMs <= 0) callback();
      else this.#complete(Math.min(leftMs, LOOK_AGAIN_MS), life, callback);
    });
  }

  #takes(): number {
    const { maxMs, hangs, maxHangMs } = this.#plan;
    if (this.#isCalm) return this.#dice.within(0, Math.min(maxMs, CALM_MS));
    if (this.#dice.chance(hangs)) return this.#dice.within(0, maxHangMs);
    const times = this.#time.now < this.#slow.until ? this.#slow.times : 1;
    return times * this.#dice.within(0, maxMs);
  }
}
