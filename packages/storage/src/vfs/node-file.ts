import * as fs from 'node:fs';
import { DleError } from '@dle/common';
import { assert } from '@dle/common/internal';
import { nativeBinding } from '../native/native.js';
import { systemCode } from '../shared/errors.js';
import { attemptSync, errorOf, fromSystemError } from './system-error.js';
import { type VfsFile, type VfsOperation, writeZeros } from './vfs.js';

/**
 * Largest single write. Writes also end at multiples of this size in the file. Linux keeps the data
 * of one call in one large block of the page cache if it can. In some virtual machines, scans for
 * unused memory then make the next read through each 32 KiB of a memory map 6 us slower. With two
 * such scans a second during a compaction, 0.9 to 1.2 % of the point reads were slow with large
 * writes, and 0.6 to 0.9 % with this limit.
 */
const WRITE_BYTES = 32 * 1024;
/** Buffer for small writes that consist of several parts. */
const GATHERED: Uint8Array = new Uint8Array(4096);
/** Error codes of systems that cannot allocate space without writing zeros. */
const CANNOT_ALLOCATE = new Set(['EOPNOTSUPP', 'ENOTSUP', 'ENOSYS', 'EINVAL']);

/** A file of the operating system. */
export class NodeFile implements VfsFile {
  readonly path: string;
  readonly descriptor: number;
  readonly #native = nativeBinding();
  #inode: Pick<fs.BigIntStats, 'dev' | 'ino'> | undefined;
  #lastWriteBytes = 0;
  #underWay = 0;
  #closing = false;
  #closed: Promise<void> | undefined;
  #onIdle: (() => void) | undefined;

  constructor(path: string, descriptor: number) {
    this.path = path;
    this.descriptor = descriptor;
  }

  size(): number {
    return this.#attempt('size', () => fs.fstatSync(this.descriptor).size);
  }

  identity(): string {
    const { dev, ino } = this.#stats();
    return `${dev}:${ino}`;
  }

  isAtPath(): boolean {
    try {
      this.#inode ??= this.#stats();
      const { dev, ino } = this.#inode;
      // This runs for each flush. `statSync` also reads the times of the file, which slows down the
      // next flush.
      if (this.#native?.leadsTo(this.path, dev, ino) === 1) return true;
      const found = fs.statSync(this.path, { bigint: true });
      return found.ino === ino && found.dev === dev;
    } catch {
      return false;
    }
  }

  #stats(): fs.BigIntStats {
    return this.#attempt('identify', () => fs.fstatSync(this.descriptor, { bigint: true }));
  }

  writeSync(parts: readonly Uint8Array[], position: number): void {
    let length = 0;
    for (const part of parts) length += part.length;
    this.#lastWriteBytes = length;
    // Most writes are small and need not be split.
    if ((position % WRITE_BYTES) + length <= WRITE_BYTES) this.#write(parts, position, length);
    else this.#writeInSteps(parts, position);
  }

