/** Opens and lists tables. */
import { checkOptions, DleError } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import { keyOf } from '../base/bytes.js';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import type { Test } from '../kv/txn.js';
import {
  checkDefinition,
  DEFINITION_START,
  type Definition,
  decodeDefinition,
  encodeDefinition,
  type GivenDefinition,
  isSameIndex,
  isSameList,
  TABLES,
  TableKeys,
} from './definition.js';
import { IndexBuilds } from './index-builds.js';
import { type Fields, Records } from './records.js';
import { StoredTable, type TableComponents } from './stored-table.js';
import { Table } from './table.js';
import type { KeyPart } from './types.js';

/** The first cluster version whose nodes all follow links, and share lifetimes. */
const TABLES_VERSION = 10;

export type AnyTable = Table<Fields, Fields, readonly KeyPart[], unknown>;

/** Stores what the definition adds to the stored one, and begins to build the new indexes. */
export async function openTable(
  components: TableComponents,
  name: string,
  definition: GivenDefinition,
  options: CallOptions | undefined,
): Promise<AnyTable> {
  checkOptions(options, CALL_OPTIONS, 'table');
  const { client, calls } = components;
  const keys = new TableKeys(name);
  const given = checkDefinition(name, definition);
  const records = new Records(name, definition.schema);
  for (let mayBeEmpty = true; ;) {
    const entry = await client.entry(keys.definition, options);
    checkVersion(components);
    const stored = entry.value ? decodeDefinition(keys, entry.value) : { ...given, indexes: [] };
    const table = entry.value && new StoredTable(components, keys, records, given, entry);
    const isKnown = (one: { name: string }) => stored.indexes.some(({ name }) => name === one.name);
    const dropped = stored.indexes.find(
      ({ name, state }) => state === 'dropping' && given.indexes.some((one) => one.name === name),
    );
    checkCompatible(name, stored, given);
    if (dropped !== undefined) {
      await new IndexBuilds(table!).drop(dropped.name, true, calls.limits(options));
      continue;
    }
    const added = given.indexes.filter((one) => !isKnown(one));
    if (table !== undefined && added.length === 0) {
      const builds = new IndexBuilds(table);
      builds.start();
      return new Table(table, builds);
    }
    // The indexes of an empty table are whole at once.
    const tests: Test[] = [{ key: keys.definition, revision: entry.revision }];
    if (mayBeEmpty) tests.push({ range: { prefix: keys.records }, absent: true });
    const state = mayBeEmpty ? 'ready' : 'building';
    const indexes = [...stored.indexes, ...added.map((one) => ({ ...one, state }) as const)];
    const value = encodeDefinition({ key: given.key, indexes });
    await client.txn({ if: tests, do: [{ put: keys.definition, value }] }, options);
    mayBeEmpty = false;
  }
}

/** Opens a table as it is stored, and builds nothing. Resolves with undefined if there is none. */
export async function findTable(
  components: TableComponents,
  name: string,
): Promise<AnyTable | undefined> {
  const keys = new TableKeys(name);
  const entry = await components.client.entry(keys.definition);
  if (entry.value === undefined) return undefined;
  const stored = decodeDefinition(keys, entry.value);
  const given = { ...stored, indexes: stored.indexes.filter(({ state }) => state !== 'dropping') };
  const table = new StoredTable(components, keys, new Records(name), given, entry);
  return new Table(table, new IndexBuilds(table));
}

/** Returns the names of all tables. It reads one key of each. */
export async function* tableNames({
  client,
}: TableComponents): AsyncGenerator<string, void, undefined> {
  for (let gte: Uint8Array | undefined = keyOf(TABLES); ;) {
    const range = client.range({ prefix: TABLES, gte }, { limit: 1, keysOnly: true });
    const key: Uint8Array | undefined = (await Array.fromAsync(range))[0]?.key;
    if (key === undefined) return;
    const slash = key.indexOf('/'.charCodeAt(0), TABLES.length);
    gte =
      slash < 0 ? Buffer.concat([key, Uint8Array.of(0)]) : prefixEnd(key.subarray(0, slash + 1));
    if (slash < 0) continue;
    const name = Buffer.from(key.subarray(TABLES.length, slash)).toString();
    const definition = name === '' ? undefined : await client.get(`${TABLES}${name}/definition`);
    if (definition?.toString().startsWith(DEFINITION_START)) yield name;
  }
}

/**
 * In a directory, only the release of the holder counts, and an older one refuses what it lacks.
 *
 * @throws DleError `DLE_UNSUPPORTED`
 */
function checkVersion({ calls }: TableComponents): void {
  const { version = TABLES_VERSION } = calls.components.pool.expectedCluster;
  if (version >= TABLES_VERSION || calls.components.local !== undefined) return;
  const message = `tables need the cluster version ${TABLES_VERSION}: upgrade all nodes, and finish the upgrade with "dle upgrade"`;
  throw new DleError('DLE_UNSUPPORTED', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function checkCompatible(table: string, stored: Definition, given: Definition): void {
  if (!isSameList(stored.key, given.key)) {
    const message = `table "${table}" has the key [${stored.key.join(', ')}], which cannot change: copy its records to a new table`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  for (const index of stored.indexes) {
    const other = given.indexes.find(({ name }) => name === index.name);
    if (other === undefined || index.state === 'dropping' || isSameIndex(index, other)) continue;
    const kind = index.isUnique ? 'a unique index' : 'an index';
    const message = `table "${table}" has ${kind} "${index.name}" on [${index.fields.join(', ')}], which other programs may use: give the new one another name, and then call dropIndex`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}
