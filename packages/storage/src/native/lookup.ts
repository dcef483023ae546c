/** The key does not exist. */
export const ABSENT = -1;
/** The TypeScript code has to do the work, for example because of damage or a missing map. */
export const ASK = -2;
/** `get` has found a value that does not fit into its target. */
export const NO_ROOM = -3;
/** Stands for the offset of a compressed value. Such a value is verified only when it is copied. */
export const COMPRESSED = 0;

/** `runMerge` has stopped because an index page is full. */
export const SPLIT = -2;

/** Options of a scan. Their sum is the argument `flags`. */
export const SCAN_FLAGS: {
  readonly reverse: number;
  readonly keys: number;
  readonly values: number;
  readonly toEnd: number;
  readonly endInclusive: number;
  readonly startInclusive: number;
  readonly fromStart: number;
  readonly packed: number;
} = {
  reverse: 1,
  keys: 2,
  values: 4,
  toEnd: 8,
  endInclusive: 16,
  startInclusive: 32,
  fromStart: 64,
  packed: 128,
};

/**
 * Positions in the page that `runScan` fills. `slot`, `offset` (divided by 8) and `index` describe
 * a record that TypeScript has to read. The length of each key and value begins at `lengths`. For
 * packed entries, there is only their total length. After `SCAN_COLD`, `cold` is the number of
 * missing records, and the slot and the offset of each begin at `lengths`.
 */
export const SCAN_PAGE: {
  readonly entries: number;
  readonly stop: number;
  readonly slot: number;
  readonly offset: number;
  readonly index: number;
  readonly cold: number;
  readonly bytes: number;
  readonly lengths: number;
  readonly words: number;
} = {
  entries: 0,
  stop: 1,
  slot: 2,
  offset: 3,
  index: 4,
  cold: 6,
  bytes: 7,
  lengths: 8,
  words: 8 + 2 * 256,
};

/** The scan has stopped at a record that TypeScript has to read. */
export const SCAN_ASK = -3;
/** The scan has stopped in front of records that the page cache lacks. */
export const SCAN_COLD = -4;

/**
 * What has happened since the last `runScan`: nothing, a record was read, or records were loaded.
 */
export const SCAN_RESUME: {
  readonly plain: number;
  readonly skip: number;
  readonly loaded: number;
} = { plain: 0, skip: 1, loaded: 2 };

/**
 * Reads and updates the key index of one store in C (`native/lookup-calls.c`). They handle the
 * common case and return `ASK` for the others.
 */
