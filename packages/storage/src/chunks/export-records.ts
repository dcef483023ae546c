import { isDleError } from '@dle/common';
import type { CandidateBatch } from '../compaction/candidate-batch.js';
import { InputRecords, RUN_BYTES } from '../compaction/job-inputs.js';
import { type SegmentSlots, slotOf } from '../key-index/position.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import type { RecordReader } from '../native/native-binding.js';
import type { ReadFrom, ScanTask } from '../scan/task.js';
import type { ViewFiles } from '../scan/view.js';
import { allocate } from '../shared/bytes.js';
import type { VfsFile } from '../vfs/vfs.js';

/** All maps are removed after this many bytes, so that page tables do not grow with the store. */
const UNMAP_AFTER_BYTES = 1024 ** 3;
/** A cold record is loaded together with this much of its file. */
const REGION_BYTES = 256 * 1024;
/** Larger records are read about as fast in any order. */
const SMALL_RECORD_BYTES = 16 * 1024;

/** An export has one read at a time in the thread pool, which the flushes of the log need too. */
export const readInPool: ReadFrom = function* (open, target, position) {
  let count = 0;
  yield {
    runSync: () => {
      count = open().readSync(target, position);
    },
    run: async () => {
      count = await open().read(target, position);
    },
  };
  return count;
};

/**
 * Copies and verifies the records of an export. The addon copies those in the page cache through
 * memory maps. The others are read with system calls, which can report an error of the disk.
 */
export class ExportRecords {
  readonly #files: Pick<SegmentFiles, 'get'>;
  /** The sorted copies of log segments. Each has the negated id of its segment, also as its run. */
  readonly #copies = new Map<number, VfsFile>();
  readonly #rereads = new Map<number, number>();
  readonly #slots: SegmentSlots;
  readonly #native: RecordReader | undefined = nativeBinding()?.createRecordReader(1);
  /** For the slot of each file that was read, whether it could be mapped. */
  readonly #mapped = new Map<number, boolean>();
  /** The sorted run of each sealed file, by id. Log segments have 0. */
  readonly #runs: Map<number, number>;
  readonly #readers = new Map<number, InputRecords>();
  /** The numbers of the regions that were loaded, by segment. */
  readonly #loaded = new Map<number, Set<number>>();
  #region: Uint8Array | undefined;
  #bytesSinceUnmap = 0;

  constructor(files: SegmentFiles, slots: SegmentSlots, { sealed }: ViewFiles) {
    this.#files = { get: (id) => this.#copies.get(id) ?? files.get(id) };
    this.#slots = slots;
    this.#runs = new Map(sealed.map(({ id, run }) => [id, run]));
  }

  /** Fills `target` with the records at `places` of the batch. Throws `DLE_CORRUPT`, `DLE_IO`. */
  *copy(batch: CandidateBatch, places: Uint32Array, target: Uint8Array): ScanTask<void> {
    let offset = 0;
    for (let from = 0; from < places.length;) {
      const end = from + this.#copyMapped(batch, places, from, target, offset);
      while (from < end) offset += batch.bytesAt(places[from++]!);
      if (from === places.length) break;
      const record = yield* this.#read(batch, places[from++]!);
      target.set(record, offset);
      offset += record.length;
    }
    this.#bytesSinceUnmap += offset;
    if (this.#bytesSinceUnmap > UNMAP_AFTER_BYTES) this.unmap();
  }

  /** Returns how many small records of a segment had left the page cache again when needed. */
  rereadsOf(id: number): number {
    return this.#rereads.get(id) ?? 0;
  }

  /** Loads the first `bytes` of a segment into the page cache, and counts its rereads anew. */
  *reload(id: number, bytes: number): ScanTask<void> {
    // The kernel evicts pages sooner if they are not mapped.
    this.unmap();
    this.#rereads.delete(id);
    for (let at = 0; at * REGION_BYTES < bytes; at++) yield* this.#loadRegion(id, at);
  }

  /** Adds the sorted copy of a log segment, and returns its slot. The caller closes the file. */
  addCopy(id: number, file: VfsFile): number {
    this.unmap();
    this.#copies.set(-id, file);
    this.#runs.set(-id, -id);
    return this.#slots.slotOf(-id);
  }

  unmap(): void {
    this.#native?.release();
    this.#mapped.clear();
    this.#bytesSinceUnmap = 0;
  }

  /** Returns the number of records that the addon has copied. */
  #copyMapped(
    batch: CandidateBatch,
    places: Uint32Array,
    from: number,
    target: Uint8Array,
    offset: number,
  ): number {
    if (this.#native === undefined) return 0;
    return batch.readWith(this.#native, places, from, target.subarray(offset));
  }

  /** Reads one record without a map, and maps its file for the next ones. */
  *#read(batch: CandidateBatch, place: number): ScanTask<Uint8Array> {
    const slot = slotOf(batch.positionAt(place));
    const id = this.#slots.segmentAt(slot);
    const file = this.#files.get(id);
    const expected = batch.expectedAt(place);
    const isCold = this.#mapped.get(slot) === true || file.isCached?.(expected.offset) === false;
    const wasLoaded = this.#loaded.get(id)?.has(Math.floor(expected.offset / REGION_BYTES));
    if (isCold && wasLoaded && expected.bytes <= SMALL_RECORD_BYTES) {
      this.#rereads.set(id, this.rereadsOf(id) + 1);
    }
    if (!this.#mapped.has(slot) && file.descriptor !== undefined) {
      this.#mapped.set(slot, this.#native?.map(slot, file.descriptor, file.size()) === 0);
    }
    const run = this.#runs.get(id) ?? 0;
    const end = expected.offset + Math.max(expected.bytes, run !== 0 ? RUN_BYTES : 0);
    for (let at = Math.floor(expected.offset / REGION_BYTES); at * REGION_BYTES < end; at++) {
      if (this.#loaded.get(id)?.has(at) !== true) yield* this.#loadRegion(id, at);
    }
    if (!this.#readers.has(run)) this.#readers.set(run, new InputRecords(this.#files, run !== 0));
    return this.#readers.get(run)!.read(id, expected);
  }

  /**
   * Loads a region into the page cache while the thread does other work. The records of a log
   * segment are needed in random order, and few large reads are faster than one for each page. A
   * region is loaded only once, since a small page cache would not keep it.
   */
  *#loadRegion(id: number, number: number): ScanTask<void> {
    this.#loaded.set(id, (this.#loaded.get(id) ?? new Set<number>()).add(number));
    this.#region ??= allocate(REGION_BYTES);
    try {
      yield* readInPool(() => this.#files.get(id), this.#region, number * REGION_BYTES);
    } catch (thrown) {
      // The unreadable part may hold no live record.
      if (!isDleError(thrown, 'DLE_IO')) throw thrown;
    }
  }
}
