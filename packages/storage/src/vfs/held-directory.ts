import * as fs from 'node:fs';
import { resolve, sep } from 'node:path';
import { DleError } from '@dle/common';
import { systemCode } from '../shared/errors.js';
import { attemptSync } from './system-error.js';

/** System errors that say that a path leads to no directory. */
const NOWHERE = new Set(['ENOENT', 'ENOTDIR', 'ELOOP']);

/**
 * A directory that this process has locked. Another directory can take its place at any time: a
 * user renames it and restores a backup to the old name, or deletes and creates it again. The lock
 * does not belong to that one, so nothing in it may be changed.
 *
 * This is plain data, which can be sent to another thread.
 */
export interface HeldDirectory {
  readonly path: string;
  /** While it is open, no other directory gets the same inode. Undefined on Windows. */
  readonly descriptor: number | undefined;
  /** A path that leads to this directory, whatever its name is. Undefined if the system has none. */
  readonly link: string | undefined;
  readonly device: bigint;
  readonly inode: bigint;
}

/** Opens `directory`, so that it can be recognized. Throws `DLE_IO`. */
export function holdDirectory(directory: string): HeldDirectory {
  // Windows cannot open a directory, and does not rename one with open files.
  const descriptor =
    process.platform === 'win32'
      ? undefined
      : attemptSync('lock', directory, () => fs.openSync(directory, 'r'));
  try {
    const { dev: device, ino: inode } = attemptSync('lock', directory, () =>
      descriptor === undefined
        ? fs.statSync(directory, { bigint: true })
        : fs.fstatSync(descriptor, { bigint: true }),
    );
    const link = `/proc/self/fd/${descriptor}`;
    const hasLink = process.platform === 'linux' && fs.existsSync(link);
    return {
      path: resolve(directory),
      descriptor,
      link: hasLink ? link : undefined,
      device,
      inode,
    };
  } catch (thrown) {
    if (descriptor !== undefined) fs.closeSync(descriptor);
    throw thrown;
  }
}

export function releaseDirectory({ descriptor }: HeldDirectory): void {
  if (descriptor !== undefined) fs.closeSync(descriptor);
}

/** Whether the path of the directory leads to it. */
export function isInPlace({ path, device, inode }: HeldDirectory): boolean {
  try {
    const found = fs.statSync(path, { bigint: true });
    return found.ino === inode && found.dev === device;
  } catch (thrown) {
    // After any other error, nothing shows that the directory has moved.
    return !NOWHERE.has(systemCode(thrown));
  }
}

/** Throws `DLE_IO` if the path of the directory does not lead to it. */
export function checkInPlace(held: HeldDirectory): void {
  if (isInPlace(held)) return;
  const message =
    `${held.path} was renamed, deleted or replaced while the store was open: ` +
    'close the store, and open the directory that you want to use';
  throw new DleError('DLE_IO', message, { details: { operation: 'identify' } });
}

/** The same error for the clients of a directory. */
export function replacedDirectory(directory: string): DleError {
  const message =
    `${directory} was renamed, deleted or replaced while it was open: close this client, and ` +
    'open the directory again';
  return new DleError('DLE_IO', message);
}

/** Whether `file`, an absolute path, is the directory or lies in it. */
export function isWithin({ path }: HeldDirectory, file: string): boolean {
  return file === path || file.startsWith(path.endsWith(sep) ? path : `${path}${sep}`);
}
