import { DleError } from '@dle/common';
import type { PutResult, SessionCall } from '@dle/protocol';
import { readPutIndexes } from '@dle/protocol/internal';
import type { LatestState } from '../records/latest-state.js';
import type { PutsSlot } from '../records/put-entries.js';
import { recordOf, type Slot } from './slots.js';

/*
 * The puts of one request share a slot, but each has an entry, and a new leader may have only the
 * first ones. So the entry of the first put marks the slot as begun, and that of the last as done.
 * No outcome of a transaction begins with one of these marks.
 */
const BEGUN = 3;
const DONE = 4;

/** What earlier attempts of a request have written. */
export interface PutProgress {
  /** The number of puts, from the first on. */
  readonly written: number;
  /** Their indexes. Undefined if there are none. */
  readonly result: PutResult | undefined;
}

export const NO_PROGRESS: PutProgress = { written: 0, result: undefined };

/**
 * Reads the slot of a request with `count` puts. The entries of an attempt follow each other, and
 * are of one term. So those of an unfinished attempt end where that term ends.
 *
 * @throws DleError `DLE_HISTORY_GONE`
 */
export function progressIn(state: LatestState, { kept }: Slot, count: number): PutProgress {
  if (kept === undefined) return NO_PROGRESS;
  const result = readPutIndexes(kept.outcome.subarray(1));
  if (kept.outcome[0] === DONE) return { written: count, result };
  const before = result.resumed?.at(-1)?.place ?? 0;
  const entries = state.countInTerm(kept.revision, count - before);
  if (entries !== undefined) return { written: before + entries, result };
  const message = 'some puts of the request were written, and the log no longer shows which';
  throw new DleError('DLE_HISTORY_GONE', message);
}

/** Returns the result of the request if its other puts get the entries from `index` on. */
export function resultAfter({ written, result }: PutProgress, index: number): PutResult {
  if (result === undefined) return { index };
  return { index: result.index, resumed: [...(result.resumed ?? []), { place: written, index }] };
}

/** Returns the records of the slot for an attempt that writes `count` puts at `indexes`. */
export function slotRecords(
  { key }: Slot,
  call: SessionCall,
  indexes: Uint8Array,
  count: number,
): PutsSlot {
  const outcome = new Uint8Array(1 + indexes.length);
  outcome.set(indexes, 1);
  outcome[0] = BEGUN;
  const begun = count > 1 ? recordOf(call, outcome) : undefined;
  outcome[0] = DONE;
  return { key, begun, done: recordOf(call, outcome) };
}
