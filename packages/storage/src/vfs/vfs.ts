/**
 * The failed operation in an error. A failed read means that data is lost. A failed write or flush
 * does not.
 */
export type VfsOperation =
  | 'open'
  | 'size'
  | 'identify'
  | 'read'
  | 'list'
  | 'measure'
  | 'make'
  | 'create'
  | 'write'
  | 'allocate'
  | 'flush'
  | 'rename'
  | 'link'
  | 'unlink'
  | 'remove'
  | 'close'
  | 'lock';

/**
 * The file system through which dle reaches all files. `NodeVfs` is the real one. `MemVfs` in
 * `@dle/storage/testing` is for tests: it loses what was not flushed, and can inject errors. Both
 * pass `vfsComplianceSuite`.
 *
 * Writes are synchronous and go to the page cache. Flushes are asynchronous and run in the thread
 * pool. All errors are `DleError`s: `DLE_DISK_FULL` (the write had no effect) and `DLE_IO`, both
 * with the `VfsOperation` in `details.operation`, and `DLE_LOCKED`. A missing file is `DLE_IO` with
 * the system error as its cause.
 */
export interface Vfs {
  /** Creates `directory` and its missing parents. They are durable when the promise resolves. */
  makeDirectory(directory: string): Promise<void>;
  /** Returns the file names in `directory` in any order. Empty if it does not exist. */
  list(directory: string): Promise<string[]>;
  /** As `list`, without a wait for the thread pool. Default: `list` is used. */
  listSync?(directory: string): string[];
  /**
   * Returns a text that changes with each boot of the machine, and so with each loss of the page
   * cache. Empty if the system has none, which is the default.
   */
  bootId?(): string;
  /**
   * Opens an existing file for reading, and for writing unless `readOnly` is set. It is synchronous
   * because a synchronous read may have to reopen a file.
   */
  openSync(path: string, options?: { readonly readOnly?: boolean }): VfsFile;
  /** Creates an empty file, which must not exist. Its name is durable after `syncDirectory`. */
  createSync(path: string): VfsFile;
  /** Renames a file atomically and replaces `to`. Durable after `syncDirectory`. */
  rename(from: string, to: string): Promise<void>;
  /**
   * Creates the hard link `to`, which must not exist. Durable after `syncDirectory`. Returns false
   * and does nothing if that is not possible: on another disk, without support of the file system,
   * or with too many links.
   */
  link(from: string, to: string): Promise<boolean>;
  /** Deletes a file. Durable after `syncDirectory`. Open handles can still read it. */
  unlink(path: string): Promise<void>;
  /** Deletes a file synchronously, when its space is needed at once. */
  unlinkSync(path: string): void;
  /** Returns the free space in bytes on the disk of `directory`, which must exist. */
  freeBytes(directory: string): number;
  /**
   * Whether the file system is copy-on-write. Then a write into allocated space can fail on a full
   * disk. Default: false.
   */
  copiesOnWrite?(directory: string): boolean;
  /** Removes an empty directory. Does nothing if it does not exist. */
  removeDirectory(directory: string): Promise<void>;
  /** Makes created, renamed and deleted file names in `directory` durable. */
  syncDirectory(directory: string): Promise<void>;
  /**
   * Takes the exclusive lock of `directory`. Throws `DLE_LOCKED`, which names the process that
   * holds it. Takes over the lock of a process that has ended. With `shared`, several readers hold
   * the lock together, and no file is written.
   */
  lock(directory: string, options?: { readonly shared?: boolean }): Promise<VfsLock>;
}

/** The lock of a directory, from `Vfs.lock`. */
export interface VfsLock {
  /**
   * Throws `DLE_IO` if the path no longer leads to the locked directory. Writes to its open files
   * would be lost to users, because they look for them under that path.
   */
  checkInPlace(): void;
  release(): Promise<void>;
}

