import { type Clock, MAX_VALUE_BYTES, type Random } from '@dle/common';
import { randomBelow, timeOfDayOn } from '@dle/common/internal';
import { encodeJob, isPosition, type JobRecord, type QueueKeys } from '@dle/protocol/internal';
import { QueueOperation, type TxnOperation } from '../kv/txn.js';
import { describeError, retryAskedBy, stackOf } from './job-errors.js';

/** Longest backoff between two attempts, in milliseconds. */
export const MAX_BACKOFF_MS = 3_600_000;
/** Maximum length of the error in the record of a job, in characters. */
const MAX_ERROR_LENGTH = 300;
/** The record of a larger job may have no room for a stack trace. */
const MAX_BYTES_WITH_STACK = MAX_VALUE_BYTES - 80_000;

export interface RetryOptions {
  readonly tries: number;
  readonly pauseMs: number;
}

/** Returns the operation that stores a job. See `putJob` of the protocol. */
export function putJob(
  { name: queue }: QueueKeys,
  position: string,
  record: JobRecord,
  delayMs: number,
): QueueOperation {
  const id = position.length === 1 ? (record.id ?? '') : '';
  const value = encodeJob(record);
  return new QueueOperation({ type: 'putJob', queue, position, id, delayMs, value });
}

/**
 * Returns the operation for a job whose handler has thrown `error`. It schedules a retry, or moves
 * the job to the failed ones.
 */
export function afterError(
  { clock, random }: { readonly clock: Clock; readonly random: Random },
  keys: QueueKeys,
  options: RetryOptions,
  { position, record }: { readonly position: string; readonly record: JobRecord },
  error: unknown,
): TxnOperation {
  // A job that was stored with a plain `put` may have an invalid position. The leader cannot delay
  // such a job, so it fails at once.
  const asked = isPosition(position) ? retryAskedBy(error) : 'never';
  if (typeof asked === 'number') return putJob(keys, position, record, asked);
  const tries = (record.tries ?? 0) + 1;
  const stack = record.job.length <= MAX_BYTES_WITH_STACK ? stackOf(error) : undefined;
  const failure = { tries, at: Math.floor(timeOfDayOn(clock)) };
  const text = describeError(error).slice(0, MAX_ERROR_LENGTH);
  const next = { ...record, tries, error: text, stack, failure };
  if (asked === 'never' || tries >= options.tries) {
    return { put: keys.failed + position, value: encodeJob(next) };
  }
  const backoffMs = Math.min(options.pauseMs * 4 ** (tries - 1), MAX_BACKOFF_MS);
  // Add jitter, so that jobs that have failed together are not retried together.
  const delayMs = Math.ceil(backoffMs * (1 + randomBelow(random, 200) / 1_000));
  return putJob(keys, position, next, delayMs);
}