  #writeInSteps(parts: readonly Uint8Array[], position: number): void {
    let begin = position;
    let end = position;
    let step: Uint8Array[] = [];
    for (const part of parts) {
      for (let at = 0; at < part.length;) {
        const piece = part.subarray(at, at + WRITE_BYTES - (end % WRITE_BYTES));
        step.push(piece);
        at += piece.length;
        end += piece.length;
        if (end % WRITE_BYTES > 0) continue;
        this.#write(step, begin, end - begin);
        step = [];
        begin = end;
      }
    }
    this.#write(step, begin, end - begin);
  }

  #write(parts: readonly Uint8Array[], position: number, length: number): void {
    let rest = parts;
    for (let done = 0; done < length;) {
      if (this.#closing) throw this.#closedError('write');
      try {
        const written = this.#writeSome(rest, position + done, length - done);
        done += written;
        if (done < length) rest = withoutFirst(rest, written);
      } catch (thrown) {
        if (systemCode(thrown) !== 'EINTR') throw fromSystemError(thrown, 'write', this.path);
      }
    }
  }

  allocateSync(position: number, length: number): boolean {
    if (this.#setAside(position, length)) return false;
    writeZeros(this, position, length, this.#lastWriteBytes);
    return true;
  }

  readSync(target: Uint8Array, position: number): number {
    let filled = 0;
    while (filled < target.length) {
      const length = target.length - filled;
      const count = this.#attempt('read', () =>
        fs.readSync(this.descriptor, target, filled, length, position + filled),
      );
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  /** Continues after short reads. `close` waits for all of them. */
  async read(target: Uint8Array, position: number): Promise<number> {
    let filled = 0;
    return this.#inPool<number>('read', (done) => {
      const readOn = (): void => {
        const length = target.length - filled;
        fs.read(this.descriptor, target, filled, length, position + filled, (error, count) => {
          filled += count;
          if (error !== null || count === 0 || filled === target.length) done(error, filled);
          else readOn();
        });
      };
      readOn();
    });
  }

  datasync(): Promise<void> {
    return this.#inPool<void>('flush', (done) => fs.fdatasync(this.descriptor, done));
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#closing = true;
    if (this.#underWay > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    attemptSync('close', this.path, () => fs.closeSync(this.descriptor));
  }

  /** Allocates space without writing. Returns false if the system does not support that. */
  #setAside(position: number, length: number): boolean {
    const native = this.#native;
    if (native === undefined || length === 0) return false;
    return this.#attempt('allocate', () => {
      const outcome = native.preallocate(this.descriptor, position, length);
      if (outcome === 0) return true;
      const error = errorOf(outcome, 'fallocate');
      if (CANNOT_ALLOCATE.has(systemCode(error))) return false;
      throw error;
    });
  }

  #writeSome(parts: readonly Uint8Array[], position: number, length: number): number {
    const native = length <= GATHERED.length ? this.#native : undefined;
    if (native !== undefined) {
      let end = 0;
      for (const part of parts) {
        GATHERED.set(part, end);
        end += part.length;
      }
      const outcome = native.writeAt(this.descriptor, GATHERED, length, position);
      if (outcome >= 0) return outcome;
      throw errorOf(-outcome, 'write');
    }
    if (parts.length > 1) return fs.writevSync(this.descriptor, parts, position);
    return fs.writeSync(this.descriptor, parts[0]!, 0, parts[0]!.length, position);
  }

  /** Runs a system call, and retries it after `EINTR`. */
  #attempt<T>(what: VfsOperation, call: () => T): T {
    if (this.#closing) throw this.#closedError(what);
    for (;;) {
      try {
        return call();
      } catch (thrown) {
        if (systemCode(thrown) === 'EINTR') continue;
        throw fromSystemError(thrown, what, this.path);
      }
    }
  }

  /** Runs a call in the thread pool. Retries reads after `EINTR`, but never a flush. */
  #inPool<T>(
    what: VfsOperation,
    call: (done: (error: Error | null, result?: T) => void) => void,
  ): Promise<T> {
    if (this.#closing) throw this.#closedError(what);
    this.#underWay++;
    return new Promise<T>((resolve, reject) => {
      const done = (error: Error | null, result?: T): void => {
        if (error !== null && what === 'read' && systemCode(error) === 'EINTR') {
          call(done);
          return;
        }
        this.#underWay--;
        if (this.#underWay === 0) this.#onIdle?.();
        if (error === null) resolve(result as T);
        else reject(fromSystemError(error, what, this.path));
      };
      call(done);
    });
  }

  #closedError(what: string): DleError {
    return new DleError('DLE_CLOSED', `${what} ${this.path}: the file is closed`);
  }
}

/** Returns `parts` without their first `count` bytes. */
function withoutFirst(parts: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let skip = count;
  for (let place = 0; place < parts.length; place++) {
    const part = parts[place]!;
    if (skip < part.length) return [part.subarray(skip), ...parts.slice(place + 1)];
    skip -= part.length;
  }
  assert(skip === 0, 'more bytes written than given');
  return [];
}
