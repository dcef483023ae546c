import { join } from 'node:path';
import { DleError } from '@dle/common';
import { allocate } from '../shared/bytes.js';
import { DRAFT_SUFFIX, replaceFile } from '../vfs/replace-file.js';
import { type Vfs, withFile } from '../vfs/vfs.js';

/**
 * Marker files of unfinished operations. While there is one, the directory is not a complete store
 * and cannot be opened.
 */
export const Unfinished = {
  backup: 'backup.unfinished',
  restore: 'restore.unfinished',
  repair: 'repair.unfinished',
  import: 'import.unfinished',
} as const;
export type Unfinished = (typeof Unfinished)[keyof typeof Unfinished];

const WHAT_TO_DO: Readonly<Record<Unfinished, string>> = {
  [Unfinished.backup]:
    'an unfinished backup: run the backup again. If it was to replace an older one, a restore still works',
  [Unfinished.restore]: 'an unfinished restore: run it again, or delete the directory',
  [Unfinished.repair]: 'an unfinished repair: run it again',
  [Unfinished.import]: 'a received snapshot that replaces the store: open it as a replicated store',
};

/** Throws `DLE_INVALID_ARGUMENT` if `names`, the files in `directory`, include a marker. */
export function refuseUnfinished(directory: string, names: readonly string[]): void {
  for (const [name, what] of Object.entries(WHAT_TO_DO)) {
    if (!names.includes(name)) continue;
    throw new DleError('DLE_INVALID_ARGUMENT', `${directory} holds ${what}`);
  }
}

/** Whether `name` is a marker of any operation. */
export function isUnfinishedName(name: string): boolean {
  return Object.hasOwn(WHAT_TO_DO, name);
}

/** Whether `name` is the file `marker` or its draft. */
export function isMarker(name: string, marker: Unfinished): boolean {
  return name === marker || name === `${marker}${DRAFT_SUFFIX}`;
}

/** Creates or replaces a marker. It is durable when the promise resolves. */
export async function writeMarker(
  vfs: Vfs,
  directory: string,
  marker: string,
  content: object,
): Promise<void> {
  const text = Buffer.from(`${JSON.stringify(content)}\n`);
  await replaceFile(vfs, directory, marker, [text]);
}

/**
 * Reads a marker. Returns undefined if there is none. Flushes the directory first, because a killed
 * process may not have done so and the next steps rely on the marker.
 */
export async function readMarker<Content extends object>(
  vfs: Vfs,
  directory: string,
  marker: string,
): Promise<Partial<Content> | undefined> {
  if (!(await vfs.list(directory)).includes(marker)) return undefined;
  await vfs.syncDirectory(directory);
  const path = join(directory, marker);
  return withFile(vfs, path, async (file) => {
    try {
      const bytes = allocate(file.size());
      const count = await file.read(bytes, 0);
      return JSON.parse(Buffer.from(bytes.subarray(0, count)).toString()) as Partial<Content>;
    } catch (thrown) {
      throw new DleError('DLE_CORRUPT', `${path} cannot be read`, { cause: thrown });
    }
  });
}

export async function removeMarker(vfs: Vfs, directory: string, marker: Unfinished): Promise<void> {
  await vfs.unlink(join(directory, marker));
  await vfs.syncDirectory(directory);
}
