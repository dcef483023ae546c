import { type Clock, DleError, isDleError } from '@dle/common';
import { doubledDelay, KeepAlive, sleep } from '@dle/common/internal';

/** Shortest and longest backoff between two attempts, in milliseconds. */
const BACKOFF_MS = [5, 100] as const;

/** Calls `open` until it gets the lock of the directory or `timeoutMs` is over. */
export async function waitForLock<Opened>(
  open: () => Promise<Opened>,
  clock: Clock,
  timeoutMs: number = 0,
): Promise<Opened> {
  if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0)) {
    const message = `open: lockTimeoutMs must be a number from 0, not ${String(timeoutMs)}`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  const deadline = clock.now() + timeoutMs;
  const keepAlive = new KeepAlive();
  try {
    for (let attempt = 0; ; attempt++) {
      try {
        return await open();
      } catch (thrown) {
        const leftMs = deadline - clock.now();
        if (!isDleError(thrown, 'DLE_LOCKED') || leftMs <= 0) throw thrown;
        await keepAlive.hold(sleep(clock, Math.min(leftMs, doubledDelay(...BACKOFF_MS, attempt))));
      }
    }
  } finally {
    keepAlive.close();
  }
}
