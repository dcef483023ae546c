import { join } from 'node:path';
import { isStoreName } from '../files/store-names.js';
import { removeMarker, type Unfinished, writeMarker } from '../files/unfinished.js';
import { ChunkReader } from '../log/chunk-reader.js';
import { corrupt } from '../shared/errors.js';
import type { TaskOptions } from '../shared/types.js';
import { type Vfs, type VfsFile, withFile } from '../vfs/vfs.js';

const STEP_BYTES = 1024 * 1024;
/** The copy is flushed after this many bytes. A larger flush would delay the flushes of the log. */
const FLUSH_BYTES = 4 * 1024 * 1024;

export interface FileToCopy {
  readonly name: string;
  /** How many bytes to copy from the start of the file. */
  readonly bytes: number;
  /** Written after the copied bytes. */
  readonly tail?: Uint8Array;
}

export interface CopyPaths {
  readonly from: string;
  readonly to: string;
}

export interface CopyReport {
  readonly files: number;
  /** Total size of the files. */
  readonly bytes: number;
  readonly copiedFiles: number;
  /** Files that were already there and identical. */
  readonly keptFiles: number;
}

/**
 * Fills the directory `to`, which holds no complete store, with `files` of the store in `from`:
 *
 * 1. Write a marker, so that `to` cannot be opened before it is complete.
 * 2. Delete the store files that are not in `files`.
 * 3. Copy the others, except those that an earlier copy has left and that are identical.
 * 4. Flush the directory and remove the marker.
 *
 * It writes every byte, because a link or a clone would share its blocks with the source.
 * Safe to retry after an interruption. Rejects with `DLE_CORRUPT`, `DLE_DISK_FULL`, `DLE_IO` or
 * the reason of the signal.
 */
export async function copyStore(
  vfs: Vfs,
  paths: CopyPaths,
  files: readonly FileToCopy[],
  marker: { readonly name: Unfinished; readonly content: object },
  options: TaskOptions,
): Promise<CopyReport> {
  const { to } = paths;
  const present = new Set((await vfs.list(to)).filter(isStoreName));
  await writeMarker(vfs, to, marker.name, marker.content);
  const names = new Set(files.map(({ name }) => name));
  for (const name of present) if (!names.has(name)) await vfs.unlink(join(to, name));
  const copier = new FileCopier(vfs, paths, files, options);
  for (const file of files) await copier.copy(file, file.name, present.has(file.name));
  await vfs.syncDirectory(to);
  options.signal?.throwIfAborted();
  await removeMarker(vfs, to, marker.name);
  return copier.report;
}

/** Copies files of a store one by one. The caller flushes the target directory. */
export class FileCopier {
  readonly #counters = { copiedFiles: 0, keptFiles: 0 };
  readonly #vfs: Vfs;
  readonly #from: string;
  readonly #to: string;
  readonly #options: TaskOptions;
  readonly #files: number;
  readonly #totalBytes: number;
  #doneBytes = 0;

  constructor(
    vfs: Vfs,
    { from, to }: CopyPaths,
    files: readonly FileToCopy[],
    options: TaskOptions,
  ) {
    this.#vfs = vfs;
    this.#from = from;
    this.#to = to;
    this.#files = files.length;
    this.#totalBytes = files.reduce((sum, file) => sum + sizeOf(file), 0);
    this.#options = options;
  }

  get report(): CopyReport {
    return { files: this.#files, bytes: this.#totalBytes, ...this.#counters };
  }

  /** Whether the existing file `name` is a copy of `file`, which then counts as done. */
  async keeps(file: FileToCopy, name: string): Promise<boolean> {
    this.#options.signal?.throwIfAborted();
    const isSame = await this.#withBoth(file, name, (from, to) =>
      this.#isIdentical(file, from, to),
    );
    if (!isSame) return false;
    this.#counters.keptFiles++;
    this.#addProgress(sizeOf(file));
    return true;
  }

  /**
   * Copies one file to `name`, and flushes and verifies it. `exists` says whether the target
   * directory has a file of this name.
   */
  async copy(file: FileToCopy, name: string, exists: boolean): Promise<void> {
    this.#options.signal?.throwIfAborted();
    if (exists && (await this.keeps(file, name))) return;
    const target = join(this.#to, name);
    if (exists) await this.#vfs.unlink(target);
    await this.#vfs.createSync(target).close();
    await this.#withBoth(file, name, (from, to) => this.#write(file, from, to));
    this.#counters.copiedFiles++;
  }

  async #isIdentical(file: FileToCopy, from: VfsFile, to: VfsFile): Promise<boolean> {
    if (to.size() !== sizeOf(file)) return false;
    // A link is no copy: damage to the source would be in it too.
    if (from.identity() === to.identity()) return false;
    if ((await this.#findDifference(file, from, to)) !== undefined) return false;
    // The interrupted backup that has written this file may not have flushed it.
    await to.datasync();
    return true;
  }

  async #write(file: FileToCopy, from: VfsFile, to: VfsFile): Promise<void> {
    let unflushed = 0;
    for await (const { offset, bytes } of this.#pieces(file, from)) {
      to.writeSync([bytes], offset);
      unflushed += bytes.length;
      this.#addProgress(bytes.length);
      if (unflushed < FLUSH_BYTES) continue;
      unflushed = 0;
      await to.datasync();
    }
    await to.datasync();
    const offset = await this.#findDifference(file, from, to);
    if (offset === undefined) return;
    throw corrupt({ name: to.path, offset }, 0, 'the copy differs from what was written');
  }

  /** Returns the offset of the first piece that differs. Returns undefined if there is none. */
  async #findDifference(file: FileToCopy, from: VfsFile, to: VfsFile): Promise<number | undefined> {
    const reader = new ChunkReader(to);
    for await (const { offset, bytes } of this.#pieces(file, from)) {
      if (Buffer.compare(await reader.read(offset, bytes.length), bytes) !== 0) return offset;
    }
    return undefined;
  }

  async *#pieces(
    { bytes: length, tail }: FileToCopy,
    from: VfsFile,
  ): AsyncGenerator<{ readonly offset: number; readonly bytes: Uint8Array }> {
    const reader = new ChunkReader(from);
    if (reader.size < length) {
      throw corrupt({ name: from.path, offset: reader.size }, 0, 'unexpected end of file');
    }
    for (let offset = 0; offset < length; offset += STEP_BYTES) {
      this.#options.signal?.throwIfAborted();
      yield { offset, bytes: await reader.read(offset, Math.min(STEP_BYTES, length - offset)) };
    }
    if (tail !== undefined) yield { offset: length, bytes: tail };
  }

  /** Opens the file and its copy `name`, the latter also for writing. */
  #withBoth<T>(
    file: FileToCopy,
    name: string,
    work: (from: VfsFile, to: VfsFile) => Promise<T>,
  ): Promise<T> {
    return withFile(this.#vfs, join(this.#from, file.name), async (from) => {
      const to = this.#vfs.openSync(join(this.#to, name));
      try {
        return await work(from, to);
      } finally {
        await to.close();
      }
    });
  }

  #addProgress(bytes: number): void {
    this.#doneBytes += bytes;
    this.#options.onProgress?.({ doneBytes: this.#doneBytes, totalBytes: this.#totalBytes });
  }
}

function sizeOf({ bytes, tail }: FileToCopy): number {
  return bytes + (tail?.length ?? 0);
}
