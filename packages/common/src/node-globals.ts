/**
 * Functions of Node that a test may replace: fake timers change the global ones, and those of the
 * module as well. A store or client must keep running meanwhile, so they are taken once, when dle
 * is loaded.
 */
import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

export const startTimeout: typeof timers.setTimeout = timers.setTimeout;
export const stopTimeout: typeof timers.clearTimeout = timers.clearTimeout;
export const startInterval: typeof timers.setInterval = timers.setInterval;
export const stopInterval: typeof timers.clearInterval = timers.clearInterval;
export const startImmediate: typeof timers.setImmediate = timers.setImmediate;

/** Returns the time of the monotonic clock in milliseconds. */
export const monotonicTime: () => number = performance.now.bind(performance);
/** Returns the wall-clock time in milliseconds since 1970. */
export const wallTime: () => number = Date.now;
