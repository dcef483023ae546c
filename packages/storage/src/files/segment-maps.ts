import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '@dle/common';
import { memoryBytes } from '@dle/common/internal';
import type { HashSeed } from '../key-index/half-sip-hash.js';
import { type IndexMemory, plainMemory } from '../key-index/index-page.js';
import {
  offsetOf,
  type Position,
  positionOf,
  type SegmentSlots,
  slotOf,
} from '../key-index/position.js';
import { recordBytes } from '../log/record.js';
import type { SegmentFiles } from '../log/segment-files.js';
import type { Lookup, LookupBinding } from '../native/lookup.js';
import type { VfsFile } from '../vfs/vfs.js';
import type { SealedFile } from './catalog.js';
import type { LiveBytes } from './live-bytes.js';

/**
 * Most memory maps at a time: half of the default limit of Linux. Other segments are read with
 * `pread`.
 */
const MAX_MAPS = 32_768;

/**
 * Bytes prefaulted in one call, which takes less than a millisecond. A longer call could take the
 * processor from the main thread.
 */
const PREFAULT_BYTES = 2 * 1024 * 1024;

/**
 * `getView` gets a buffer for each window of this size in a map. V8 starts a full collection when
 * its external memory grows by 64 MiB, so a buffer of a whole segment would cause one each time.
 */
const WINDOW_BYTES = 16 * 1024 * 1024;
/** A buffer reaches beyond its window, so that it has each record of a node that begins there. */
const BUFFER_BYTES = WINDOW_BYTES + recordBytes(MAX_KEY_BYTES, MAX_VALUE_BYTES);

/** Returns where the byte at `offset` of a segment is in the buffer of its window. */
export function inWindow(offset: number): number {
  return offset & (WINDOW_BYTES - 1);
}

/** A file is sparse if less than this part of it is live. */
const SPARSE_PART = 1 / 2;
/** A smaller file is not worth a system call. */
const MIN_RELEASED_BYTES = 1024 * 1024;
/** With more live data, writes would soon touch all released pages again. */
const SMALL_STORE_BYTES = 12 * 1024 * 1024;

/** A small store releases all pages this often. Mapping them again takes about a millisecond. */
const RELEASE_MS = 5_000;

/** Files open during recovery. TypeScript reads the records in other segments. */
const MAX_LENT = 128;

/**
 * For a missing page of a map, the system also reads the pages around it, often 128 KiB or more.
 * That fills the page cache quickly if the store fits into it. In a larger store, it pushes out the
 * pages that are needed. Above this part of the memory, the system therefore reads single pages.
 */
const PART_OF_MEMORY = 1 / 2;

/**
 * Memory maps of segments, created when a record in them is first read. The active segment is
 * mapped as well. Otherwise a third of the reads in a store of 200 MB would be system calls. Its
 * map extends beyond the end of the file. Nothing is read there, because the index only has
 * positions of written records.
 */
export class SegmentMaps {
  /** A counter that rises whenever a map is removed. */
  removals = 0;
  readonly #lookup: Lookup;
  readonly #files: SegmentFiles;
  readonly #slots: SegmentSlots;
  readonly #live: LiveBytes;
  readonly #segmentSize: number;
  #memoryBytes: number | undefined;
  /** Whether the store is too large for the page cache. */
  isRandom = false;
  /** Mapped bytes of each slot; 0 if the segment cannot be mapped. */
  readonly #sizes: (number | undefined)[] = [];
  /** The buffers by slot and window. */
  readonly #shown: ((ArrayBuffer | undefined)[] | undefined)[] = [];
  #count = 0;
  #releasedAt = 0;
  /** Files that C reads during recovery, by slot. Undefined afterwards, when there are maps. */
  #lent: Map<number, VfsFile> | undefined = new Map();

