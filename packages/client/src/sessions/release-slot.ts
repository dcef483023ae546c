import type { Calls } from '../transport/calls.js';
import type { LockPlace, Sessions } from './sessions.js';
import type { Transactions } from './transactions.js';

/** Time limit of one attempt, in milliseconds. */
const RELEASE_MS = 10_000;
/** Pause between two attempts, in milliseconds. */
const RETRY_MS = 200;

export interface ReleaseComponents {
  readonly calls: Calls;
  readonly transactions: Transactions;
  readonly sessions: Sessions;
}

/**
 * Releases the lock `key` that the slot holds. An earlier call of the slot that still waits in the
 * cluster has no effect any more. Retries until the cluster has answered, or the session has ended
 * and its locks with it.
 */
export async function releaseSlot(
  { calls, transactions, sessions }: ReleaseComponents,
  owner: LockPlace['session'],
  place: LockPlace,
  key: Uint8Array,
): Promise<void> {
  const { session, slot } = place;
  const { signal } = session;
  const content = { conditions: [], whenMet: [{ type: 'release', key } as const], otherwise: [] };
  const sending = { name: 'release of a lock', session, slot };
  while (!signal.aborted) {
    try {
      await transactions.send(content, { ...sending, timeoutMs: RELEASE_MS, signal }, () => {});
      break;
    } catch {
      // `signal` reports the end of the session. Every other error may be temporary.
      await calls.components.pool.closing.wait(RETRY_MS, signal);
    }
  }
  sessions.releaseLockSlot(owner, place);
}
