import type { Clock } from '@dle/common';

/** A token in use is reported once in this time, in milliseconds. */
const REPORT_MS = 9 * 60_000;
/** The backoff after a report that has failed. */
const RETRY_MS = 30_000;
/** Revoked tokens are forgotten with all others, at twice the most tokens that a cluster has. */
const MAX_TOKENS = 20_000;

/** Returns `Access.onUse`. It lets `report` tell the leader now and then that a token is in use. */
export function reportUses(
  clock: Clock,
  report: (hash: Uint8Array) => Promise<unknown>,
): (text: string, hash: Uint8Array) => void {
  const dueAt = new Map<string, number>();
  return (text, hash) => {
    const now = clock.now();
    if (now < (dueAt.get(text) ?? Number.NEGATIVE_INFINITY)) return;
    if (dueAt.size >= MAX_TOKENS) dueAt.clear();
    dueAt.set(text, now + REPORT_MS);
    const copy = Uint8Array.from(hash);
    // The check may be a part of a write that is being evaluated.
    clock.defer(() => void report(copy).catch(() => dueAt.set(text, clock.now() + RETRY_MS)));
  };
}
