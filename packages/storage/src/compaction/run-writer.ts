import { EMPTY_BYTES } from '@dle/common';
import { SAMPLED_BYTES } from '../compression/sample.js';
import { SegmentCompressor } from '../compression/segment-compressor.js';
import { FILE_OVERHEAD_BYTES } from '../files/disk-reserve.js';
import { RecordView } from '../log/record.js';
import { allocate } from '../shared/bytes.js';
import type { Vfs } from '../vfs/vfs.js';
import { type SortedOptions, SortedWriter } from './sorted-writer.js';

/**
 * A window is at least this part of a segment. Each segment has a whole window, so a large store
 * does not get too many files.
 */
const WINDOW_PART = 1 / 8;
/** The records that are compressed and written between two pauses, unless the caller says less. */
const STEP_BYTES = 256 * 1024;

export interface RunOptions extends Omit<SortedOptions, 'id' | 'dictionary'> {
  readonly compresses: boolean;
  /** Size of a segment, unless a single record is larger. */
  readonly segmentBytes: number;
  readonly stepBytes?: number | undefined;
  readonly pause?: () => Promise<void>;
  /** Returns the id of the next segment. */
  nextId(): number | Promise<number>;
  /** Takes a segment that has all its records. It must call `finish` or `discard`. */
  onFull(writer: SortedWriter): Promise<void>;
}

/**
 * Writes records to the segments of a sorted run. With compression, it holds them back in a window,
 * and samples each window before it writes any of it. A segment takes its dictionary from its first
 * window, and ends in front of a window that would be smaller with a dictionary of its own.
 * Calls throw `DLE_DISK_FULL`, `DLE_IO`; then only `discard` may follow.
 */
export class RunWriter {
  readonly #vfs: Vfs;
  readonly #options: RunOptions;
  readonly #compressor: SegmentCompressor | undefined;
  readonly #window: Uint8Array = EMPTY_BYTES;
  #heldBytes = 0;
  #writer: SortedWriter | undefined;

  constructor(vfs: Vfs, options: RunOptions) {
    const { compresses, segmentBytes } = options;
    this.#vfs = vfs;
    this.#options = options;
    if (!compresses) return;
    this.#compressor = new SegmentCompressor(segmentBytes);
    const bytes = Math.min(Math.max(SAMPLED_BYTES, segmentBytes * WINDOW_PART), segmentBytes / 2);
    this.#window = allocate(Math.floor(bytes));
  }

  /** Estimated bytes that were added and still need disk space. */
  get unwrittenBytes(): number {
    return this.#heldBytes + (this.#writer?.unwrittenBytes ?? 0);
  }

  /** Adds whole records of the log in ascending key order. The caller may then reuse them. */
  async add(records: Uint8Array): Promise<void> {
    const window = this.#window;
    for (let rest = records; rest.length > 0; ) {
      let bytes = bytesWithin(rest, window.length - this.#heldBytes);
      if (bytes > 0) {
        window.set(rest.subarray(0, bytes), this.#heldBytes);
        this.#heldBytes += bytes;
      } else if (this.#heldBytes > 0) await this.#writeWindow();
      else bytes = await this.#write(window.length === 0 ? rest : firstOf(rest));
      rest = rest.subarray(bytes);
    }
  }

  /**
   * Adds a short record as it is, in place of `add`. All go to one segment, which has the
   * dictionary that they were compressed with.
   */
  async copy(record: Uint8Array, plainBytes: number, dictionary: Uint8Array): Promise<void> {
    this.#writer ??= await this.#begin(dictionary);
    this.#writer.add(record, plainBytes);
  }

  /** See `SortedWriter.flushSome`. */
  async flushSome(): Promise<void> {
    await this.#writer?.flushSome();
  }

  /** Writes what is held back, and passes on the last segment. */
  async end(): Promise<void> {
    while (this.#heldBytes > 0) await this.#writeWindow();
    await this.#endSegment();
  }

  /** Deletes the segment that is not full. */
  async discard(): Promise<void> {
    await this.#writer?.discard();
  }

  /** What a full segment leaves of the window is the start of the next window. */
  async #writeWindow(): Promise<void> {
    const written = await this.#write(this.#window.subarray(0, this.#heldBytes));
    this.#window.copyWithin(0, written, this.#heldBytes);
    this.#heldBytes -= written;
  }

  /** Writes records until their segment is full. Returns their size. */
  async #write(records: Uint8Array): Promise<number> {
    const { segmentBytes, stepBytes = STEP_BYTES, pause } = this.#options;
    const compressor = this.#compressor;
    if (this.#writer && compressor?.suits(records, FILE_OVERHEAD_BYTES) === false) {
      await this.#endSegment();
    }
    const isNew = this.#writer === undefined;
    this.#writer ??= await this.#begin(compressor?.begin(records));
    const writer = this.#writer;
    for (let at = 0; at < records.length; ) {
      const rest = records.subarray(at);
      const [first, room] = [firstOf(rest).length, segmentBytes - writer.size];
      if (first > room && (at > 0 || !isNew)) {
        await this.#endSegment();
        return at;
      }
      const step = rest.subarray(0, Math.max(first, bytesWithin(rest, Math.min(room, stepBytes))));
      writer.add(compressor?.compress(step) ?? step, step.length);
      at += step.length;
      if (at < records.length && room >= stepBytes) await pause?.();
    }
    return records.length;
  }

  async #begin(dictionary: Uint8Array | undefined): Promise<SortedWriter> {
    const id = await this.#options.nextId();
    return new SortedWriter(this.#vfs, { ...this.#options, id, dictionary });
  }

  async #endSegment(): Promise<void> {
    const writer = this.#writer;
    this.#writer = undefined;
    if (writer !== undefined) await this.#options.onFull(writer);
  }
}

function firstOf(records: Uint8Array): Uint8Array {
  const record = new RecordView(records);
  record.moveTo(0);
  return records.subarray(0, record.end);
}

/** Returns the size of the first records that fit into `room` bytes. */
function bytesWithin(records: Uint8Array, room: number): number {
  if (records.length <= room) return records.length;
  const record = new RecordView(records);
  do record.moveTo(record.end);
  while (record.end <= room);
  return record.offset;
}
