import { ChunkReader } from './chunk-reader.js';
import { type Clear, readClear } from './clears.js';
import type { ReadFrameHeader } from './frame.js';
import { type RunVisitor, scanInRuns } from './frame-runs.js';
import type { SegmentEnd } from './log-options.js';
import type { SealedSegment } from './log-writer.js';
import type { SegmentFiles } from './segment-files.js';
import type { SegmentHeader } from './segment-header.js';
import type { ChainEnd, ScanEnd } from './segment-scan.js';

/** Receives the content of the log during recovery. */
export interface RecoveryObserver extends RunVisitor {
  /** As in `LogObservers`. */
  endOf(segment: number): Promise<SegmentEnd | undefined>;
  readSealed(
    segment: SealedSegment,
  ): Promise<{ readonly end: SegmentEnd; readonly flushed: number } | undefined>;
  appliedEndOf?(segment: number): Promise<SegmentEnd | undefined>;
  replayListed?(end: SegmentEnd): Promise<boolean>;
  /** `ahead` are the checkpoints of `appliedEndOf`, which follow `ends`. */
  restore(
    ends: readonly SegmentEnd[],
    clears: readonly Clear[],
    ahead: readonly SegmentEnd[],
  ): Promise<void>;
}

export interface LogSegment {
  readonly id: number;
  readonly path: string;
  /** Undefined if the header is damaged. */
  readonly header: SegmentHeader | undefined;
  /** Set for removed segments, which have no file. */
  readonly gap: SegmentEnd | undefined;
}

/**
 * The chain: the valid frames that follow each other without a gap from the beginning of the log.
 */
export interface Chain {
  readonly end: ChainEnd;
  /** Where the chain ends: the position in the list of segments, and the offset in that segment. */
  readonly place: number;
  readonly offset: number;
  /** Offset after the last frame, in the segment of that frame. */
  readonly tail: number;
  /** Whether the next segment does not follow the last frame of the chain. */
  readonly gap: boolean;
  /** Why the bytes after the chain were rejected, if they looked like a frame. */
  readonly damage: unknown;
  /** Whether the last frame was written by a clean close. */
  readonly clean: boolean;
  /** The highest `flushed` field of its frames. */
  readonly flushed: number;
  /** The last sequence number of each segment in the chain. */
  readonly lastSequences: readonly number[];
  /** Index of the last entry; 0 if there is none. */
  readonly lastIndex: number;
  /** Position of the first frame that is not known to be flushed. */
  readonly unflushed: { readonly place: number; readonly offset: number } | undefined;
  /** Ids of the segments with a valid checkpoint. */
  readonly withCheckpoint: ReadonlySet<number>;
}

const START: ChainEnd = { sequence: 0, checksum: 0 };

export async function followChain(
  files: SegmentFiles,
  segments: readonly LogSegment[],
  observer: RecoveryObserver,
): Promise<Chain> {
  const lastSequences: number[] = [];
  const withCheckpoint = new Set<number>();
  /** Frames that are not known to be flushed so far. */
  const unflushed: { place: number; offset: number; sequence: number }[] = [];
  /** Accepted checkpoints that the observer has not restored yet. */
  const ends: SegmentEnd[] = [];
  const clears: Clear[] = [];
  let scan: ScanEnd = { chain: START, offset: 0, damage: undefined };
  let flushed = 0;
  let lastIndex = 0;
  let clean = false;
  let gap = false;
  let place = 0;
  let tail = 0;
  /** The checkpoints of `appliedEndOf`, by segment. Undefined before the first such segment. */
  let applied: Map<number, SegmentEnd> | undefined;
  /** Continues the chain after the segment at `place`, without reading it. */
  const skip = (end: SegmentEnd, knownFlushed: number): void => {
    lastSequences.push(end.lastSequence);
    flushed = Math.max(flushed, knownFlushed);
    lastIndex = end.lastIndex || lastIndex;
    while (unflushed.length > 0 && unflushed[0]!.sequence <= flushed) unflushed.shift();
    // The position of the first unflushed frame is unknown, so recovery rewrites the whole segment.
    const unknown = { place, offset: 0, sequence: end.lastSequence };
    if (flushed < end.lastSequence) unflushed.push(unknown);
    clean = false;
    const chain = { sequence: end.lastSequence, checksum: end.lastChecksum };
    scan = { chain, offset: end.end, damage: undefined };
    tail = end.end;
  };
  for (const [candidate, segment] of segments.entries()) {
    const { sequence } = scan.chain;
    gap = !follows(segment.header, scan.chain);
    if (gap) break;
    place = candidate;
    // A segment ends where the next one begins. Anything between is a torn write.
    const next = segments[candidate + 1]?.header;
    const lastSequence = next === undefined ? Number.POSITIVE_INFINITY : next.firstSequence - 1;
    const sealed = await sealedEnd(files, segment, next, observer);
    if (segment.gap === undefined && segment.header?.isClearing === true) {
      const file = files.get(segment.id);
      const clear = await readClear(file, segment.header, lastSequence, sealed !== undefined);
      if (clear !== undefined) clears.push(clear);
    }
    if (sealed !== undefined) {
      ends.push(sealed.end);
      if (sealed.isCheckpoint) withCheckpoint.add(segment.id);
      skip(sealed.end, sealed.flushed);
      continue;
    }
    const ahead: SegmentEnd[] = applied
      ? []
      : await appliedEnds(files, segments.slice(candidate), observer);
    applied ??= new Map(ahead.map((end) => [end.segment, end]));
    for (const end of ahead) withCheckpoint.add(end.segment);
    if (ends.length + ahead.length > 0) await observer.restore(ends.splice(0), clears, ahead);
    const listed = applied.get(segment.id);
    if (listed !== undefined && (await observer.replayListed?.(listed))) {
      skip(listed, listed.lastSequence);
      continue;
    }
    const reader = new ChunkReader(files.get(segment.id));
    const note = (header: ReadFrameHeader): void => {
      flushed = Math.max(flushed, header.flushed);
      unflushed.push({ place: candidate, offset: header.offset, sequence: header.sequence });
      while (unflushed.length > 0 && unflushed[0]!.sequence <= flushed) unflushed.shift();
      clean = header.clean;
    };
    scan = await scanInRuns(reader, segment, scan.chain, lastSequence, {
      visit: (frame) => {
        observer.visit(frame);
        lastIndex = frame.entries?.lastIndex ?? lastIndex;
        note(frame.header);
      },
      visitRun:
        observer.visitRun &&
        ((run) => {
          if (!observer.visitRun!(run)) return false;
          lastIndex = run.entries.lastIndex;
          for (const header of run.headers) note(header);
          return true;
        }),
    });
    if (scan.chain.sequence === sequence) break;
    lastSequences.push(scan.chain.sequence);
    tail = scan.offset;
    if (next !== undefined && scan.chain.sequence < lastSequence) break;
  }
  if (ends.length > 0) await observer.restore(ends, clears, []);
  const { chain: end, offset, damage } = scan;
  return {
    end,
    place,
    offset,
    tail,
    gap,
    damage,
    clean,
    flushed,
    lastIndex,
    lastSequences,
    unflushed: unflushed[0],
    withCheckpoint,
  };
}

