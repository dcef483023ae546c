import { type Clock, DleError, type Random } from '@dle/common';
import { MAX_IDLE_FLUSH_MS, MAX_SEGMENT_BYTES, MIN_SEGMENT_BYTES } from '../shared/limits.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Clear } from './clears.js';
import type { DeadExtent } from './dead-extents.js';
import type { LogEntries } from './log-entries.js';
import type { SealedSegment } from './log-writer.js';
import type { SegmentHeader } from './segment-header.js';

export interface LogComponents {
  readonly vfs: Vfs;
  readonly clock: Clock;
  readonly random: Random;
}

export interface LogOptions {
  readonly directory: string;
  /**
   * The id of a new store, 32 hexadecimal digits, if it replaces another store. Default: random.
   */
  readonly storeId?: string | undefined;
  /**
   * Id of a segment that is known to exist. A log that ends before it has lost its end. Default 0:
   * not known.
   */
  readonly reachesSegment?: number | undefined;
  /**
   * Whether to keep a milestone file (see milestone.ts), which reveals old files that were copied
   * over newer ones. A cluster node needs none, because it recognizes old data by its identity.
   * Default false.
   */
  readonly hasMilestone?: boolean | undefined;
  /**
   * Whether other processes read the log up to its flush mark. A flush then fails if the mark
   * cannot be written. Default false.
   */
  readonly hasReaders?: boolean | undefined;
  /** Writes nothing, and requires an existing log. Default false. */
  readonly readOnly?: boolean | undefined;
  /**
   * Whether another process is writing to a read-only log. That process has checked the log.
   * Default false.
   */
  readonly isWritten?: boolean | undefined;
  /**
   * Whether to accept the log as it is if the flush mark is lost, and create a new mark, because no
   * other copy of the data exists. Default false.
   */
  readonly isOnlyCopy?: boolean | undefined;
  /** Bytes of a segment file, 4 KiB to 1 GiB; default 64 MiB. */
  readonly segmentSize?: number | undefined;
  /** Returns the size of the next segment, at most `segmentSize`. Default: `segmentSize`. */
  readonly nextSegmentBytes?: (() => number) | undefined;
  /**
   * Idle time in milliseconds after which the log records on disk that everything is flushed.
   * Default 100.
   */
  readonly idleFlushMs?: number | undefined;
  /**
   * Memory for the newest entries in bytes. Entries that are not written yet are always kept.
   * Default 2 MiB.
   */
  readonly tailCacheBytes?: number | undefined;
}

/**
 * The checkpoint of a sealed segment. Recovery can continue after it without reading the segment.
 */
export interface SegmentEnd {
  readonly segment: number;
  /** The last frame of the segment, and its checksum, which the next frame repeats. */
  readonly lastSequence: number;
  readonly lastChecksum: number;
  /** Index and term of the last entry; 0 if the segment holds no entry. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The highest commit index in its frames. */
  readonly commit: number;
  /** Offset after the last frame. */
  readonly end: number;
  /** The size of the file. */
  readonly segmentBytes: number;
  readonly storeId: string;
}

/**
 * Consecutive log segments that compaction has removed. Their live records are in sorted tables.
 */
export interface LogGap {
  readonly firstSegment: number;
  /** The header of the first removed segment. */
  readonly header: SegmentHeader;
  /** The checkpoint of the last removed segment, where the log continues. */
  readonly end: SegmentEnd;
}

/** What the manifest says about a log before recovery reads it. */
export interface KnownLog {
  /** The removed segments. */
  readonly gaps: readonly LogGap[];
  /** Higher than the ids of all segments that ever existed. */
  readonly nextId: number;
  /** As in `LogOptions`, concluded from the other files of the directory. */
  readonly reachesSegment?: number;
  /** The log base (floor): Raft does not need the entries up to it. */
  readonly floor?: KnownFloor | undefined;
}

export interface KnownFloor {
  /** 0 if there is no such entry. */
  readonly index: number;
  readonly term: number;
  /** The applied index when the manifest was written. These entries are committed. */
  readonly applied: number;
  /** Positions of replaced entries. */
  readonly dead: readonly DeadExtent[];
}

export interface LogObservers {
  /**
   * Called once the directory is locked, before anything is read. Removes leftovers and returns
   * what the manifest says.
   */
  readonly locked?: () => Promise<KnownLog>;
  /**
   * Whether entries are read from the log after they are written. Then the newest ones stay in
   * memory.
   */
  readonly readsEntries?: boolean;
  /**
   * Returns the checkpoint of a sealed segment if the store can restore its keys without the log.
   * Recovery then skips the segment.
   */
  readonly endOf?: (segment: number) => Promise<SegmentEnd | undefined>;
  /**
   * Reads a whole sealed segment that has no valid checkpoint, so that the store can restore its
   * keys in the same way. Returns undefined if the segment is damaged. `flushed` is the highest
   * `flushed` field of its frames.
   */
  readonly readSealed?: (
    segment: SealedSegment,
  ) => Promise<{ readonly end: SegmentEnd; readonly flushed: number } | undefined>;
  /**
   * Returns the checkpoint of a sealed segment whose keys the store can restore, but whose entries
   * are still needed. Recovery gets them after `restore`, from `replayListed` or from the segment.
   */
  readonly appliedEndOf?: (segment: number) => Promise<SegmentEnd | undefined>;
  /**
   * Adds the entries of a segment of `appliedEndOf` without reading it. Resolves with false, and
   * has no effect, if recovery must read the segment.
   */
  readonly replayListed?: (end: SegmentEnd, entries: LogEntries) => Promise<boolean>;
  /**
   * Recovery has accepted these checkpoints, in order, with those of removed segments. The store
   * restores their keys now, before recovery reads the entries after them. `clears` have deleted
   * some of these keys.
   */
  readonly restore?: (ends: readonly SegmentEnd[], clears: readonly Clear[]) => Promise<void>;
  /**
   * Recovery has read more entries. The store applies them with `entries.visit` while they are in
   * memory. An error ends recovery.
   */
  readonly recovered?: (entries: LogEntries) => void;
  /**
   * Called at the end of an event-loop turn, just before the log writes. It must append the writes
   * that were collected, and must not throw.
   */
  readonly gather?: () => void;
}

export interface AppendOptions {
  /** Whether the batch is one entry with more records or bytes than one of a node. */
  readonly isLarge?: boolean;
  /**
   * Allows the batch to begin at or below the last index. It then replaces all entries from there
   * on. Default false.
   */
  readonly replaces?: boolean;
  /**
   * Whether to flush as soon as possible (default), or together with the next flush, at the latest
   * when the log is idle.
   */
  readonly durable?: boolean;
  /**
   * Whether the batch is a clear. It begins a new segment, whose header says so. Requires
   * `canClear`. Default false.
   */
  readonly isClearing?: boolean;
}

/** Throws `DLE_INVALID_ARGUMENT`. */
export function checkOptions({ segmentSize, idleFlushMs, tailCacheBytes }: LogOptions): void {
  checkRange('segmentSize', segmentSize, MIN_SEGMENT_BYTES, MAX_SEGMENT_BYTES);
  checkRange('idleFlushMs', idleFlushMs, 1, MAX_IDLE_FLUSH_MS);
  checkRange('tailCacheBytes', tailCacheBytes, 0, Number.MAX_SAFE_INTEGER);
}

function checkRange(
  name: string,
  value: number | undefined,
  lowest: number,
  highest: number,
): void {
  if (value === undefined) return;
  if (Number.isSafeInteger(value) && value >= lowest && value <= highest) return;
  const message = `${name} must be a whole number from ${lowest} to ${highest}, not ${value}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
