import type { Clock } from '@dle/common';
import { Listeners } from '@dle/common/internal';
import type { Waits } from './waits.js';

/**
 * Marks sections of work that may block the event loop for longer than an election timeout. During
 * such a section, the other members get busy heartbeats from this node, and wait for it for up to
 * `Waits.maxBusyMs`.
 */
export interface Busy {
  /**
   * Begins a section of work that may turn out long. A section costs nothing until `renew` is
   * called. Sections can be nested, and can last for several turns of the event loop.
   */
  begin(): void;
  /** Ends a section. It must be called once for each `begin`, also after an error. */
  end(): void;
  /**
   * Declares that the current section is long. Each call restarts the time limit, so each step or
   * phase gets the full limit.
   */
  renew(): void;
  /** Lets the heartbeat thread kill the running script. Returns whether it has been killed. */
  offerScript(): boolean;
  /** Ends a script for which `offerScript` was called. Returns whether the script was killed. */
  endScript(): boolean;
}

/** Runs `work`, which is known to be long, in a busy section. */
export function whileBusy<T>(busy: Busy, work: () => T): T {
  busy.begin();
  busy.renew();
  try {
    return work();
  } finally {
    busy.end();
  }
}

const [NO_SCRIPT, RUNNING, KILLED] = [0, 1, 2];

/**
 * Kills the running script, from the heartbeat thread. If this function returns true, the script is
 * certain to change nothing.
 */
export function killScript({ script }: BusyCounters): boolean {
  return Atomics.compareExchange(script, 0, RUNNING, KILLED) !== NO_SCRIPT;
}

/**
 * The state of the busy sections as the heartbeat thread sees it. Each array is one counter in
 * shared memory.
 */
export interface BusyCounters {
  /** This counter is odd during a long section, and changes whenever the time limit restarts. */
  readonly mark: Int32Array;
  /**
   * During a long section, this counter rises twice per interval of the busy heartbeats, unless the
   * event loop is blocked.
   */
  readonly turns: Int32Array;
  /** This flag is 1 while the heartbeat thread sleeps. The next long section then wakes it. */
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
  /** When the timer is due; a late timer means a blocked event loop. Undefined without a timer. */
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

  /** Calls `listener` whenever a section may be long. Only `DleNode.internals` offers it. */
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

  renew(): void {
    if (this.#depth === 0) return;
    this.#long.notify();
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
    // An infinite due time means that no timer counts as late, and that no new timer is set.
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
