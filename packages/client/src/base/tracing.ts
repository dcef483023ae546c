import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel';
import type { Bytes } from './bytes.js';

/** The message of the tracing channel `dle:call`. */
export interface CallTrace {
  /** The name of the method, such as `put` or `queue.add`. */
  readonly operation: string;
  /** The whole key, or the name of the queue or machine, if the call has one. */
  readonly key: Bytes | undefined;
  readonly result?: unknown;
  readonly error?: unknown;
}

/** The message of the tracing channel `dle:job`, for one call of a handler. */
export interface JobTrace {
  readonly queue: string;
  readonly id: string;
  /** Number of earlier attempts that have failed. */
  readonly tries: number;
  readonly error?: unknown;
}

const calls = tracingChannel('dle:call');
const jobs = tracingChannel('dle:job');

/** Hot paths ask this first, so that they create no closure without a subscriber. */
export function areCallsTraced(): boolean {
  return calls.hasSubscribers;
}

export function traceCall<Result>(
  operation: string,
  key: Bytes | undefined,
  work: () => Promise<Result>,
): Promise<Result> {
  return calls.hasSubscribers ? trace(calls, { operation, key }, work) : work();
}

export function traceJob<Result>(job: JobTrace, work: () => Promise<Result>): Promise<Result> {
  return trace(jobs, job, work);
}

export function areJobsTraced(): boolean {
  return jobs.hasSubscribers;
}

function trace<Result>(
  channel: TracingChannel,
  message: CallTrace | JobTrace,
  work: () => Promise<Result>,
): Promise<Result> {
  // The function is async, so that `asyncEnd` also follows an invalid argument.
  return channel.tracePromise(async () => work(), message);
}
