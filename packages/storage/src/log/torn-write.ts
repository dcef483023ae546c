import type { DleError } from '@dle/common';
import { corrupt } from '../shared/errors.js';
import { ChunkReader } from './chunk-reader.js';
import { type FoundMark, flushMarkPath } from './flush-mark.js';
import { FRAME_HEADER_BYTES } from './frame.js';
import type { Chain, LogSegment } from './frame-chain.js';
import { RESERVE_STEP_BYTES } from './segment.js';
import type { SegmentFiles } from './segment-files.js';
import { SEGMENT_HEADER_BYTES } from './segment-header.js';
import { type Remains, searchFrames } from './segment-scan.js';

/** Size of a new log: the segment header, the first frame, and an idle frame. */
const MADE_BYTES = SEGMENT_HEADER_BYTES + 2 * FRAME_HEADER_BYTES;

interface RemainsOfLog extends Remains {
  /** Whether the rest of the last segment of the chain is empty. */
  readonly emptyBehind: boolean;
}

/** What other files say about the end of the log. */
export interface EndEvidence {
  readonly mark: FoundMark | 'missing' | 'damaged';
  /** As in `LogOptions`. */
  readonly isOnlyCopy?: boolean | undefined;
  /** As in `LogOptions`. */
  readonly isWritten?: boolean | undefined;
}

/**
 * Decides whether the bytes after the last valid frame are a torn write, which was never flushed
 * and can be dropped. Otherwise they are damage: throws `DLE_CORRUPT` if a flushed frame is damaged
 * or missing. There are three proofs of that:
 *
 * 1. Another frame says that the missing one was flushed.
 * 2. The flush mark says so.
 * 3. The log has data that is written only after the first frame was flushed.
 */
export async function checkTornWrite(
  files: SegmentFiles,
  segments: readonly LogSegment[],
  chain: Chain,
  evidence: EndEvidence,
): Promise<Remains> {
  // If another process writes the log, it may have added frames meanwhile, so the bytes after the
  // chain are not examined.
  const remains = evidence.isWritten
    ? { empty: false, emptyBehind: false, flushed: chain.flushed }
    : await searchRemains(files, segments, chain);
  checkFlushMark(files, segments, chain, remains, evidence);
  if (chain.end.sequence === 0) await checkBeginning(files, segments);
  return remains;
}

/**
 * Searches the bytes after the chain for frames. Throws `DLE_CORRUPT` if any frame says that a
 * frame missing from the chain was flushed.
 */
async function searchRemains(
  files: SegmentFiles,
  segments: readonly LogSegment[],
  chain: Chain,
): Promise<RemainsOfLog> {
  let empty = true;
  let emptyBehind = true;
  let { flushed } = chain;
  const { sequence } = chain.end;
  for (let place = chain.place; place < segments.length && flushed <= sequence; place++) {
    const segment = segments[place]!;
    if (segment.gap !== undefined) {
      flushed = Math.max(flushed, segment.gap.lastSequence);
      continue;
    }
    const from = place === chain.place ? chain.offset : 0;
    const reader = new ChunkReader(files.get(segment.id));
    const remains = await searchFrames(reader, segment, from, sequence);
    if (place === chain.place) emptyBehind = remains.empty;
    empty &&= remains.empty;
    flushed = Math.max(flushed, remains.flushed);
  }
  if (flushed > sequence) throw lostFrames(segments, chain, emptyBehind, flushed);
  return { empty, emptyBehind, flushed };
}

/**
 * Throws `DLE_CORRUPT` if the log ends before the frame in the flush mark, or if a required flush
 * mark cannot be read.
 */
