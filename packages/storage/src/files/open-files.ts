import { join } from 'node:path';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { HintFileReader } from '../hint-files/hint-file-reader.js';
import { parseSortedName, sortedName } from '../hint-files/sorted-table.js';
import { FLUSH_MARK_NAME } from '../log/flush-mark.js';
import { checkMilestone } from '../log/milestone.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { parseSegmentName } from '../log/segment-header.js';
import { corrupt, isDamage } from '../shared/errors.js';
import { DRAFT_SUFFIX } from '../vfs/replace-file.js';
import { unlessMissing } from '../vfs/system-error.js';
import type { Vfs } from '../vfs/vfs.js';
import { isGone, isManifestDraft, MANIFEST_NAME, type Manifest, readManifest } from './manifest.js';
import { storeIdIn } from './store-names.js';
import { refuseUnfinished } from './unfinished.js';

/**
 * Reads the manifest of a locked store and deletes what a crash has left: sorted tables that the
 * manifest does not name, and log segments that it says were removed. Returns undefined if nothing
 * has been compacted yet. Throws `DLE_CORRUPT`, `DLE_FORMAT`, `DLE_IO`, and `DLE_INVALID_ARGUMENT`
 * if an operation on the directory is unfinished.
 */
export async function openFiles(
  vfs: Vfs,
  directory: string,
  files: SegmentFiles,
): Promise<Manifest | undefined> {
  const names = await vfs.list(directory);
  refuseUnfinished(directory, names);
  await checkMilestone(vfs, directory, names);
  const manifest = await readManifest(vfs, directory);
  const present = new Set(names.filter((name) => parseSortedName(name) !== undefined));
  if (manifest === undefined && present.size > 0) {
    // The manifest is written before the first sorted table.
    const path = join(directory, MANIFEST_NAME);
    throw corrupt({ name: path, offset: 0 }, 0, 'the manifest is missing, but sorted tables exist');
  }
  for (const { id, bytes } of manifest?.sorted ?? []) {
    files.name(id, sortedName(id));
    const path = files.pathOf(id);
    if (!present.has(sortedName(id))) throw corrupt({ name: path, offset: 0 }, 0, 'missing');
    const size = files.get(id).size();
    if (size !== bytes) {
      throw corrupt({ name: path, offset: Math.min(size, bytes) }, 0, `the file has ${size} bytes`);
    }
  }
  const left = names.filter(leftOvers(manifest));
  // A killed process may not have made this manifest durable. The files that the previous one names
  // must stay until it is.
  if (left.length > 0) await vfs.syncDirectory(directory);
  for (const name of left) await vfs.unlink(join(directory, name)).catch(unlessMissing);
  return manifest;
}

function leftOvers(manifest: Manifest | undefined): (name: string) => boolean {
  const inUse = new Set(manifest?.sorted.map(({ id }) => id));
  const gaps = manifest?.gaps ?? [];
  return (name) => {
    if (isManifestDraft(name) || name === `${FLUSH_MARK_NAME}${DRAFT_SUFFIX}`) return true;
    const sorted = parseSortedName(name);
    if (sorted !== undefined) return !inUse.has(sorted);
    const segment = parseSegmentName(name);
    return segment !== undefined && isGone(gaps, segment);
  };
}

/**
 * Returns the highest segment id that the log must have reached, concluded from hint files and the
 * manifest. Returns 0 if nothing is known. A segment gets a hint file, and is compacted, only after
 * the next segment has begun on the disk. So a log that ends with such a segment has lost its end.
 */
export async function reachedSegment(
  vfs: Vfs,
  directory: string,
  manifest: Manifest | undefined,
): Promise<number> {
  const names = await vfs.list(directory);
  const lastGone = manifest?.gaps.at(-1)?.end.segment ?? 0;
  const sorted = new Set(manifest?.sorted.map(({ id }) => id));
  const listed = names
    .map(parseHintFileName)
    .filter((id) => id !== undefined)
    .filter((id) => id > lastGone && !sorted.has(id))
    .sort((a, b) => b - a);
  const storeId = manifest?.storeId ?? (await storeIdIn(vfs, directory, names));
  for (const id of listed) if (await isOfLog(vfs, directory, id, storeId)) return id + 1;
  return lastGone === 0 ? 0 : lastGone + 1;
}

/**
 * Returns the lowest id for new segments that the manifest and the hint files allow. An unfinished
 * compaction can leave a hint file with an id that the manifest does not know. A log segment with
 * the same id would stand beside a hint file that is not its own.
 */
export async function firstUnusedId(
  vfs: Vfs,
  directory: string,
  manifest: Manifest,
): Promise<number> {
  const names = await vfs.list(directory);
  const after = (least: number, name: string) =>
    Math.max(least, (parseHintFileName(name) ?? 0) + 1);
  return names.reduce(after, manifest.nextId);
}

/** Whether the hint file `id` belongs to a log segment of this store. */
async function isOfLog(
  vfs: Vfs,
  directory: string,
  id: number,
  storeId: string | undefined,
): Promise<boolean> {
  try {
    const file = await HintFileReader.open(vfs, directory, id);
    await file.close();
    const { header } = file;
    return !header.sorted && (storeId === undefined || header.storeId === storeId);
  } catch (thrown) {
    if (isDamage(thrown)) return false;
    throw thrown;
  }
}
