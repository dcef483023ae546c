import type { Sliced } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import { RecordKind, type RecordView } from '@dle/storage/internal';
import { endOfRead } from '../feed/change-feed.js';

/** A scan can yield after this many bytes of the log. */
const STEP_BYTES = 256 * 1024;

/** Work that is done in time slices, and that also pauses while it waits for the disk. */
export type Reading<Result = void> = Sliced<Result, Promise<void>>;

/**
 * Calls `visit` for the puts in the entries `first` to `last`, and stops soon after it returns
 * false. Returns false if the log has purged the entries.
 */
export function* scanPuts(
  { log, cold }: Pick<LogStore, 'log' | 'cold'>,
  first: number,
  last: number,
  visit: (record: RecordView) => boolean,
): Reading<boolean> {
  let goesOn = true;
  for (let from = first; from <= last && goesOn;) {
    if (from < log.firstIndex) return false;
    const to = endOfRead(log, from, last, STEP_BYTES);
    const loaded = cold.loadEntries(log.entries, from, to);
    if (loaded !== undefined) yield loaded;
    if (from < log.firstIndex) return false;
    log.entries.visit(from, to, (batch, ...part) => {
      batch.slice(...part).forEachRecord((record) => {
        if (record.kind === RecordKind.put) goesOn = visit(record);
      });
    });
    from = to + 1;
    yield;
  }
  return true;
}
