import { DleError } from '@dle/common';
import { type VfsFile, ZEROS } from '../vfs/vfs.js';
import type { MemInode } from './mem-inode.js';

/** Injected errors of a file. */
export type MemFileFault = 'failRead' | 'failWrite' | 'failFlush';

/** The disk to which a file in memory belongs. */
export interface MemDisk {
  /** Throws if the machine has crashed since the file was opened. */
  check(what: string): void;
  /** As `check`, and counts an operation, in which the machine may crash. */
  enter(what: string): void;
  /** Returns the free space in bytes. */
  room(): number;
  /** Whether overwriting existing data also needs free space. */
  readonly copiesOnWrite: boolean;
  /** Returns how many of `bytes` bytes a write completes; fewer if it is interrupted. */
  progress(bytes: number): number;
  /** Whether this call should fail. */
  due(fault: MemFileFault): boolean;
  /** Resolves at the end of the current turn. */
  turn(): Promise<void>;
  /** Called when the file is closed and has no pending operations. */
  closed(file: VfsFile): void;
}

/** An open file of a `MemVfs`. */
export class MemFile implements VfsFile {
  readonly path: string;
  readonly #inode: MemInode;
  readonly #disk: MemDisk;
  #closed = false;
  #underWay = 0;
  /** Resolvers that wait for all pending operations. */
  readonly #waiting: (() => void)[] = [];

  constructor(path: string, inode: MemInode, disk: MemDisk) {
    this.path = path;
    this.#inode = inode;
    this.#disk = disk;
  }

  size(): number {
    this.#enter('size');
    return this.#inode.size;
  }

  identity(): string {
    this.#enter('identify');
    return `${this.#inode.number}`;
  }

  writeSync(parts: readonly Uint8Array[], position: number): void {
    this.#assertOpen('write');
    this.#disk.check('write');
    // An interrupted write may have stored any part of its data. It counts as written and not
    // flushed.
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    let left = this.#disk.progress(bytes);
    let offset = position;
    let room = Math.max(0, this.#disk.room());
    for (const whole of parts) {
      const part = left < whole.length ? whole.subarray(0, left) : whole;
      left -= part.length;
      const growth = Math.max(0, offset + part.length - this.#inode.size);
      const taken = this.#disk.copiesOnWrite ? part.length : growth;
      const fits = part.length - Math.max(0, taken - room);
      this.#inode.write(part.subarray(0, Math.max(0, fits)), offset);
      if (fits < part.length) this.#failFull();
      room -= taken;
      offset += part.length;
    }
    this.#enter('write');
    if (this.#disk.due('failWrite')) throw this.#ioError('write');
  }

  allocateSync(position: number, length: number): boolean {
    const parts: Uint8Array[] = [];
    // No part ends within a sector, which a crash would then tear.
    for (let at = position; at < position + length; at += parts.at(-1)!.length) {
      const end = Math.min(position + length, at - (at % ZEROS.length) + ZEROS.length);
      parts.push(ZEROS.subarray(0, end - at));
    }
    this.writeSync(parts, position);
    return true;
  }

  readSync(target: Uint8Array, position: number): number {
    this.#enter('read');
    if (this.#disk.due('failRead')) throw this.#ioError('read');
    return this.#inode.read(target, position);
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    this.#enter('read');
    await this.#turn();
    this.#disk.check('read');
    if (this.#disk.due('failRead')) throw this.#ioError('read');
    return this.#inode.read(target, position);
  }

  isCached(position: number): boolean {
    return this.#inode.isCached(position);
  }

  async datasync(): Promise<void> {
    this.#enter('flush');
    const covered = this.#inode.mark();
    const fails = this.#disk.due('failFlush');
    await this.#turn();
    // The machine may crash here. Then the data of this flush may be lost like other unflushed
    // data.
    this.#disk.enter('flush');
    if (fails) {
      this.#inode.forget(covered);
      throw this.#ioError('flush');
    }
    this.#inode.flush(covered);
  }

  async close(): Promise<void> {
    this.#closed = true;
    if (this.#underWay > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.#disk.closed(this);
  }

  async #turn(): Promise<void> {
    this.#underWay++;
    await this.#disk.turn();
    this.#underWay--;
    if (this.#underWay === 0) for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #enter(what: string): void {
    this.#assertOpen(what);
    this.#disk.enter(what);
  }

  #assertOpen(what: string): void {
    if (this.#closed) throw new DleError('DLE_CLOSED', `${what} ${this.path}: the file is closed`);
  }

  #failFull(): never {
    this.#enter('write');
    const message = `write ${this.path}: ENOSPC`;
    const details = { operation: 'write' };
    throw new DleError('DLE_DISK_FULL', message, { retryable: true, details });
  }

  #ioError(what: string): DleError {
    // An error like those of the operating system.
    const cause = Object.assign(new Error(`EIO: i/o error, ${what}`), { code: 'EIO' });
    return new DleError('DLE_IO', `${what} ${this.path}: EIO`, {
      cause,
      details: { operation: what },
    });
  }
}
