import { join } from 'node:path';
import { EMPTY_BYTES } from '@dle/common/internal';
import { dictionariesIn, SECOND_COPY_END } from '../compression/dictionary.js';
import { StoredRecord } from '../compression/stored-record.js';
import { ChunkReader, type ReadableFiles } from '../log/chunk-reader.js';
import { changesKey, RECORD_HEADER_BYTES, recordBytes } from '../log/record.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { createHintFileEncoder } from './create-hint-file-encoder.js';
import type { CompressedSizes } from './hint-file-format.js';
import { compareRanges } from './key-block.js';
import { blockBytesFor } from './packed-block.js';
import type { SegmentContent } from './read-log-segment.js';
import type { Pause } from './segment-keys.js';
import {
  readSortedHeader,
  SORTED_HEADER_BYTES,
  type SortedHeader,
  sortedCheckpoint,
  sortedName,
} from './sorted-table.js';

/** Number of bytes that are read and verified without a pause, which takes about a millisecond. */
const STEP_BYTES = 128 * 1024;

/**
 * Reads and verifies a whole sorted table. Used if its hint file is damaged. Throws `DLE_CORRUPT`,
 * `DLE_FORMAT`, `DLE_IO`.
 */
export async function readSortedTable(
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
    if (header === undefined) throw corrupt(origin, 0, 'the header of the sorted table is damaged');
    const { firstIndex, records, storeId, isCompressed } = header;
    let encoder = createHintFileEncoder(id, firstIndex);
    const blocks: Uint8Array[] = [];
    const sizes = await readSortedRecords(reader, path, header, pause, (bytes, offset) => {
      if (encoder.highestIndex === 0 && bytes.length > 0) {
        // A sorted table with long keys begins with one.
        const first = new StoredRecord(bytes);
        first.moveTo(0);
        encoder = createHintFileEncoder(id, firstIndex, blockBytesFor(first.keyLength));
      }
      for (const block of encoder.addRecords(bytes, offset)) blocks.push(copyOf(block));
    });
    for (const block of encoder.finish()) blocks.push(copyOf(block));
    const keys: SegmentContent['keys'] = {
      size: records,
      *blocks() {
        yield* blocks;
        return encoder.counts;
      },
      release: () => void blocks.splice(0),
    };
    const checkpoint = sortedCheckpoint(id, storeId, reader.size, encoder.highestIndex);
    const compressed = isCompressed ? sizes : undefined;
    return { checkpoint, keys, compressed, firstIndex, records, sorted: true, flushed: 0 };
  } finally {
    await file.close();
  }
}

/**
 * Reads and verifies all records of a sorted table. `visit` gets the puts and deletes, many at a
 * time. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
 */
export async function readSortedRecords(
  reader: ChunkReader,
  path: string,
  header: SortedHeader,
  pause: Pause,
  visit: (records: Uint8Array, offset: number) => void,
): Promise<CompressedSizes> {
  const dictionaries = header.isCompressed ? await dictionariesOf(reader) : [];
  let [count, dictionaryBytes, plainBytes] = [0, 0, 0];
  // The previous key is a range of `last`.
  let last: Uint8Array = EMPTY_BYTES;
  let [lastStart, lastLength] = [0, 0];
  let wanted = STEP_BYTES;
  for (let offset = SORTED_HEADER_BYTES; offset < reader.size;) {
    const bytes = await reader.read(offset, wanted);
    const record = new StoredRecord(bytes, { name: path, offset });
    record.dictionaries = () => dictionaries;
    let [from, at] = [0, 0];
    const stepEnd = plainBytes + 4 * STEP_BYTES;
    // The loop is synchronous, because a promise for each record would take most of the time.
    const isEnd = bytes.length < wanted || offset + bytes.length === reader.size;
    do {
      if (!isEnd && at + RECORD_HEADER_BYTES > bytes.length) break;
      record.readHeader(at);
      if (!isEnd && record.end > bytes.length) break;
      record.verifyPayload();
      const { keyStart, keyLength, index, end } = record;
      if (record.isDictionary && header.isCompressed && count === 0) {
        dictionaryBytes += end - at;
        from = at = end;
        continue;
      }
      const isNext =
        count === 0 || compareRanges(last, lastStart, lastLength, bytes, keyStart, keyLength) < 0;
      const isOwn = index >= header.firstIndex && record.isShort === header.isCompressed;
      if (!isNext || !isOwn || !changesKey(record)) {
        throw corrupt(record.origin, at, 'unexpected record in a sorted table');
      }
      last = bytes;
      lastStart = keyStart;
      lastLength = keyLength;
      plainBytes += recordBytes(keyLength, record.valueLength);
      count++;
      at = end;
    } while (at < bytes.length && plainBytes < stepEnd);
    visit(bytes.subarray(from, at), offset + from);
    // A record may be larger than a step.
    wanted = at === 0 ? record.end : STEP_BYTES;
    offset += at;
    await pause();
  }
  if (count === header.records) return { dictionaryBytes, plainBytes };
  const what = `${count} records instead of ${header.records}`;
  throw corrupt({ name: path, offset: reader.size }, 0, what);
}

export async function dictionariesOf(reader: ChunkReader): Promise<readonly Uint8Array[]> {
  return dictionariesIn(await reader.read(0, SECOND_COPY_END));
}
