import { createHash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ReadPart } from '@dle/client';
import { DleError, toBytes, toText } from '@dle/common';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { type CountedChunk, giveToOwnerOf } from '@dle/storage/internal';

/*
 * The format of a backup file, see FORMAT.md. All numbers are little-endian.
 *
 *   "dle backup 1\n"   length u32   header: JSON
 *   parts:   length u32   count u32   keyLength u16   last key   records
 *   at the end:   SHA-256 of everything before it
 *
 * The last part has the key length ffff and no last key.
 */
const MAGIC: Uint8Array = toBytes('dle backup 1\n');
const PART_HEAD_BYTES = 10;
const NO_KEY = 0xffff;
const DIGEST_BYTES = 32;
const MAX_HEADER_BYTES = 64 * 1024;
/**
 * An upper bound for the size of a part. A part with a single record has at most one key and one
 * value.
 */
const MAX_PART_BYTES = 16 * 1024 * 1024;

/**
 * Bytes between two flushes. One large flush at the end would stall the log of a node that shares
 * the disk.
 */
const FLUSH_BYTES = 8 * 1024 * 1024;

/**
 * The header of a backup file: what all its parts have in common. It names the node and the cursor,
 * so that an unfinished backup can be continued.
 */
export interface BackupHeader
  extends Omit<ReadPart, 'records' | 'next' | 'count' | 'totalBytes' | 'maxSkip'> {
  /** In milliseconds since 1970. */
  readonly createdAt: number;
}

/** Writes a backup file, or continues an unfinished one. */
export class BackupWriter {
  readonly #file: FileHandle;
  readonly #hash = createHash('sha256');

  /** Creates or empties the file. Only its owner can read it, as with the data of a node. */
  static async create(path: string, header: BackupHeader): Promise<BackupWriter> {
    const file = await open(path, 'w', 0o600);
    giveToOwnerOf(dirname(path), file.fd);
    const writer = new BackupWriter(file);
    const text = toBytes(JSON.stringify(header));
    await writer.#write([MAGIC, uint32(text.length), text]).catch(async (thrown: unknown) => {
      await file.close();
      throw thrown;
    });
    return writer;
  }

  /** Continues after the last part that `reader` has read. */
  static async resume(path: string, reader: BackupReader): Promise<BackupWriter> {
    const file = await open(path, 'r+');
    const writer = new BackupWriter(file);
    await file.truncate(reader.position);
    const buffer = Buffer.alloc(1024 * 1024);
    for (let at = 0; at < reader.position;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, at);
      writer.#hash.update(buffer.subarray(0, bytesRead));
      at += bytesRead;
    }
    writer.#position = reader.position;
    return writer;
  }

  #position = 0;
  #flushedPosition = 0;
  #flushing: Promise<void> | undefined;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  async add({ records, next, count }: Omit<CountedChunk, 'after'>): Promise<void> {
    const head = Buffer.alloc(PART_HEAD_BYTES);
    head.writeUInt32LE(records.length, 0);
    head.writeUInt32LE(count, 4);
    head.writeUInt16LE(next?.length ?? NO_KEY, 8);
    await this.#write(next === undefined ? [head, records] : [head, next, records]);
    if (this.#position - this.#flushedPosition < FLUSH_BYTES) return;
    await this.#flushing;
    this.#flushedPosition = this.#position;
    this.#flushing = this.#file.datasync();
    // The next flush reports the error.
    this.#flushing.catch(() => undefined);
  }

  /** Writes the checksum. Resolves when the file is on disk. */
  async finish(): Promise<void> {
    await this.#put(this.#hash.digest());
    await this.#flushing;
    await this.#file.datasync();
    await this.close();
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  async #write(parts: readonly Uint8Array[]): Promise<void> {
    for (const part of parts) {
      this.#hash.update(part);
      await this.#put(part);
    }
  }

  async #put(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      const [length, position] = [bytes.length - at, this.#position + at];
      const { bytesWritten } = await this.#file.write(bytes, at, length, position);
      at += bytesWritten;
    }
    this.#position += bytes.length;
  }
}

/** Reads a backup file. */
export class BackupReader {
  readonly path: string;
  readonly header: BackupHeader;
  readonly bytes: number;
  /** Offset of the end of the last part that was read. */
  position: number;
  readonly #file: FileHandle;
  readonly #hash = createHash('sha256');

