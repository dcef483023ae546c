import { EMPTY_BYTES } from '@dle/common/internal';
import { allocate } from '../shared/bytes.js';

/** The part of a file handle that sequential reads need. */
export interface ReadableFile {
  readonly path: string;
  size(): number;
  read(target: Uint8Array, position: number): Promise<number>;
  close(): Promise<void>;
}

/** Opens files for reading. */
export interface ReadableFiles {
  openSync(path: string, options: { readonly readOnly: true }): ReadableFile;
}

const CHUNK_BYTES = 1024 * 1024;

/** The size of a reused buffer: small enough to stay in the CPU cache. */
const REUSED_BYTES = 256 * 1024;

/** Reads a file sequentially in large pieces. Returned bytes never change, except with `reusing`. */
export class ChunkReader {
  readonly size: number;
  readonly #file: ReadableFile;
  #chunk: Uint8Array = EMPTY_BYTES;
  #chunkOffset = 0;

  readonly #chunkBytes: number;
  #nextBytes: number;
  /** The memory for all pieces, if it is reused. */
  #reused: Uint8Array | undefined;

  /** Returns a reader that leaves no garbage. Its bytes are valid only until the next `read`. */
  static reusing(
    file: ReadableFile,
    chunkBytes: number = REUSED_BYTES,
    firstBytes?: number,
  ): ChunkReader {
    const reader = new ChunkReader(file, chunkBytes, firstBytes);
    reader.#reused = EMPTY_BYTES;
    return reader;
  }

  /** The first piece has `firstBytes` bytes. Each further one is twice as large, up to `chunkBytes`. */
  constructor(
    file: ReadableFile,
    chunkBytes: number = CHUNK_BYTES,
    firstBytes: number = chunkBytes,
  ) {
    this.#file = file;
    this.#chunkBytes = chunkBytes;
    this.#nextBytes = firstBytes;
    this.size = file.size();
  }

  /** Returns `length` bytes from `offset` on, or fewer at the end of the file. */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const wanted = Math.max(0, Math.min(length, this.size - offset));
    const start = offset - this.#chunkOffset;
    if (start < 0 || start + wanted > this.#chunk.length) await this.#fill(offset, wanted);
    const from = offset - this.#chunkOffset;
    return this.#chunk.subarray(from, from + wanted);
  }

  async #fill(offset: number, wanted: number): Promise<void> {
    const bytes = Math.min(Math.max(this.#nextBytes, wanted), Math.max(0, this.size - offset));
    this.#nextBytes = Math.min(2 * this.#nextBytes, this.#chunkBytes);
    if (this.#reused !== undefined && this.#reused.length < bytes) this.#reused = allocate(bytes);
    const chunk = this.#reused?.subarray(0, bytes) ?? allocate(bytes);
    this.#chunk = EMPTY_BYTES;
    const count = await this.#file.read(chunk, offset);
    this.#chunk = chunk.subarray(0, count);
    this.#chunkOffset = offset;
  }
}

/**
 * A file that is open only during each read. More of them can be read side by side than a process
 * has file descriptors, and the disk space of a deleted file is free at once.
 */
export class TransientFile implements ReadableFile {
  readonly path: string;
  readonly #files: ReadableFiles;
  readonly #size: number;
  readonly #beforeRead: ((bytes: number) => Promise<void>) | undefined;

  /** Throws `DLE_IO`. */
  constructor(files: ReadableFiles, path: string, beforeRead?: (bytes: number) => Promise<void>) {
    this.path = path;
    this.#files = files;
    this.#beforeRead = beforeRead;
    const file = files.openSync(path, { readOnly: true });
    this.#size = file.size();
    file.close().catch(() => undefined);
  }

  size(): number {
    return this.#size;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    await this.#beforeRead?.(target.length);
    const file = this.#files.openSync(this.path, { readOnly: true });
    try {
      return await file.read(target, position);
    } finally {
      await file.close();
    }
  }

  async close(): Promise<void> {}
}
