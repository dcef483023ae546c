import type { BytesLike } from '../shared/types.js';

/**
 * A range of keys in bytewise order. A key is in it if it meets all bounds that are given.
 */
export interface KeyRange {
  /** Only keys with this prefix. The other bounds apply as well. `undefined` is an error. */
  readonly prefix?: BytesLike;
  /** Only keys greater than this one. */
  readonly gt?: BytesLike | undefined;
  /** Only keys greater than or equal to this one. */
  readonly gte?: BytesLike | undefined;
  /** Only keys less than this one. */
  readonly lt?: BytesLike | undefined;
  /** Only keys less than or equal to this one. */
  readonly lte?: BytesLike | undefined;
  /** Read in descending order. Default false. */
  readonly reverse?: boolean | undefined;
  /** Highest number of keys. Default -1: no limit. */
  readonly limit?: number | undefined;
}

/** Options of a read. */
export interface ReadOptions {
  /** Read the store as it was when this snapshot was taken. Default: the current state. */
  readonly snapshot?: Snapshot | undefined;
}

/** A range to iterate over, with a snapshot and a signal. */
export interface IteratorOptions extends KeyRange, ReadOptions {
  /** Aborts the iterator. Pending and later calls reject with the reason of the signal. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Options of `clear`. A bound or limit that is present but `undefined` is an error, because it
 * would delete all keys.
 */
export interface ClearOptions extends KeyRange, ReadOptions {
  /** Stops between two batches of deletes. The call rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The state of the store at one moment. Later writes and compaction do not change it. Taking a
 * snapshot costs nothing, but files that compaction has replaced stay on the disk until the
 * snapshot is closed (`stats().snapshots`). A snapshot that is garbage-collected is closed
 * automatically.
 */
export interface Snapshot extends Disposable, AsyncDisposable {
  /** Index of the last log entry in the snapshot. */
  readonly index: number;
  /** Closes the snapshot. Its iterators stay usable. Further calls do nothing. */
  close(): void;
}

/** The open snapshots and the disk space that they use. */
export interface SnapshotStats {
  /** Number of snapshots that are not closed. Iterators do not count. */
  readonly count: number;
  /** Age of the oldest open snapshot in milliseconds; 0 if there is none. */
  readonly oldestAgeMs: number;
  /** Bytes of replaced files that cannot be deleted because of snapshots and iterators. */
  readonly pinnedBytes: number;
}
