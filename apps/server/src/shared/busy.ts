import type { Clock } from '@dle/common';
import { Listeners } from '@dle/common/internal';
import type { Waits } from './waits.js';

/**
 * Marks work that may block the event loop for longer than an election timeout. Meanwhile the other
 * members hear that this node is busy, and wait for it, up to `Waits.maxBusyMs`.
 */
export interface Busy {
  /**
   * Begins work that may turn out long. It costs nothing until `renew`. Sections can be nested, and
   * can last for several turns of the event loop.
   */
  begin(): void;
  /** To be called once for each `begin`, also after an error. */
  end(): void;
  /**
   * Says that the work of the section is long, or with `isCertain` false that it may be. Each step
   * or phase counts the limit anew.
   */
  renew(isCertain?: boolean): void;
  /** Says that a long script runs, which the other thread may kill. Returns whether it has. */
  offerScript(): boolean;
  /** To be called at the end of a script that was offered. Returns whether it was killed. */
  endScript(): boolean;
}

const [NO_SCRIPT, RUNNING, KILLED] = [0, 1, 2];

/** For the other thread. If it returns true, the running script is certain to change nothing. */
export function killScript({ script }: BusyCounters): boolean {
  return Atomics.compareExchange(script, 0, RUNNING, KILLED) !== NO_SCRIPT;
}

/** What another thread sees of the sections. Each array has one counter, in shared memory. */
export interface BusyCounters {
  /** Odd within a long section. It changes whenever the limit is counted anew. */
  readonly mark: Int32Array;
  /** Within a section, it changes twice between two beats unless the event loop is blocked. */
  readonly turns: Int32Array;
  /** 1 while the other thread does not look at the counters. The next section then wakes it. */
  readonly asleep: Int32Array;
  /** Whether a long script runs, and whether it was killed. */
  readonly script: Int32Array;
}

/** Counts the sections of a node, and the time for which they block its event loop. */
export class BusySections implements Busy {
  readonly counters: BusyCounters = {
    mark: sharedCounter(),
    turns: sharedCounter(),
    asleep: sharedCounter(),
    script: sharedCounter(),
  };
  /** Wakes the thread that reads the counters. */
  wake: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #timerMs: number;
  readonly #blocked = new Listeners<number>();
  readonly #long = new Listeners<void>();
  #depth = 0;
  #isLong = false;
  /** The event loop is blocked if the timer is late. Undefined while no timer is set. */
  #dueAt: number | undefined;
  #cancelTimer: (() => void) | undefined;
  #countedAt = 0;
  #blockedMs = 0;

  constructor({ clock }: { readonly clock: Clock }, { beatMs }: Pick<Waits, 'beatMs'>) {
    this.#clock = clock;
    this.#timerMs = beatMs / 2;
  }

  /** How long sections have blocked the event loop in total. Short ones do not count. */
  get blockedMs(): number {
    if (this.#isLong) this.#count();
    return this.#blockedMs;
  }

  /** Calls `listener` with each growth of `blockedMs`. Returns a function that removes it. */
  onBlocked(listener: (ms: number) => void): () => void {
    return this.#blocked.add(listener);
  }

  /** Calls `listener` whenever a section turns out to be long. */
  onLong(listener: () => void): void {
    this.#long.add(listener);
  }

  begin(): void {
    this.#depth++;
  }

  end(): void {
    if (--this.#depth > 0 || !this.#isLong) return;
    this.#count();
    this.#isLong = false;
    Atomics.add(this.counters.mark, 0, 1);
  }

  renew(isCertain: boolean = true): void {
    if (this.#depth === 0) return;
    if (isCertain) this.#long.notify();
    const { mark, asleep } = this.counters;
    Atomics.add(mark, 0, this.#isLong ? 2 : 1);
    if (this.#isLong) return;
    this.#isLong = true;
    if (Atomics.exchange(asleep, 0, 0) === 1) this.wake?.();
    this.#countedAt = this.#clock.now();
    if (this.#dueAt === undefined) this.#setTimer();
  }

  offerScript(): boolean {
    return Atomics.compareExchange(this.counters.script, 0, NO_SCRIPT, RUNNING) === KILLED;
  }

  endScript(): boolean {
    return Atomics.exchange(this.counters.script, 0, NO_SCRIPT) === KILLED;
  }

  close(): void {
    this.#cancelTimer?.();
    // No timer is late from now on, and none is set.
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  #count(): void {
    const now = this.#clock.now();
    const ms = now - Math.max(this.#dueAt!, this.#countedAt);
    this.#countedAt = now;
    if (ms <= 0) return;
    this.#blockedMs += ms;
    this.#blocked.notify(ms);
  }

  #setTimer(): void {
    this.#dueAt = this.#countedAt + this.#timerMs;
    this.#cancelTimer = this.#clock.setTimer(this.#turned, this.#timerMs);
  }

  readonly #turned = (): void => {
    Atomics.add(this.counters.turns, 0, 1);
    if (!this.#isLong) {
      this.#dueAt = undefined;
      return;
    }
    this.#count();
    this.#setTimer();
  };
}

function sharedCounter(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
}