/** An open file of a `Vfs`. */
export interface VfsFile {
  readonly path: string;
  /** The file descriptor, for memory maps. Undefined if there is none. */
  readonly descriptor?: number | undefined;
  size(): number;
  /** Returns the same string for all names of a file, and a different one for every other file. */
  identity(): string;
  /** A quick check that `path` still leads to this file. False if it does not, or in doubt. */
  isAtPath?(): boolean;
  /**
   * Writes all `parts` one after the other at `position`, or throws. Continues after short writes.
   * The caller may reuse the bytes afterwards.
   */
  writeSync(parts: readonly Uint8Array[], position: number): void;
  /**
   * Allocates space from `position` on, at the end of the file or after it. It reads as zeros. A
   * later write into it does not fail on a full disk, unless the file system `copiesOnWrite`.
   * Throws `DLE_DISK_FULL`; then existing data is unchanged, and the file may have grown by a part.
   *
   * Returns whether zeros were written. If not, the space is only reserved. The first flush of a
   * write into it takes longer, because the file system has to mark the space as used.
   */
  allocateSync(position: number, length: number): boolean;
  /**
   * Fills `target` with the bytes from `position` on. Returns their number, which is lower than
   * `target.length` only at the end of the file.
   */
  readSync(target: Uint8Array, position: number): number;
  /** Does the same in the thread pool. */
  read(target: Uint8Array, position: number): Promise<number>;
  /**
   * For a file without a descriptor: whether `readSync` gets the byte at `position` without waiting
   * for the disk. Default: true.
   */
  isCached?(position: number): boolean;
  /**
   * Flushes all bytes that were written before the call. After a failure, the content of the disk
   * is unknown, so never retry a failed flush.
   */
  datasync(): Promise<void>;
  /** Closes the file after pending reads and flushes. Idempotent. */
  close(): Promise<void>;
}

/** The usual size of a disk block, and of a page of the page cache. */
export const BLOCK_BYTES = 4_096;
export const ZEROS: Uint8Array = new Uint8Array(256 * 1024);

/**
 * Writes zeros that later writes of about `writeBytes` will replace. Linux may keep the bytes of
 * one call in one large page, and each flush of a small write then handles all of it. So for writes
 * below a block, each block gets its own call.
 */
export function writeZeros(
  file: VfsFile,
  position: number,
  length: number,
  writeBytes: number,
): void {
  for (let at = position, end = position + length; at < end;) {
    const step = writeBytes < BLOCK_BYTES ? BLOCK_BYTES - (at % BLOCK_BYTES) : ZEROS.length;
    file.writeSync([ZEROS.subarray(0, Math.min(step, end - at))], at);
    at += step;
  }
}

/** `lacksBytes` asks for each part of this size. */
const SECTOR_BYTES = 512;

/**
 * Whether any of the `length` bytes at `position` is not cached, according to `VfsFile.isCached`.
 */
export function lacksBytes(file: VfsFile, position: number, length: number): boolean {
  if (file.isCached === undefined) return false;
  for (let at = position - (position % SECTOR_BYTES); at < position + length; at += SECTOR_BYTES) {
    if (!file.isCached(at)) return true;
  }
  return false;
}

/** Opens a file for reading while `work` uses it. Rejects with `DLE_IO`, or as `work` does. */
export async function withFile<T>(
  vfs: Vfs,
  path: string,
  work: (file: VfsFile) => T | Promise<T>,
): Promise<T> {
  const file = vfs.openSync(path, { readOnly: true });
  try {
    return await work(file);
  } finally {
    await file.close();
  }
}

/** Whether `file` still has its name. Throws `DLE_IO` if no file has it. */
export function isAtItsPath(vfs: Vfs, file: VfsFile): boolean {
  if (file.isAtPath?.() === true) return true;
  const named = vfs.openSync(file.path, { readOnly: true });
  try {
    return named.identity() === file.identity();
  } finally {
    // The file was only read, so a failed close loses nothing.
    named.close().catch(() => undefined);
  }
}
