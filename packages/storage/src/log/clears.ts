import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { ChunkReader, type ReadableFile } from './chunk-reader.js';
import type { KeySpan } from './key-span.js';
import { RecordKind, RecordView } from './record.js';
import type { SegmentHeader } from './segment-header.js';
import { scanSegment } from './segment-scan.js';

/** An entry that deletes all keys of a range. Earlier records of these keys no longer count. */
export interface Clear extends KeySpan {
  readonly index: number;
  /** Id of the segment that was begun for this entry. */
  readonly segment: number;
}

/** Returns the clear in `record`, with its own memory. */
export function clearIn({ index, key, value }: RecordView, segment: number): Clear {
  return { index, segment, from: copyOf(key), to: value.length === 0 ? undefined : copyOf(value) };
}

/**
 * Returns the clear for which a segment was begun. Returns undefined if a crash has kept it from
 * the disk. `lastSequence` is the last frame of the segment, or infinity if it is not known.
 *
 * A bad frame is damage only if the segment `isSealed`. Otherwise it may be a torn write, even
 * though the next segment has reached the disk: the log then ends there, and recovery decides.
 * Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`.
 */
export async function readClear(
  file: ReadableFile,
  { segment, firstSequence, previousChecksum }: SegmentHeader,
  lastSequence: number,
  isSealed: boolean,
): Promise<Clear | undefined> {
  const { path } = file;
  const start = { sequence: firstSequence - 1, checksum: previousChecksum };
  // The first frame of a segment holds local state, and the second one begins with the clear.
  const last = Math.min(firstSequence + 1, lastSequence);
  let found: Clear | undefined;
  const reader = new ChunkReader(file);
  const scan = await scanSegment(reader, { id: segment, path }, start, last, ({ entries }) => {
    if (entries === undefined) return;
    const record = new RecordView(entries.bytes);
    record.moveTo(0);
    if (record.kind === RecordKind.clear) found = clearIn(record, segment);
  });
  if (scan.chain.sequence === last || !isSealed) return found;
  throw scan.damage ?? corrupt({ name: path, offset: scan.offset }, 0, 'a frame is damaged');
}
