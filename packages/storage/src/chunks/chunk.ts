import { concatBytes, equalBytes } from '@dle/common';
import { RecordView, withValue } from '../log/record.js';

/** Records of a snapshot, in the order of their keys. @internal */
export interface SnapshotChunk {
  /** The chunk begins after this key. Undefined for the first chunk. */
  readonly after: Uint8Array | undefined;
  /** Complete put records with their indexes and checksums. Can be empty in the last chunk. */
  readonly records: Uint8Array;
  /** The last key, after which the next chunk begins. Undefined in the last chunk. */
  readonly next: Uint8Array | undefined;
}

/** A chunk as an export returns it. @internal */
export interface CountedChunk extends SnapshotChunk {
  /** Number of records. */
  readonly count: number;
}

/** Whether two values of `SnapshotChunk.after` are equal. */
export function isSameStart(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined ? one === other : equalBytes(one, other);
}

/** Yields the same object for each record of a chunk. It does not verify them. */
export function* recordsOf({ records }: Pick<SnapshotChunk, 'records'>): Generator<RecordView> {
  const record = new RecordView(records, { name: 'a chunk of a snapshot', offset: 0 });
  while (record.end < records.length) {
    record.moveTo(record.end);
    yield record;
  }
}

/**
 * Returns a chunk without some of its records, or with other values. `edit` returns whether a
 * record stays, or its new value. If none stays, only the last chunk is still valid.
 */
export function editChunk(
  chunk: CountedChunk,
  edit: (record: RecordView) => boolean | Uint8Array,
): CountedChunk {
  const { after, records, next } = chunk;
  const parts: Uint8Array[] = [];
  let [last, from, count] = [after, 0, 0];
  for (const record of recordsOf(chunk)) {
    const result = edit(record);
    if (result !== false) {
      last = record.key;
      count++;
    }
    if (result === true) continue;
    parts.push(records.subarray(from, record.offset));
    if (result !== false) parts.push(withValue(record, result));
    from = record.end;
  }
  if (from === 0) return chunk;
  const edited = concatBytes([...parts, records.subarray(from)]);
  return { after, records: edited, next: next && last && new Uint8Array(last), count };
}
