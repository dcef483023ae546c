import { EventQueue } from '@dle/raft/test-support';
import { InvariantViolation } from '@dle/raft/testing';

/**
 * The maximum number of events at one instant. More of them mean that the simulation is in an
 * endless loop.
 */
const MAX_EVENTS_AT_ONCE = 200_000;

/** Interval in which an event of a paused process checks whether the pause is over. */
const LOOK_AGAIN_MS = 100;

/** The receiver of events: a process or the network. */
export interface Actor {
  /** The number that identifies the actor in the history. */
  readonly number: number;
  /** Whether it has ended and receives no more events. */
  readonly gone: boolean;
  /** Its events wait until this time. */
  readonly pausedUntil: number;
  /** Whether its events never resolve a promise, so that there is no need to wait for any. */
  readonly isPlain?: boolean;
}

/** The actor for the faults and clients of the simulation itself. It is never paused or ended. */
export const WORLD: Actor = { number: 0, gone: false, pausedUntil: 0 };

/** The actor for packets between hosts. Processes receive them in separate events. */
export const NETWORK: Actor = { ...WORLD, isPlain: true };

interface Happening {
  readonly actor: Actor;
  action: () => void;
  cancelled: boolean;
}

const nothing = (): void => {};

/** Simulated time, which jumps from one event to the next. It contains all pending events. */
export class VirtualTime {
  readonly #queue = new EventQueue<Happening>();
  readonly #happened: (actor: Actor) => void;
  #now = 0;
  #events = 0;
  #eventsNow = 0;

  /** `happened` is called after each event and all its immediate consequences. */
  constructor(happened: (actor: Actor) => void) {
    this.#happened = happened;
  }

  /** Milliseconds since the start. */
  get now(): number {
    return this.#now;
  }

  /** Number of events so far. */
  get events(): number {
    return this.#events;
  }

  /**
   * Schedules `action` for `actor`, which does not run if the actor has ended by then. Returns a
   * function that cancels it.
   */
  schedule(afterMs: number, actor: Actor, action: () => void): () => void {
    const happening = { actor, action, cancelled: false };
    this.#queue.schedule(this.#now + afterMs, happening);
    return () => {
      happening.cancelled = true;
      // The cancelled event stays in the queue until its time, so its closure is released now.
      happening.action = nothing;
    };
  }

  /** Runs all pending promise callbacks without time passing. */
  settle(): Promise<void> {
    return drained();
  }

  /** Runs the next event with its immediate consequences. */
  async proceed(): Promise<void> {
    const { events } = this;
    await this.proceedUntil(() => this.#events > events);
  }

  /** Runs events until `isSo` returns true. */
  async proceedUntil(isSo: () => boolean): Promise<void> {
    await drained();
    while (!isSo()) {
      const { actor, action } = this.#next();
      this.#events++;
      try {
        action();
      } catch (cause) {
        // Ignore errors of a process whose machine was just switched off.
        if (!actor.gone)
          throw new InvariantViolation(`thrown into the event loop: ${cause}`, { cause });
      }
      if (actor.isPlain !== true) await new Promise(process.nextTick);
      this.#happened(actor);
    }
  }

  #next(): Happening {
    for (;;) {
      const next = this.#queue.next();
      if (next === undefined) throw new InvariantViolation('nothing will ever happen again');
      const { time, item } = next;
      if (item.cancelled || item.actor.gone) continue;
      this.#pass(time);
      const { pausedUntil } = item.actor;
      if (pausedUntil <= this.#now) return item;
      this.#queue.schedule(Math.min(pausedUntil, this.#now + LOOK_AGAIN_MS), item);
    }
  }

  #pass(time: number): void {
    this.#eventsNow = time > this.#now ? 0 : this.#eventsNow + 1;
    this.#now = Math.max(this.#now, time);
    if (this.#eventsNow > MAX_EVENTS_AT_ONCE) throw new InvariantViolation('time stands still');
  }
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
