import { type Clock, DleError } from '@dle/common';
import { failedAssertion } from '@dle/common/internal';
import { allowsLease } from '../core/lease.js';
import type { RaftCore } from '../core/raft-core.js';
import type { CoreEffect, Event } from '../core/types.js';
import type { BusyTime } from './ports.js';

const NEVER_BUSY: BusyTime = { blockedMs: 0, heldUpMs: 0 };

interface CoreRunnerHandlers {
  /** Executes one effect. Must not step the core. */
  execute(effect: CoreEffect): void;
  /** Called when an event and all of its effects are complete. May step the core. */
  stepped(event: Event): void;
  /** The core or an effect has thrown. */
  failed(error: DleError): void;
}

/**
 * Steps the core: one event at a time, with all of its effects. Sends a tick when the deadline of
 * the core is reached.
 */
export class CoreRunner {
  /** The time of the last event. */
  now = 0;
  readonly #core: RaftCore;
  readonly #clock: Clock;
  readonly #handlers: CoreRunnerHandlers;
  readonly #busyTime: BusyTime;
  /** The busy time that has been reported to the core so far. */
  #told: BusyTime;
  #jumps: number | undefined;
  isStepping = false;
  isStopped = false;
  /** When the timer is due. Infinite if there is none. */
  #dueAt = Number.POSITIVE_INFINITY;
  #cancelTimer: (() => void) | undefined;

  constructor(
    core: RaftCore,
    clock: Clock,
    handlers: CoreRunnerHandlers,
    busyTime: BusyTime = NEVER_BUSY,
  ) {
    this.#busyTime = busyTime;
    this.#told = { blockedMs: busyTime.blockedMs, heldUpMs: busyTime.heldUpMs };
    this.#core = core;
    this.#clock = clock;
    this.#jumps = clock.jumps?.();
    this.#handlers = handlers;
  }

  /** The clock for the timeouts of calls. It stands still while long steps block the cluster. */
  get callTime(): number {
    return this.#clock.now() - this.#busyTime.heldUpMs;
  }

  /** The `callTime` of the last event. */
  get stepTime(): number {
    return this.now - this.#told.heldUpMs;
  }

  /** See `RaftNode.hasLease`. */
  hasLease(): boolean {
    if (!this.#core.hasLease(this.#clock.now())) return false;
    if (this.#clock.jumps?.() === this.#jumps) return true;
    this.runSoon(() => {
      this.#jumps = this.#clock.jumps?.();
      this.step({ type: 'clockJump', now: this.#clock.now() });
    });
    return false;
  }

  step(event: Event): void {
    if (this.isStepping) throw failedAssertion('an effect must not step the core');
    this.isStepping = true;
    this.now = event.now;
    try {
      if (this.#busyTime.heldUpMs !== this.#told.heldUpMs) this.#tellBusyTime(event.now);
      const needsLease =
        event.type === 'message'
          ? event.message.type === 'readIndexRequest' && event.message.byLease === true
          : event.type === 'read' && allowsLease(event.level) && this.#core.role === 'leader';
      if (needsLease) this.#tellClockJump(event.now);
      for (const effect of this.#core.step(event)) this.#handlers.execute(effect);
    } catch (thrown) {
      this.#handlers.failed(DleError.from(thrown));
    } finally {
      this.isStepping = false;
    }
    if (this.isStopped) return;
    // Deadlines move with almost every step, mostly to a later time. So the timer is replaced
    // only by an earlier one, and otherwise sends an early tick, which does no harm.
    const { deadline } = this.#core;
    if (deadline < this.#dueAt) this.#setTimer(deadline);
    this.#handlers.stepped(event);
  }

  /**
   * Calls `action` now, or after the current step: a caller that is answered during a step may make
   * the next call at once. Does nothing after `stop`.
   */
  runSoon(action: () => void): void {
    const run = (): void => {
      if (!this.isStopped) action();
    };
    if (this.isStepping) this.#clock.defer(run);
    else run();
  }

  stop(): void {
    this.isStopped = true;
    this.#cancelTimer?.();
  }

  /**
   * Tells the core if the clock has jumped. This check runs after the read has arrived, so it
   * notices any earlier freeze of the process.
   */
  #tellClockJump(now: number): void {
    const jumps = this.#clock.jumps?.();
    if (jumps === this.#jumps) return;
    this.#jumps = jumps;
    for (const effect of this.#core.step({ type: 'clockJump', now }))
      this.#handlers.execute(effect);
  }

  #tellBusyTime(now: number): void {
    const before = this.#told;
    this.#told = { blockedMs: this.#busyTime.blockedMs, heldUpMs: this.#busyTime.heldUpMs };
    const blockedMs = this.#told.blockedMs - before.blockedMs;
    const heldUpMs = this.#told.heldUpMs - before.heldUpMs;
    const effects = this.#core.step({ type: 'busy', now, blockedMs, heldUpMs });
    for (const effect of effects) this.#handlers.execute(effect);
  }

  #setTimer(dueAt: number): void {
    this.#cancelTimer?.();
    this.#dueAt = dueAt;
    this.#cancelTimer = this.#clock.setTimer(this.#tick, Math.max(0, dueAt - this.#clock.now()));
  }

  readonly #tick = (): void => {
    this.#dueAt = Number.POSITIVE_INFINITY;
    this.step({ type: 'tick', now: this.#clock.now() });
  };
}
