import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DleError } from '@dle/common';

const SEGMENT_BYTES = 64 * 1024 * 1024;
const PIECE_BYTES = 1024 * 1024;
const FOLDER_VARIABLE = process.platform === 'win32' ? 'TEMP' : 'TMPDIR';

/** A temporary file to which bytes are appended. */
export class TemporaryFile {
  length = 0;
  readonly descriptor: number;
  readonly #path: string | undefined;

  /**
   * Without `path`, the file is in the temporary folder and has no name, so a copier that is killed
   * leaves nothing.
   *
   * @throws DleError
   */
  constructor(path?: string) {
    this.#path = path;
    const name = path ?? join(tmpdir(), `dle-copy-${randomUUID()}`);
    try {
      this.descriptor = openSync(name, 'wx+', 0o600);
    } catch (thrown) {
      throw this.#errorOf(thrown);
    }
    if (path === undefined) unlinkSync(name);
  }

  /** @throws DleError */
  append(bytes: Uint8Array): void {
    try {
      writeFileSync(this.descriptor, bytes);
    } catch (thrown) {
      throw this.#errorOf(thrown);
    }
    this.length += bytes.length;
  }

  read(at: number, most: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(most, this.length - at));
    return bytes.subarray(0, readSync(this.descriptor, bytes, 0, bytes.length, at));
  }

  *pieces(): Generator<Buffer> {
    for (let at = 0; at < this.length; at += PIECE_BYTES) yield this.read(at, PIECE_BYTES);
  }

  close(): void {
    closeSync(this.descriptor);
  }

  #errorOf(cause: unknown): DleError {
    const { code, message } = cause as NodeJS.ErrnoException;
    // Drop the rest of the message, which has the random name of the file.
    const reason = code === 'ENOENT' ? 'it does not exist' : message.split(',', 1)[0];
    const text =
      this.#path === undefined
        ? `the temporary folder ${tmpdir()} (${reason}): name another one with ${FOLDER_VARIABLE}`
        : `the folder ${dirname(this.#path)} (${reason})`;
    const kind = code === 'ENOSPC' || code === 'EDQUOT' ? 'DLE_DISK_FULL' : 'DLE_IO';
    return new DleError(kind, `cannot write to ${text}`, { cause });
  }
}

/**
 * A queue of bytes on disk. It buffers the replication stream, because Redis drops a replica that
 * reads more slowly than its clients write.
 */
export class Spool {
  readonly #segments: TemporaryFile[] = [];
  #at = 0;
  #waiting: PromiseWithResolvers<void> | undefined;
  #failure: unknown;

  append(bytes: Uint8Array): void {
    if (this.#failure !== undefined) return;
    try {
      const isFull = (this.#segments.at(-1)?.length ?? SEGMENT_BYTES) >= SEGMENT_BYTES;
      if (isFull) this.#segments.push(new TemporaryFile());
      this.#segments.at(-1)!.append(bytes);
    } catch (thrown) {
      this.#failure = thrown;
    }
    this.#waiting?.resolve();
  }

  /** Ends the queue: after `read` has returned all bytes, it throws `reason`. */
  end(reason: unknown): void {
    this.#failure ??= reason;
    this.#waiting?.resolve();
  }

  /** Undoes `end`. */
  resume(): void {
    this.#failure = undefined;
  }

  /** Waits for at least one byte. */
  async read(most: number): Promise<Buffer> {
    for (;;) {
      const [first, second] = this.#segments;
      if (first !== undefined && this.#at < first.length) {
        const bytes = first.read(this.#at, most);
        this.#at += bytes.length;
        return bytes;
      }
      if (second !== undefined) {
        this.#segments.shift()!.close();
        this.#at = 0;
      } else if (this.#failure !== undefined) throw this.#failure;
      else {
        this.#waiting = Promise.withResolvers<void>();
        await this.#waiting.promise;
      }
    }
  }

  close(reason: unknown): void {
    for (const segment of this.#segments.splice(0)) segment.close();
    this.end(reason);
  }
}
