import type { StoredBytes } from '@dle/common';

export type { StoredBytes };

/** Bytes, or a string, which is stored as UTF-8. */
export type BytesLike = Uint8Array | string;

/**
 * Whether a write waits for fsync. When a write resolves and reads see it:
 *
 * - `flush` (default): when it is on the disk.
 * - `none`: when it is in the page cache. A crash of the process loses nothing. A power failure can
 *   lose the last moments. The store flushes when it is idle, when a segment is full, and when it
 *   closes.
 */
export type Durability = 'flush' | 'none';

/**
 * Which part of the reserve entries may use on a full disk:
 *
 * - `ordinary`: none.
 * - `promised`: a part, for entries that other nodes already count on.
 * - `vital`: all except for the space that compaction needs, for entries that are committed or free
 *   space.
 *
 * @internal
 */
export type WriteNeed = 'ordinary' | 'promised' | 'vital';

/** A key and its value. */
export interface Pair<Bytes extends Uint8Array = Uint8Array> {
  readonly key: Bytes;
  readonly value: Bytes;
}

/** The keys and values of the store at `index`. Later writes do not change them. */
export interface KeySnapshot {
  readonly index: number;
  readonly size: number;
  /**
   * Returns the next pairs, with up to `maxBytes` bytes of keys and values but at least one pair.
   * Returns an empty array at the end. The order is undefined. Throws `DLE_CORRUPT`, `DLE_IO`,
   * `DLE_CLOSED`.
   */
  next(maxBytes: number): Pair<StoredBytes>[];
  /** Releases the snapshot. Idempotent. */
  close(): void;
}

/** The result of `verify`. */
export interface VerifyReport {
  readonly files: number;
  readonly bytes: number;
  readonly records: number;
  /** Empty if the store is undamaged. */
  readonly damage: readonly Damage[];
  /**
   * Differences that do no harm: the rest of a torn write, or a hint file that was damaged when the
   * store was opened and has been rebuilt.
   */
  readonly harmless: readonly Damage[];
}

/** A value with the index of the log entry that wrote it. */
export interface StoredValue<Bytes extends Uint8Array = Uint8Array> {
  readonly value: Bytes;
  readonly index: number;
}

/** A key with the index of the log entry that wrote its value. */
export interface StoredKey<Bytes extends Uint8Array = Uint8Array> {
  readonly key: Bytes;
  readonly index: number;
}

/** A key and its value with the index of the log entry that wrote them. */
export interface StoredEntry<Bytes extends Uint8Array = Uint8Array>
  extends StoredKey<Bytes>,
    StoredValue<Bytes> {}

/** A damaged place in a file. */
export interface Damage {
  readonly file: string;
  /** Offset of the damage, or of the smallest checksummed part that contains it. */
  readonly offset: number;
  readonly message: string;
}

/** The progress of `backup`, `restore`, `repair` and `verify`. */
export interface TaskProgress {
  /** Bytes processed so far, and an estimate of the total. */
  readonly doneBytes: number;
  readonly totalBytes: number;
}

/** Options of `backup`, `restore`, `repair` and `verify`. */
export interface TaskOptions {
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: TaskProgress) => void) | undefined;
}

/** What compaction has done since the store was opened. */
export interface CompactionCounters {
  /** Completed jobs. */
  jobs: number;
  /** Failed jobs, for example because of a full disk or a damaged file. */
  failed: number;
  /** Records that were overwritten or deleted, and not copied. */
  dropped: number;
  bytesRead: number;
  bytesWritten: number;
  /** Size of the deleted files. */
  bytesFreed: number;
}
