/** A put of a key that can have a time to live. */
export interface ExpiringPut {
  readonly kind: 'put';
  /** Time in milliseconds, by one monotonic clock. */
  readonly began: number;
  readonly ended: number;
  /** Undefined: the key lives until it is deleted. `keep`: the time to live does not change. */
  readonly ttlMs: number | 'keep' | undefined;
  /** A put of unknown outcome may take effect at any time, or never. */
  readonly outcome: 'ok' | 'unknown';
}

/** A read that shows whether the key exists. */
export interface Observation {
  readonly kind: 'observation';
  readonly began: number;
  readonly ended: number;
  readonly isThere: boolean;
  /** The remaining time to live that the node reported. */
  readonly ttlMs?: number | undefined;
}

/**
 * Checks that a key did not expire too early. `events` are all operations of its only client, in
 * order. Nothing else deletes the key, and each put after the first requires the revision of the
 * previous one.
 */
export function lifetimeProblem(
  key: string,
  events: readonly (ExpiringPut | Observation)[],
): string | undefined {
  /** The key cannot expire before this time because of the last acknowledged put. */
  let end = Number.NEGATIVE_INFINITY;
  /** The same times for later puts of unknown outcome. */
  const maybe: number[] = [];
  for (const event of events) {
    if (event.kind === 'put') {
      const own = event.ttlMs === 'keep' ? end : event.began + (event.ttlMs ?? Infinity);
      if (event.outcome === 'ok') end = own;
      else maybe.push(own);
      continue;
    }
    const earliest = Math.min(end, ...maybe);
    const { isThere, began, ended, ttlMs } = event;
    if (!isThere && ended < earliest) {
      const early = Number.isFinite(earliest) ? `${(earliest - ended).toFixed(0)} ms` : 'for ever';
      return `${key} was gone too soon, by ${early}: ${JSON.stringify(events)}`;
    }
    if (isThere && ttlMs !== undefined) end = Math.max(end, began + ttlMs);
  }
  return undefined;
}