function checkFlushMark(
  files: SegmentFiles,
  segments: readonly LogSegment[],
  chain: Chain,
  { emptyBehind }: RemainsOfLog,
  { mark, isOnlyCopy }: EndEvidence,
): void {
  const known = trustedMark(mark, {
    storeId: segments.find(({ header }) => header !== undefined)?.header?.storeId,
    isMarked: segments.some(({ header }) => header?.isMarked === true),
  });
  if (known === undefined || (known === 'lost' && isOnlyCopy === true)) return;
  if (known === 'lost') throw lostMark(files.directory, mark);
  const { lastSequence, lastChecksum, lastSegment, lastIndex } = known;
  const { sequence, checksum } = chain.end;
  const isThere =
    sequence > lastSequence || (sequence === lastSequence && checksum === lastChecksum);
  if (isThere || lastSequence === 0) return;
  const entries = lostEntries(chain.lastIndex + 1, lastIndex);
  if (segments.some(({ id }) => id === lastSegment)) {
    throw lostFrames(segments, chain, emptyBehind, lastSequence, entries);
  }
  const origin = { name: files.pathOf(lastSegment), offset: 0 };
  throw corrupt(
    origin,
    0,
    `the segment is missing, but frames up to ${lastSequence} were flushed${entries}`,
  );
}

function lostFrames(
  segments: readonly LogSegment[],
  chain: Chain,
  emptyBehind: boolean,
  flushed: number,
  entries = '',
): DleError {
  // If the chain ends at the end of its segment, the header of the next segment is the damaged
  // part.
  const inNext = chain.gap && emptyBehind && chain.lastSequences.length > 0;
  const segment = segments[inNext ? chain.place + 1 : chain.place]!;
  const offset = inNext ? 0 : chain.offset;
  const lost = `frame ${chain.end.sequence + 1} is damaged or missing, but frames up to ${flushed} were flushed`;
  const why = chain.damage instanceof Error ? `; ${chain.damage.message}` : '';
  return corrupt({ name: segment.path, offset }, 0, `${lost}${entries}${why}`);
}

/**
 * A log without its first frame is valid only if its creation was interrupted. Throws `DLE_CORRUPT`
 * otherwise.
 */
async function checkBeginning(files: SegmentFiles, segments: readonly LogSegment[]): Promise<void> {
  const first = segments[0];
  if (first === undefined) return;
  // A second segment, a larger file, or data after the first frames would prove that the first
  // frames were flushed.
  if (segments.length === 1 && files.get(first.id).size() <= RESERVE_STEP_BYTES) {
    const reader = new ChunkReader(files.get(first.id));
    const { empty } = await searchFrames(reader, first, MADE_BYTES, 0);
    if (empty) return;
  }
  throw corrupt({ name: first.path, offset: 0 }, 0, 'the beginning of the log is missing');
}

/** What the segment headers say about the flush mark. */
export interface MarkNeeds {
  /** The id of the store, if a header has it. */
  readonly storeId: string | undefined;
  /** Whether the flush mark existed when a segment was begun. */
  readonly isMarked: boolean;
}

/**
 * Returns the flush mark if it belongs to this log. Returns undefined for a log of the first
 * release, which has none, and `lost` if the mark is damaged, is of another store, or is missing
 * although the log had one.
 */
export function trustedMark(
  mark: FoundMark | 'missing' | 'damaged',
  { storeId, isMarked }: MarkNeeds,
): FoundMark | 'lost' | undefined {
  if (mark === 'missing' && !isMarked) return undefined;
  const isOwn = typeof mark === 'object' && (storeId === undefined || mark.storeId === storeId);
  return isOwn ? mark : 'lost';
}

function lostMark(directory: string, mark: FoundMark | 'missing' | 'damaged'): DleError {
  const name = flushMarkPath(directory);
  const what = typeof mark === 'string' ? mark : `from another store, ${mark.storeId}`;
  const why = 'so dle cannot check whether the end of the log is missing';
  return corrupt({ name, offset: 0 }, 0, `the flush mark is ${what}, ${why}`);
}

/**
 * Returns the part of an error message that names the lost entries, or '' if the range is empty.
 */
function lostEntries(from: number, to: number): string {
  if (to < from) return '';
  if (to === from) return `; entry ${to} is lost`;
  return `; ${to - from + 1} entries, ${from} to ${to}, are lost`;
}
