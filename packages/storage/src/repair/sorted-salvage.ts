import { join } from 'node:path';
import { IntactRecords, type RecordRange } from '../hint-files/intact-records.js';
import { readSortedHeader, SORTED_HEADER_BYTES, sortedName } from '../hint-files/sorted-table.js';
import { ChunkReader, TransientFile } from '../log/chunk-reader.js';
import type { Vfs } from '../vfs/vfs.js';
import type { Salvage } from './salvage.js';
import { ValidHintFile } from './valid-hint-file.js';

/** A sorted table of a damaged store. */
export interface SortedPlace {
  readonly id: number;
  readonly hasFile: boolean;
  /** Whether the store is that of a node, whose records have terms. */
  readonly isOfNode: boolean;
  /** Size of the file in the manifest. Undefined if the manifest does not list the segment. */
  readonly bytes: number | undefined;
}

/** Saves all valid records of a sorted table, and reports what is lost. */
export async function salvageSorted(
  vfs: Vfs,
  directory: string,
  salvage: Salvage,
  place: SortedPlace,
): Promise<void> {
  const { id, hasFile } = place;
  const path = join(directory, sortedName(id));
  const source = hasFile ? salvage.open(sortedName(id)) : undefined;
  const damaged =
    source === undefined
      ? [{ offset: 0, end: 0 }]
      : await takeRecords(new TransientFile(vfs, path), place, { salvage, source });
  if (damaged.length === 0) return;
  const hintFile = await ValidHintFile.open(vfs, directory, id, { sorted: true });
  if (hintFile !== undefined) {
    await salvage.takeHintFile(hintFile, path, source);
    return;
  }
  for (const { offset, end } of damaged) {
    salvage.lose({ file: path, offset, length: end - offset, mayBeStale: true });
  }
}

/** Returns the damaged ranges. */
async function takeRecords(
  file: TransientFile,
  { id, bytes, isOfNode }: SortedPlace,
  { salvage, source }: { readonly salvage: Salvage; readonly source: number },
): Promise<RecordRange[]> {
  const reader = new ChunkReader(file);
  const head = await reader.read(0, SORTED_HEADER_BYTES);
  const header = readSortedHeader(head, id, { name: file.path, offset: 0 });
  const { firstIndex = 1, records = 0 } = header ?? {};
  const size = bytes ?? reader.size;
  const end = Math.min(size, reader.size);
  const damaged: RecordRange[] = [];
  let count = 0;
  const ranges = new IntactRecords(reader, file.path).walkSorted(
    SORTED_HEADER_BYTES,
    end,
    ({ index, term }) => index >= firstIndex && (isOfNode || term === 0),
  );
  for await (const range of ranges) {
    if (range.record === undefined) damaged.push(range);
    else {
      salvage.take(source, range.record, range.offset);
      count++;
    }
  }
  // If no record is missing, only a copy of the dictionary is damaged.
  if (header?.isCompressed && count === records && end === size) return [];
  // A file that was cut between two records has no damaged range.
  const isCut = end < size || (damaged.length === 0 && count < records);
  if (isCut) damaged.push({ offset: end, end: size });
  return damaged;
}
