import type { SealedFile } from '../files/catalog.js';
import { FILE_OVERHEAD_BYTES, hintFileFactor, type ReserveSizes } from '../files/disk-reserve.js';
import type { LiveBytes } from '../files/live-bytes.js';
import type { Log } from '../log/log.js';
import { stepBytes } from '../log/segment.js';
import { segmentBytesFor } from '../shared/limits.js';

/** Gives the sizes of new segments and of the reserve, which follow the size of a store. */
export class SegmentSizes {
  /** The option `segmentSize`. */
  readonly most: number;
  /** Set when recovery has ended. */
  log: Log | undefined;
  /** How fast the last segment was filled, in bytes per second. Only a node sets it. */
  growth = 0;
  readonly #live: LiveBytes;
  readonly #isReplicated: boolean;

  constructor(live: LiveBytes, most: number, isReplicated: boolean) {
    this.#live = live;
    this.most = most;
    this.#isReplicated = isReplicated;
  }

  /** Returns the size of the entries that Raft needs by their indexes. They are not garbage. */
  keptLogBytes(): number {
    return this.#isReplicated ? (this.log?.bytesFrom(this.log.firstIndex) ?? 0) : 0;
  }

  readonly next = (): number => {
    const kept = this.keptLogBytes();
    const live = Math.min(this.log?.counters.bytes ?? 0, this.#live.total + kept);
    // On a full disk, little of the log is kept, and segments must be small again.
    const least = Math.min(segmentBytesAt(this.growth, this.most), Math.ceil(kept / 2));
    return Math.max(least, segmentBytesFor(live, this.most));
  };

  /** The reserve of a store with nothing to compact: one step of the log, in a new segment. */
  leastReserve(): ReserveSizes {
    const step = stepBytes(this.next());
    return { compaction: 0, manifest: 0, entries: step + FILE_OVERHEAD_BYTES, step };
  }

  /** The reserve is large enough for the existing segments and for new ones. */
  reserve(files: readonly SealedFile[]): ReserveSizes {
    const { space, counters } = this.log!;
    const largest = files.reduce(
      (most, { header }) => Math.max(most, Math.ceil(header.segmentBytes * hintFileFactor(header))),
      0,
    );
    const segment = Math.max(
      this.next(),
      Math.min(this.most, Math.max(space.activeBytes, largest)),
    );
    return reserveFor({ segment, bytes: counters.bytes, files: files.length }, this.#isReplicated);
  }
}

/** Size of one file in the manifest, which matters if there are many small files. */
const MANIFEST_BYTES_PER_FILE = 104;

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
 * Computes the reserve: space for one segment with its hint file, which takes at most a third of
 * that, for a manifest, and for some deletes.
 */
function reserveFor({ segment, bytes, files }: FileBytes, isReplicated: boolean): ReserveSizes {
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
function segmentBytesAt(bytesPerSecond: number, segmentSize: number): number {
  const bytes = Math.ceil((bytesPerSecond * LEAST_SEGMENT_MS) / 1_000);
  return Math.min(bytes, MOST_FOR_SPEED, segmentSize);
}
