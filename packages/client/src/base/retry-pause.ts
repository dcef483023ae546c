import { type Random, randomBelow } from '@dle/common';
import { doubledDelay, type KeepAlive } from '@dle/common/internal';
import type { Notifier } from './notifier.js';

/** Upper limits of the first and of the longest pause, in milliseconds. */
const FIRST_MS = 500;
const LONGEST_MS = 4_000;

export interface RetryComponents {
  readonly random: Random;
  readonly keepAlive: KeepAlive;
  /** `closing` notifies when the client closes. */
  readonly pool: { readonly closing: Notifier };
}

/**
 * Waits before a client reads a large state again. `tries`: number of failed tries. The length is
 * random, because all clients that have lost the same node would otherwise return at the same time.
 */
export function pauseBeforeRetry(
  { random, keepAlive, pool }: RetryComponents,
  tries: number,
  signal: AbortSignal,
): Promise<void> {
  const pauseMs = randomBelow(random, doubledDelay(FIRST_MS, LONGEST_MS, tries - 1));
  return keepAlive.hold(pool.closing.wait(pauseMs, signal));
}
