import { join } from 'node:path';
import type { StagingProgress } from '../chunks/chunk-importer.js';
import type { Floor } from '../files/log-floor.js';
import { type ReplacementMarker, replaceStore } from '../files/replace-store.js';
import { FIRST_SORTED_TABLE } from '../files/sorted-store.js';
import { isLockName } from '../files/store-names.js';
import { readMarker, removeMarker, Unfinished, writeMarker } from '../files/unfinished.js';
import { hintFileName } from '../hint-files/hint-file-format.js';
import { sortedName } from '../hint-files/sorted-table.js';
import type { Vfs } from '../vfs/vfs.js';

/** Holds a snapshot while it is received, inside the directory of the store that it replaces. */
const STAGING_DIRECTORY = 'import.draft';

export function stagingOf(directory: string): string {
  return join(directory, STAGING_DIRECTORY);
}

export function newProgress(storeId: string, { index, term, state }: Floor): StagingProgress {
  const floor = { index, term, state: state.toBase64() };
  return { storeId, floor, segments: 0, complete: false };
}

/**
 * Returns the progress of an earlier import for the same store and floor as `wanted`. Returns
 * undefined if there is none, or if some of its files are missing.
 */
export async function readProgress(
  vfs: Vfs,
  staging: string,
  wanted: StagingProgress,
): Promise<StagingProgress | undefined> {
  const found = await readMarker<StagingProgress>(vfs, staging, Unfinished.import);
  if (found?.storeId !== wanted.storeId || found.floor === undefined) return undefined;
  const { index, term, state } = found.floor;
  const isSame = index === wanted.floor.index && term === wanted.floor.term;
  if (!isSame || state !== wanted.floor.state || found.segments === undefined) return undefined;
  const progress = found as StagingProgress;
  const names = new Set(await vfs.list(staging));
  return segmentIds(progress).every((id) => names.has(sortedName(id))) ? progress : undefined;
}

/** The progress is durable when the promise resolves. */
export function writeProgress(vfs: Vfs, staging: string, progress: StagingProgress): Promise<void> {
  const what = 'a snapshot of a store of dle that is being received';
  return writeMarker(vfs, staging, Unfinished.import, { what, ...progress });
}

/** Removes all files from the staging directory except the lock and the files of `progress`. */
export async function clearStaging(
  vfs: Vfs,
  staging: string,
  progress?: StagingProgress,
): Promise<void> {
  const kept = new Set<string>();
  if (progress !== undefined) {
    kept.add(Unfinished.import);
    for (const id of segmentIds(progress)) kept.add(sortedName(id)).add(hintFileName(id));
  }
  const names = await vfs.list(staging);
  const removed = new Set(names.filter((name) => !isLockName(name) && !kept.has(name)));
  // The marker goes first, because the files that it lists must exist.
  if (removed.delete(Unfinished.import)) await removeMarker(vfs, staging, Unfinished.import);
  for (const name of removed) await vfs.unlink(join(staging, name));
  await vfs.syncDirectory(staging);
}

/**
 * Removes a snapshot that was received in part. Keeps a complete one that waits for its
 * installation.
 */
export async function discardImport(vfs: Vfs, directory: string): Promise<void> {
  const staging = stagingOf(directory);
  if ((await awaitsInstall(vfs, directory)) || (await vfs.list(staging)).length === 0) return;
  await clearStaging(vfs, staging);
}

/**
 * Decides that the complete snapshot in the staging directory replaces the store. The store cannot
 * be opened until `installSnapshot` has done that.
 */
export async function beginInstall(vfs: Vfs, directory: string): Promise<void> {
  const what = 'a snapshot that replaces a store of dle';
  const marker: ReplacementMarker = { what, step: 'remove' };
  await writeMarker(vfs, directory, Unfinished.import, marker);
}

/** Whether a complete snapshot waits for its installation, or is partly installed. */
export async function awaitsInstall(vfs: Vfs, directory: string): Promise<boolean> {
  return (await vfs.list(directory)).includes(Unfinished.import);
}

/**
 * Gives up a snapshot that waits for its installation. If it was partly installed, the directory
 * holds no usable store afterwards. The store must be closed.
 */
export async function abandonSnapshot(vfs: Vfs, directory: string): Promise<void> {
  if (!(await awaitsInstall(vfs, directory))) return;
  await clearStaging(vfs, stagingOf(directory));
  await removeMarker(vfs, directory, Unfinished.import);
}

/**
 * Replaces the store in `directory`, which is locked, by a snapshot that waits there. Does nothing
 * if there is none. Safe to retry after a crash. Rejects with `DLE_CORRUPT`, `DLE_IO`,
 * `DLE_DISK_FULL`.
 */
export async function installSnapshot(vfs: Vfs, directory: string): Promise<void> {
  const marker = Unfinished.import;
  const content = await readMarker<ReplacementMarker>(vfs, directory, marker);
  if (content === undefined) return;
  const removeOld = async (names: readonly string[]): Promise<void> => {
    for (const name of names) await vfs.unlink(join(directory, name));
  };
  await replaceStore(vfs, directory, { marker, content, draft: STAGING_DIRECTORY, removeOld });
}

function segmentIds({ segments }: StagingProgress): number[] {
  return Array.from({ length: segments }, (_, at) => FIRST_SORTED_TABLE + at);
}
