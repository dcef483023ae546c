import type { Clock } from '@dle/common';
import type { Dice } from '@dle/common/testing';

interface Timer {
  readonly due: number;
  readonly callback: () => void;
}

/**
 * A clock whose turns end, and whose time passes, only when the run says so. It does not use the
 * event loop, which makes thousands of crashes per second possible.
 */
export class VirtualTime implements Clock {
  /** Each process gets another object, because `TurnTask` keeps its waiting tasks by clock. */
  ofProcess: Clock = this.#newClock();
  #now = 0;
  #deferred: (() => void)[] = [];
  readonly #timers = new Set<Timer>();

  now(): number {
    return this.#now;
  }

  setTimer(callback: () => void, delayMs: number): () => void {
    const timer = { due: this.#now + delayMs, callback };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  defer(callback: () => void): void {
    this.#deferred.push(callback);
  }

  /** Whether anything can happen without time passing. */
  get busy(): boolean {
    return this.#deferred.length > 0;
  }

  /** Time of the next timer, if any. */
  get nextDue(): number | undefined {
    if (this.#timers.size === 0) return undefined;
    return Math.min(...Array.from(this.#timers, ({ due }) => due));
  }

  /** Ends the current turn and calls all deferred callbacks. */
  async turn(): Promise<void> {
    await drained();
    for (let left = this.#deferred.length; left > 0 && this.busy; left--) {
      await complete(this.#deferred.shift()!);
    }
  }

  /** Advances the time and calls all due timers in order. */
  async pass(ms: number): Promise<void> {
    this.#now += ms;
    const due = [...this.#timers].filter((timer) => timer.due <= this.#now);
    due.sort((one, other) => one.due - other.due);
    for (const timer of due) {
      if (this.#timers.delete(timer)) await complete(timer.callback);
    }
  }

  /** Drops all pending callbacks after the end of the process. */
  forget(): void {
    this.#deferred = [];
    this.#timers.clear();
    this.ofProcess = this.#newClock();
  }

  #newClock(): Clock {
    return {
      now: () => this.now(),
      setTimer: (callback, delayMs) => this.setTimer(callback, delayMs),
      defer: (callback) => this.defer(callback),
    };
  }
}

/**
 * A clock for the disk, on which operations take several turns. Concurrent flushes and reads can
 * overtake each other.
 */
export function slowClock(time: VirtualTime, dice: Dice, mostTurns: number): Clock {
  const wait = (callback: () => void, turns: number): void => {
    time.defer(turns === 0 ? callback : () => wait(callback, turns - 1));
  };
  return {
    now: () => time.now(),
    setTimer: (callback, delayMs) => time.setTimer(callback, delayMs),
    defer: (callback) => wait(callback, dice.below(mostTurns + 1)),
  };
}

/** Calls `callback` and everything that follows from it without delay. */
async function complete(callback: () => void): Promise<void> {
  try {
    callback();
  } catch (cause) {
    throw new Error(`thrown into the event loop: ${cause}`, { cause });
  }
  await drained();
}

/**
 * Resolves after all pending promise callbacks: a `nextTick` requested by a microtask runs after
 * all other microtasks.
 */
function drained(): Promise<void> {
  return new Promise((resolve) => {
    queueMicrotask(() => process.nextTick(resolve));
  });
}
