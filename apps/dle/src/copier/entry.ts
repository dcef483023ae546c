import type { Refused } from './replies.js';
import type { Take, Write } from './writes.js';

/**
 * When a key expires, on the monotonic clock of this process, so that the clocks of the two servers
 * need not agree. It is `Infinity` for a key without expiry, and in the past for a key that is
 * gone.
 */
export type Deadline = number;

/**
 * A value that is copied in parts. The function passes the writes that build the value to `take`,
 * and returns the deadline of the key. @throws Refused
 */
export type Parts = (take: Take) => Promise<Deadline>;

/** A key with its value, in the form that every source yields and every target accepts. */
export interface Entry {
  readonly key: string;
  readonly deadline: Deadline;
  /**
   * The value as a payload of `DUMP`, as one write, or in parts. `Refused` if it cannot be read,
   * and undefined if the key is gone.
   */
  readonly value: string | Write | Parts | Refused | undefined;
}

/**
 * Keys that are sent in one pipeline. Their `Parts` can be read only until the source is asked for
 * the next batch.
 */
export interface Batch {
  /** The number of the database in the source. */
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

/**
 * Converts a reply of `PTTL`, which is -1 for a key that does not expire, and -2 for one that is
 * gone.
 */
export function deadlineOf(ttlMs: number): Deadline {
  return ttlMs === -1 ? NEVER : performance.now() + ttlMs;
}

/**
 * The cap for an expiry time, which is more than 100,000 years away. dle accepts no time beyond
 * 2^53.
 */
export const MAX_TIME_MS: number = 2 ** 52;

export function ttlOf(deadline: Deadline): number {
  if (deadline === NEVER) return deadline;
  return Math.min(Math.ceil(deadline - performance.now()), MAX_TIME_MS);
}

export function hasPassed(deadline: Deadline): boolean {
  return deadline <= performance.now();
}
