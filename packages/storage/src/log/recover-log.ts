import { isDleError, type Random } from '@dle/common';
import { randomId } from '@dle/common/internal';
import { corrupt } from '../shared/errors.js';
import { DEFAULT_TAIL_CACHE_BYTES } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import { liveOf } from './dead-extents.js';
import { FlushMark, type FoundMark, readFlushMark } from './flush-mark.js';
import { FRAME_HEADER_BYTES } from './frame.js';
import type { FrameRun } from './frame-runs.js';
import { LocalState } from './local-state.js';
import { LogEntries } from './log-entries.js';
import type { KnownFloor, KnownLog, LogObservers, LogOptions } from './log-options.js';
import { type Recovered, recover } from './recovery.js';
import type { SegmentFiles } from './segment-files.js';
import type { ScannedFrame } from './segment-scan.js';

/** The state of a log after recovery. */
export interface RecoveredLog {
  readonly recovered: Recovered;
  readonly storeId: string;
  readonly entries: LogEntries;
  readonly localState: LocalState;
  /** Undefined for a read-only log, and if the disk has no space for one. */
  readonly mark: FlushMark | undefined;
}

export interface RecoverLogComponents {
  readonly vfs: Vfs;
  readonly random: Random;
  readonly files: SegmentFiles;
}

/** Recovers the log in a locked directory. `Log.open` lists the errors. */
export async function recoverLog(
  { vfs, random, files }: RecoverLogComponents,
  options: LogOptions,
  observers: LogObservers,
): Promise<RecoveredLog> {
  const { directory, tailCacheBytes = DEFAULT_TAIL_CACHE_BYTES } = options;
  const { isOnlyCopy, isWritten } = options;
  const entries = new LogEntries(files, tailCacheBytes);
  const localState = new LocalState();
  const base: KnownLog = (await observers.locked?.()) ?? { gaps: [], nextId: 1 };
  const { floor } = base;
  // Recovery skips some frames, so it cannot see which entries they replaced.
  for (const extent of floor?.dead ?? []) entries.dead.add(extent, 0);
  const reachesSegment = Math.max(options.reachesSegment ?? 0, base.reachesSegment ?? 0);
  const found = await readFlushMark(vfs, directory);
  const recovered = await recover(
    { vfs, files },
    directory,
    { ...base, reachesSegment, mark: found, isOnlyCopy, isWritten },
    {
      endOf: async (segment) => observers.endOf?.(segment),
      readSealed: async (segment) => observers.readSealed?.(segment),
      appliedEndOf: async (segment) => observers.appliedEndOf?.(segment),
      replayListed: async (end) => observers.replayListed?.(end, entries) ?? false,
      restore: async (ends, clears, ahead) => {
        await observers.restore?.([...ends, ...ahead], clears);
        for (const { lastIndex, lastTerm, commit } of ends) {
          if (lastIndex > 0) entries.resumeAfter(lastIndex, lastTerm);
          entries.setCommit(commit);
        }
      },
      visit: (frame) => {
        replayFrame(frame, entries, localState);
        observers.recovered?.(entries);
      },
      visitRun: (run) => {
        if (!isPlain(run, entries)) return false;
        replayRun(run, entries);
        localState.adopt(run.localState);
        observers.recovered?.(entries);
        return true;
      },
    },
  );
  if (floor !== undefined) {
    resumeAbove(floor, entries, directory);
    observers.recovered?.(entries);
    entries.releaseBelow(floor.index + 1);
  }
  const storeId = recovered.storeId ?? options.storeId ?? randomId(random);
  const isReadOnly = options.readOnly === true;
  const mark = isReadOnly ? undefined : await openMark(vfs, directory, recovered, storeId, found);
  return { recovered, storeId, entries, localState, mark };
}

