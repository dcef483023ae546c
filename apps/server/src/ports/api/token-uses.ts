import type { Clock } from '@dle/common';

/** The use of a token is reported to the leader at most once in this many milliseconds. */
const REPORT_MS = 9 * 60_000;
/** The backoff after a report that has failed. */
const RETRY_MS = 30_000;
/**
 * Revoked tokens are removed from the map of report times whenever the map has doubled, and has at
 * least this size.
 */
const FIRST_SWEEP = 16;

/** Returns `Access.onUse`. It lets `report` tell the leader now and then that a token is in use. */
export function reportUses(
  clock: Clock,
  report: (hash: Uint8Array) => Promise<unknown>,
  exists: (hash: Uint8Array) => boolean,
): (text: string, hash: Uint8Array) => void {
  const dueAt = new Map<string, number>();
  let sweepAt = FIRST_SWEEP;
  const sweep = (): void => {
    for (const text of dueAt.keys()) if (!exists(Buffer.from(text, 'latin1'))) dueAt.delete(text);
    sweepAt = Math.max(FIRST_SWEEP, 2 * dueAt.size);
  };
  return (text, hash) => {
    const now = clock.now();
    if (now < (dueAt.get(text) ?? Number.NEGATIVE_INFINITY)) return;
    dueAt.set(text, now + REPORT_MS);
    const copy = Uint8Array.from(hash);
    // The report is deferred, because the token may be checked while a write is being evaluated.
    clock.defer(() => {
      report(copy).catch(() => dueAt.set(text, clock.now() + RETRY_MS));
      if (dueAt.size >= sweepAt) sweep();
    });
  };
}
