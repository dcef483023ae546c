import { systemClock } from '@dle/common';

/** How long a compliance suite waits for a port, in milliseconds. */
const DEFAULT_TIMEOUT_MS = 10_000;

/** Returns the result of `promise`. After `timeoutMs`, throws an error that names `what`. */
export async function withTimeout<T>(
  promise: Promise<T>,
  what: string,
  timeoutMs: number = DEFAULT_TIMEOUT_MS,
): Promise<T> {
  let cancel = (): void => {};
  const over = new Promise<never>((_, reject) => {
    const complain = (): void => reject(new Error(`timeout after ${timeoutMs} ms: ${what}`));
    cancel = systemClock.setTimer(complain, timeoutMs);
  });
  try {
    return await Promise.race([promise, over]);
  } finally {
    cancel();
  }
}
