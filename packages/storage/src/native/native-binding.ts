import type { LookupBinding } from './lookup.js';

/**
 * Version of the interface between TypeScript and C. Increase it here and in native/dle.h when a
 * function changes.
 */
export const NATIVE_VERSION = 43;

/** The functions that the addon exports. Functions that return an errno return 0 on success. */
export interface NativeBinding extends LookupBinding {
  readonly version: number;
  /**
   * Allocates the disk space of a file from `position` on. The new bytes read as zeros, and the
   * file grows if necessary. Returns an errno, for example if the file system does not support it.
   */
  preallocate(descriptor: number, position: number, length: number): number;
  /**
   * Locks the open file exclusively until `descriptor` is closed. Returns an errno: `EWOULDBLOCK`
   * if the file is locked already.
   */
  lockFile(descriptor: number): number;
  /** As `lockFile`, with a lock that others can share. */
  shareFile(descriptor: number): number;
  /** Returns the free bytes of the disk that holds `path`, or a negative errno. */
  freeBytes(path: string): number;
  /** Returns 1 if `path` leads to this inode, 0 if it leads to another one, or a negative errno. */
  leadsTo(path: string, device: bigint, inode: bigint): number;
  /**
   * Writes the first `length` bytes at `position`. Returns the number of written bytes, or a
   * negative errno.
   */
  writeAt(descriptor: number, bytes: Uint8Array, length: number, position: number): number;
  /** Calls `mallopt`, which affects the whole process. Does nothing without glibc. */
  setAllocatorOption(parameter: number, value: number): void;
  /** Makes `malloc` return its free memory to the system. Does nothing without glibc. */
  returnFreeMemory(): void;
  /** Returns how much memory of `malloc` is in use. Undefined without glibc 2.33 or newer. */
  allocatedBytes(): number | undefined;
  /**
   * Returns the milliseconds of a monotonic clock that includes the time while the machine is
   * suspended. `os.uptime` reads a file for that.
   */
  bootTime(): number;
  /** Does the same as `crc32Between` of `@dle/common`. */
  crc32(bytes: Uint8Array, start: number, end: number, seed: number): number;
  /** `results` receives the results that do not fit into one number, see `HintFileResult`. */
  collectKeys(results: Float64Array): KeyCollector;
  /**
   * Unpacks the entries of a hint file block into `target`, which must have exactly the unpacked
   * size. `packed` must end after the last entry. Returns false if TypeScript has to unpack the
   * block and report the error.
   */
  unpackBlock(packed: Uint8Array, target: Uint8Array, count: number): boolean;
  /** `results` receives the description of the current block, see `HintFileResult`. */
  createRecordPacker(results: Float64Array): RecordPacker;
  /** The seed is for the hashes of the keys. */
  createCandidateMerge(sources: number, seedLow: number, seedHigh: number): CandidateMerge;
  /**
   * With `cachedOnly`, the reader stops at a record that the page cache lacks, and asks the system
   * to load that record and the next ones.
   */
  createRecordReader(cachedOnly: 0 | 1): RecordReader;
  createRecordCompressor(): RecordCompressor;
  /** Does the same as `decodeBlock` of `compression/lz4-decode.ts`. */
  decodeBlock(block: Uint8Array, dictionary: Uint8Array, target: Uint8Array): number;
}

/** Turns records of the log into short records (`native/record-compressor.c`). */
export interface RecordCompressor {
  /** Sets the dictionary for all further records. It may be empty. */
  begin(dictionary: Uint8Array): void;
  /** Converts whole puts and deletes, and returns their new size. `target` needs their old size. */
  compress(records: Uint8Array, target: Uint8Array): number;
}

/** Positions in the results of a `KeyCollector` and a `RecordPacker`. */
export const HintFileResult = {
  // Results of `addFrame`.
  firstIndex: 0,
  lastIndex: 1,
  lastTerm: 2,
  // Description of a packed block.
  keys: 0,
  length: 1,
  tombstones: 2,
  /** Length of the same entries in an unpacked block. */
  unpackedLength: 3,
  /** Offsets of the first key in the packed block. */
  keyStart: 4,
  keyEnd: 5,
  /** The highest log index that a `RecordPacker` has packed. */
  highestIndex: 6,
  /** Number of results. */
  count: 7,
} as const;