  /** @throws DleError `DLE_IO`, `DLE_FORMAT`, `DLE_CORRUPT` */
  static async open(path: string): Promise<BackupReader> {
    const file = await open(path, 'r').catch((cause: NodeJS.ErrnoException) => {
      const message = cause.code === 'ENOENT' ? `the file ${path} does not exist` : cause.message;
      throw new DleError('DLE_IO', message, { cause });
    });
    try {
      const stats = await file.stat();
      const { size } = stats;
      if (!stats.isFile()) throw new DleError('DLE_FORMAT', `${path} is not a file`);
      const start = await readAt(file, 0, Math.min(size, MAGIC.length + 4));
      if (!start.subarray(0, MAGIC.length).equals(MAGIC)) {
        throw new DleError('DLE_FORMAT', `${path} is not a backup, or is from a newer release`);
      }
      const length = start.length === MAGIC.length + 4 ? start.readUInt32LE(MAGIC.length) : 0;
      const text = await readAt(file, start.length, Math.min(length, MAX_HEADER_BYTES));
      if (length === 0 || text.length !== length) throw incomplete(path);
      const header = parseHeader(path, text);
      if (header.level > NEWEST_CLUSTER_VERSION) {
        throw new DleError(
          'DLE_FORMAT',
          `${path} is a backup from a newer release: restore it with that release`,
        );
      }
      const reader = new BackupReader(path, file, { header, bytes: size });
      reader.#hash.update(start).update(text);
      reader.position = start.length + length;
      return reader;
    } catch (thrown) {
      await file.close();
      throw thrown;
    }
  }

  private constructor(
    path: string,
    file: FileHandle,
    { header, bytes }: { readonly header: BackupHeader; readonly bytes: number },
  ) {
    this.path = path;
    this.#file = file;
    this.header = header;
    this.bytes = bytes;
    this.position = 0;
  }

  /**
   * Reads the parts in order, and verifies the checksum of the file after the last one.
   *
   * @throws DleError `DLE_CORRUPT` if the file is incomplete or has changed
   */
  async *parts(): AsyncGenerator<CountedChunk, void, undefined> {
    let after: Uint8Array | undefined;
    for (;;) {
      const part = await this.#next(after);
      yield part;
      if (part.next === undefined) break;
      after = part.next;
    }
    const digest = await readAt(this.#file, this.position, DIGEST_BYTES + 1);
    if (digest.length < DIGEST_BYTES) throw incomplete(this.path);
    if (digest.length > DIGEST_BYTES || !digest.equals(this.#hash.digest()))
      throw changed(this.path);
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  async #next(after: Uint8Array | undefined): Promise<CountedChunk> {
    const head = await readAt(this.#file, this.position, PART_HEAD_BYTES);
    if (head.length < PART_HEAD_BYTES) throw incomplete(this.path);
    const length = head.readUInt32LE(0);
    const keyLength = head.readUInt16LE(8);
    const nextLength = keyLength === NO_KEY ? 0 : keyLength;
    if (length > MAX_PART_BYTES) throw changed(this.path);
    const body = await readAt(this.#file, this.position + head.length, nextLength + length);
    if (body.length < nextLength + length) throw incomplete(this.path);
    this.#hash.update(head).update(body);
    this.position += head.length + body.length;
    return {
      after,
      records: body.subarray(nextLength),
      next: keyLength === NO_KEY ? undefined : body.subarray(0, nextLength),
      count: head.readUInt32LE(4),
    };
  }
}

async function readAt(file: FileHandle, position: number, length: number): Promise<Buffer> {
  const buffer = Buffer.alloc(length);
  let done = 0;
  while (done < length) {
    const { bytesRead } = await file.read(buffer, done, length - done, position + done);
    if (bytesRead === 0) break;
    done += bytesRead;
  }
  return buffer.subarray(0, done);
}

function parseHeader(path: string, bytes: Uint8Array): BackupHeader {
  try {
    const header = JSON.parse(toText(bytes) ?? '') as BackupHeader;
    const { cluster, index, term, level, createdAt, wantsTokens } = header;
    const isValid =
      typeof cluster === 'string' &&
      typeof wantsTokens === 'boolean' &&
      [index, term, level, createdAt].every(Number.isSafeInteger);
    if (isValid) return header;
  } catch {
    // The header is not valid JSON, which is reported below.
  }
  throw changed(path);
}

function incomplete(path: string): DleError {
  const message = `the backup ${path} is incomplete: it was not finished or not copied completely`;
  return new DleError('DLE_CORRUPT', message);
}

function changed(path: string): DleError {
  return new DleError('DLE_CORRUPT', `the backup ${path} has changed since it was written`);
}

function uint32(value: number): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value);
  return bytes;
}
