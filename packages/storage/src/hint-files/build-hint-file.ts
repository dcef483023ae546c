import { join } from 'node:path';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { ReadableFiles } from '../log/chunk-reader.js';
import { DRAFT_SUFFIX, removeDraft } from '../vfs/replace-file.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import {
  blockOffset,
  encodeHintFileHeader,
  type HintFileHeader,
  hintFileName,
  readHintFileHeader,
} from './hint-file-format.js';
import { readLogSegment, type SegmentContent, type SegmentInfo } from './read-log-segment.js';
import { readSortedTable } from './read-sorted-table.js';
import type { Pause } from './segment-keys.js';

/** Number of blocks that are written without a pause. */
const BLOCKS_AT_ONCE = 16;

/** A part of a hint file and its offset there. */
export interface Piece {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/**
 * Creates the hint file of a sealed segment. It writes a draft, flushes and renames it, so the hint
 * file is complete or missing. If it is missing, a start reads the segment instead. Throws
 * `DLE_CORRUPT`, `DLE_DISK_FULL`, `DLE_IO`.
 */
export async function buildHintFile(
  vfs: Vfs,
  directory: string,
  segment: SegmentInfo,
  pause: Pause,
): Promise<HintFileHeader> {
  const content = await readSegment(vfs, directory, segment, pause);
  const path = join(directory, hintFileName(segment.id));
  const draft = `${path}${DRAFT_SUFFIX}`;
  await removeDraft(vfs, draft);
  const file = vfs.createSync(draft);
  let head: Uint8Array;
  try {
    head = await write(file, encodeHintFile(content), pause);
    await file.datasync();
    await file.close();
    await vfs.rename(draft, path);
  } catch (thrown) {
    await file.close();
    await vfs.unlink(draft);
    throw thrown;
  }
  content.keys.release();
  await vfs.syncDirectory(directory);
  return readHintFileHeader(head, segment.id, { name: path, offset: 0 });
}

/** Reads and verifies a whole sealed segment. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
export function readSegment(
  vfs: ReadableFiles,
  directory: string,
  segment: SegmentInfo,
  pause: Pause,
): Promise<SegmentContent> {
  if (segment.sorted === true) return readSortedTable(vfs, directory, segment.id, pause);
  return readLogSegment(vfs, directory, segment, pause);
}

/**
 * Returns the blocks of a hint file and, at the end, its header. Each piece is valid until the next
 * one is returned. The same segment always gives the same bytes.
 */
export function* encodeHintFile(content: SegmentContent): Generator<Piece, void> {
  const { checkpoint, firstIndex, keys, sorted, compressed } = content;
  const blocks = keys.blocks(checkpoint.segment, firstIndex);
  let next = blocks.next();
  for (let number = 0; next.done !== true; next = blocks.next()) {
    yield { offset: blockOffset(number++, next.value.length), bytes: next.value };
  }
  const header = { ...checkpoint, ...next.value, sorted, compressed, firstIndex };
  yield { offset: 0, bytes: encodeHintFileHeader(header) };
}

/** Returns the last piece, which is the header. */
async function write(file: VfsFile, pieces: Iterable<Piece>, pause: Pause): Promise<Uint8Array> {
  let count = 0;
  let last: Uint8Array = EMPTY_BYTES;
  for (const { offset, bytes } of pieces) {
    file.writeSync([bytes], offset);
    last = bytes;
    if (++count % BLOCKS_AT_ONCE === 0) await pause();
  }
  return last;
}
