import { basename, dirname, join } from 'node:path';
import { isStoreName } from '../files/store-names.js';
import { readMarker, removeMarker, Unfinished, writeMarker } from '../files/unfinished.js';
import type { TaskOptions } from '../shared/types.js';
import { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import { type CopyPaths, type CopyReport, FileCopier, type FileToCopy } from './file-copier.js';

/** A file of the new backup has this suffix until that backup is complete. */
const NEW_SUFFIX = '.new';

/** Content of the marker file of an unfinished backup. */
export interface BackupMarker {
  readonly what: string;
  readonly storeId: string;
  /** The files of a complete backup that is replacing an older one. Some may have `NEW_SUFFIX`. */
  readonly files?: readonly string[];
}

/** Whether `name` is a file of a backup that has not replaced the older one yet. */
export function isNewName(name: string): boolean {
  return name.endsWith(NEW_SUFFIX) && isStoreName(name.slice(0, -NEW_SUFFIX.length));
}

/**
 * Replaces the complete backup in `to` by `files` of the store in `from`, so that one of the two
 * can be restored at any time:
 *
 * 1. Copy the files that differ beside the old ones, under new names.
 * 2. Write a marker that lists the files. From now on, the directory holds the new backup.
 * 3. Rename the copies, delete the other old files, and remove the marker.
 *
 * Rejects as `copyStore` does.
 */
export async function updateBackup(
  vfs: Vfs,
  paths: CopyPaths,
  files: readonly FileToCopy[],
  marker: BackupMarker,
  options: TaskOptions,
): Promise<CopyReport> {
  const { to } = paths;
  // A killed process may have removed its marker without a flush. If that came back, it would name
  // the incomplete files of this backup.
  await vfs.syncDirectory(to);
  const present = new Set(await vfs.list(to));
  const names = files.map(({ name }) => name);
  const wanted = new Set(names.map((name) => name + NEW_SUFFIX));
  for (const name of present) {
    if (isNewName(name) && !wanted.has(name)) await vfs.unlink(join(to, name));
  }
  const copier = new FileCopier(vfs, paths, files, options);
  for (const file of files) {
    const newName = file.name + NEW_SUFFIX;
    const isKept = present.has(file.name) && (await copier.keeps(file, file.name));
    if (!isKept) await copier.copy(file, newName, present.has(newName));
    else if (present.has(newName)) await vfs.unlink(join(to, newName));
  }
  await vfs.syncDirectory(to);
  options.signal?.throwIfAborted();
  await writeMarker(vfs, to, Unfinished.backup, { ...marker, files: names });
  await finishUpdate(vfs, to, names);
  return copier.report;
}

/** Runs step 3 of `updateBackup`, or the rest of it. `files`: those in the marker. */
export async function finishUpdate(
  vfs: Vfs,
  directory: string,
  files: readonly string[],
): Promise<void> {
  const [present, listed] = [new Set(await vfs.list(directory)), new Set(files)];
  for (const name of files) {
    const path = join(directory, name);
    if (present.has(name + NEW_SUFFIX)) await vfs.rename(path + NEW_SUFFIX, path);
  }
  for (const name of present) {
    if (isStoreName(name) && !listed.has(name)) await vfs.unlink(join(directory, name));
  }
  await vfs.syncDirectory(directory);
  await removeMarker(vfs, directory, Unfinished.backup);
}

/**
 * Returns a file system that shows the backup in `directory` as `finishUpdate` would leave it. It
 * changes nothing, because a backup may be on a read-only disk.
 */
export async function asIfUpdated(vfs: Vfs, directory: string): Promise<Vfs> {
  const reader = new ReadOnlyVfs(vfs, directory);
  const marker = await readMarker<BackupMarker>(reader, directory, Unfinished.backup);
  if (marker?.files === undefined) return vfs;
  return new UpdatedVfs(vfs, directory, marker.files, new Set(await vfs.list(directory)));
}

class UpdatedVfs extends ReadOnlyVfs {
  readonly #directory: string;
  readonly #files: ReadonlySet<string>;
  readonly #present: ReadonlySet<string>;

  constructor(vfs: Vfs, directory: string, files: readonly string[], present: ReadonlySet<string>) {
    super(vfs, directory);
    this.#directory = directory;
    this.#files = new Set(
      files.filter((name) => present.has(name) || present.has(name + NEW_SUFFIX)),
    );
    this.#present = present;
  }

  override async list(directory: string): Promise<string[]> {
    return directory === this.#directory ? [...this.#files] : super.list(directory);
  }

  override openSync(path: string, options?: { readonly readOnly?: boolean }): VfsFile {
    const name = basename(path);
    // An old file that the new backup lacks must be missing, as its new name is.
    const isKept = this.#files.has(name) && !this.#present.has(name + NEW_SUFFIX);
    const isOwn = dirname(path) === this.#directory;
    return super.openSync(isOwn && !isKept ? path + NEW_SUFFIX : path, options);
  }
}
