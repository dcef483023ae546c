import type { Random } from '@dle/common';
import { doubledDelay, type KeepAlive, randomBelow } from '@dle/common/internal';
import type { Notifier } from './notifier.js';

/** The delay before a retry. It doubles with each failed attempt, from `firstMs` to `maxMs`. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
  /**
   * Whether the delay is a random fraction of the backoff, so that clients do not retry together.
   */
  readonly hasJitter: boolean;
}

type Retried = 'request' | 'transaction' | 'conflict' | 'release' | 'state' | 'worker' | 'load';

export const BACKOFFS: Readonly<Record<Retried, Backoff>> = {
  /** The backoff after a node has failed a request, or has not answered. */
  request: { firstMs: 20, maxMs: 100, hasJitter: true },
  /** The backoff after the leader could not evaluate a transaction yet. */
  transaction: { firstMs: 50, maxMs: 50, hasJitter: false },
  /** The backoff after the compare-and-swap of an `update` has failed. */
  conflict: { firstMs: 4, maxMs: 200, hasJitter: true },
  /** The backoff after the release of a lock has failed. */
  release: { firstMs: 200, maxMs: 200, hasJitter: false },
  /**
   * The backoff before a watch or a live map reads its whole state again. It is long because all
   * clients of a lost node do so at once.
   */
  state: { firstMs: 500, maxMs: 4_000, hasJitter: true },
  /** The backoff after a call of a queue's worker has failed. */
  worker: { firstMs: 500, maxMs: 500, hasJitter: false },
  /** The backoff after a put of `dle load` has failed. */
  load: { firstMs: 100, maxMs: 100, hasJitter: false },
};

export interface RetryComponents {
  readonly random: Random;
  readonly keepAlive: KeepAlive;
  /** `closing` notifies when the client closes. */
  readonly pool: { readonly closing: Notifier };
}

export interface RetryPolicy {
  readonly backoff: Backoff;
  /** Ends a backoff early. The next attempt has to notice the abort. */
  readonly signal: AbortSignal | undefined;
  /** Whether another attempt follows this error. Otherwise the error ends the loop. */
  readonly canRetry: (error: unknown) => boolean;
  /** Number of attempts that have failed before the loop. Default 0. */
  readonly failures?: number;
}

/** Calls `attempt` until it succeeds, with a backoff after each failure. */
export async function retry<Result>(
  components: RetryComponents,
  { backoff, signal, canRetry, failures: before = 0 }: RetryPolicy,
  attempt: () => Promise<Result>,
): Promise<Result> {
  for (let failures = before; ; failures++) {
    if (failures > 0) await backOff(components, backoff, failures, signal);
    try {
      return await attempt();
    } catch (thrown) {
      if (!canRetry(thrown)) throw thrown;
    }
  }
}

/**
 * Waits after `failures` failed attempts, but at most `limitMs`, and only until `signal` aborts or
 * the client closes. Like an attempt, it keeps the process running.
 */
export function backOff(
  { random, keepAlive, pool }: RetryComponents,
  { firstMs, maxMs, hasJitter }: Backoff,
  failures: number,
  signal: AbortSignal | undefined,
  limitMs: number = maxMs,
): Promise<void> {
  const boundMs = Math.max(0, Math.min(doubledDelay(firstMs, maxMs, failures - 1), limitMs));
  const delayMs = hasJitter ? randomBelow(random, boundMs) : boundMs;
  return keepAlive.hold(pool.closing.wait(delayMs, signal));
}
