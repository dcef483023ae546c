import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { failedAssertion } from '@dle/common/internal';
import { isMissing } from '../vfs/system-error.js';
import { BLOCK_BYTES, type Vfs, type VfsFile, writeZeros, ZEROS } from '../vfs/vfs.js';
import { segmentName } from './segment-header.js';

/**
 * Space is allocated in steps. A step is large enough to be rare, and small enough that writing its
 * zeros blocks the thread only briefly.
 */
export const RESERVE_STEP_BYTES: number = 1024 * 1024;
/** The allocation step if the system can allocate without writing zeros (fallocate). */
const SET_ASIDE_STEP_BYTES: number = 4 * 1024 * 1024;

const LEAST_STEP_BYTES = 256 * 1024;

/**
 * Largest allocation step for a segment of `capacity` bytes. The reserve for a full disk depends on
 * it.
 */
export function stepBytes(capacity: number): number {
  const part = Math.max(LEAST_STEP_BYTES, Math.ceil(capacity / 4));
  return Math.min(capacity, part, SET_ASIDE_STEP_BYTES);
}
/**
 * On ext4, a flush of a small write into allocated but unwritten space takes 50 % longer. Therefore
 * zeros are written this many bytes ahead. A large write goes into such space directly, because
 * zeros would double the bytes written.
 */
const FILL_STEP_BYTES = 256 * 1024;
const LARGE_WRITE_BYTES = 32 * 1024;

/**
 * The segment file that the log is writing. Its space is allocated before it is needed. So an
 * accepted write succeeds even on a full disk, and most flushes do not have to update the file
 * size.
 *
 *     written          | filled with zeros | allocated  |
 *     0           tail                  #filled     #reserved       capacity
 */
export class Segment {
  readonly id: number;
  readonly path: string;
  /**
   * The segment is full at this size. An entry larger than a segment gets a segment of its own
   * size.
   */
  capacity: number;
  readonly #file: VfsFile;
  #reserved: number;
  /** Zeros are written only from here on. All data lies before it. */
  #filled: number;
  /** Whether allocating space writes zeros into it, so that it needs no separate filling. */
  #comesFilled = true;
  #lastWriteBytes = 0;

  private constructor(id: number, capacity: number, file: VfsFile) {
    this.id = id;
    this.path = file.path;
    this.capacity = capacity;
    this.#file = file;
    this.#reserved = file.size();
    this.#filled = this.#reserved;
  }

  /** Creates the file. The caller must flush the directory. Throws `DLE_DISK_FULL`. */
  static create(vfs: Vfs, directory: string, id: number, capacity: number): Segment {
    return new Segment(id, capacity, vfs.createSync(join(directory, segmentName(id))));
  }

  /** Opens the last segment of a log, to write behind its last frame. */
  static reopen(vfs: Vfs, directory: string, id: number, capacity: number): Segment {
    const file = vfs.openSync(join(directory, segmentName(id)));
    return new Segment(id, Math.max(capacity, file.size()), file);
  }

  /**
   * Whether the file still exists under its name. Another process may have deleted or replaced it.
   */
  isInPlace(vfs: Vfs): boolean {
    try {
      const file = vfs.openSync(this.path, { readOnly: true });
      const isSame = file.identity() === this.#file.identity();
      file.close().catch(() => undefined);
      return isSame;
    } catch (thrown) {
      // After any other error the file is assumed to exist. A start would otherwise find an empty
      // segment in the middle and take it for the end of the log.
      return !isMissing(thrown);
    }
  }

  /** As `VfsFile.isAtPath`. Undefined if the file has no such check. */
  isAtPath(): boolean | undefined {
    return this.#file.isAtPath?.();
  }

  /** Size of the file. */
  get reserved(): number {
    return this.#reserved;
  }

  /**
   * Allocates the space up to `end`. Throws `DLE_DISK_FULL`; the data written before does not
   * change.
   */
  reserve(end: number): void {
    if (!(end <= this.capacity))
      throw failedAssertion(`segment ${this.id} ends at ${this.capacity}, before ${end}`);
    if (this.#reserved < end) this.#allocate(end - this.#reserved);
    if (this.#filled < end) this.#fill(end);
  }

  /** Allocates a whole step, or only `needed` bytes if the disk has no more. */
  #allocate(needed: number): void {
    const most = this.#comesFilled ? RESERVE_STEP_BYTES : SET_ASIDE_STEP_BYTES;
    const usual = Math.min(stepBytes(this.capacity), most);
    const step = Math.min(Math.max(needed, usual), this.capacity - this.#reserved);
    try {
      this.#allocateExactly(step);
    } catch (thrown) {
      if (step === needed || !isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
      this.#allocateExactly(needed);
    }
  }

  #allocateExactly(length: number): void {
    this.#comesFilled = this.#file.allocateSync(this.#reserved, length);
    this.#reserved += length;
    if (this.#comesFilled) this.#filled = this.#reserved;
  }

  #fill(end: number): void {
    if (end - this.#filled < LARGE_WRITE_BYTES) {
      const length = Math.min(
        FILL_STEP_BYTES - (this.#filled % BLOCK_BYTES),
        this.#reserved - this.#filled,
      );
      writeZeros(this.#file, this.#filled, length, this.#lastWriteBytes);
      this.#filled += length;
    } else {
      this.#filled = end;
    }
  }

  /**
   * Writes behind all earlier data, into allocated space. A copy-on-write file system may have no
   * space even for that. Then `freeSpace` frees reserved space, and the write is retried.
   */
  write(
    parts: readonly Uint8Array[],
    position: number,
    freeSpace: () => boolean = () => false,
  ): void {
    let end = position;
    for (const part of parts) end += part.length;
    if (!(end <= this.#filled))
      throw failedAssertion(`segment ${this.id} was not reserved up to ${end}`);
    this.#lastWriteBytes = end - position;
    const padding = this.#paddingOf(position, end);
    const padded = padding === 0 ? parts : [...parts, ZEROS.subarray(0, padding)];
    try {
      this.#file.writeSync(padded, position);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL') || !freeSpace()) throw thrown;
      this.#file.writeSync(padded, position);
    }
  }

  /**
   * Returns the number of zeros that complete the last block of a write. A write to a part of a
   * block waits until the disk has read the rest, unless the page cache has it, and the zeros that
   * were written ahead may have been evicted.
   */
  #paddingOf(position: number, end: number): number {
    const used = end % BLOCK_BYTES;
    if (used === 0 || end - used < position || this.#file.descriptor === undefined) return 0;
    return end - used + BLOCK_BYTES <= this.#filled ? BLOCK_BYTES - used : 0;
  }

  datasync(): Promise<void> {
    return this.#file.datasync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