/** `stepSort` must be called again. */
export const UNSORTED = -1;

/** Collects and sorts the keys of a segment (`native/segment-keys.c`). */
export interface KeyCollector {
  /**
   * Verifies the records of a frame as `EntryBatch.decode` does, and adds the puts and deletes. The
   * records begin at `offset` of the segment. Returns the number of records and sets `firstIndex`,
   * `lastIndex` and `lastTerm`. Returns 0 and adds nothing if TypeScript has to decode the frame.
   */
  addFrame(records: Uint8Array, offset: number): number;
  /** Adds a record. It replaces earlier records of its key. */
  add(key: Uint8Array, offset: number, index: number, valueLength: number, kind: number): void;
  /** Call it after the last key. */
  beginSort(): void;
  /** Returns the number of different keys when all are sorted, and `UNSORTED` before. */
  stepSort(): number;
  /**
   * Fills the packed block `target` with keys from number `place` on, and sets the other results.
   * The caller writes the block header. Throws a `RangeError` if a log index is lower than
   * `firstIndex`.
   */
  fillBlock(target: Uint8Array, place: number, firstIndex: number): void;
  /** Removes all keys and frees their memory. */
  release(): void;
}

/** Packs the keys of records that are written in key order (`native/record-packer.c`). */
export interface RecordPacker {
  /**
   * Adds consecutive records to the packed block `block`, beginning with the record at `from` of
   * `records`. `offset` is the offset of `records` in the segment. Returns the offset of the first
   * record that does not fit into the block, or whose log index is lower than `firstIndex`.
   */
  add(
    block: Uint8Array,
    records: Uint8Array,
    from: number,
    offset: number,
    firstIndex: number,
  ): number;
  /** Begins the next block. */
  next(): void;
}

/** `CandidateMerge.collect` has stopped because an array is full. */
export const BATCH_FULL = -2;

/** Merges the keys of the inputs of a compaction (`native/candidate-merge.c`). */
export interface CandidateMerge {
  /**
   * Continues `source` with a verified block. The caller must keep the block until the next one.
   */
  fill(source: number, block: Uint8Array, count: number, slot: number, firstIndex: number): void;
  /**
   * Appends the newest record of each key to the first `count` elements of the arrays, until a
   * source needs its next block. Returns the new number of elements.
   */
  collect(
    count: number,
    positions: Float64Array,
    lengths: Uint32Array,
    indexes: Float64Array,
    keyEnds: Uint32Array,
    hashes: Uint32Array,
    kinds: Uint8Array,
    storedBytes: Uint32Array,
    keys: Uint8Array,
  ): number;
  /**
   * Returns why `collect` has stopped: the number of the source, -1 at the end, or `BATCH_FULL`.
   */
  stop(): number;
}

/** Reads many records through memory maps (`native/record-reader.c`). */
export interface RecordReader {
  /** Maps the first `size` bytes of the file at `slot`. Returns an errno. */
  map(slot: number, descriptor: number, size: number): number;
  /**
   * Copies records into `target` in the format of the log. The first six arguments are the
   * columns of a `CandidateBatch`, `places` holds numbers in them, and the copy begins with element
   * `from` of it. Verifies that each record is intact and matches its description. Returns the
   * number of copied records. It stops early if `target` is full, or if TypeScript has to read the
   * next record.
   */
  read(
    positions: Float64Array,
    lengths: Uint32Array,
    indexes: Float64Array,
    keys: Uint8Array,
    keyEnds: Uint32Array,
    storedBytes: Uint32Array,
    places: Uint32Array,
    from: number,
    target: Uint8Array,
  ): number;
  /** Removes all maps. */
  release(): void;
}
