import { Socket } from 'node:net';
import { InvariantViolation } from '@dle/raft/testing';

/** Functions that depend on the real machine. */
const OUTSIDE: readonly (readonly [owner: object, name: string])[] = [
  [globalThis, 'setTimeout'],
  [globalThis, 'setImmediate'],
  [globalThis.performance, 'now'],
  [Date, 'now'],
  [Math, 'random'],
  [Socket.prototype, 'connect'],
];

/** A timer of at least this length (12 days) only keeps the process alive, and is allowed. */
const NEVER_MS = 2 ** 30;

/**
 * Runs `action` without access to the clock, random numbers and network of the machine, because a
 * run that uses them cannot be repeated. Other code cannot run meanwhile, since a run does not use
 * the event loop. `timeOfDay` replaces `Date.now`, for code that only labels things with the date.
 */
export async function isolated<T>(action: () => Promise<T>, timeOfDay?: () => number): Promise<T> {
  const kept = OUTSIDE.map(([owner, name]) => Object.getOwnPropertyDescriptor(owner, name));
  const reached: string[] = [];
  for (const [owner, name] of OUTSIDE) {
    const refuse = (): never => {
      reached.push(name);
      throw new InvariantViolation(`the code uses the real ${name}`);
    };
    define(owner, name, refuse);
  }
  if (timeOfDay !== undefined) define(Date, 'now', timeOfDay);
  const { setInterval } = globalThis;
  define(globalThis, 'setInterval', (callback: () => void, delayMs: number) => {
    if (delayMs < NEVER_MS) throw new InvariantViolation('the code uses the real setInterval');
    // The timer is cleared at once. A crashed virtual process would never clear it, and it would
    // keep that process's memory alive.
    const timer = setInterval(callback, delayMs);
    clearInterval(timer);
    return timer;
  });
  try {
    const result = await action();
    if (reached.length === 0) return result;
    throw new InvariantViolation(`the code used the real ${reached[0]}`);
  } finally {
    globalThis.setInterval = setInterval;
    for (const [at, [owner, name]] of OUTSIDE.entries()) {
      const descriptor = kept[at];
      if (descriptor === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, descriptor);
    }
  }
}

function define(owner: object, name: string, value: unknown): void {
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
}
