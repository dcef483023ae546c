import { MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { SAMPLED_BYTES } from '../compression/sample.js';
import { SegmentCompressor } from '../compression/segment-compressor.js';
import { StoredRecord } from '../compression/stored-record.js';
import { FILE_OVERHEAD_BYTES } from '../files/disk-reserve.js';
import { blockBytesFor } from '../hint-files/packed-block.js';
import { RecordView } from '../log/record.js';
import { allocate } from '../shared/bytes.js';
import type { Vfs } from '../vfs/vfs.js';
import { type SortedOptions, SortedWriter } from './sorted-writer.js';

/**
 * A window is at least this part of a segment. Each segment has a whole window, so a large store
 * does not get too many files.
 */
const WINDOW_PART = 1 / 8;
const MAX_WINDOW_BYTES = 8 * 1024 * 1024;
/** The records that are compressed and written between two pauses, unless the caller says less. */
const STEP_BYTES = 256 * 1024;

export interface RunOptions extends Omit<SortedOptions, 'id' | 'dictionary' | 'blockBytes'> {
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
 *
 * The first record of a segment decides its format. A long key gives it wide blocks of keys, and a
 * value that is too long for a short record leaves it uncompressed.
 *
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
    this.#window = allocate(Math.min(Math.floor(bytes), MAX_WINDOW_BYTES));
  }

  /** Estimated bytes that were added and still need disk space. */
  get unwrittenBytes(): number {
    return this.#heldBytes + (this.#writer?.unwrittenBytes ?? 0);
  }

  /** Adds whole records of the log in ascending key order. The caller may then reuse them. */
  async add(records: Uint8Array): Promise<void> {
    const window = this.#window;
    for (let rest = records; rest.length > 0;) {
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
   * Adds a short record as it is, in place of `add`. Its segment gets the dictionary that it was
   * compressed with, and has no limit for its size.
   */
  async copy(record: Uint8Array, plainBytes: number, dictionary: Uint8Array): Promise<void> {
    const short = new StoredRecord(record);
    short.moveTo(0);
    if (this.#writer?.takes(short.keyLength, true) === false) await this.#endSegment();
    this.#writer ??= await this.#begin(short.keyLength, dictionary);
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

  /** Writes records until their segment is full, or lacks the format. Returns their size. */
  async #write(all: Uint8Array): Promise<number> {
    const { segmentBytes, stepBytes = STEP_BYTES, pause } = this.#options;
    const record = new RecordView(all);
    record.moveTo(0);
    const { keyLength, valueLength } = record;
    // Such a value is larger than a window, and so comes alone.
    const compressor = valueLength > MAX_VALUE_BYTES ? undefined : this.#compressor;
    const goesOn =
      this.#writer?.takes(keyLength, compressor !== undefined) === true &&
      compressor?.suits(all, FILE_OVERHEAD_BYTES) !== false;
    if (!goesOn) await this.#endSegment();
    const blockBytes = this.#writer?.blockBytes ?? blockBytesFor(keyLength);
    while (record.end < all.length && blockBytesFor(record.keyLength) <= blockBytes) {
      record.moveTo(record.end);
    }
    const records =
      blockBytesFor(record.keyLength) > blockBytes ? all.subarray(0, record.offset) : all;
    this.#writer ??= await this.#begin(keyLength, compressor?.begin(records));
    const writer = this.#writer;
    for (let at = 0; at < records.length;) {
      const rest = records.subarray(at);
      const [first, room] = [firstOf(rest).length, segmentBytes - writer.size];
      if (first > room && (at > 0 || goesOn)) {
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

  async #begin(keyLength: number, dictionary: Uint8Array | undefined): Promise<SortedWriter> {
    const id = await this.#options.nextId();
    const blockBytes = blockBytesFor(keyLength);
    return new SortedWriter(this.#vfs, { ...this.#options, id, dictionary, blockBytes });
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