/** Opens the flush mark. On a full disk, an existing log continues without one. */
async function openMark(
  vfs: Vfs,
  directory: string,
  { sequence, checksum, lastSegment, lastIndex }: Recovered,
  storeId: string,
  found: FoundMark | 'missing' | 'damaged',
): Promise<FlushMark | undefined> {
  const end = { lastSequence: sequence, lastChecksum: checksum, lastSegment, lastIndex };
  try {
    return await FlushMark.open(vfs, directory, { storeId, ...end }, found);
  } catch (thrown) {
    if (sequence === 0 || !isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
    return undefined;
  }
}

/**
 * Adds the entries or the local state of a valid frame during recovery. Throws `DLE_CORRUPT` if the
 * frame contradicts the frames before it.
 */
export function replayFrame(
  frame: ScannedFrame,
  entries: LogEntries,
  localState: LocalState,
): void {
  const { header } = frame;
  if (frame.localState !== undefined) localState.adopt(frame.localState);
  if (frame.entries !== undefined) replayEntries(frame, entries);
  else if (header.replacesFrom !== 0) throw misplaced(frame, 'it replaces entries, but holds none');
  if (header.commit > entries.lastIndex || header.commit < entries.commit) {
    throw misplaced(
      frame,
      `invalid commit index ${header.commit}; the last entry is ${entries.lastIndex}`,
    );
  }
  entries.setCommit(header.commit);
}

function replayEntries(frame: ScannedFrame, entries: LogEntries): void {
  const { header, origin } = frame;
  // Some entries may be replaced by frames of segments that recovery has skipped.
  const batch = liveOf(frame.entries!, origin.offset, entries.dead.of(header.segment));
  if (batch === undefined) return;
  const first = batch.firstIndex;
  const expected = header.replacesFrom === 0 ? entries.lastIndex + 1 : header.replacesFrom;
  if (first !== expected || first > entries.lastIndex + 1 || first <= entries.commit) {
    throw misplaced(frame, `entry ${first} cannot follow entry ${entries.lastIndex}`);
  }
  if (batch.termAt(first) < entries.termAt(first - 1)) {
    throw misplaced(frame, `the term decreases at entry ${first}`);
  }
  if (first <= entries.lastIndex) entries.truncate(first, header.sequence);
  entries.place(batch, first, batch.lastIndex, header.segment, origin.offset);
  // The batches of one large read share its buffer, so copies would save no memory.
  entries.keepAsItIs(batch);
  entries.written();
}

/** Whether `replayFrame` would append all entries of a run, and find no fault. */
function isPlain({ headers, entries: batch, lastIndexes }: FrameRun, entries: LogEntries): boolean {
  const { segment, offset } = headers[0]!;
  const last = headers.at(-1)!;
  const end = last.offset + FRAME_HEADER_BYTES + last.length;
  return (
    batch.firstIndex === entries.lastIndex + 1 &&
    batch.termAt(batch.firstIndex) >= entries.termAt(entries.lastIndex) &&
    entries.dead.of(segment).every(({ from, to }) => from >= end || to <= offset) &&
    headers.every(
      ({ commit }, at) =>
        commit <= lastIndexes[at]! && commit >= (at === 0 ? entries : headers[at - 1]!).commit,
    )
  );
}

function replayRun({ headers, entries: batch, lastIndexes }: FrameRun, entries: LogEntries): void {
  for (let at = 0; at < headers.length; at++) {
    const { segment, offset } = headers[at]!;
    if (lastIndexes[at] === entries.lastIndex) continue;
    entries.place(
      batch,
      entries.lastIndex + 1,
      lastIndexes[at]!,
      segment,
      offset + FRAME_HEADER_BYTES,
    );
  }
  entries.keepAsItIs(batch);
  entries.written();
  entries.setCommit(headers.at(-1)!.commit);
}

/** Checks that the log still has all applied entries, and commits them. Throws `DLE_CORRUPT`. */
function resumeAbove(floor: KnownFloor, entries: LogEntries, directory: string): void {
  const { index, term, applied } = floor;
  const origin = { name: directory, offset: 0 };
  if (entries.lastIndex < applied) {
    const message = `the log ends at entry ${entries.lastIndex}, but entry ${applied} was applied`;
    throw corrupt(origin, 0, message);
  }
  const isAsItWas = index + 1 >= entries.firstIndex && entries.termAt(index) === term;
  if (!isAsItWas) throw corrupt(origin, 0, `entry ${index} does not have term ${term}`);
  entries.setCommit(applied);
}

function misplaced(frame: ScannedFrame, what: string): Error {
  return corrupt(frame.origin, 0, what);
}
