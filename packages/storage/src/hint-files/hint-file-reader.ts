import { join } from 'node:path';
import {
  ChunkReader,
  type ReadableFile,
  type ReadableFiles,
  TransientFile,
} from '../log/chunk-reader.js';
import { allocate } from '../shared/bytes.js';
import { corrupt, type Origin } from '../shared/errors.js';
import {
  blockOffset,
  HINT_FILE_HEADER_BYTES,
  type HintFileHeader,
  hintFileBytes,
  hintFileName,
  readHintFileHeader,
} from './hint-file-format.js';
import type { Block } from './key-block.js';
import { PACKED_BLOCK_BYTES, readPackedBlock } from './packed-block.js';

/** Returns blocks of keys in ascending order. */
export interface BlockSource {
  /** The segment of the last returned block. */
  readonly segment: number;
  /** The entries of the last returned block store their log indexes relative to this index. */
  readonly firstIndex: number;
  /** Returns the next block, or `undefined` at the end. See `reusingBlocks`. */
  next(): Promise<Block | undefined>;
  close(): Promise<void>;
}

/** Number of bytes that are read at once. */
const READ_AHEAD_BYTES = 256 * 1024;
/**
 * Limits for all hint files that are read side by side: bytes that are read ahead, and open files.
 */
const MAX_READ_AHEAD_BYTES = 64 * 1024 * 1024;
const MAX_OPEN = 128;

/** Reads and verifies a hint file from the beginning to the end. */
export class HintFileReader implements BlockSource {
  readonly header: HintFileHeader;
  readonly #file: ReadableFile;
  readonly #reader: ChunkReader;
  #blocks = 0;
  #keys = 0;
  #memoryFor: (bytes: number) => Uint8Array = allocate;

  /**
   * `together` is the number of hint files that are read side by side. Throws `DLE_CORRUPT`,
   * `DLE_IO`, and `DLE_FORMAT` for an unknown version.
   */
  static async open(
    vfs: ReadableFiles,
    directory: string,
    segment: number,
    together = 1,
  ): Promise<HintFileReader> {
    const path = join(directory, hintFileName(segment));
    const isOpen = together <= MAX_OPEN;
    const file = isOpen ? vfs.openSync(path, { readOnly: true }) : new TransientFile(vfs, path);
    try {
      const share = Math.floor(MAX_READ_AHEAD_BYTES / together);
      const ahead = Math.max(Math.min(READ_AHEAD_BYTES, share), PACKED_BLOCK_BYTES);
      const reader = ChunkReader.reusing(file, ahead, blockOffset(1, PACKED_BLOCK_BYTES));
      const head = await reader.read(0, HINT_FILE_HEADER_BYTES);
      const header = readHintFileHeader(head, segment, { name: path, offset: 0 });
      const size = hintFileBytes(header);
      if (reader.size !== size) {
        throw corrupt({ name: path, offset: 0 }, 0, `${reader.size} bytes instead of ${size}`);
      }
      return new HintFileReader(header, file, reader);
    } catch (thrown) {
      await file.close();
      throw thrown;
    }
  }

  private constructor(header: HintFileHeader, file: ReadableFile, reader: ChunkReader) {
    this.header = header;
    this.#file = file;
    this.#reader = reader;
  }

  /**
   * From now on, only the last two blocks stay valid, and not all. New memory for each block would
   * cause a full garbage collection for every million keys.
   */
  reusingBlocks(): this {
    const buffers = [allocate(0), allocate(0)];
    this.#memoryFor = (bytes) => {
      buffers.reverse();
      if (buffers[0]!.length < bytes) buffers[0] = allocate(bytes);
      return buffers[0]!.subarray(0, bytes);
    };
    return this;
  }

  get segment(): number {
    return this.header.segment;
  }

  get firstIndex(): number {
    return this.header.firstIndex;
  }

  /** Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`. */
  async next(): Promise<Block | undefined> {
    const { blocks, keys } = this.header;
    if (this.#blocks === blocks) {
      if (this.#keys === keys) return undefined;
      throw corrupt(this.#originAt(0), 0, `${this.#keys} keys instead of ${keys}`);
    }
    const block = await this.#read(this.#blocks++);
    this.#keys += block.count;
    return block;
  }

  /** Reads the fence blocks. Entry `n` of all fence blocks together belongs to block `n`. */
  async readFences(): Promise<Block[]> {
    const { blocks, fences } = this.header;
    const found: Block[] = [];
    for (let fence = 0; fence < fences; fence++) found.push(await this.#read(blocks + fence));
    return found;
  }

  /** Reads the block `number`, independently of `next`. */
  readAt(number: number): Promise<Block> {
    return this.#read(number);
  }

  /**
   * Verifies the fence blocks. Call it after `next` has returned all keys. Throws as `next` does.
   */
  async verifyFences(): Promise<void> {
    const { blocks, fences } = this.header;
    const count = (await this.readFences()).reduce((sum, block) => sum + block.count, 0);
    const wanted = fences === 0 ? 0 : blocks;
    if (count === wanted) return;
    throw corrupt(this.#originAt(0), 0, `${count} fences instead of ${wanted}`);
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  async #read(number: number): Promise<Block> {
    const { blockBytes } = this.header;
    const offset = blockOffset(number, blockBytes);
    const bytes = await this.#reader.read(offset, blockBytes);
    return readPackedBlock(bytes, this.segment, number, this.#originAt(offset), this.#memoryFor);
  }

  #originAt(offset: number): Origin {
    return { name: this.#file.path, offset };
  }
}
