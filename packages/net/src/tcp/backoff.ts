import type { Random } from '@dle/common';
import { doubledDelay, randomBelow } from '@dle/common/internal';

export interface Backoff {
  /**
   * The first delay is between 0 and this value, in milliseconds. This upper bound doubles after
   * each failure.
   */
  readonly minMs: number;
  /** The highest upper bound, in milliseconds. */
  readonly maxMs: number;
}

/**
 * Returns the exponential backoff after `failures` failures in a row (from 0), in whole
 * milliseconds. All values from 0 to the upper bound are equally likely ("full jitter"), so that
 * the clients of a lost server do not all return at the same moment.
 */
export function backoffMs(random: Random, { minMs, maxMs }: Backoff, failures: number): number {
  const bound = doubledDelay(minMs, maxMs, failures);
  return randomBelow(random, Math.floor(bound) + 1);
}
