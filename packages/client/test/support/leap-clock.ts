import { type Clock, systemClock } from '@dle/common';

/** A clock that runs faster than the system clock, and that a test can set forward. */
export class LeapClock implements Clock {
  /** Milliseconds that pass on this clock in one real millisecond. */
  readonly speed: number;
  readonly #longMs: number;
  #leaptMs = 0;
  readonly #long = new Set<{ readonly due: number; readonly callback: () => void }>();

  /** Timers with a delay of more than `longMs` run only in `leap`. */
  constructor(speed: number = 4, longMs: number = 20_000) {
    this.speed = speed;
    this.#longMs = longMs;
  }

  now(): number {
    return systemClock.now() * this.speed + this.#leaptMs;
  }

  setTimer(callback: () => void, delayMs: number): () => void {
    if (delayMs <= this.#longMs) return systemClock.setTimer(callback, delayMs / this.speed);
    const timer = { due: this.now() + delayMs, callback };
    this.#long.add(timer);
    return () => void this.#long.delete(timer);
  }

  defer(callback: () => void): void {
    systemClock.defer(callback);
  }

  /** Sets the clock forward, and runs each long timer that becomes due at its time. */
  leap(ms: number): void {
    const end = this.now() + ms;
    for (;;) {
      const [next] = [...this.#long].sort((one, other) => one.due - other.due);
      if (next === undefined || next.due > end) break;
      this.#long.delete(next);
      this.#leaptMs += Math.max(0, next.due - this.now());
      next.callback();
    }
    this.#leaptMs += Math.max(0, end - this.now());
  }
}
