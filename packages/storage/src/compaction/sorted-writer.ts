import { join } from 'node:path';
import { encodeDictionary } from '../compression/dictionary.js';
import {
  createHintFileEncoder,
  type RecordKeyEncoder,
} from '../hint-files/create-hint-file-encoder.js';
import {
  blockOffset,
  encodeHintFileHeader,
  type HintFileHeader,
  hintFileName,
} from '../hint-files/hint-file-format.js';
import { blockBytesFor } from '../hint-files/packed-block.js';
import {
  encodeSortedHeader,
  SORTED_HEADER_BYTES,
  sortedCheckpoint,
  sortedName,
} from '../hint-files/sorted-table.js';
import { allocate } from '../shared/bytes.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';

/**
 * The size of one write. It is smaller than that of `NodeFile`, for the reason given there. That
 * makes a third fewer reads slow afterwards, and writing large values takes 5 % longer.
 */
const PIECE_BYTES = 16 * 1024;
/** Bytes between two flushes. One large flush at the end would delay the flushes of the log. */
const FLUSH_BYTES = 4 * 1024 * 1024;

export interface SortedOptions {
  readonly directory: string;
  readonly storeId: string;
  readonly id: number;
  readonly run: number;
  /** The lowest index that a record may have. */
  readonly firstIndex: number;
  /** Undefined if the segment is not compressed. */
  readonly dictionary: Uint8Array | undefined;
  /** The size of the blocks of the hint file. */
  readonly blockBytes: number;
  /** Gets the records as they are written, with the offset of the first one. */
  readonly onWritten?: ((records: Uint8Array, offset: number) => void) | undefined;
}

/**
 * Writes a sorted table and its hint file. Neither is read before `finish` resolves. Until the
 * manifest names the segment, the next start deletes both.
 */
export class SortedWriter {
  readonly #vfs: Vfs;
  readonly #options: SortedOptions;
  readonly #file: VfsFile;
  readonly #hintFile: VfsFile;
  readonly #keys: RecordKeyEncoder;
  readonly #piece: Uint8Array = allocate(PIECE_BYTES);
  readonly #sizes = { dictionaryBytes: 0, plainBytes: 0 };
  /** The records of the dictionary, until they are written. */
  #copies: Uint8Array | undefined;
  #pieceEnd = 0;
  /** Bytes of the segment written so far. */
  #written: number = SORTED_HEADER_BYTES;
  #unflushed = 0;
  #flushing: Promise<void> | undefined;
  #blocks = 0;

  /** Throws `DLE_DISK_FULL`, `DLE_IO`. */
  constructor(vfs: Vfs, options: SortedOptions) {
    this.#vfs = vfs;
    this.#options = options;
    const { directory, id } = options;
    this.#file = vfs.createSync(join(directory, sortedName(id)));
    this.#hintFile = vfs.createSync(join(directory, hintFileName(id)));
    this.#keys = createHintFileEncoder(id, options.firstIndex, options.blockBytes);
    if (options.dictionary === undefined) return;
    this.#copies = encodeDictionary(options.dictionary);
    this.#sizes.dictionaryBytes = this.#copies.length;
  }

  /**
   * The size of the segment so far. A compressed segment counts with its hint file, which can be
   * just as large. The reserve must have room for both.
   */
  get size(): number {
    const isCompressed = this.#options.dictionary !== undefined;
    return this.#end() + (isCompressed ? this.#blocks * this.#options.blockBytes : 0);
  }

  get blockBytes(): number {
    return this.#options.blockBytes;
  }

  /** Whether the segment has the format for a record. */
  takes(keyLength: number, isCompressed: boolean): boolean {
    const { dictionary, blockBytes } = this.#options;
    return blockBytesFor(keyLength) <= blockBytes && isCompressed === (dictionary !== undefined);
  }

  /** Estimated bytes that are not written yet: records, and the last blocks of the hint file. */
  get unwrittenBytes(): number {
    return this.#pieceEnd + 2 * this.#options.blockBytes;
  }

  /**
   * Adds whole records in ascending key order: short ones if the segment is compressed.
   * `plainBytes` is their size as records of the log.
   */
  add(records: Uint8Array, plainBytes: number): void {
    if (this.#copies !== undefined) this.#append(this.#copies);
    this.#copies = undefined;
    this.#sizes.plainBytes += plainBytes;
    const offset = this.#end();
    this.#append(records);
    this.#writeBlocks(this.#keys.addRecords(records, offset));
    this.#options.onWritten?.(records, offset);
  }

  /**
   * Starts a flush if enough was written since the last one, and does not wait for it. Throws the
   * error of the previous flush.
   */
  async flushSome(): Promise<void> {
    if (this.#unflushed < FLUSH_BYTES) return;
    this.#unflushed = 0;
    await this.#flushing;
    const flushing = this.#file.datasync();
    // The next call, or `finish`, reports the error.
    flushing.catch(() => undefined);
    this.#flushing = flushing;
  }

  /** Completes both files. They are durable if the promise resolves, and else deleted. */
  async finish(): Promise<HintFileHeader> {
    try {
      return await this.#finish();
    } catch (thrown) {
      await this.discard();
      throw thrown;
    }
  }

  async #finish(): Promise<HintFileHeader> {
    this.#writePiece();
    const { id, run, storeId, firstIndex, directory, dictionary } = this.#options;
    const isCompressed = dictionary !== undefined;
    this.#writeBlocks(this.#keys.finish());
    const { counts, highestIndex } = this.#keys;
    const head = encodeSortedHeader({
      id,
      run,
      isCompressed,
      records: counts.keys,
      firstIndex,
      storeId,
    });
    this.#file.writeSync([head], 0);
    const header: HintFileHeader = {
      ...sortedCheckpoint(id, storeId, this.#written, highestIndex),
      ...counts,
      sorted: true,
      compressed: isCompressed ? this.#sizes : undefined,
      firstIndex,
    };
    this.#hintFile.writeSync([encodeHintFileHeader(header)], 0);
    await this.#flushing;
    // The order does not matter, because neither file is used before both are flushed.
    await Promise.all([this.#file.datasync(), this.#hintFile.datasync()]);
    await this.#file.close();
    await this.#hintFile.close();
    await this.#vfs.syncDirectory(directory);
    return header;
  }

  /** Deletes both files. Ignores errors. */
  async discard(): Promise<void> {
    await this.#file.close().catch(() => undefined);
    await this.#hintFile.close().catch(() => undefined);
    const { directory, id } = this.#options;
    await this.#vfs.unlink(join(directory, sortedName(id))).catch(() => undefined);
    await this.#vfs.unlink(join(directory, hintFileName(id))).catch(() => undefined);
  }

  #end(): number {
    return this.#written + this.#pieceEnd;
  }

  #append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      // A write ends at a multiple of PIECE_BYTES in the file.
      const room = PIECE_BYTES - (this.#end() % PIECE_BYTES);
      const part = bytes.subarray(at, at + room);
      this.#piece.set(part, this.#pieceEnd);
      this.#pieceEnd += part.length;
      at += part.length;
      if (part.length === room) this.#writePiece();
    }
  }

  #writeBlocks(blocks: Iterable<Uint8Array>): void {
    for (const block of blocks) {
      this.#hintFile.writeSync([block], blockOffset(this.#blocks++, block.length));
    }
  }

  #writePiece(): void {
    if (this.#pieceEnd === 0) return;
    this.#file.writeSync([this.#piece.subarray(0, this.#pieceEnd)], this.#written);
    this.#written += this.#pieceEnd;
    this.#unflushed += this.#pieceEnd;
    this.#pieceEnd = 0;
  }
}
