import { DleError, isDleError } from '@dle/common';
import { holdFiles } from '../files/hold-files.js';
import { isStoreName } from '../files/store-names.js';
import { isDamage } from '../shared/errors.js';
import { ReadOnlyVfs } from '../vfs/read-only-vfs.js';
import { describeLostLink } from '../vfs/system-error.js';
import type { Vfs } from '../vfs/vfs.js';

/**
 * Attempts to open the store. An attempt can fail because a writer starts or stops meanwhile, and
 * that can happen more than once.
 */
const MAX_ATTEMPTS = 4;

/**
 * Opens a store with `open` while another process may be writing to it. `open` gets a `Vfs` that
 * changes nothing and shows the directory as of one moment, and whether the log is being written.
 * Rejects as `open` does, and with `DLE_INVALID_ARGUMENT` if there is no store.
 */
export async function openBesideWriter<Opened>(
  vfs: Vfs,
  directory: string,
  open: (vfs: Vfs, isWritten: boolean) => Promise<Opened>,
  isOfNode: boolean,
): Promise<Opened> {
  // A look at the lock of a node would keep the next one from starting.
  let isWritten = isOfNode;
  for (let attempt = 1; ; attempt++) {
    const held = await holdFiles(vfs, directory);
    try {
      if (![...held.names].some(isStoreName)) {
        const why =
          describeLostLink(directory) ??
          `there is no store in ${directory}, and readOnly does not create one`;
        throw new DleError('DLE_INVALID_ARGUMENT', why);
      }
      return await open(new ReadOnlyVfs(vfs, directory, held), isWritten);
    } catch (thrown) {
      await held.close();
      if (!isDamage(thrown) || attempt === MAX_ATTEMPTS) throw thrown;
      // A log that grows during recovery looks damaged.
      isWritten = isOfNode || (await isLocked(vfs, directory));
    }
  }
}

async function isLocked(vfs: Vfs, directory: string): Promise<boolean> {
  try {
    const lock = await vfs.lock(directory, { shared: true });
    await lock.release();
    return false;
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_LOCKED')) return true;
    throw thrown;
  }
}
