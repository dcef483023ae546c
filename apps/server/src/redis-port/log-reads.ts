import type { Consensus } from '../consensus/raft-runner.js';

/** So many bytes of entries are read at once, or else one entry. This takes a few milliseconds. */
const READ_BYTES = 128 * 1024;

export type Log = Consensus['replica']['store']['log'];

/** Returns the last entry of a read that begins at `from`. It is at most `last`. */
export function endOfRead(log: Log, from: number, last: number): number {
  const bytes = log.bytesFrom(from);
  let to = last;
  while (to > from && bytes - log.bytesFrom(to + 1) > READ_BYTES) to = from + ((to - from) >>> 1);
  return to;
}
