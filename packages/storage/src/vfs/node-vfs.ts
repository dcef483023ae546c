import * as fs from 'node:fs';
import { chmod, link, mkdir, readdir, rmdir, stat, unlink } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { systemCode } from '../shared/errors.js';
import {
  copiesOnWrite,
  createFile,
  directoryModeIn,
  FileModes,
  freeBytesOf,
} from './file-system.js';
import {
  checkInPlace,
  type HeldDirectory,
  holdDirectory,
  isWithin,
  releaseDirectory,
} from './held-directory.js';
import { bootId } from './lock-holder.js';
import { freeName, isDeleted, patiently, renamePatiently } from './names-in-use.js';
import { NodeFile } from './node-file.js';
import { lockDirectory, lockForReading } from './node-lock.js';
import { giveDirectoryToOwnerOf } from './owner.js';
import { attemptSync, fromSystemError } from './system-error.js';
import type { Vfs, VfsFile, VfsLock, VfsOperation } from './vfs.js';

/** Error codes where a hard link is not possible. */
const CANNOT_LINK = new Set(['EXDEV', 'EPERM', 'EMLINK', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']);

/**
 * Error codes of file systems that cannot flush a directory, such as SMB and shared folders of
 * virtual machines. They make file names durable in their own way.
 */
const CANNOT_FLUSH = new Set([
  ...['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EPERM', 'EISDIR', 'EBADF'],
]);

const OUT_OF_DESCRIPTORS = new Set(['EMFILE', 'ENFILE']);

/**
 * The file system of the operating system. In a directory that is locked through this object, it
 * changes files only while the path leads to the locked directory.
 */
export class NodeVfs implements Vfs {
  readonly #modes: FileModes;
  readonly #held = new Set<HeldDirectory>();
  /** Calls in progress. They may use the descriptor of a locked directory. */
  readonly #running = new Set<Promise<unknown>>();

  /**
   * `held`: a directory that another thread has locked, from `heldDirectory` there. `modes`: what
   * earlier objects know about the directories.
   */
  constructor(held?: HeldDirectory, modes: FileModes = new FileModes()) {
    this.#modes = modes;
    if (held !== undefined) this.#held.add(held);
  }

  /** Returns the locked directory that contains `path`. */
  heldDirectory(path: string): HeldDirectory | undefined {
    if (this.#held.size === 0) return undefined;
    const wanted = resolve(path);
    for (const held of this.#held) if (isWithin(held, wanted)) return held;
    return undefined;
  }

  /** Returns a path for a system call that reads. It leads to the locked directory in any case. */
  #toRead(path: string): string {
    const held = this.heldDirectory(path);
    if (held === undefined) return path;
    if (held.link !== undefined) return join(held.link, relative(held.path, resolve(path)));
    checkInPlace(held);
    return path;
  }

  /** Returns a path for a system call that changes something. Throws as `checkInPlace` does. */
  #toChange(path: string): string {
    const held = this.heldDirectory(path);
    if (held !== undefined) checkInPlace(held);
    return this.#toRead(path);
  }

  async #track<T>(call: () => Promise<T>): Promise<T> {
    const running = call();
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  async makeDirectory(directory: string): Promise<void> {
    const wanted = resolve(directory);
    const made = await attempt('make', wanted, () => makeMissing(wanted));
    for (const each of made) await this.syncDirectory(dirname(each));
  }

  async list(directory: string): Promise<string[]> {
    try {
      const names = await this.#track(() => readdir(this.#toRead(directory)));
      return names.filter((name) => !isDeleted(name));
    } catch (thrown) {
      if (systemCode(thrown) === 'ENOENT') return [];
      throw fromSystemError(thrown, 'list', directory);
    }
  }

  listSync(directory: string): string[] {
    try {
      return fs.readdirSync(this.#toRead(directory)).filter((name) => !isDeleted(name));
    } catch (thrown) {
      if (systemCode(thrown) === 'ENOENT') return [];
      throw fromSystemError(thrown, 'list', directory);
    }
  }

  bootId(): string {
    return bootId();
  }

  openSync(path: string, options: { readonly readOnly?: boolean } = {}): VfsFile {
    return fileOf('open', path, () => {
      if (options.readOnly !== true) return fs.openSync(this.#toChange(path), 'r+');
      const found = this.#toRead(path);
      // The call would wait until another process opens the pipe for writing.
      if (fs.statSync(found, { throwIfNoEntry: false })?.isFIFO()) {
        throw new Error('it is a named pipe, not a file: move it away');
      }
      return fs.openSync(found, 'r');
    });
  }

  createSync(path: string): VfsFile {
    return fileOf('create', path, () =>
      createFile(this.#toChange(path), this.#modes.of(dirname(path))),
    );
  }

  rename(from: string, to: string): Promise<void> {
    return attempt('rename', `${from} to ${to}`, () =>
      this.#track(() => renamePatiently(this.#toChange(from), this.#toChange(to))),
    );
  }

  async link(from: string, to: string): Promise<boolean> {
    try {
      await this.#track(() => link(this.#toRead(from), this.#toChange(to)));
      return true;
    } catch (thrown) {
      if (CANNOT_LINK.has(systemCode(thrown))) return false;
      throw fromSystemError(thrown, 'link', `${to} to ${from}`);
    }
  }

  unlink(path: string): Promise<void> {
    return attempt('unlink', path, () => this.#track(() => unlink(freeName(this.#toChange(path)))));
  }

  unlinkSync(path: string): void {
    attemptSync('unlink', path, () => fs.unlinkSync(freeName(this.#toChange(path))));
  }

  freeBytes(directory: string): number {
    return attemptSync('measure', directory, () => freeBytesOf(directory));
  }

  copiesOnWrite(directory: string): boolean {
    return copiesOnWrite(directory);
  }

  async removeDirectory(directory: string): Promise<void> {
    try {
      await this.#track(() => rmdir(this.#toChange(directory)));
    } catch (thrown) {
      if (systemCode(thrown) === 'ENOENT') return;
      throw fromSystemError(thrown, 'remove', directory);
    }
  }

  /**
   * Opens `directory`, and waits while the process has no free file descriptors. Connections can
   * use up all of them for a moment, which must not look like a failed flush. It waits only while
   * the directory is locked, so that a store that closes does not keep other processes out.
   */
  #openPatiently(directory: string): Promise<fs.promises.FileHandle> {
    const [path, held] = [this.#toChange(directory), this.heldDirectory(directory)];
    const isWanted = (): boolean => held !== undefined && this.#held.has(held);
    return patiently(OUT_OF_DESCRIPTORS, () => fs.promises.open(path, 'r'), isWanted);
  }

  async syncDirectory(directory: string): Promise<void> {
    // Windows cannot open a directory. NTFS keeps file names in a journal.
    if (process.platform === 'win32') return;
    await attempt('flush', directory, async () => {
      try {
        const handle = await this.#track(() => this.#openPatiently(directory));
        try {
          await handle.sync();
        } finally {
          await handle.close();
        }
      } catch (thrown) {
        if (!CANNOT_FLUSH.has(systemCode(thrown))) throw thrown;
      }
    });
  }

  async lock(
    directory: string,
    { shared = false }: { readonly shared?: boolean } = {},
  ): Promise<VfsLock> {
    const held = holdDirectory(directory);
    try {
      const lock = shared
        ? await lockForReading(directory)
        : await lockDirectory(directory, this.#modes.of(directory));
      this.#held.add(held);
      return {
        checkInPlace: () => checkInPlace(held),
        release: async () => {
          if (this.#held.delete(held)) {
            await Promise.allSettled(this.#running);
            releaseDirectory(held);
          }
          await lock.release();
        },
      };
    } catch (thrown) {
      releaseDirectory(held);
      throw thrown;
    }
  }
}

/**
 * Creates `directory` and its missing parents. Returns the created directories, the deepest first.
 */
async function makeMissing(directory: string): Promise<string[]> {
  const mode = directoryModeIn(dirname(directory));
  try {
    await mkdir(directory, { mode });
  } catch (thrown) {
    const above = dirname(directory);
    if (systemCode(thrown) === 'ENOENT' && above !== directory) {
      const made = await makeMissing(above);
      return [...(await makeMissing(directory)), ...made];
    }
    const isThere = await stat(directory).then(
      (found) => found.isDirectory(),
      () => false,
    );
    if (isThere) return [];
    throw thrown;
  }
  // The umask may have removed bits of the mode. Some file systems do not support modes.
  await chmod(directory, mode).catch(() => undefined);
  giveDirectoryToOwnerOf(dirname(directory), directory);
  return [directory];
}

function fileOf(operation: 'open' | 'create', path: string, open: () => number): VfsFile {
  return new NodeFile(path, attemptSync(operation, path, open));
}

async function attempt<T>(
  operation: VfsOperation,
  operand: string,
  call: () => Promise<T>,
): Promise<T> {
  try {
    return await call();
  } catch (thrown) {
    throw fromSystemError(thrown, operation, operand);
  }
}
