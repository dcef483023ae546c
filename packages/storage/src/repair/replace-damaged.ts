import { basename, join } from 'node:path';
import { isDleError, StoredBytes } from '@dle/common';
import { RESERVE_NAME } from '../files/disk-reserve.js';
import { INDEX_FILE_NAME } from '../files/index-file-format.js';
import { type ReplacementMarker, replaceStore } from '../files/replace-store.js';
import { readMarker, Unfinished, writeMarker } from '../files/unfinished.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Loss, Repaired } from './report.js';

/** Holds the repaired store, inside the directory of the damaged one. */
export const DRAFT_DIRECTORY = 'repair.draft';
/** Holds the damaged files afterwards. Those of later repairs are in `damaged-2`, and so on. */
const DAMAGED_DIRECTORY = 'damaged';
/** Name of the report in the directory with the damaged files. */
const REPORT_NAME = 'repair.report';

type LossWith<Key> = Omit<Loss, 'keys'> & {
  readonly keys?: readonly { readonly key: Key; readonly index: number }[];
};

/** A file with a report. Keys are written in base64. */
interface ReportFile {
  readonly what: string;
  readonly report: Omit<Repaired, 'lost'> & { readonly lost: readonly LossWith<string>[] };
}

/**
 * Decides that the repaired store in the draft directory replaces the damaged one. The store cannot
 * be opened until `finishReplacement` has done that.
 */
export async function beginReplacement(
  vfs: Vfs,
  directory: string,
  report: Repaired,
): Promise<void> {
  const marker: ReplacementMarker & ReportFile = {
    step: 'aside',
    ...reportFile('an unfinished repair of a store of dle', report),
  };
  await writeMarker(vfs, directory, Unfinished.repair, marker);
}

/**
 * Completes a replacement that has begun, also after a crash, and returns the report of the repair.
 * Returns undefined if none has begun.
 */
export async function finishReplacement(
  vfs: Vfs,
  directory: string,
): Promise<Repaired | undefined> {
  const marker = Unfinished.repair;
  const content = await readMarker<ReplacementMarker & ReportFile>(vfs, directory, marker);
  if (content?.report === undefined) return undefined;
  // The store may have been moved since the repair began.
  const keptAside = join(directory, basename(content.report.keptAside!));
  const report = reportOf(content.report, keptAside);
  const removeOld = async (names: readonly string[]): Promise<void> => {
    await vfs.makeDirectory(keptAside);
    for (const name of names) {
      if (name === RESERVE_NAME || name === INDEX_FILE_NAME)
        await vfs.unlink(join(directory, name));
      else await vfs.rename(join(directory, name), join(keptAside, name));
    }
    // When the marker is gone, only this file says what was lost. This also flushes the directory.
    const file = reportFile('what a repair of a store of dle has reported', report);
    await writeMarker(vfs, keptAside, REPORT_NAME, file);
  };
  await replaceStore(vfs, directory, { marker, content, draft: DRAFT_DIRECTORY, removeOld });
  return report;
}

/** Returns the path of a directory for damaged files that does not exist yet. */
export async function freeDirectory(vfs: Vfs, directory: string): Promise<string> {
  return damagedDirectory(directory, (await damagedDirectories(vfs, directory)).length + 1);
}

/** Returns the reports of all repairs whose damaged files are still there, except `except`. */
export async function keptReports(
  vfs: Vfs,
  directory: string,
  except: string | undefined,
): Promise<Repaired[]> {
  const reports: Repaired[] = [];
  for (const path of await damagedDirectories(vfs, directory)) {
    const report = path === except ? undefined : await readReport(vfs, path);
    if (report !== undefined) reports.push(report);
  }
  return reports;
}

async function readReport(vfs: Vfs, keptAside: string): Promise<Repaired | undefined> {
  try {
    const file = await readMarker<ReportFile>(vfs, keptAside, REPORT_NAME);
    return file?.report && reportOf(file.report, keptAside);
  } catch (thrown) {
    // The store is repaired, even if an old report cannot be read.
    if (isDleError(thrown, 'DLE_CORRUPT', 'DLE_IO')) return undefined;
    throw thrown;
  }
}

async function damagedDirectories(vfs: Vfs, directory: string): Promise<string[]> {
  const names = await vfs.list(directory);
  const found: string[] = [];
  for (;;) {
    const path = damagedDirectory(directory, found.length + 1);
    // A `Vfs` need not list directories, but it lists the files in them.
    if (!names.includes(basename(path)) && (await vfs.list(path)).length === 0) return found;
    found.push(path);
  }
}

function damagedDirectory(directory: string, number: number): string {
  return join(directory, number === 1 ? DAMAGED_DIRECTORY : `${DAMAGED_DIRECTORY}-${number}`);
}

function reportFile(what: string, report: Repaired): ReportFile {
  const toText = (key: Uint8Array): string => key.toBase64();
  return { what, report: { ...report, lost: withKeys(report.lost, toText) } };
}

function reportOf({ lost, ...report }: ReportFile['report'], keptAside: string): Repaired {
  const toBytes = (key: string): StoredBytes => new StoredBytes(Buffer.from(key, 'base64'));
  return { ...report, lost: withKeys(lost, toBytes), keptAside };
}

function withKeys<From, To>(
  losses: readonly LossWith<From>[],
  convert: (key: From) => To,
): LossWith<To>[] {
  return losses.map(({ keys, ...loss }) => {
    if (keys === undefined) return loss;
    return { ...loss, keys: keys.map(({ key, index }) => ({ key: convert(key), index })) };
  });
}
