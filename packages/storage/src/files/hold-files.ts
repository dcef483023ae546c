import { join } from 'node:path';
import { DleError } from '@dle/common';
import { parseHintFileName } from '../hint-files/hint-file-format.js';
import { parseSortedName } from '../hint-files/sorted-table.js';
import { parseEntryFileName } from '../log/entry-file.js';
import { FLUSH_MARK_NAME } from '../log/flush-mark.js';
import { isMilestoneName } from '../log/milestone.js';
import { parseSegmentName } from '../log/segment-header.js';
import { type HeldFiles, ReadOnlyFile } from '../vfs/read-only-vfs.js';
import { isMissing } from '../vfs/system-error.js';
import type { Vfs, VfsFile } from '../vfs/vfs.js';
import { INDEX_FILE_NAME } from './index-file-format.js';
import { MANIFEST_NAME } from './manifest.js';

/** An attempt fails only if compaction ends a job during the few milliseconds that it takes. */
const MAX_ATTEMPTS = 100;

const DATA_NAMES = [parseSegmentName, parseSortedName, parseHintFileName, parseEntryFileName];

/**
 * Opens all files of a store that another process may be writing to, so that they belong together
 * and stay readable. Rejects with `DLE_IO`.
 */
export async function holdFiles(vfs: Vfs, directory: string): Promise<HeldFiles> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const held = await tryToHold(vfs, directory);
    if (held !== undefined) return held;
  }
  const message = `the files of ${directory} kept changing while they were being opened: try again`;
  throw new DleError('DLE_IO', message, { retryable: true });
}

/** Returns undefined if files were removed meanwhile. */
async function tryToHold(vfs: Vfs, directory: string): Promise<HeldFiles | undefined> {
  const files = new Map<string, VfsFile>();
  const close = async (): Promise<void> => {
    await Promise.all([...files.values()].map((file) => file.close()));
  };
  const open = (name: string): VfsFile | undefined => {
    try {
      return vfs.openSync(join(directory, name), { readOnly: true });
    } catch (thrown) {
      if (isMissing(thrown)) return undefined;
      throw thrown;
    }
  };
  try {
    // Read the manifest and the flush mark before the log, so that the log reaches at least as far
    // as they say.
    const manifest = open(MANIFEST_NAME);
    if (manifest !== undefined) files.set(MANIFEST_NAME, manifest);
    const earlier = await vfs.list(directory);
    const mark = open(FLUSH_MARK_NAME);
    if (mark !== undefined) files.set(FLUSH_MARK_NAME, await inMemory(mark));
    const later = await vfs.list(directory);
    const tellsEnd = (name: string): boolean =>
      parseHintFileName(name) !== undefined || isMilestoneName(name);
    const names = [...earlier.filter(tellsEnd), ...later.filter((name) => !tellsEnd(name))];
    for (const name of names) {
      const isData = DATA_NAMES.some((parse) => parse(name) !== undefined);
      const file = isData || name === INDEX_FILE_NAME ? open(name) : undefined;
      if (file !== undefined) files.set(name, file);
    }
    // A file is removed only after a new manifest no longer needs it.
    const newest = open(MANIFEST_NAME);
    const isSame = newest?.identity() === manifest?.identity();
    await newest?.close();
    if (manifest !== undefined) files.set(MANIFEST_NAME, await inMemory(manifest));
    if (isSame) return { names: new Set(names), files, close };
  } catch (thrown) {
    await close();
    throw thrown;
  }
  await close();
  return undefined;
}

/**
 * Reads a file into memory and closes it. This keeps the present content of a file that the writer
 * will change or replace. On Windows, the writer could not replace a file that is open.
 */
export async function inMemory(file: VfsFile): Promise<VfsFile> {
  const bytes = new Uint8Array(file.size());
  const content = bytes.subarray(0, await file.read(bytes, 0));
  const kept = new ReadOnlyFile(file, { content });
  await file.close();
  return kept;
}
