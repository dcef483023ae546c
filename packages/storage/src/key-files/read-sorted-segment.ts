import { join } from 'node:path';
import { compareBytes } from '@dle/common';
import { ChunkReader, type ReadableFiles } from '../log/chunk-reader.js';
import { changesKey, RECORD_HEADER_BYTES, RecordView } from '../log/record.js';
import { corrupt } from '../shared/errors.js';
import { createSegmentKeys } from './create-segment-keys.js';
import type { SegmentContent } from './read-log-segment.js';
import type { Pause } from './segment-keys.js';
import {
  readSortedHeader,
  SORTED_HEADER_BYTES,
  type SortedHeader,
  sortedCheckpoint,
  sortedName,
} from './sorted-segment.js';

/** Number of bytes that are read and verified without a pause, which takes about a millisecond. */
const STEP_BYTES = 128 * 1024;

/**
 * Reads and verifies a whole sorted segment. Used if its key file is damaged. Throws `DLE_CORRUPT`,
 * `DLE_FORMAT`, `DLE_IO`.
 */
export async function readSortedSegment(
  vfs: ReadableFiles,
  directory: string,
  id: number,
  pause: Pause,
): Promise<SegmentContent> {
  const path = join(directory, sortedName(id));
  const file = vfs.openSync(path, { readOnly: true });
  try {
    const reader = new ChunkReader(file);
    const origin = { name: path, offset: 0 };
    const header = readSortedHeader(await reader.read(0, SORTED_HEADER_BYTES), id, origin);
    if (header === undefined)
      throw corrupt(origin, 0, 'the header of the sorted segment is damaged');
    const keys = createSegmentKeys();
    let lastIndex = 0;
    const records = await readSortedRecords(reader, path, header, pause, (record, offset) => {
      keys.add(record, offset);
      lastIndex = Math.max(lastIndex, record.index);
    });
    await keys.sort(pause);
    const checkpoint = sortedCheckpoint(id, header.storeId, reader.size, lastIndex);
    const { firstIndex } = header;
    return { checkpoint, keys, firstIndex, records, sorted: true, flushed: 0 };
  } finally {
    await file.close();
  }
}

/**
 * Reads and verifies all records of a sorted segment. Returns their number. Throws `DLE_CORRUPT`,
 * `DLE_FORMAT`, `DLE_IO`.
 */
export async function readSortedRecords(
  reader: ChunkReader,
  path: string,
  header: SortedHeader,
  pause: Pause,
  visit: (record: RecordView, offset: number) => void,
): Promise<number> {
  let count = 0;
  let last: Uint8Array | undefined;
  let wanted = STEP_BYTES;
  for (let offset = SORTED_HEADER_BYTES; offset < reader.size; ) {
    const bytes = await reader.read(offset, wanted);
    const record = new RecordView(bytes, { name: path, offset });
    let at = 0;
    // The loop is synchronous, because a promise for each record would take most of the time.
    const isEnd = bytes.length < wanted || offset + bytes.length === reader.size;
    do {
      if (!isEnd && at + RECORD_HEADER_BYTES > bytes.length) break;
      record.readHeader(at);
      if (!isEnd && record.end > bytes.length) break;
      record.verifyPayload();
      const { key, index } = record;
      const isNext = last === undefined || compareBytes(last, key) < 0;
      if (!isNext || index < header.firstIndex || !changesKey(record)) {
        throw corrupt(
          { name: path, offset: offset + at },
          0,
          'unexpected record in a sorted segment',
        );
      }
      visit(record, offset + at);
      last = key;
      count++;
      at = record.end;
    } while (at < bytes.length);
    // A record may be larger than a step.
    wanted = at === 0 ? record.end : STEP_BYTES;
    offset += at;
    await pause();
  }
  if (count === header.records) return count;
  const what = `${count} records instead of ${header.records}`;
  throw corrupt({ name: path, offset: reader.size }, 0, what);
}
