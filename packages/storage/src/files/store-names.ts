import { join } from 'node:path';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { parseSortedName, readSortedHeader } from '../hint-files/sorted-table.js';
import { parseEntryFileName } from '../log/entry-file.js';
import { FLUSH_MARK_NAME } from '../log/flush-mark.js';
import { FILE_HEADER_BYTES } from '../log/header.js';
import { isMilestoneName } from '../log/milestone.js';
import { parseSegmentName, readSegmentHeader } from '../log/segment-header.js';
import { DRAFT_SUFFIX } from '../vfs/replace-file.js';
import { type Vfs, withFile } from '../vfs/vfs.js';
import { RESERVE_NAME } from './disk-reserve.js';
import { INDEX_FILE_NAME } from './index-file-format.js';
import { isManifestDraft, MANIFEST_NAME } from './manifest.js';

/** Whether `name` is a lock file, a draft of one, or the socket of a lock. */
export function isLockName(name: string): boolean {
  return name === 'lock' || /^lock\.\d+(\.old|\.socket|\.unrecorded)?$/.test(name);
}

/** Whether `name` belongs to the file system: the root of a new ext4 volume has this directory. */
export function isVolumeName(name: string): boolean {
  return name === 'lost+found';
}

/** Whether `name` is a data file of a store. */
export function isStoreName(name: string): boolean {
  return (
    name === MANIFEST_NAME ||
    isManifestDraft(name) ||
    name === RESERVE_NAME ||
    name === INDEX_FILE_NAME ||
    name === FLUSH_MARK_NAME ||
    name === `${FLUSH_MARK_NAME}${DRAFT_SUFFIX}` ||
    isMilestoneName(name) ||
    parseSegmentName(name) !== undefined ||
    parseEntryFileName(name) !== undefined ||
    parseSortedName(name) !== undefined ||
    parseHintFileName(name.replace(DRAFT_SUFFIX, '')) !== undefined
  );
}

/** Returns the store id in the header of a segment. Undefined if it has no valid header. */
export async function storeIdOf(
  vfs: Vfs,
  directory: string,
  name: string,
): Promise<string | undefined> {
  const [segment, sorted] = [parseSegmentName(name), parseSortedName(name)];
  if (segment === undefined && sorted === undefined) return undefined;
  const origin = { name: join(directory, name), offset: 0 };
  const bytes = new Uint8Array(FILE_HEADER_BYTES);
  const count = await withFile(vfs, origin.name, (file) => file.read(bytes, 0));
  const head = bytes.subarray(0, count);
  const header =
    segment === undefined
      ? readSortedHeader(head, sorted!, origin)
      : readSegmentHeader(head, segment, origin);
  return header?.storeId;
}

/** Returns the store id in the first valid segment header among these files. */
export async function storeIdIn(
  vfs: Vfs,
  directory: string,
  names: Iterable<string>,
): Promise<string | undefined> {
  for (const name of [...names].sort()) {
    const owner = await storeIdOf(vfs, directory, name);
    if (owner !== undefined) return owner;
  }
  return undefined;
}
