import { offAbort, onAbort } from './abort-listeners.js';
import type { Clock } from './clock.js';
import { startTimeout } from './node-globals.js';

/** Resolves after `delayMs`, or as soon as `signal` aborts. Does not keep the process alive. */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal === undefined) {
      clock.setTimer(resolve, delayMs);
      return;
    }
    const done = (): void => {
      cancel();
      offAbort(signal, done);
      resolve();
    };
    const cancel = clock.setTimer(done, delayMs);
    if (signal.aborted) done();
    else onAbort(signal, done);
  });
}

/** Resolves after `delayMs` of real time. Keeps the process alive, which `sleep` does not do. */
export function realSleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => startTimeout(resolve, delayMs));
}

/** Resolves when the current turn of the event loop ends, so that other work gets the thread. */
export function endOfTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Returns `minMs`, doubled `times` times, but at most `maxMs`. */
export function doubledDelay(minMs: number, maxMs: number, times: number): number {
  return Math.min(maxMs, minMs * 2 ** Math.min(times, 32));
}
