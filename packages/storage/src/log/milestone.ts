import { join } from 'node:path';
import { isDleError } from '@dle/common';
import { corrupt } from '../shared/errors.js';
import type { Vfs } from '../vfs/vfs.js';
import { type FoundMark, flushMarkPath, readFlushMark } from './flush-mark.js';
import { parseSegmentName } from './segment-header.js';

const SUFFIX = '.milestone';
const NAME = /^([0-9a-f]{16})-([0-9a-f]{8})-([0-9a-f]{32})\.milestone$/;

/** What the flush mark is known to have contained on the disk. */
export type Milestone = Pick<FoundMark, 'lastSequence' | 'lastChecksum' | 'storeId'>;

/*
 * A milestone detects that a user has copied the files of an older state over those of a store. The
 * flush mark is then the old one, but newer segments and the manifest stay. Without a milestone
 * this looks like a power failure, because the mark is not flushed with the log.
 *
 * A milestone is an empty file that has the newest flushed state of the mark in its name. The store
 * renames it when it has added files, so older files never replace it. It is never ahead of the
 * mark, unless the mark was replaced by an older one.
 */

export function isMilestoneName(name: string): boolean {
  return name.endsWith(SUFFIX) && NAME.test(name);
}

function nameOf({ lastSequence, lastChecksum, storeId }: Milestone): string {
  const sequence = lastSequence.toString(16).padStart(16, '0');
  return `${sequence}-${lastChecksum.toString(16).padStart(8, '0')}-${storeId}${SUFFIX}`;
}

/**
 * Throws `DLE_CORRUPT` if the directory, with the files `names`, mixes files of different times,
 * or has lost its log together with the flush mark.
 */
export async function checkMilestone(
  vfs: Vfs,
  directory: string,
  names: readonly string[],
): Promise<void> {
  // The names have a fixed length, so sorting puts the highest sequence number last.
  const newest = names.filter(isMilestoneName).sort().at(-1);
  if (newest === undefined) return;
  const mark = await readFlushMark(vfs, directory);
  const [, sequence, , storeId] = NAME.exec(newest)!;
  const reached = Number.parseInt(sequence!, 16);
  const origin = { name: flushMarkPath(directory), offset: 0 };
  if (mark === 'missing' && reached > 0 && !names.some((name) => parseSegmentName(name))) {
    // Recovery would take this for a new store.
    const what = 'the flush mark and the whole log are missing. To start anew, empty the directory';
    throw corrupt(origin, 0, what);
  }
  // If the flush mark is unreadable or of another store, recovery decides what that means.
  if (typeof mark === 'string' || mark.storeId !== storeId) return;
  if (mark.lastSequence > reached || newest === nameOf(mark)) return;
  const what =
    'older than other files in this directory: files of different times are mixed, for example ' +
    'because an old copy was put over newer files. Nothing was deleted. Use an empty directory ' +
    'for the copy';
  throw corrupt(origin, 0, what);
}

/**
 * Renames the milestone to `reached`, which must be in the flush mark on the disk, or creates it.
 * Does nothing on a full disk.
 */
export async function moveMilestone(
  vfs: Vfs,
  directory: string,
  reached: Milestone,
): Promise<void> {
  const wanted = nameOf(reached);
  const present = (await vfs.list(directory)).filter(isMilestoneName).sort();
  if (present.length === 1 && present[0] === wanted) return;
  try {
    const last = present.pop();
    if (last === undefined) await vfs.createSync(join(directory, wanted)).close();
    else if (last !== wanted) await vfs.rename(join(directory, last), join(directory, wanted));
  } catch (thrown) {
    if (isDleError(thrown, 'DLE_DISK_FULL')) return;
    throw thrown;
  }
  for (const older of present) await vfs.unlink(join(directory, older));
  await vfs.syncDirectory(directory);
}

/** Removes all milestones, for a new flush mark that may be behind the old mark. */
export async function removeMilestones(vfs: Vfs, directory: string): Promise<void> {
  const present = (await vfs.list(directory)).filter(isMilestoneName);
  for (const name of present) await vfs.unlink(join(directory, name));
  if (present.length > 0) await vfs.syncDirectory(directory);
}
