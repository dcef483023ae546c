/**
 * What differs on Windows while a process has a file open: the file keeps its name after it was
 * deleted, and no other file can replace it.
 */
import { renameSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { systemRandom } from '@dle/common';
import { randomId, realSleep } from '@dle/common/internal';
import { systemCode } from '../shared/errors.js';

const IS_WINDOWS = process.platform === 'win32';
const DELETED = '.deleted';

const IN_USE = new Set(IS_WINDOWS ? ['EPERM', 'EACCES', 'EBUSY'] : []);
const RETRY_MS = 20;
/** Ten seconds in total. */
const MAX_RETRIES = 500;

/**
 * Frees the name of a file that is about to be deleted: on Windows, by renaming the file. Returns
 * the path to delete.
 */
export function freeName(path: string): string {
  if (!IS_WINDOWS) return path;
  const other = `${path}.${randomId(systemRandom)}${DELETED}`;
  renameSync(path, other);
  return other;
}

/** Whether the file was deleted, and exists only as long as a process has it open. */
export function isDeleted(name: string): boolean {
  return IS_WINDOWS && name.endsWith(DELETED);
}

/** Renames a file. Retries while another process has the old or the new file open for a moment. */
export function renamePatiently(from: string, to: string): Promise<void> {
  return patiently(IN_USE, () => rename(from, to));
}

/** Retries `call` for ten seconds, while it fails with one of these system errors and `isWanted`. */
export async function patiently<T>(
  codes: ReadonlySet<string>,
  call: () => Promise<T>,
  isWanted: () => boolean = () => true,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await call();
    } catch (thrown) {
      if (!codes.has(systemCode(thrown)) || retries === MAX_RETRIES || !isWanted()) throw thrown;
    }
    await realSleep(RETRY_MS);
  }
}
