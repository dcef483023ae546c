import { DleError, MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { memoryBytes } from '@dle/common/internal';

/** Throws `DLE_INVALID_ARGUMENT` unless the option `name` is a valid number of bytes. */
export function checkBytes(name: string, bytes: number): void {
  if (Number.isSafeInteger(bytes) && bytes >= 0) return;
  const message = `${name} must be a whole number, 0 or more, not ${String(bytes)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Most records in one entry of a node. */
export const MAX_ENTRY_RECORDS = 65_536;

/**
 * Largest entry of a node, and largest batch of entries, in bytes with all headers. One batch must
 * fit into one frame on the network, and several times into memory.
 */
export const MAX_BATCH_BYTES: number = 64 * 1024 * 1024;

/** The longest key and value in the files. Only a standalone store exceeds the limits of a node. */
export const MAX_STORE_KEY_BYTES: number = 32 * 1024;
export const MAX_STORE_VALUE_BYTES: number = 128 * 1024 * 1024;

export interface EntryLimits {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Most records in one entry, and so most keys in one atomic batch. */
  readonly records: number;
  /** With all headers. */
  readonly batchBytes: number;
}

export const NODE_LIMITS: EntryLimits = {
  keyBytes: MAX_KEY_BYTES,
  valueBytes: MAX_VALUE_BYTES,
  records: MAX_ENTRY_RECORDS,
  batchBytes: MAX_BATCH_BYTES,
};

/** A batch has room for 256 MiB of keys and values, however many records they are. */
export const STORE_LIMITS: EntryLimits = {
  keyBytes: MAX_STORE_KEY_BYTES,
  valueBytes: MAX_STORE_VALUE_BYTES,
  records: 1024 * 1024,
  batchBytes: 320 * 1024 * 1024,
};

/** Limits for the segment size. Offsets in a segment are 32-bit numbers. */
export const MIN_SEGMENT_BYTES = 4_096;
export const MAX_SEGMENT_BYTES: number = 1024 * 1024 * 1024;
export const DEFAULT_SEGMENT_BYTES: number = 64 * 1024 * 1024;

/**
 * A segment is a small part of the stored live data. So the active segment, which is neither
 * compressed nor sorted, and the reserve for rewriting the largest segment are small too.
 */
const PART_OF_STORE = 64;
/** Each new segment costs a few flushes, so very small ones would be slow. */
const LEAST_SEGMENT_BYTES: number = 2 * 1024 * 1024;

/** Returns the size of a new segment in a store of `liveBytes`, at most `segmentSize`. */
export function segmentBytesFor(liveBytes: number, segmentSize: number): number {
  return Math.min(segmentSize, Math.max(LEAST_SEGMENT_BYTES, Math.ceil(liveBytes / PART_OF_STORE)));
}

/** Most segments of a store. A position in the key index has 16 bits for the segment. */
export const MAX_SEGMENTS = 65_536;

/** Largest local state of a log. Each segment repeats it at its head. */
export const MAX_LOCAL_STATE_BYTES: number = 64 * 1024;

/** Largest state that Raft stores with a floor. Each manifest contains it. */
export const MAX_FLOOR_STATE_BYTES: number = 64 * 1024;

/** Idle time after which the log records on disk that everything is flushed. */
export const DEFAULT_IDLE_FLUSH_MS = 100;
export const MAX_IDLE_FLUSH_MS = 60_000;

/**
 * Memory for the newest entries, so that replication and `apply` read them without the disk. It
 * should hold no more than the usual lag of followers. Entries that live longer leave the young
 * generation of the garbage collector, which is expensive: with 32 MiB, a cluster of three nodes
 * accepted one sixth fewer puts.
 */
export const DEFAULT_TAIL_CACHE_BYTES: number = 2 * 1024 * 1024;

const MAX_KEY_CACHE_BYTES: number = 512 * 1024 * 1024;
const KEY_CACHE_PART = 1 / 16;

/**
 * Memory for sorted keys: enough for 14 million keys of 16 bytes if the process may use 8 GiB.
 * Range reads from random positions are fast while all keys fit. Otherwise each has to read and
 * unpack a block of most sources.
 */
export const DEFAULT_KEY_CACHE_BYTES: number = Math.min(
  MAX_KEY_CACHE_BYTES,
  Math.floor(memoryBytes() * KEY_CACHE_PART),
);

/**
 * Range scans slow down with each clear whose cleared records are still in the files. Once there
 * are this many such clears, a clear record is written only if a batch of deletes cannot hold all
 * the keys.
 */
export const MANY_CLEARS = 64;

/**
 * Most clears whose cleared records are still in the files. It takes a billion cleared keys without
 * a compaction to reach this limit.
 */
export const MAX_CLEARS = 16_384;

/** The page cache that a compaction can count on, also in a container: a quarter of the memory. */
export const JOB_CACHE_BYTES: number = memoryBytes() / 4;

/** `close` saves no smaller key index, because rebuilding it is fast. Tests lower the limit. */
export const LEAST_SAVED: { keys: number } = { keys: 100_000 };
