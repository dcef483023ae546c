import { constants } from 'node:os';
import { basename, dirname } from 'node:path';
import { assert } from '@dle/common/internal';
import { errorOf, fromSystemError } from './system-error.js';
import type { Vfs, VfsFile, VfsLock } from './vfs.js';

/** Open files of a directory, which stay readable when they are deleted. */
export interface HeldFiles {
  /** All names in the directory at that time. */
  readonly names: Set<string>;
  /** The files that a store reads, by their names. */
  readonly files: Map<string, VfsFile>;
  /** Closes the files that are in `files` at the call. */
  close(): Promise<void>;
}

/**
 * Gives read access to the files of a directory and ignores all changes there. For read-only
 * stores, and for examining a store by opening it. Other directories are accessible as usual.
 */
export class ReadOnlyVfs implements Vfs {
  readonly #vfs: Vfs;
  readonly #directory: string;
  readonly #held: HeldFiles | undefined;
  /**
   * Names of the files that were deleted through this object, for example compacted segments. They
   * are hidden.
   */
  readonly #removed = new Set<string>();

  /** With `held`, shows the directory as it was when these files were opened. */
  constructor(vfs: Vfs, directory: string, held?: HeldFiles) {
    this.#vfs = vfs;
    this.#directory = directory;
    this.#held = held;
  }

  /** The file system as it is now. */
  get source(): Vfs {
    return this.#vfs;
  }

  /** The names of the files that are held open. */
  get heldNames(): string[] {
    return [...(this.#held?.files.keys() ?? [])];
  }

  /** Shows `file` under `name` from now on, and closes it with the other held files. */
  hold(name: string, file: VfsFile): void {
    assert(this.#held !== undefined, 'no files are held');
    this.#release(name);
    this.#removed.delete(name);
    this.#held.names.add(name);
    this.#held.files.set(name, file);
  }

  async list(directory: string): Promise<string[]> {
    if (directory !== this.#directory) return this.#vfs.list(directory);
    const names = this.#held?.names ?? (await this.#vfs.list(directory));
    return [...names].filter((name) => !this.#removed.has(name));
  }

  openSync(path: string, options?: { readonly readOnly?: boolean }): VfsFile {
    if (!this.#isProtected(path)) return this.#vfs.openSync(path, options);
    const held = this.#held?.files.get(basename(path));
    if (held !== undefined) return new ReadOnlyFile(held, { isShared: true });
    // A file that has been added since belongs to a later state.
    if (this.#held !== undefined)
      throw fromSystemError(errorOf(constants.errno.ENOENT, 'open'), 'open', path);
    return new ReadOnlyFile(this.#vfs.openSync(path, { readOnly: true }));
  }

  createSync(path: string): VfsFile {
    return this.#isProtected(path) ? this.openSync(path) : this.#vfs.createSync(path);
  }

  freeBytes(directory: string): number {
    return this.#vfs.freeBytes(directory);
  }

  async link(from: string, to: string): Promise<boolean> {
    return !this.#isProtected(to) && this.#vfs.link(from, to);
  }

  /** The caller that examines a store already holds the lock, and a read-only store needs none. */
  async lock(directory: string): Promise<VfsLock> {
    if (directory !== this.#directory) return this.#vfs.lock(directory);
    return { checkInPlace: () => undefined, release: async () => this.#held?.close() };
  }

  async unlink(path: string): Promise<void> {
    if (this.#isProtected(path)) this.#remove(basename(path));
    else await this.#vfs.unlink(path);
  }

  unlinkSync(path: string): void {
    if (this.#isProtected(path)) this.#remove(basename(path));
    else this.#vfs.unlinkSync(path);
  }

  async makeDirectory(directory: string): Promise<void> {
    if (directory !== this.#directory) await this.#vfs.makeDirectory(directory);
  }

  async removeDirectory(directory: string): Promise<void> {
    if (directory !== this.#directory) await this.#vfs.removeDirectory(directory);
  }

  async rename(from: string, to: string): Promise<void> {
    if (!this.#isProtected(from)) await this.#vfs.rename(from, to);
  }

  async syncDirectory(directory: string): Promise<void> {
    if (directory !== this.#directory) await this.#vfs.syncDirectory(directory);
  }

  #remove(name: string): void {
    this.#removed.add(name);
    this.#release(name);
  }

  /**
   * Closes a held file. While it is open, it keeps its disk space even if the writer has deleted
   * it.
   */
  #release(name: string): void {
    const file = this.#held?.files.get(name);
    this.#held?.files.delete(name);
    // The file was only read, so a failed close loses nothing.
    file?.close().catch(() => undefined);
  }

  #isProtected(path: string): boolean {
    return dirname(path) === this.#directory;
  }
}

interface ReadOnlyFileOptions {
  /** If true, `close` leaves the underlying file open. */
  readonly isShared?: boolean;
  /** The content of the file, in memory. If it is given, the underlying file may be closed. */
  readonly content?: Uint8Array;
}

export class ReadOnlyFile implements VfsFile {
  readonly #file: VfsFile;
  readonly #isShared: boolean;
  readonly #content: Uint8Array | undefined;
  readonly #identity: string | undefined;
  readonly path: string;
  readonly descriptor: number | undefined;

  constructor(file: VfsFile, { isShared = false, content }: ReadOnlyFileOptions = {}) {
    this.#file = file;
    this.#isShared = isShared;
    this.#content = content;
    this.#identity = content === undefined ? undefined : file.identity();
    this.path = file.path;
    this.descriptor = content === undefined ? file.descriptor : undefined;
  }

  size(): number {
    return this.#content?.length ?? this.#file.size();
  }

  identity(): string {
    return this.#identity ?? this.#file.identity();
  }

  readSync(target: Uint8Array, position: number): number {
    if (this.#content === undefined) return this.#file.readSync(target, position);
    const part = this.#content.subarray(position, position + target.length);
    target.set(part);
    return part.length;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    return this.#content === undefined
      ? this.#file.read(target, position)
      : this.readSync(target, position);
  }

  writeSync(): void {}

  allocateSync(): boolean {
    return true;
  }

  async datasync(): Promise<void> {}

  async close(): Promise<void> {
    if (!this.#isShared) await this.#file.close();
  }
}
