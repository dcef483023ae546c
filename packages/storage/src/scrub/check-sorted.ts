import { isDleError } from '@dle/common';
import { damageIn, type FoundDamage } from '../files/damage.js';
import { IntactRecords, undefinedIfDamaged } from '../hint-files/intact-records.js';
import { readSortedRecords } from '../hint-files/read-sorted-table.js';
import {
  readSortedHeader,
  SORTED_HEADER_BYTES,
  type SortedHeader,
} from '../hint-files/sorted-table.js';
import { ChunkReader, type ReadableFile } from '../log/chunk-reader.js';
import { copyOf } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { type KnownSegment, READ_BYTES } from './check-segment.js';

/**
 * Reads all records of a sorted table and reports each damaged place, with the intact keys before
 * and after it. Throws `DLE_IO`.
 */
export async function checkSorted(
  file: ReadableFile,
  { id, storeId }: KnownSegment,
  report: (damage: FoundDamage) => void,
): Promise<void> {
  const { path } = file;
  const reader = new ChunkReader(file, READ_BYTES);
  const reportAt = (offset: number, what: string, gt?: Uint8Array, lt?: Uint8Array): void => {
    const found = damageIn('sorted', path, corrupt({ name: path, offset }, 0, what))!;
    report({ ...found, keys: { ...(gt && { gt: copyOf(gt) }), ...(lt && { lt: copyOf(lt) }) } });
  };
  const head = await reader.read(0, SORTED_HEADER_BYTES);
  const found = undefinedIfDamaged(() => readSortedHeader(head, id, { name: path, offset: 0 }));
  const header = found?.storeId === storeId ? found : undefined;
  if (header === undefined)
    reportAt(0, 'the sorted table header is damaged or belongs to another store');
  else if (await isIntact(reader, path, header)) return;
  const ranges = new IntactRecords(reader, path).walkSorted(
    SORTED_HEADER_BYTES,
    reader.size,
    ({ index }) => index >= (header?.firstIndex ?? 0),
  );
  let count = 0;
  let last: Uint8Array | undefined;
  let damaged: number | undefined;
  let isDamaged = false;
  for await (const { offset, record } of ranges) {
    if (record === undefined) {
      damaged ??= offset;
      isDamaged = true;
      continue;
    }
    if (damaged !== undefined) reportAt(damaged, 'a record is damaged', last, record.key);
    damaged = undefined;
    last = record.key;
    count++;
  }
  if (damaged !== undefined) reportAt(damaged, 'a record is damaged', last);
  else if (!isDamaged && header !== undefined && count !== header.records) {
    reportAt(reader.size, `${count} records instead of ${header.records}`, last);
  }
}

/** Verifies all records in a fraction of the time that it takes to locate damage. */
async function isIntact(reader: ChunkReader, path: string, header: SortedHeader): Promise<boolean> {
  const ignore = (): undefined => undefined;
  try {
    await readSortedRecords(reader, path, header, ignore, ignore);
    return true;
  } catch (thrown) {
    if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT')) throw thrown;
    return false;
  }
}
