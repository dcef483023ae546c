import { join } from 'node:path';
import { isDleError } from '@dle/common';
import {
  blockOffset,
  HINT_FILE_HEADER_BYTES,
  hintFileName,
  readHintFileHeader,
} from '../hint-files/hint-file-format.js';
import {
  type Block,
  compareEntry,
  entryAt,
  firstFrom,
  KeyEntryView,
} from '../hint-files/key-block.js';
import { readPackedBlock } from '../hint-files/packed-block.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { allocate } from '../shared/bytes.js';
import type { VfsFile } from '../vfs/vfs.js';

/**
 * Asks the hint file of a segment whether the record at `offset` belongs to `key`, and returns the
 * size of that record if so. It serves for damaged records, and waits for the disk.
 */
export function listedBytes(
  { vfs, directory }: SegmentFiles,
  segment: number,
  offset: number,
  key: Uint8Array,
): number | undefined {
  let file: VfsFile | undefined;
  try {
    file = vfs.openSync(join(directory, hintFileName(segment)), { readOnly: true });
    const entry = findEntry(file, segment, key);
    return entry?.recordOffset === offset ? entry.storedBytes : undefined;
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT', 'DLE_IO')) return undefined;
    throw thrown;
  } finally {
    file?.close().catch(() => undefined);
  }
}

function findEntry(file: VfsFile, segment: number, key: Uint8Array): KeyEntryView | undefined {
  const read = (offset: number, length: number): Uint8Array => {
    const bytes = allocate(length);
    return bytes.subarray(0, file.readSync(bytes, offset));
  };
  const origin = { name: file.path, offset: 0 };
  const header = readHintFileHeader(read(0, HINT_FILE_HEADER_BYTES), segment, origin);
  const { blockBytes } = header;
  const blockAt = (number: number): Block =>
    readPackedBlock(read(blockOffset(number, blockBytes), blockBytes), segment, number, origin);
  for (let [low, high] = [0, header.blocks]; low < high;) {
    const middle = (low + high) >>> 1;
    const block = blockAt(middle);
    const place = firstFrom(block, key, false);
    if (place === block.count) low = middle + 1;
    else if (compareEntry(block, place, key) !== 0) high = place === 0 ? middle : low;
    else {
      const entry = new KeyEntryView(block.bytes);
      entry.moveTo(entryAt(block, place));
      return entry;
    }
  }
  return undefined;
}
