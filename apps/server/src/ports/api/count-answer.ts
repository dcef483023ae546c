import { EMPTY_BYTES, PackedReader } from '@dle/common/internal';
import type { Answer } from '@dle/net';
import { countResult } from '@dle/protocol/internal';
import { memoryUsageOf } from '@dle/redis/internal';
import type { RequestKeys } from '../../state/keyspace/request-keys.js';
import type { UndoablePage } from '../../state/replica/range-cursors.js';
import type { Coordinator } from '../../state/writes/coordinator.js';

/** Answers with the number and the size of the entries of a page, in place of the entries. */
export async function countAnswer(page: UndoablePage, coordinator: Coordinator): Promise<Answer> {
  const { cursor, index, undo } = page;
  const labels = new Set(page.labels);
  const labelled: Uint8Array[] = [];
  let [keys, bytes, last] = [0, 0, EMPTY_BYTES as Uint8Array];
  for (const packed of page.entries) {
    let [start, end] = [0, 0];
    for (const reader = new PackedReader(packed); reader.next(); keys++) {
      start = reader.keyStart;
      end = reader.valueStart;
      if (labels.has(keys)) labelled.push(packed.subarray(start, end));
      else bytes += reader.end - start;
    }
    last = packed.subarray(start, end);
  }
  if (labelled.length > 0) bytes += await sizeOfLabelled(labelled, coordinator);
  return { ...countResult({ cursor, index, keys, bytes, last }), undo };
}

/** Returns what `MEMORY USAGE` reports now for the keys that only Redis clients can read. */
function sizeOfLabelled(
  labelled: readonly Uint8Array[],
  coordinator: Coordinator,
): number | Promise<number> {
  const rehearse = (keys: RequestKeys): void => {
    for (const key of labelled) keys.expect(key, true);
  };
  const sum = (): number => {
    const keys = coordinator.appliedKeys(coordinator.ownTime());
    let bytes = 0;
    for (const key of labelled) {
      const found = keys.stored(key);
      if (found !== undefined) bytes += memoryUsageOf(key, found);
    }
    return bytes;
  };
  return coordinator.read(rehearse, (disk) => disk.attempt(sum));
}