/** What is known about a sealed segment without reading it frame by frame. */
interface KnownEnd {
  readonly end: SegmentEnd;
  /** The highest frame that is known to be flushed. */
  readonly flushed: number;
  readonly isCheckpoint: boolean;
}

async function sealedEnd(
  files: SegmentFiles,
  segment: LogSegment,
  next: SegmentHeader | undefined,
  observer: RecoveryObserver,
): Promise<KnownEnd | undefined> {
  if (segment.gap !== undefined) {
    return { end: segment.gap, flushed: segment.gap.lastSequence, isCheckpoint: true };
  }
  if (next === undefined) return undefined;
  const checkpoint = await observer.endOf(segment.id);
  if (checkpoint !== undefined && agrees(checkpoint, files, segment, next)) {
    return { end: checkpoint, flushed: checkpoint.lastSequence, isCheckpoint: true };
  }
  const lastSequence = next.firstSequence - 1;
  // If this segment is not known to hold any frame, the header of the next one may be a leftover of
  // a torn write, and proves nothing.
  if (segment.header === undefined || lastSequence < segment.header.firstSequence) return undefined;
  const read = await observer.readSealed({ id: segment.id, lastSequence });
  if (read === undefined || !agrees(read.end, files, segment, next)) return undefined;
  return { ...read, isCheckpoint: false };
}

/**
 * Returns the checkpoints that `appliedEndOf` has for `segments`, up to the first segment without a
 * valid one.
 */
async function appliedEnds(
  files: SegmentFiles,
  segments: readonly LogSegment[],
  observer: RecoveryObserver,
): Promise<SegmentEnd[]> {
  const ends: SegmentEnd[] = [];
  for (const [place, segment] of segments.entries()) {
    const next = segments[place + 1]?.header;
    if (next === undefined || segment.gap !== undefined) break;
    const end = await observer.appliedEndOf?.(segment.id);
    if (end === undefined || !agrees(end, files, segment, next)) break;
    ends.push(end);
  }
  return ends;
}

/** Whether a checkpoint matches the segment files. */
function agrees(
  end: SegmentEnd,
  files: SegmentFiles,
  segment: LogSegment,
  next: SegmentHeader,
): boolean {
  return (
    segment.header !== undefined &&
    end.storeId === segment.header.storeId &&
    end.lastSequence >= segment.header.firstSequence &&
    follows(next, { sequence: end.lastSequence, checksum: end.lastChecksum }) &&
    end.segmentBytes === files.get(segment.id).size()
  );
}

/** Whether the segment with `header` continues `chain`. */
export function follows(header: SegmentHeader | undefined, chain: ChainEnd): boolean {
  return header?.firstSequence === chain.sequence + 1 && header.previousChecksum === chain.checksum;
}
