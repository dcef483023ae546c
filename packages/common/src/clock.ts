import { uptime } from 'node:os';
import {
  monotonicTime,
  startImmediate,
  startTimeout,
  stopTimeout,
  wallTime,
} from './node-globals.js';

/** The interface to time. All parts of dle use it, so that a simulation can control time. */
export interface Clock {
  /**
   * Returns the time in milliseconds, with fractions. Only differences have a meaning. It never
   * goes back, and includes the time while the machine is suspended: a leader that wakes up must
   * know that its lease has expired.
   */
  now(): number;
  /**
   * Calls `callback` once after `delayMs`. Returns a function that cancels the timer. The timer
   * does not keep the process running.
   */
  setTimer(callback: () => void, delayMs: number): () => void;
  /**
   * Calls `callback` at the end of the current event-loop turn, after all I/O callbacks that are
   * ready.
   */
  defer(callback: () => void): void;
  /** Replaces the wall-clock time of this machine in `timeOfDayOn`. For simulations. */
  timeOfDay?(): number;
  /**
   * Returns a count that rises whenever another clock of this machine jumps against the monotonic
   * one. The machine may then have been frozen for a time that `now` does not show.
   */
  jumps?(): number;
}

/**
 * Returns the wall-clock time, in milliseconds since 1970. It is for people, files and
 * certificates. It can be changed at any time, so no decision of a cluster may depend on it.
 */
export function timeOfDay(): number {
  return Date.now();
}

/** As `timeOfDay`, for code that also runs in a simulation. */
export function timeOfDayOn(clock: Clock): number {
  return clock.timeOfDay?.() ?? timeOfDay();
}

/** The longest delay of a Node timer, in milliseconds. Longer ones fire immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;

/**
 * A larger difference between two clocks, in milliseconds, means that the machine was suspended or
 * the wall-clock time was changed.
 */
const APART_MS = 20;

/** The clocks of a system whose monotonic clock stops while the machine is suspended. */
export interface SystemClocks {
  readonly monotonic: () => number;
  /** The wall-clock time. It can be changed at any time, and is fast to read. */
  readonly wall: () => number;
  /** Includes the time while the machine is suspended. It may be slow to read. */
  readonly boot: () => number;
}

/**
 * Returns a monotonic clock that includes the time while the machine is suspended. The boot clock
 * is slow, so it is read only when the difference between the wall-clock time and the monotonic
 * clock has changed: after a suspension, or after a change of the wall-clock time.
 */
export function countSleep(
  { monotonic, wall, boot }: SystemClocks,
  slept: { ms: number } = { ms: 0 },
): () => number {
  const start = monotonic();
  const bootOffset = boot() - start;
  let wallOffset = wall() - start;
  return () => {
    const now = monotonic();
    const offset = wall() - now;
    if (Math.abs(offset - wallOffset) > APART_MS) {
      wallOffset = offset;
      // The monotonic clock was read first, so this is never less than the time of the suspension.
      const apart = boot() - now - bootOffset;
      if (apart > slept.ms + APART_MS) slept.ms = apart;
    }
    return now + slept.ms;
  };
}

/** The wall clock has whole milliseconds. A larger change against the monotonic clock is a jump. */
const WALL_JUMP_MS = 3;
/** The boot clock is slow to read, so it is compared at most once in this time, in milliseconds. */
const BOOT_CHECK_MS = 1;

/** Returns `Clock.jumps`. A delay between the readings of two clocks also counts as a jump. */
export function countJumps({ monotonic, wall, boot }: SystemClocks): () => number {
  let bootReadAt = monotonic();
  let wallOffset = wall() - bootReadAt;
  let bootOffset = boot() - bootReadAt;
  let jumps = 0;
  return () => {
    const now = monotonic();
    const newWall = wall() - now;
    const hasWallJumped = Math.abs(newWall - wallOffset) > WALL_JUMP_MS;
    if (!hasWallJumped && now - bootReadAt < BOOT_CHECK_MS) return jumps;
    bootReadAt = now;
    const newBoot = boot() - now;
    if (!hasWallJumped && Math.abs(newBoot - bootOffset) <= APART_MS) return jumps;
    wallOffset = newWall;
    bootOffset = newBoot;
    return ++jumps;
  };
}

const machineSleep = { ms: 0 };

// The monotonic clocks of macOS and Windows include the time while the machine is suspended.
const hasBootClock = process.platform === 'linux';
const systemClocks: SystemClocks = {
  monotonic: monotonicTime,
  wall: wallTime,
  boot: hasBootClock ? () => uptime() * 1_000 : monotonicTime,
};

const systemNow = hasBootClock ? countSleep(systemClocks, machineSleep) : monotonicTime;

/**
 * As `clock.now`, but cheaper: a suspension counts only after `now` has noticed it. For statistics
 * and time budgets, and never for a lease.
 */
export function quickNow(clock: Pick<Clock, 'now'>): number {
  return clock.now === systemNow ? monotonicTime() + machineSleep.ms : clock.now();
}

/**
 * The real clock of this machine. It does not include the time for which a host pauses a virtual
 * machine, for example for a live migration, unless the host informs the guest.
 */
export const systemClock: Clock = {
  now: systemNow,
  jumps: countJumps(systemClocks),
  setTimer(callback, delayMs) {
    // Node would round down, and a timer that fires before a deadline has to be set again.
    const timer = startTimeout(callback, Math.min(Math.ceil(delayMs), MAX_TIMER_MS));
    timer.unref();
    return () => stopTimeout(timer);
  },
  defer(callback) {
    startImmediate(callback);
  },
};

/** Returns the real clock, with a faster way to read the boot clock for `Clock.jumps`. */
export function systemClockWith(boot: SystemClocks['boot']): Clock {
  return { ...systemClock, jumps: countJumps({ ...systemClocks, boot }) };
}