  /** `segmentSize` is the size of new segments. */
  constructor(
    components: {
      readonly lookup: Lookup;
      readonly files: SegmentFiles;
      readonly slots: SegmentSlots;
      readonly live: LiveBytes;
    },
    segmentSize: number,
  ) {
    this.#lookup = components.lookup;
    this.#files = components.files;
    this.#slots = components.slots;
    this.#live = components.live;
    this.#segmentSize = segmentSize;
  }

  /**
   * Makes the record at `position` readable for the addon. Returns whether that has changed
   * anything.
   */
  cover(position: Position): boolean {
    const slot = slotOf(position);
    if (this.#lent !== undefined) return this.#lend(slot, this.#lent);
    const mapped = this.#sizes[slot];
    if (mapped !== undefined && offsetOf(position) < mapped) return false;
    if (mapped === 0 || (mapped === undefined && this.#count >= MAX_MAPS)) return false;
    const file = this.#files.get(this.#slots.segmentAt(slot));
    if (file.descriptor === undefined) return false;
    const size = this.#mapBytes(slot, file.size());
    if (size <= (mapped ?? 0)) return false;
    if (mapped === undefined) this.#count++;
    return this.#map(slot, file, size);
  }

  /** Whether the segment at `slot` is mapped. */
  has(slot: number): boolean {
    return (this.#sizes[slot] ?? 0) > 0;
  }

  /** Ends recovery. From now on, segments are mapped. */
  async begin(): Promise<void> {
    const lent = this.#lent ?? [];
    this.#lent = undefined;
    for (const [slot, file] of lent) {
      this.#lookup.lend(slot, -1);
      await file.close();
    }
  }

  #lend(slot: number, lent: Map<number, VfsFile>): boolean {
    if (lent.has(slot) || lent.size >= MAX_LENT) return false;
    const file = this.#files.open(this.#slots.segmentAt(slot));
    lent.set(slot, file);
    if (file.descriptor === undefined) return false;
    this.#lookup.lend(slot, file.descriptor);
    return true;
  }

  /**
   * Returns a buffer with `length` bytes from `offset` of the segment at `slot`. They begin at
   * `inWindow(offset)`. Returns undefined if they are too many, or the runtime has no buffers of
   * memory maps. Maps the file again if it has grown.
   */
  bufferOf(slot: number, offset: number, length: number): ArrayBuffer | undefined {
    const window = (offset / WINDOW_BYTES) | 0;
    const end = inWindow(offset) + length;
    if (end > BUFFER_BYTES) return undefined;
    const shown = this.#shown[slot]?.[window];
    // A buffer that was transferred to another thread is empty.
    if (shown !== undefined && end <= shown.byteLength) return shown;
    const file = this.#files.get(this.#slots.segmentAt(slot));
    const size = file.size();
    if (shown !== undefined) this.#map(slot, file, this.#mapBytes(slot, size));
    const rest = Math.min(size, this.#sizes[slot] ?? 0) - window * WINDOW_BYTES;
    if (rest < end) return undefined;
    const buffer = this.#lookup.show(slot, window, Math.min(rest, BUFFER_BYTES));
    this.#shown[slot] ??= [];
    this.#shown[slot][window] = buffer;
    return buffer;
  }

  /**
   * Maps the segment at `slot`, and loads its page table entries in another thread. The first
   * access to a page is slow otherwise. During a compaction, one read in 200 took 19 us or more
   * without this, and 9 us with it.
   */
  async prefault(slot: number): Promise<void> {
    this.cover(positionOf(slot, 0));
    if (!this.#sizes[slot]) return;
    const size = this.#files.get(this.#slots.segmentAt(slot)).size();
    for (let at = 0; at < size; at += PREFAULT_BYTES) {
      await this.#lookup.prefault(slot, at, Math.min(at + PREFAULT_BYTES, size));
    }
  }

  /**
   * Releases the pages of the sparse `files` of a small store. An overwrite reads the old record,
   * so the whole log that a node retains would otherwise count as its memory.
   */
  releaseSparse(files: readonly SealedFile[]): void {
    if (this.#live.total > SMALL_STORE_BYTES) return;
    for (const { id, header } of files) {
      if (header.segmentBytes < MIN_RELEASED_BYTES) continue;
      const slot = this.#slots.slotOf(id);
      const isSparse = this.#live.liveOf(slot) < header.segmentBytes * SPARSE_PART;
      if (isSparse) this.#lookup.releasePages?.(slot);
    }
  }

  /**
   * Releases all pages of a small store, at most once in `RELEASE_MS`. A light load takes minutes
   * to fill a segment, and most of it is overwritten by then.
   */
  releaseInTime(now: number): void {
    if (now - this.#releasedAt < RELEASE_MS) return;
    this.#releasedAt = now;
    if (this.#live.total > SMALL_STORE_BYTES) return;
    for (const [slot, size] of this.#sizes.entries()) if (size) this.#lookup.releasePages?.(slot);
  }

  /** Forgets a removed segment. Existing views of it stay valid. */
  forget(slot: number): void {
    const mapped = this.#sizes[slot];
    if (mapped === undefined) return;
    this.#count--;
    this.removals++;
    this.#lookup.unmap(slot);
    this.#sizes[slot] = undefined;
    this.#shown[slot] = undefined;
  }

  /**
   * Unmaps a part of the removed segments. Returns whether there is more. Unmapping 64 MiB at once
   * takes seven milliseconds.
   */
  unmapSome(): boolean {
    return this.#lookup.unmapSome() !== 0;
  }

  /** A sorted table does not grow. Its exact size keeps C inside the file, whatever the damage. */
  #mapBytes(slot: number, fileBytes: number): number {
    const isSorted = this.#files.isSorted(this.#slots.segmentAt(slot));
    return isSorted ? fileBytes : Math.max(fileBytes, this.#segmentSize);
  }

  #map(slot: number, file: VfsFile, size: number): boolean {
    const failed = this.#lookup.map(slot, file.descriptor!, size) !== 0;
    this.#sizes[slot] = failed ? 0 : size;
    this.#shown[slot] = undefined;
    this.#advise(slot);
    return !failed;
  }

  /** Sets how the system reads a new map, and all others if the size of the store demands it. */
  #advise(slot: number): void {
    this.#memoryBytes ??= memoryBytes();
    const isRandom = this.#live.total > this.#memoryBytes * PART_OF_MEMORY;
    if (isRandom !== this.isRandom) {
      this.isRandom = isRandom;
      for (const each of this.#sizes.keys()) this.#lookup.setRandom(each, isRandom);
    } else if (isRandom) this.#lookup.setRandom(slot, true);
  }

  /**
   * Unmaps everything without a view. If recovery has failed, also closes the files that C reads.
   */
  close(): void {
    // The files were only read, so a failed close changes nothing.
    this.begin().catch(() => {});
    this.removals++;
    this.#lookup.release();
    this.#shown.length = 0;
  }
}

/** The parts of the addon for one store: lookups, memory maps and the memory of the key index. */
export interface NativeIndex {
  readonly lookup: Lookup;
  readonly maps: SegmentMaps;
  /** Receives the results of `lookup` calls that return more than one number. */
  readonly results: Uint32Array;
}

export function createNativeIndex(
  binding: LookupBinding,
  components: {
    readonly files: SegmentFiles;
    readonly slots: SegmentSlots;
    readonly live: LiveBytes;
  },
  options: { readonly seed: HashSeed; readonly segmentSize: number },
): NativeIndex {
  const results = new Uint32Array(5);
  const { low, high } = options.seed;
  const lookup = binding.createLookup(low, high, results, components.live.counts);
  const maps = new SegmentMaps({ ...components, lookup }, options.segmentSize);
  return { lookup, maps, results };
}

/** Memory of the addon: aligned to cache lines, and in large pages if the system has them. */
export function nativeMemory(binding: LookupBinding): IndexMemory {
  return {
    slab() {
      const slab = binding.slab();
      return slab === undefined ? plainMemory.slab() : new Uint32Array(slab);
    },
  };
}
