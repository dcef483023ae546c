import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Resolvers, withResolvers } from '@dle/common/internal';

const SEGMENT_BYTES = 64 * 1024 * 1024;

/** Bytes on disk. The file has no name, so a copier that is killed leaves nothing. */
export class TemporaryFile {
  length = 0;
  readonly #descriptor: number;

  constructor() {
    const path = join(tmpdir(), `dle-copy-${randomUUID()}`);
    this.#descriptor = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
  }

  append(bytes: Uint8Array): void {
    writeFileSync(this.#descriptor, bytes);
    this.length += bytes.length;
  }

  read(at: number, most: number): Buffer {
    const bytes = Buffer.allocUnsafe(Math.min(most, this.length - at));
    return bytes.subarray(0, readSync(this.#descriptor, bytes, 0, bytes.length, at));
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}

/** A queue of bytes on disk. Redis drops a replica that reads more slowly than its clients write. */
export class Spool {
  readonly #segments: TemporaryFile[] = [];
  #at = 0;
  #waiting: Resolvers<void> | undefined;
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

  /** `read` throws `reason` when it has returned all bytes. */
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
        this.#waiting = withResolvers<void>();
        await this.#waiting.promise;
      }
    }
  }

  close(reason: unknown): void {
    for (const segment of this.#segments.splice(0)) segment.close();
    this.end(reason);
  }
}
