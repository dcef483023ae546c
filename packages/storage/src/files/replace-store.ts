import { join } from 'node:path';
import type { Vfs } from '../vfs/vfs.js';
import { isStoreName } from './store-names.js';
import { removeMarker, type Unfinished, writeMarker } from './unfinished.js';

/** The marker that stays in the directory of a store while another store replaces it. */
export interface ReplacementMarker {
  readonly what: string;
  /** `install`: the old files are gone. With any other step, some may still be there. */
  readonly step: 'aside' | 'remove' | 'install';
}

export interface Replacement {
  readonly marker: Unfinished;
  /** What the marker says. */
  readonly content: Partial<ReplacementMarker>;
  /** Name of the directory, inside that of the store, that holds the new files. */
  readonly draft: string;
  /**
   * Deletes the old files with these `names`, or moves them to another directory. After a crash it
   * is called again with the files that are left.
   */
  readonly removeOld: (names: readonly string[]) => Promise<void>;
}

/**
 * Replaces the store in `directory`, which is locked, by the one in the draft directory. The caller
 * has written the marker, so the store cannot be opened until all steps are complete. After a
 * crash, call this again: each step is idempotent.
 *
 * 1. Remove the old files.
 * 2. Write `install` into the marker.
 * 3. Move the new files into `directory`. The directory itself stays: it may be a mount point, and
 *    the lock belongs to it.
 * 4. Remove the draft directory, then the marker.
 *
 * Rejects with `DLE_IO`, `DLE_DISK_FULL`.
 */
export async function replaceStore(
  vfs: Vfs,
  directory: string,
  { marker, content, draft, removeOld }: Replacement,
): Promise<void> {
  if (content.step !== 'install') {
    await removeOld((await vfs.list(directory)).filter(isStoreName));
    await vfs.syncDirectory(directory);
    await writeMarker(vfs, directory, marker, { ...content, step: 'install' });
  }
  const from = join(directory, draft);
  // After a crash in step 4 only the marker may be left, and a missing directory cannot be flushed.
  await vfs.makeDirectory(from);
  for (const name of await vfs.list(from)) {
    if (isStoreName(name)) await vfs.rename(join(from, name), join(directory, name));
    else await vfs.unlink(join(from, name));
  }
  await vfs.syncDirectory(directory);
  await vfs.syncDirectory(from);
  await vfs.removeDirectory(from);
  await removeMarker(vfs, directory, marker);
}
