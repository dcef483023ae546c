import { chmod, mkdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { DleError, isDleError } from '@dle/common';
import {
  directoryModeIn,
  giveDirectoryToOwnerOf,
  NodeVfs,
  type VfsLock,
} from '@dle/storage/internal';

const vfs = new NodeVfs();

/**
 * A temporary directory for a file or directory that gets its final name when it is complete. One
 * process uses it at a time. The next process finds what an interrupted one has left.
 */
export class WorkDirectory {
  readonly directory: string;
  readonly #lock: VfsLock;

  /**
   * Creates the directory if it is missing. Its parent must exist, because a missing parent can
   * mean that a disk is not mounted. If root creates it, it belongs to the owner of `owned`, and so
   * does everything in it.
   *
   * @throws DleError `DLE_LOCKED` if another process uses it; `DLE_IO`, `DLE_DISK_FULL`
   */
  static async open(directory: string, owned: string = dirname(directory)): Promise<WorkDirectory> {
    try {
      const mode = directoryModeIn(dirname(directory));
      await mkdir(directory, { mode });
      // The umask may have removed bits of the mode. Some file systems do not support modes.
      await chmod(directory, mode).catch(() => undefined);
      giveDirectoryToOwnerOf(owned, directory);
    } catch (thrown) {
      const { code, message } = thrown as NodeJS.ErrnoException;
      if (code !== 'EEXIST') {
        const what = `cannot write to ${dirname(directory)}: ${message}`;
        throw new DleError(code === 'ENOSPC' ? 'DLE_DISK_FULL' : 'DLE_IO', what, { cause: thrown });
      }
    }
    return new WorkDirectory(directory, await vfs.lock(directory));
  }

  private constructor(directory: string, lock: VfsLock) {
    this.directory = directory;
    this.#lock = lock;
  }

  /** Deletes `name` and returns its path. */
  async empty(name: string): Promise<string> {
    const path = join(this.directory, name);
    await rm(path, { recursive: true, force: true });
    return path;
  }

  /** Unlocks the directory and keeps its content. */
  async close(): Promise<void> {
    await this.#lock.release();
  }

  async remove(): Promise<void> {
    await this.#lock.release();
    await rm(this.directory, { recursive: true, force: true });
  }
}

/** If a write beside `path` has found the disk full, returns an error that names this disk. */
export function onDiskOf(path: string, cause: unknown): unknown {
  if (!['ENOSPC', 'EDQUOT', 'DLE_DISK_FULL'].includes(Object(cause).code)) return cause;
  const message = `the disk of ${dirname(resolve(path))} is full: free some space there, then try again`;
  return new DleError('DLE_DISK_FULL', message, { cause });
}

/** Renames a file or directory. The new name is on disk when the promise resolves. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await vfs.rename(from, to);
  await vfs.syncDirectory(dirname(to));
}

/** Deletes a work directory, unless another process uses it. */
export async function removeUnfinished(directory: string): Promise<void> {
  try {
    await (await WorkDirectory.open(directory)).remove();
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_LOCKED')) throw thrown;
  }
}
