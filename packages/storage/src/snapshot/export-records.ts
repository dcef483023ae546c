import { isDleError } from '@dle/common';
import type { CandidateBatch } from '../compaction/candidate-batch.js';
import { InputRecords } from '../compaction/job-inputs.js';
import { offsetOf, type SegmentSlots, slotOf } from '../key-index/position.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { nativeBinding } from '../native/native.js';
import type { RecordReader } from '../native/native-binding.js';
import type { ViewFiles } from '../scan/view.js';
import { allocate } from '../shared/bytes.js';

/** All maps are removed after this many bytes, so that page tables do not grow with the store. */
const UNMAP_AFTER_BYTES = 1024 ** 3;
/** A cold record of a log segment is loaded together with this much of its file. */
const REGION_BYTES = 256 * 1024;

/**
 * Copies and verifies the records of an export. The addon copies those in the page cache through
 * memory maps. The others are read with system calls, which can report an error of the disk.
 */
export class ExportRecords {
  readonly #files: SegmentFiles;
  readonly #slots: SegmentSlots;
  readonly #native: RecordReader | undefined = nativeBinding()?.createRecordReader(1);
  /** The slots of the files that are mapped, or that turned out not to be mappable. */
  readonly #mapped = new Set<number>();
  /** The sorted run of each sealed file, by id. Log segments have 0. */
  readonly #runs: ReadonlyMap<number, number>;
  readonly #readers = new Map<number, InputRecords>();
  /** The numbers of the regions that were loaded, by segment. */
  readonly #loaded = new Map<number, Set<number>>();
  #region: Uint8Array | undefined;
  #bytesSinceUnmap = 0;

  constructor(files: SegmentFiles, slots: SegmentSlots, { sealed }: ViewFiles) {
    this.#files = files;
    this.#slots = slots;
    this.#runs = new Map(sealed.map(({ id, run }) => [id, run]));
  }

  /** Fills `target` with the records at `places` of the batch. Throws `DLE_CORRUPT`, `DLE_IO`. */
  copy(batch: CandidateBatch, places: Uint32Array, target: Uint8Array): void {
    let offset = 0;
    for (let from = 0; from < places.length; ) {
      const end = from + this.#copyMapped(batch, places, from, target, offset);
      while (from < end) offset += batch.bytesAt(places[from++]!);
      if (from === places.length) break;
      const record = this.#read(batch, places[from++]!);
      target.set(record, offset);
      offset += record.length;
    }
    this.#bytesSinceUnmap += offset;
    if (this.#bytesSinceUnmap > UNMAP_AFTER_BYTES) this.unmap();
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
    const { positions, lengths, indexes, keys, keyEnds } = batch.columns;
    const rest = target.subarray(offset);
    return this.#native.read(positions, lengths, indexes, keys, keyEnds, places, from, rest);
  }

  /** Reads one record without a map, and maps its file for the next ones. */
  #read(batch: CandidateBatch, place: number): Uint8Array {
    const slot = slotOf(batch.positionAt(place));
    const id = this.#slots.segmentAt(slot);
    if (!this.#mapped.has(slot)) {
      this.#mapped.add(slot);
      const file = this.#files.get(id);
      if (file.descriptor !== undefined) this.#native?.map(slot, file.descriptor, file.size());
    }
    const run = this.#runs.get(id) ?? 0;
    if (run === 0) this.#loadRegion(id, offsetOf(batch.positionAt(place)));
    if (!this.#readers.has(run)) this.#readers.set(run, new InputRecords(this.#files, run > 0));
    return this.#readers.get(run)!.read(id, batch.expectedAt(place));
  }

  /**
   * The records of a log segment are needed in random order, and few large reads load them faster
   * than one for each page. A region is loaded only once, since the page cache may not keep it.
   */
  #loadRegion(id: number, offset: number): void {
    const number = Math.floor(offset / REGION_BYTES);
    const loaded = this.#loaded.get(id) ?? new Set();
    if (loaded.has(number)) return;
    this.#loaded.set(id, loaded.add(number));
    this.#region ??= allocate(REGION_BYTES);
    try {
      this.#files.get(id).readSync(this.#region, number * REGION_BYTES);
    } catch (thrown) {
      // The unreadable part may hold no live record.
      if (!isDleError(thrown, 'DLE_IO')) throw thrown;
    }
  }
}
