/** Compares the records of a table with the entries of an index, one batch at a time. */
import { inspect } from 'node:util';
import { concatBytes, DleError, equalBytes, MAX_KEY_BYTES, toText } from '@dle/common';
import type { KeyEntry, RangeRequest } from '@dle/protocol';
import { keyOf } from '../base/bytes.js';
import type { CallLimits } from '../base/client-options.js';
import { readPages } from '../kv/ranges.js';
import type { Cell, Workspace } from '../kv/workspace.js';
import { type IndexDefinition, isExclusive } from './definition.js';
import type { RecordWrites } from './record-writes.js';
import type { StoredTable } from './stored-table.js';
import { decodeTuple } from './tuples.js';

/** The maximum number of keys in a batch. */
const BATCH_KEYS = 500;

/** What the check of one batch has found. */
export interface Checked {
  /** The next batch begins behind this key. Undefined if there was no key. */
  readonly last: Uint8Array | undefined;
  readonly keys: number;
  /** The number of entries that are missing, or stale. */
  readonly faults: number;
  /** Pairs of records with the same values in a unique index, as text. */
  readonly duplicates: readonly string[];
}

export interface Batch {
  readonly table: StoredTable;
  readonly writes: RecordWrites;
  readonly index: string;
  readonly after: Uint8Array | undefined;
  readonly repairs: boolean;
  readonly limits: CallLimits;
}

/** Returns the first keys with `prefix` behind `after` that fit into one answer. */
export async function readBatch(
  { table, after, limits }: Pick<Batch, 'table' | 'after' | 'limits'>,
  prefix: string,
  { limit = BATCH_KEYS, links }: Partial<Pick<RangeRequest, 'limit' | 'links'>> = {},
): Promise<KeyEntry[]> {
  const entries: KeyEntry[] = [];
  const range = { prefix, gt: after };
  const extras = links && { links };
  for await (const page of readPages(table.components.calls, range, { ...limits, limit }, extras)) {
    for (let entry = page.next(); entry !== undefined; entry = page.next()) entries.push(entry);
    break;
  }
  return entries;
}

/** Returns the cell of a record that a range has found. Its time to live is not known. */
export function cellOf(workspace: Workspace, { key, value, revision }: KeyEntry): Cell {
  return workspace.assume(workspace.cell(key), { value, revision, ttlMs: undefined });
}

/**
 * Finds the records that lack their entry. Only these are tested at the commit: writers maintain
 * the entries of all others. A record that reads show with a default in an indexed field lacks its
 * entry too. It gets that default stored, because other programs may have other schemas.
 */
export async function checkRecords(workspace: Workspace, batch: Batch): Promise<Checked> {
  const { table } = batch;
  const definition = table.definitionIn(workspace);
  const index = table.indexIn(definition, batch.index);
  const found = await readBatch(batch, table.keys.records);
  const skipped = Buffer.byteLength(table.keys.records);
  const incomplete: Cell[] = [];
  const expected = found.flatMap((one) => {
    const record = one.value && table.records.decodeIfRecord(one.value);
    if (record !== undefined && table.records.completed(record, index.fields) !== undefined) {
      incomplete.push(workspace.cell(one.key));
      return [];
    }
    const cell = cellOf(workspace, one);
    const entry = naming(table, cell, () => expectedEntry(table, cell, index));
    if (entry === undefined) return [];
    return { cell, link: cell.key.subarray(skipped), ...entry, entry: workspace.cell(entry.key) };
  });
  await Promise.all(expected.map(({ entry }) => workspace.load(entry)));
  let faults = incomplete.length;
  const duplicates: string[] = [];
  for (const { cell, link, entry, isExclusive } of expected) {
    const stored = entry.fact!.value;
    if (stored !== undefined && equalBytes(stored, link)) continue;
    cell.read();
    const owner = entry.read();
    if (isExclusive && owner !== undefined) {
      duplicates.push(`${describeKey(owner)} and ${describeKey(link)}`);
      continue;
    }
    faults++;
    if (batch.repairs) entry.put(link, { as: cell.key });
  }
  if (batch.repairs) {
    // New entries need the time to live of their record, which a range does not tell.
    await Promise.all(incomplete.map((cell) => workspace.load(cell)));
    for (const cell of incomplete) {
      const place = { key: toText(cell.key.subarray(skipped))!, cell };
      naming(table, cell, () => batch.writes.complete(workspace, place, index.fields));
    }
  }
  return { last: found.at(-1)?.key, keys: found.length, faults, duplicates };
}

/** Finds the entries that belong to no record. */
export async function checkEntries(workspace: Workspace, batch: Batch): Promise<Checked> {
  const { table } = batch;
  const { keys, given, records } = table;
  const index = table.indexIn(table.definitionIn(workspace), batch.index);
  const isRight = (entry: Uint8Array, value: Uint8Array | undefined): boolean => {
    const record = value && records.decodeIfRecord(value);
    return record !== undefined && keys.storedEntryOf(record, index, given.key) === toText(entry);
  };
  const links = { prefix: keys.records, guard: keys.definition, revision: table.revision };
  const found = await readBatch(batch, keys.entries(index.name), { links });
  let faults = 0;
  const confirm = async ({ key }: KeyEntry): Promise<void> => {
    const entry = workspace.cell(key);
    await workspace.load(entry);
    const link = entry.read();
    if (link === undefined) return;
    const target = concatBytes([keyOf(keys.records), link]);
    if (target.length <= MAX_KEY_BYTES) {
      const cell = workspace.cell(target);
      await workspace.load(cell);
      if (isRight(key, cell.read())) return;
    }
    faults++;
    if (batch.repairs) entry.del();
  };
  await Promise.all(found.filter(({ key, value }) => !isRight(key, value)).map(confirm));
  return { last: found.at(-1)?.key, keys: found.length, faults, duplicates: [] };
}

/** @throws DleError if the record does not fit into the index */
function expectedEntry(
  { keys, records, given }: StoredTable,
  cell: Cell,
  index: IndexDefinition,
): { readonly key: Uint8Array; readonly isExclusive: boolean } | undefined {
  const { value } = cell.fact!;
  const record = value && records.decode(cell.key, value);
  const entry = record && keys.entryOf(record, index, given.key);
  if (entry === undefined) return undefined;
  const key = keys.bytesOf(entry, `an entry of "${index.name}"`);
  return { key, isExclusive: isExclusive(record!, index) };
}

/** Adds the key of a record to an error of `work`. */
function naming<Result>({ keys }: StoredTable, cell: Cell, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    cell.read();
    const { code, message, details } = DleError.from(cause);
    const name = describeKey(cell.key.subarray(Buffer.byteLength(keys.records)));
    throw new DleError(code, `${message}. Change or delete the record ${name}`, { cause, details });
  }
}

function describeKey(encoded: Uint8Array): string {
  return inspect(decodeTuple(Buffer.from(encoded).toString()), { breakLength: Infinity });
}