export interface Lookup extends PageListener {
  /** Maps the first `size` bytes of a file. Returns an errno, or 0 on success. */
  map(slot: number, descriptor: number, size: number): number;
  /**
   * Call it when the segment at `slot` is deleted. `unmapSome` then unmaps it. Existing views stay
   * valid.
   */
  unmap(slot: number): void;
  /**
   * Unmaps a few megabytes of deleted segments. Returns 1 if there is more to unmap, and 0
   * otherwise.
   */
  unmapSome(): number;
  /**
   * Touches the pages from `from` to `to` of a map in the thread pool, so that later reads do not
   * wait for page faults. The range must be inside the file. Returns `undefined` if there is no
   * map.
   */
  prefault(slot: number, from: number, to: number): Promise<void> | undefined;
  /**
   * Sets `live` to 1 for each of the first `count` records that the index still refers to, and to 0
   * for the others.
   */
  areLive(hashes: Uint32Array, positions: Float64Array, live: Uint8Array, count: number): void;
  /**
   * Changes the positions of the first `count` keys from `from` to `to`, and updates the live
   * bytes. Skips keys that have another position by now.
   */
  move(
    hashes: Uint32Array,
    from: Float64Array,
    to: Float64Array,
    oldBytes: Uint32Array,
    newBytes: Uint32Array,
    count: number,
  ): void;
  /** Lets C read the segment at `slot` through a file descriptor; -1 ends it. */
  lend(slot: number, descriptor: number): void;
  /**
   * Returns a buffer of `size` bytes of a map from the start of a window on, once for each window.
   * The map stays valid as long as the buffer. The bytes must lie within the file, because users
   * may read the whole buffer.
   */
  show(slot: number, window: number, size: number): ArrayBuffer | undefined;
  /**
   * Copies the value of `key` to the offset `at` of `target`. Returns its length, `ABSENT`,
   * `NO_ROOM` or `ASK`. Sets `results` as `locate` does.
   */
  get(key: Uint8Array, target: Uint8Array, at: number): number;
  /** Fills `target` with the bytes of the map at `slot` from `offset` on. Verifies nothing. */
  copy(slot: number, offset: number, target: Uint8Array): void;
  /**
   * Finds the value of `key`. Returns its length, `ABSENT` or `ASK`. Sets `results[0]` to the slot
   * of its segment and `results[1]` to its offset there, or to `COMPRESSED`. The next two results
   * are the low and the high half of the index of its entry, and the last one is its length.
   */
  locate(key: Uint8Array): number;
  /**
   * Looks up the keys of a `KeyTable` in the index, and sets each row to `ABSENT`, `CANDIDATE`, or
   * `ASK` if there are several candidates. Reads no record.
   */
  findCandidates(keys: Uint8Array, rows: Int32Array, count: number): void;
  /**
   * Verifies the records of the candidates, and describes their values in the rows. A row does not
   * change if a record is damaged or not mapped. Returns the number of such rows.
   */
  verifyCandidates(keys: Uint8Array, rows: Int32Array, count: number): number;
  /**
   * Does the same in the thread pool, where the index is not available: a row changes only if its
   * single candidate has its key. Does nothing if no candidate is mapped, or without memory.
   */
  verifyCandidatesInPool(
    keys: Uint8Array,
    rows: Int32Array,
    count: number,
  ): Promise<void> | undefined;
  /**
   * Copies the values of the rows `from` to `count` (exclusive) into `target`. Returns `count`, or
   * the first row whose compressed value TypeScript has to read.
   */
  copyValues(rows: Int32Array, count: number, from: number, target: Uint8Array): number;
  /**
   * Applies the puts and deletes between `from` and `to` of `bytes` to the index. Their offset in
   * the segment is higher by `shift`. Returns `to`, or the offset of the first record that
   * TypeScript has to apply. Sets `results[0]` to the number of new keys, and `results[1]` to the
   * number of records that have added or removed a key. `counted` receives their offsets.
   */
  applyRecords(
    bytes: Uint8Array,
    from: number,
    to: number,
    slot: number,
    shift: number,
    counted: Uint32Array,
  ): number;
  /** Says whether the system reads only the missing page of a map, or also the pages around it. */
  setRandom(slot: number, isRandom: boolean): void;
  /**
   * Takes the pages of a map out of the memory of this process. The map stays valid, but changes to
   * its views are lost. Only on Linux.
   */
  releasePages?(slot: number): void;
  /** Loads what `applyRecords` will read for the first `to` bytes into the processor's cache. */
  touchRecords(bytes: Uint8Array, to: number): void;
  /**
   * Verifies consecutive puts between `from` and `to` of `bytes`, and appends their offsets to the
   * first `count` elements of `starts`. Returns `to`, or the offset of the first record that
   * TypeScript has to verify. Sets `results[0]` to the new number of elements.
   */
  findRecords(
    bytes: Uint8Array,
    from: number,
    to: number,
    starts: Uint32Array,
    count: number,
  ): number;
  /**
   * Sorts the keys of the records at the first `count` offsets in `starts`, and keeps the last
   * record of each key. Returns the bytes of a `MemoryRun`. `offset` is the offset of `bytes` in
   * the segment.
   */
  gatherRun(bytes: Uint8Array, starts: Uint32Array, count: number, offset: number): ArrayBuffer;
  /** Returns the size of the memory that `beginRunMerge` needs. */
  runMergeBytes(runs: number): number;
  /**
   * Begins to merge the bytes of several runs into `target`. The caller must keep all arguments
   * until the end.
   */
  beginRunMerge(memory: Uint8Array, runs: readonly Uint8Array[], target: Uint8Array): void;
  /**
   * Merges `most` keys. Returns 0, or the size of the new run after the last key. Throws a
   * `RangeError` if `target` is too small.
   */
  stepRunMerge(memory: Uint8Array, most: number): number;
  /**
   * Reads from an open file as far as the page cache has the data. Returns the number of bytes; -1
   * if the system does not support such reads.
   */
  readCached(descriptor: number, target: Uint8Array, position: number): number;
  /** From now on, the lookups of keys return `ASK` for a record that the page cache lacks. */
  checkPageCache(): void;
  /**
   * Returns 1 if the page cache has a part of a segment, 0 if not, and `ASK` without a map. `part`
   * is 0 for the header and the key of a record, 1 for the whole record, or a length in bytes.
   */
  isCached(slot: number, offset: number, part: number): number;
  /**
   * Returns 1 if the page cache has all candidates of `key`, with `isWhole` plus the length of
   * their values. Returns 0 if not, or if one of them is not mapped.
   */
  isKeyCached(key: Uint8Array, isWhole: boolean): number;
  /**
   * Returns `to` if the page cache has all that `applyRecords` reads for the records between `from`
   * and `to`. Otherwise returns the offset of the first record that TypeScript has to look at.
   */
  findColdChange(bytes: Uint8Array, from: number, to: number): number;
  /**
   * Loads mapped records into the page cache, in the thread pool. Each has four numbers: slot,
   * offset, `part` as for `isCached`, and the size of the aligned blocks that are read for it. The
   * first read of each takes `usualBytes`. A record that cannot be read is left out.
   */
  load(records: Uint32Array, usualBytes: number): Promise<void> | undefined;
  /** Begins a merge of this number of hint files; 0 ends it. */
  beginMerge(sources: number): void;
  /**
   * Continues `source` with a verified block. The caller must keep the block until the next one.
   */
  fillMerge(
    source: number,
    block: Uint8Array,
    count: number,
    slot: number,
    firstIndex: number,
  ): void;
  /**
   * Adds keys to the index until a source needs its next block. Returns the number of that source,
   * or -1 at the end of all sources. Returns `SPLIT` if the page for the hash in `results[1]` is
   * full. Sets `results[0]` to the number of added keys.
   */
  runMerge(): number;
  /**
   * Returns a verified block as a stripped one that begins with its guide (`native/seek.h`).
   * Undefined if its keys are not in order.
   */
  guideBlock(
    block: Uint8Array,
    count: number,
    slot: number,
    firstIndex: number,
  ): ArrayBuffer | undefined;
  /**
   * Returns the table for the `Fences` of a hint file, without blocks. Tables and lists point to
   * what they were made from, so the caller must keep that as long as it uses them.
   */
  tableOfFile(keys: Uint8Array, offsets: Uint32Array): ArrayBuffer;
  /** Enters a result of `guideBlock` into the table of its file. Empty bytes remove it. */
  setBlock(table: ArrayBuffer, number: number, block: Uint8Array): void;
  /** Returns the table of a sorted run, from the list of the tables of its files. */
  tableOfFiles(list: ArrayBuffer): ArrayBuffer;
  /** Returns the table for the bytes of a `MemoryRun`, with all its blocks. */
  tableOfRun(run: Uint8Array, slot: number): ArrayBuffer;
  listTables(tables: readonly ArrayBuffer[]): ArrayBuffer;
  /** Returns the size of the memory that a scan needs. */
  scanBytes(sources: number): number;
  /**
   * Begins a scan in `memory`. `start` and `end` are the bounds of the range, if it has any. The
   * caller must keep them until the end of the scan.
   */
  beginScan(
    memory: Uint8Array,
    sources: number,
    flags: number,
    start: Uint8Array | undefined,
    end: Uint8Array | undefined,
  ): void;
  /**
   * Moves the sources number `from` to `to` (exclusive) of a list to the start of the range. For
   * each one that may have keys there, `found` gets its number and that of its block. The caller
   * must keep that block, or else load it and call `fillScan`. Returns the used length of `found`.
   */
  seekScan(
    memory: Uint8Array,
    list: ArrayBuffer,
    from: number,
    to: number,
    found: Uint32Array,
  ): number;
  /**
   * Continues `source` at the entry number `place` of a verified block. The caller must keep the
   * block until the next one.
   */
  fillScan(
    memory: Uint8Array,
    source: number,
    block: Uint8Array,
    count: number,
    slot: number,
    firstIndex: number,
    place: number,
    stripped: number,
  ): void;
  /**
   * Returns a buffer with up to `most` keys and values, one after the other. `page` describes the
   * content and the reason for stopping (`SCAN_PAGE`). After `SCAN_ASK`, the buffer holds the key
   * of the record that TypeScript has to read. `resume` is a value of `SCAN_RESUME`. Content that
   * fits is copied to the offset `at` of `pool`, and then there is no buffer.
   */
  runScan(
    memory: Uint8Array,
    most: number,
    page: Uint32Array,
    resume: number,
    pool: Uint8Array,
    at: number,
  ): ArrayBuffer | undefined;
  /** Releases all memory. All later lookups return `ASK`. */
  release(): void;
}

export interface LookupBinding {
  /**
   * `results` receives the results that do not fit into one number. `live` holds the live bytes of
   * each segment (`LiveBytes`).
   */
  createLookup(seedLow: number, seedHigh: number, results: Uint32Array, live: Float64Array): Lookup;
  /**
   * Writes the checksums of the records in the first `length` bytes. If a record already has a
   * payload checksum (not 0), that must be correct. Returns `length`, or the offset of the first
   * invalid record.
   */
  seal(bytes: Uint8Array, length: number): number;
  /**
   * Verifies consecutive log records. Returns the offset of the first record that is incomplete,
   * damaged or local state.
   */
  verify(bytes: Uint8Array): number;
  /** Returns zeroed, aligned memory for index pages, in large pages if the system supports them. */
  slab(): ArrayBuffer | undefined;
}

/** Receives the memory of the key index, so that C can use the same pages. */
export interface PageListener {
  /** Replaces the slab `number`, or adds the next one. */
  setSlab(number: number, slab: Uint32Array): void;
  /** Replaces the page table. It maps the first `depth` bits of a hash to a page. */
  setPageTable(pageTable: Uint32Array, depth: number): void;
}
