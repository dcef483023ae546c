import { join } from 'node:path';
import { crc32, isDleError, toBytes } from '@dle/common';
import { readUint64, writeUint64 } from '@dle/common/internal';
import { isDamage } from '../shared/errors.js';
import { replaceFile } from '../vfs/replace-file.js';
import { isMissing } from '../vfs/system-error.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import {
  encodeFileHeader,
  FILE_HEADER_BYTES,
  type FileHeaderFormat,
  readFileHeader,
  sealFileHeader,
} from './header.js';

/*
 *  0               8         9       10             12             16
 *  ├─ "DLEMARK\n" ─┼ version ┼ flags ┼ headerLength ┼ lastChecksum ┤
 *  16 lastSequence   24 lastSegment   32 lastIndex   40 store   56 reserved   60 headerChecksum
 */
const FORMAT: FileHeaderFormat = {
  name: 'flush mark',
  magic: 'DLEMARK\n',
  version: 1,
  reserved: [56],
};

export const FLUSH_MARK_NAME = 'flushed';

/** The two copies are in separate disk blocks, so one damaged block cannot destroy both. */
export const COPY_BYTES = 4096;
export const MARK_BYTES: number = COPY_BYTES + FILE_HEADER_BYTES;
/** The size of the boot tag, which may follow the second copy. */
export const BOOT_TAG_BYTES = 8;

/**
 * Returns the tag of this boot of the machine, or undefined if the system does not tell boots
 * apart. A flush mark with this tag covers every acknowledged write. Any other may lag behind,
 * because it is not flushed with the log.
 */
export function bootTagOf(vfs: Vfs): Uint8Array | undefined {
  const id = vfs.bootId?.();
  if (!id) return undefined;
  const tag = Buffer.alloc(BOOT_TAG_BYTES, 'BOOT');
  tag.writeUInt32LE(crc32(toBytes(id)), 4);
  return tag;
}

/** The last flushed frame. */
export interface FlushedEnd {
  /** 0 if nothing is flushed. */
  readonly lastSequence: number;
  /** The checksum of its header, which the next frame repeats. */
  readonly lastChecksum: number;
  readonly lastSegment: number;
  /** Index of the last entry in the log at that time; 0 if there was none. */
  readonly lastIndex: number;
}

/** The content of the file. */
export interface FoundMark extends FlushedEnd {
  readonly storeId: string;
  /** The offset of the copy that was read. Undefined if both copies are equal. */
  readonly offset?: number;
}

export function flushMarkPath(directory: string): string {
  return join(directory, FLUSH_MARK_NAME);
}

/**
 * Reads the flush mark of the log in `directory`: the newer one of its two copies. Returns
 * `missing` if there is no file, and `damaged` if neither copy is valid. Rejects with `DLE_FORMAT`,
 * `DLE_IO`.
 */
export async function readFlushMark(
  vfs: Vfs,
  directory: string,
): Promise<FoundMark | 'missing' | 'damaged'> {
  const path = flushMarkPath(directory);
  let file: VfsFile;
  try {
    file = vfs.openSync(path, { readOnly: true });
  } catch (thrown) {
    if (isMissing(thrown)) return 'missing';
    throw thrown;
  }
  try {
    const content = new Uint8Array(MARK_BYTES);
    return decodeFlushMark(content.subarray(0, await file.read(content, 0)), path);
  } finally {
    await file.close();
  }
}

/** As `readFlushMark`, without a wait for the thread pool. */
export function readFlushMarkSync(vfs: Vfs, directory: string): FoundMark | 'missing' | 'damaged' {
  try {
    return decodeFlushMark(contentSync(vfs, directory), flushMarkPath(directory));
  } catch (thrown) {
    if (isMissing(thrown)) return 'missing';
    throw thrown;
  }
}

function contentSync(vfs: Vfs, directory: string): Uint8Array {
  const file = vfs.openSync(flushMarkPath(directory), { readOnly: true });
  try {
    const bytes = new Uint8Array(MARK_BYTES);
    return bytes.subarray(0, file.readSync(bytes, 0));
  } finally {
    // The file was only read, so a failed close loses nothing.
    file.close().catch(() => undefined);
  }
}

/** Decodes the content of a flush mark file. Throws `DLE_FORMAT`. */
export function decodeFlushMark(content: Uint8Array, path: string): FoundMark | 'damaged' {
  const copies = [0, COPY_BYTES].map((offset) => decodeCopy(content, offset, path));
  const whole = copies.filter((copy) => copy !== undefined);
  return whole.sort((a, b) => b.lastSequence - a.lastSequence)[0] ?? 'damaged';
}

function decodeCopy(content: Uint8Array, offset: number, path: string): FoundMark | undefined {
  const found = readFileHeader(FORMAT, content.subarray(offset), { name: path, offset });
  if (found === undefined) return undefined;
  const { view, storeId } = found;
  return {
    offset,
    storeId,
    lastChecksum: view.getUint32(12, true),
    lastSequence: readUint64(view, 16),
    lastSegment: readUint64(view, 24),
    lastIndex: readUint64(view, 32),
  };
}

/**
 * Returns the offset of the first damage in the file, or undefined if both copies are valid and
 * belong to `storeId`. Reads synchronously, so that no write of this process comes between. Throws
 * `DLE_IO`.
 */
export function findMarkDamage(vfs: Vfs, directory: string, storeId: string): number | undefined {
  const content = contentSync(vfs, directory);
  for (const offset of [0, COPY_BYTES]) {
    const origin = { name: flushMarkPath(directory), offset };
    const found = readFileHeader(FORMAT, content.subarray(offset), origin);
    if (found?.storeId !== storeId) return offset;
  }
  const between = content.subarray(FILE_HEADER_BYTES, COPY_BYTES).findIndex((byte) => byte !== 0);
  return between === -1 ? undefined : FILE_HEADER_BYTES + between;
}

