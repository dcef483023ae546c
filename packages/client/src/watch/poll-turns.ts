import type { Clock } from '@dle/common';

/** The budget of one event-loop turn for answers and new polls together. */
const PER_TURN = 16;
/** A poll waits for at most this time, in milliseconds. */
const MAX_DELAY_MS = 100;

interface Waiting {
  readonly since: number;
  readonly resume: () => void;
}

const byClock = new WeakMap<Clock, PollTurns>();

/**
 * Delays the next polls of a process's watches until they have all delivered their changes. Sending
 * a poll costs more than handling its answer, and a delayed poll misses no change. So polls are
 * sent in event-loop turns in which few answers arrive.
 */
export class PollTurns {
  readonly #clock: Clock;
  readonly #waiting: Waiting[] = [];
  /** The number of answers that were delivered in this event-loop turn. */
  #answers = 0;

  /**
   * Returns the instance for `clock`. The clients of a process share a clock, and so an instance.
   */
  static of(clock: Clock): PollTurns {
    if (!byClock.has(clock)) byClock.set(clock, new PollTurns(clock));
    return byClock.get(clock)!;
  }

  private constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** For a watch that has delivered an answer. Resolves when it may poll again. */
  next(): Promise<void> {
    if (this.#waiting.length === 0) this.#clock.defer(this.#endTurn);
    this.#answers++;
    return new Promise((resume) => this.#waiting.push({ since: this.#clock.now(), resume }));
  }

  readonly #endTurn = (): void => {
    const waiting = this.#waiting;
    const overdue = this.#clock.now() - MAX_DELAY_MS;
    let count = Math.max(0, PER_TURN - this.#answers);
    while (count < waiting.length && waiting[count]!.since <= overdue) count++;
    this.#answers = 0;
    for (const { resume } of waiting.splice(0, count)) resume();
    if (waiting.length > 0) this.#clock.defer(this.#endTurn);
  };
}
