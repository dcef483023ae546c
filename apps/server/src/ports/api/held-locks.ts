import type { Answer } from '@dle/net';
import { type LocksRequest, locksResult } from '@dle/protocol';
import { LOCKS_PER_PAGE, MAX_OWNED_KEY_BYTES } from '@dle/protocol/internal';
import { waitForReadIndex } from '../../cluster/leader/read-index.js';
import type { Consensus } from '../../cluster/raft/raft-runner.js';
import type { Caller } from '../../state/access/access.js';
import { decodeLock, LOCKS, lockKey, lockNameIn } from '../../state/records/system-keys.js';

/** Answers with a page of the locks that are held. Only the leader knows the calls that wait. */
export async function listHeldLocks(
  { raft, replica, coordinator }: Consensus,
  request: LocksRequest,
  caller: Caller,
): Promise<Answer> {
  await waitForReadIndex(raft, 'linearizable');
  const { state, store } = replica;
  caller.authorize(state, request);
  const { gte, lt } = request.range;
  const range = { gte: boundOf(gte), lt: lt === undefined ? LOCKS.lt! : boundOf(lt) };
  const locks: Parameters<typeof locksResult>[0][number][] = [];
  for await (const { key, value, index } of store.entries({ ...range, limit: LOCKS_PER_PAGE })) {
    const name = Uint8Array.from(lockNameIn(key)!);
    const { session, holder } = decodeLock(value);
    locks.push({
      key: name,
      token: index,
      session: session.toHex(),
      holder: holder && Buffer.from(holder.name).toString(),
      since: holder?.since,
      waiting: coordinator.countWaiting(name),
    });
  }
  return locksResult(locks);
}

/**
 * Returns the stored key for a bound of a range of lock names. The bound can be truncated, because
 * no name is longer than `MAX_OWNED_KEY_BYTES`.
 */
function boundOf(name: Uint8Array): Uint8Array {
  return lockKey(name.subarray(0, MAX_OWNED_KEY_BYTES + 1));
}
