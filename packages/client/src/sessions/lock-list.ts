import { hostname } from 'node:os';
import { checkOptions, concatBytes, toBytes } from '@dle/common';
import { type LockStatus, locksRequest, parseLocksResult } from '@dle/protocol';
import { LOCKS_PER_PAGE, MAX_HOLDER_BYTES } from '@dle/protocol/internal';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { boundsOf, type KeyRange } from '../base/key-range.js';
import type { Calls } from '../transport/calls.js';

/** Returns how this process appears as the holder of a lock. */
export function nameOfProcess(): Uint8Array {
  return toBytes(`${hostname()} pid ${process.pid}`).subarray(-MAX_HOLDER_BYTES);
}

/** Returns the locks that are held, by name. Each page is read at a different moment. */
export async function* listLocks(
  calls: Calls,
  range: KeyRange,
  options: CallOptions | undefined,
): AsyncGenerator<LockStatus, void, undefined> {
  checkOptions(options, CALL_OPTIONS, 'locks');

  for (let bounds = boundsOf(range, 'locks'); ;) {
    const request = { name: 'list of locks', envelope: locksRequest(bounds), idempotent: true };
    const { locks } = await calls.run('locks', undefined, () =>
      calls.askLeader(request, parseLocksResult, options),
    );
    yield* locks;
    if (locks.length < LOCKS_PER_PAGE) return;
    bounds = { ...bounds, gte: concatBytes([locks.at(-1)!.key, Uint8Array.of(0)]) };
  }
}
