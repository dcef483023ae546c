import type { Refused } from './replies.js';
import type { Take, Write } from './writes.js';

/**
 * When a key expires, on the monotonic clock of this process, so that the clocks of the two servers
 * may differ. `Infinity` for never, and in the past for a key that is gone.
 */
export type Deadline = number;

/** Gives `take` the writes that build a value. @throws Refused */
export type Parts = (take: Take) => Promise<Deadline>;

/** A key, as every source yields it and every target takes it. */
export interface Entry {
  readonly key: string;
  readonly deadline: Deadline;
  /** A payload of `DUMP`, one write, or parts. Undefined if the key is gone. */
  readonly value: string | Write | Parts | Refused | undefined;
}

/** Keys that go in one pipeline. Their `Parts` work until the source is asked for the next batch. */
export interface Batch {
  /** That of the source. */
  readonly database: number;
  readonly entries: readonly Entry[];
}

export const NEVER: Deadline = Number.POSITIVE_INFINITY;
/** A batch ends at one of these sizes. */
export const BATCH_KEYS = 1_000;
export const BATCH_BYTES: number = 4 * 1024 * 1024;

export function without(key: string, reason?: Refused): Entry {
  return { key, deadline: reason === undefined ? 0 : NEVER, value: reason };
}

/** `PTTL` replies -1 for a key that does not expire, and -2 for one that is gone. */
export function deadlineOf(ttlMs: number): Deadline {
  return ttlMs === -1 ? NEVER : performance.now() + ttlMs;
}

/** Some hundred thousand years. dle takes no time beyond 2^53. */
export const MAX_TIME_MS: number = 2 ** 52;

export function ttlOf(deadline: Deadline): number {
  if (deadline === NEVER) return deadline;
  return Math.min(Math.ceil(deadline - performance.now()), MAX_TIME_MS);
}

export function hasPassed(deadline: Deadline): boolean {
  return deadline <= performance.now();
}
