import type { SealedFile } from '../files/catalog.js';
import { FILE_OVERHEAD_BYTES, type ReserveSizes } from '../files/disk-reserve.js';
import { stepBytes } from '../log/segment.js';
/** Sizes in a store, in bytes. */
export interface StoreBytes {
  /** Live records. */
  readonly live: number;
  /** All segments. */
  readonly segments: number;
}

/**
 * A segment is at most a fraction of the live data. So the space that cannot be freed in the active
 * segment, and the reserve for rewriting the largest segment, are also small compared to the store.
 * A store that only grows has little to free, so it has fewer and larger segments.
 */
const PART_OF_GROWING = 8;
const PART_OF_OVERWRITTEN = 32;
/** Each new segment costs a few flushes, so very small ones would be slow. */
const LEAST_OF_GROWING: number = 4 * 1024 * 1024;
const LEAST_OF_OVERWRITTEN: number = 1024 * 1024;
/**
 * A store counts as overwritten if it has more garbage than this. Allocated space at the end of a
 * segment is not garbage.
 */
const PART_OF_GARBAGE = 1 / 8;
const LEAST_GARBAGE: number = LEAST_OF_GROWING;

/** Returns the size of the next segment, at most `segmentSize`. */
export function segmentBytesFor({ live, segments }: StoreBytes, segmentSize: number): number {
  const isOverwritten = segments - live > live * PART_OF_GARBAGE + LEAST_GARBAGE;
  const part = live / (isOverwritten ? PART_OF_OVERWRITTEN : PART_OF_GROWING);
  const least = isOverwritten ? LEAST_OF_OVERWRITTEN : LEAST_OF_GROWING;
  return Math.min(segmentSize, Math.max(least, Math.ceil(part)));
}

/** Size of one file in the manifest, which matters if there are many small files. */
const MANIFEST_BYTES_PER_FILE = 104;

export function largestOf(files: readonly SealedFile[]): number {
  return files.reduce((most, { header }) => Math.max(most, header.segmentBytes), 0);
}

/** Sizes that determine the reserve, in bytes. */
interface FileBytes {
  /** The largest segment. */
  readonly segment: number;
  /** All segments together. */
  readonly bytes: number;
  /** Number of files. */
  readonly files: number;
}

/**
 * Part of the store that deletes may write before compaction can free any space. It must be enough
 * to make a rewrite worthwhile, even if the deletes are spread over all segments.
 */
const DELETES_PART = 1 / 64;

/**
 * Computes the reserve: space for one segment with its key file, which takes at most a third of
 * that, for a manifest, and for some deletes.
 */
export function reserveFor(
  { segment, bytes, files }: FileBytes,
  isReplicated: boolean,
): ReserveSizes {
  // The log allocates space for entries in steps of this size.
  const step = stepBytes(segment);
  const deletes = step + Math.max(step, Math.ceil(bytes * DELETES_PART));
  // Entries that other nodes count on take one step.
  const entries = deletes + (isReplicated ? step : 0);
  const compaction = Math.ceil(segment * 1.5) + 2 * FILE_OVERHEAD_BYTES;
  return { compaction, manifest: files * MANIFEST_BYTES_PER_FILE, entries, step };
}

/**
 * Each segment costs a dozen flushes and a compaction job, so it should take at least this long to
 * fill one.
 */
const LEAST_SEGMENT_MS = 3_000;
/**
 * Limit for a segment that is enlarged because of fast writes. Without it, the segments in use and
 * their reserve would take most of the disk space of a small store.
 */
const MOST_FOR_SPEED: number = 16 * 1024 * 1024;

/** Returns the least size of a segment for a log that grows by `bytesPerSecond`. */
export function segmentBytesAt(bytesPerSecond: number, segmentSize: number): number {
  const bytes = Math.ceil((bytesPerSecond * LEAST_SEGMENT_MS) / 1_000);
  return Math.min(bytes, MOST_FOR_SPEED, segmentSize);
}
