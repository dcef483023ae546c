import { basename, join } from 'node:path';
import { type Clock, DleError } from '@dle/common';
import { isLockName, isStoreName, isVolumeName } from '../files/store-names.js';
import { isMarker, refuseUnfinished, Unfinished } from '../files/unfinished.js';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { type Examined, examine, inTwoPasses } from '../scrub/examine.js';
import { corrupt } from '../shared/errors.js';
import type { TaskOptions } from '../shared/types.js';
import { describeLostLink } from '../vfs/system-error.js';
import { type Vfs, withFile } from '../vfs/vfs.js';
import { asIfUpdated } from './backup-update.js';
import { copyStore, type FileToCopy } from './file-copier.js';

/** The result of `restore`. */
export interface RestoreReport {
  readonly files: number;
  readonly bytes: number;
  /** Number of records that were verified, including overwritten ones. */
  readonly records: number;
}

/** See `LogStore.restore`. */
export async function restore(
  components: { readonly vfs: Vfs; readonly clock: Clock },
  backup: string,
  directory: string,
  options: TaskOptions = {},
): Promise<RestoreReport> {
  const { vfs } = components;
  if (backup === directory) {
    throw new DleError('DLE_INVALID_ARGUMENT', `${directory} is the backup itself`);
  }
  const present = await (await asIfUpdated(vfs, backup)).list(backup);
  refuseUnfinished(backup, present);
  if (!present.some(isStoreName)) {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      describeLostLink(backup) ?? `${backup} holds no backup`,
    );
  }
  options.signal?.throwIfAborted();
  await vfs.makeDirectory(directory);
  const locks = [await vfs.lock(directory)];
  try {
    refuseOtherContent(directory, await vfs.list(directory));
    locks.push(await vfs.lock(backup, { shared: true }));
    const [first, second] = inTwoPasses(options);
    // Only the lock keeps the next backup from changing the files.
    const source = await asIfUpdated(vfs, backup);
    const examined = await examine({ ...components, vfs: source }, backup, first);
    refuseDamaged(backup, examined);
    // The store rebuilds damaged hint files, so they are not copied.
    const damaged = new Set(examined.damage.map(({ file }) => file));
    const files: FileToCopy[] = [];
    for (const name of examined.files) {
      const path = join(backup, name);
      if (damaged.has(path)) continue;
      const bytes = await withFile(source, path, (file) => file.size());
      files.push({ name, bytes });
    }
    const content = { what: 'an unfinished restore', from: backup };
    const marker = { name: Unfinished.restore, content };
    const copied = await copyStore(source, { from: backup, to: directory }, files, marker, second);
    return { files: copied.files, bytes: copied.bytes, records: examined.records };
  } finally {
    for (const lock of locks) await lock.release();
  }
}

/** A restore needs an empty directory or one with an unfinished restore. */
function refuseOtherContent(directory: string, names: readonly string[]): void {
  const isUnfinished = names.includes(Unfinished.restore);
  for (const name of names) {
    if (isLockName(name) || isVolumeName(name)) continue;
    if (isMarker(name, Unfinished.restore)) continue;
    if (isUnfinished && isStoreName(name)) continue;
    const message = `${join(directory, name)} is in the way: a restore needs an empty directory`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}

function refuseDamaged(backup: string, { damage, isClean }: Examined): void {
  const first = damage.find(({ file }) => parseHintFileName(basename(file)) === undefined);
  if (first !== undefined) {
    const { file, offset, message } = first;
    throw new DleError('DLE_CORRUPT', message, { details: { file, offset } });
  }
  if (isClean) return;
  const why = 'its end is missing, or it was opened as a store and not closed';
  throw corrupt({ name: backup, offset: 0 }, 0, `the backup is incomplete: ${why}`);
}