export function encodeFlushMark(mark: FoundMark): Uint8Array {
  const bytes = new Uint8Array(MARK_BYTES);
  const copy = encodeFileHeader(FORMAT, mark.storeId, (view) => fill(view, mark));
  bytes.set(copy, 0);
  bytes.set(copy, COPY_BYTES);
  return bytes;
}

function fill(view: DataView, mark: FlushedEnd): void {
  view.setUint32(12, mark.lastChecksum, true);
  writeUint64(view, 16, mark.lastSequence);
  writeUint64(view, 24, mark.lastSegment);
  writeUint64(view, 32, mark.lastIndex);
}

/**
 * A small file that stores how far the log is flushed. From the log alone, recovery cannot tell a
 * lost end from a torn write that was never flushed.
 *
 * - It is written after each flush of the log. It is flushed itself only when the log is idle or
 *   closed. It never claims more than the log has flushed, so the system may write it at any time.
 * - The two copies are written in turn. A crash during a write leaves the other copy valid.
 * - It is not written through a memory map, because a full disk on a copy-on-write file system
 *   would then crash the process.
 */
export class FlushMark {
  #file: VfsFile;
  readonly #storeId: string;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The offset of the copy that is written next. It is never the only valid copy. */
  #offset: number;
  #recorded: number;
  /** The last frame that both copies record on the disk; -1 if unknown. */
  #synced = -1;
  /** The boot tag, until it is in the file. */
  #unwrittenTag: Uint8Array | undefined;

  private constructor(file: VfsFile, mark: FoundMark) {
    this.#file = file;
    this.#storeId = mark.storeId;
    this.#bytes = encodeFileHeader(FORMAT, mark.storeId, (view) => fill(view, mark));
    this.#view = new DataView(this.#bytes.buffer);
    this.#recorded = mark.lastSequence;
    this.#offset = mark.offset === 0 ? COPY_BYTES : 0;
  }

  /**
   * Opens the flush mark of a log that was recovered and flushed up to `end`. `found` is the
   * content of the present file. Throws `DLE_IO`, and `DLE_DISK_FULL` if the file must be created.
   */
  static async open(
    vfs: Vfs,
    directory: string,
    end: FoundMark,
    found: FoundMark | 'missing' | 'damaged',
  ): Promise<FlushMark> {
    const isOwn = typeof found === 'object' && found.storeId === end.storeId;
    if (!isOwn) await replaceFile(vfs, directory, FLUSH_MARK_NAME, [encodeFlushMark(end)]);
    const mark = new FlushMark(vfs.openSync(flushMarkPath(directory)), isOwn ? found : end);
    try {
      if (end.lastSequence !== mark.#recorded) mark.record(end);
      return mark;
    } catch (thrown) {
      await mark.close();
      throw thrown;
    }
  }

  /** Adds the boot tag to the file with the next mark. */
  tag(vfs: Vfs): void {
    this.#unwrittenTag = bootTagOf(vfs);
  }

  /**
   * Records that the log is flushed up to `end`. Returns false if the disk has no space for that.
   * Throws `DLE_IO`.
   */
  record(end: FlushedEnd): boolean {
    fill(this.#view, end);
    sealFileHeader(this.#bytes, this.#view);
    this.#recorded = end.lastSequence;
    return this.#write();
  }

  /**
   * Replaces the file if it is damaged or missing, and returns undefined otherwise. Nothing may be
   * recorded meanwhile. Throws or rejects with `DLE_IO`, `DLE_DISK_FULL`.
   */
  replaceIfDamaged(vfs: Vfs, directory: string): Promise<void> | undefined {
    return this.#isDamaged(vfs, directory) ? this.#replace(vfs, directory) : undefined;
  }

  async #replace(vfs: Vfs, directory: string): Promise<void> {
    const content = new Uint8Array(MARK_BYTES);
    for (const offset of [0, COPY_BYTES]) content.set(this.#bytes, offset);
    await replaceFile(vfs, directory, FLUSH_MARK_NAME, [content]);
    const old = this.#file;
    this.#file = vfs.openSync(flushMarkPath(directory));
    this.#synced = -1;
    try {
      // Other processes may have the old file open, and must not trust it any more.
      old.writeSync([new Uint8Array(MARK_BYTES)], 0);
    } catch {
      // They also check that their file has its name.
    }
    await old.close();
  }

  #isDamaged(vfs: Vfs, directory: string): boolean {
    try {
      return findMarkDamage(vfs, directory, this.#storeId) !== undefined;
    } catch (thrown) {
      if (isDamage(thrown)) return true;
      throw thrown;
    }
  }

  /**
   * Flushes both copies with the newest mark. Returns the mark, or undefined if the disk has no
   * space for it. Rejects with `DLE_IO`.
   */
  async sync(): Promise<FoundMark | undefined> {
    const noted = this.#recorded;
    const mark = decodeCopy(this.#bytes, 0, this.#file.path);
    if (noted === this.#synced) return mark;
    if (!this.#write()) return undefined;
    await this.#file.datasync();
    this.#synced = noted;
    return mark;
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Writes the next copy. Returns false if a copy-on-write file system has no space. */
  #write(): boolean {
    try {
      this.#file.writeSync([this.#bytes], this.#offset);
      this.#offset = COPY_BYTES - this.#offset;
      if (this.#unwrittenTag !== undefined) this.#file.writeSync([this.#unwrittenTag], MARK_BYTES);
      this.#unwrittenTag = undefined;
      return true;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_DISK_FULL')) throw thrown;
      return false;
    }
  }
}
