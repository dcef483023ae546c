import { offAbort, onAbort } from './abort-listeners.js';

/**
 * Returns the result of `work`, or rejects with the reason of `signal` as soon as it aborts. This
 * does not stop the work.
 */
export async function untilAborted<Result>(
  signal: AbortSignal | undefined,
  work: Promise<Result>,
): Promise<Result> {
  if (signal === undefined) return work;
  let abort = (): void => {};
  const aborted = new Promise<never>((_, reject) => {
    abort = () => reject(signal.reason);
    onAbort(signal, abort);
  });
  const first = Promise.race([work, aborted]);
  if (signal.aborted) abort();
  try {
    return await first;
  } finally {
    offAbort(signal, abort);
  }
}
