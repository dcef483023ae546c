import type { Clock, Random, Updater } from '@dle/common';
import type { FoundDamage } from '../files/damage.js';
import type { KeyFileCounters } from '../hint-files/hint-files.js';
import type { KeyCounter } from '../keyspace/key-applier.js';
import type { SnapshotStats } from '../scan/types.js';
import type { ScrubCounters } from '../scrub/scrubber.js';
import type { BytesLike, CompactionCounters, Durability, StoredBytes } from '../shared/types.js';
import type { Vfs } from '../vfs/vfs.js';

/** Options of `LogStore.open`. */
export interface LogStoreOptions {
  /**
   * Opens an existing store only for reading, as it is at this moment. Other processes can read and
   * write it meanwhile; `refresh` shows what they have written. Nothing is written, so the disk may
   * be read-only. Default false.
   */
  readonly readOnly?: boolean | undefined;
  /**
   * Returns the store that this thread has already opened with `shared`, also through another copy
   * of this module. The last `close` closes it. `durability` must be the same each time; of the
   * other options, those of the first call count. Default false.
   */
  readonly shared?: boolean | undefined;
  /**
   * How long `open` waits while another process has the store open for writing, in milliseconds.
   * Then it fails with `DLE_LOCKED`. `Infinity` waits forever. Default 0.
   */
  readonly lockTimeoutMs?: number | undefined;
  /**
   * Largest size of a segment file in bytes, 4 KiB to 1 GiB; default 64 MiB. A small store uses
   * smaller segments: 1/64 of its stored live data, but at least 2 MiB.
   */
  readonly segmentSize?: number | undefined;
  /** Durability of writes without this option. Default `flush`. */
  readonly durability?: Durability | undefined;
  /**
   * Accepts writes only through `log` and `apply`, in the order that Raft decides. Default false.
   */
  readonly replicated?: boolean | undefined;
  /**
   * Id of a segment that the log is known to have begun, for example from `log.onSealed`. If the
   * log ends before it, `open` fails with `DLE_CORRUPT`, because the end of the log is lost.
   * Default: unknown. @internal
   */
  readonly reachesSegment?: number | undefined;
  /**
   * Whether there is no other copy of the data. Then the store opens without its flush mark, and
   * creates a new one. Otherwise `open` fails with `DLE_CORRUPT` if the flush mark is lost. Default
   * false.
   */
  readonly isOnlyCopy?: boolean | undefined;
  /** @internal As in `LogOptions`. */
  readonly hasReaders?: boolean | undefined;
  /**
   * Memory for the newest log entries in bytes, which replication reads. Entries that are not
   * applied yet may take eight times as much. Default 2 MiB.
   */
  readonly tailCacheBytes?: number | undefined;
  /**
   * Largest memory for sorted keys in bytes. It fills up as range scans search for their first
   * key, with about 36 bytes for each key of 16 bytes. Default: 1/16 of the memory that the process
   * may use, at most 512 MiB.
   */
  readonly keyCacheBytes?: number | undefined;
  readonly compaction?: CompactionOptions | undefined;
  /**
   * Whether compaction compresses the files that it writes. Releases before 0.7.0 cannot open such
   * a store. A function is asked before each job. Default true, and false with `replicated`.
   */
  readonly compression?: boolean | (() => boolean) | undefined;
  readonly scrub?: ScrubbingOptions | undefined;
  /**
   * Idle time in milliseconds after which the log records on disk that everything is flushed.
   * Default 100.
   */
  readonly idleFlushMs?: number | undefined;
}

/**
 * The option `compaction` of `open`. Compaction frees the space of overwritten and deleted records.
 */
export interface CompactionOptions {
  /** Whether compaction runs automatically. `compact()` always works. Default true. */
  readonly automatic?: boolean | undefined;
  /**
   * Limit for its reads and writes together, so that other reads and writes stay fast; 0 for no
   * limit. Default: 32 MiB, 128 MiB for `compact`, and no limit while the files are too large for
   * their live data.
   */
  readonly bytesPerSecond?: number | undefined;
}

/**
 * The option `scrub` of `open`. The scrub reads all flushed data in the background to find damage
 * before a read needs the data.
 */
export interface ScrubbingOptions {
  /** Whether the scrub runs automatically. `scrub()` always works. Default true. */
  readonly automatic?: boolean | undefined;
  /**
   * Limit for its reads; 0 for no limit. Default: fast enough to read the whole store once a day,
   * which is 12 MB per second for a terabyte.
   */
  readonly bytesPerSecond?: number | undefined;
}

/** A file system, clock or random source to use in place of the real one. */
export interface LogStoreComponents {
  readonly vfs?: Vfs | undefined;
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
  /** @internal */
  readonly counter?: KeyCounter | undefined;
  /** @internal Set for a read-only store that follows the log of a node. */
  readonly following?: Following | undefined;
}

/** @internal */
export interface Following {
  /** Without a key index, the store opens faster, and a read of one key is a range scan. */
  readonly hasIndex: boolean;
  /** Ends the loading of the key index. */
  readonly signal: AbortSignal;
}

/** Options of a write. */
export interface WriteOptions {
  readonly durability?: Durability;
}

/** A condition of a batch: the key has this value, or the key does not exist. */
export type Condition =
  | { readonly key: BytesLike; readonly value: BytesLike }
  | { readonly key: BytesLike; readonly absent: true };

/** Options of a batch with conditions. */
export interface ConditionalWriteOptions extends WriteOptions {
  /** The batch is applied only if all of these conditions are met. */
  readonly if: Condition | readonly Condition[];
}

/** Computes the new value of a key from its current one, which is undefined for a missing key. */
export type Change = Updater<StoredBytes, BytesLike>;

/** A put or a delete in a batch. */
export type BatchOperation =
  | { readonly type: 'put'; readonly key: BytesLike; readonly value: BytesLike }
  | { readonly type: 'del'; readonly key: BytesLike };

/** The result of `stats`. */
export interface LogStoreStats {
  /** Number of keys. During a `clear` of a range, it includes some of the cleared keys. */
  readonly keys: number;
  /**
   * Memory of the key index in bytes, outside of the JavaScript heap. Up to 4 MiB more are reserved
   * for growth.
   */
  readonly indexBytes: number;
  /** Memory of the keys that are kept for range scans, in bytes. */
  readonly sortedKeyBytes: number;
  readonly keyFiles: Readonly<KeyFileCounters>;
  readonly compaction: Readonly<CompactionCounters>;
  /** Whether a compaction job is running. */
  readonly isCompacting: boolean;
  /** Number of sorted runs. At rest, there are about four. */
  readonly sortedRuns: number;
  /** Size of the newest records of all keys as they are stored, with headers. */
  readonly liveBytes: number;
  /** An estimate of `liveBytes` without compression. */
  readonly uncompressedLiveBytes?: number;
  /** The size of the compressed files, and what they would take without compression. */
  readonly compression?: { readonly bytes: number; readonly uncompressedBytes: number };
  readonly snapshots: SnapshotStats;
  readonly scrub: Readonly<ScrubCounters>;
  /** Known damage; at most 1,000 places. */
  readonly damage: readonly FoundDamage[];
  readonly segments: number;
  /** Size of all segment files, including allocated space. */
  readonly bytes: number;
  /** Number of flushes since the store was opened. */
  readonly flushes: number;
  /** Number of frames in the log. */
  readonly frames: number;
  readonly lastIndex: number;
  readonly appliedIndex: number;
  readonly poisoned: boolean;
}
