import { inspect, isDeepStrictEqual } from 'node:util';
import { concatBytes, DELETE_KEY, DleError, equalBytes } from '@dle/common';
import type { Lifetime } from '@dle/protocol';
import { keyOf, transientKeyOf } from '../base/bytes.js';
import type { CallLimits } from '../base/client-options.js';
import { ABSENT, ANY_REVISION, type Cell, type Workspace } from '../kv/workspace.js';
import { type IndexDefinition, isExclusive } from './definition.js';
import type { Checked, Fields } from './records.js';
import type { StoredTable } from './stored-table.js';
import { NULL_PART } from './tuples.js';

/** The work of one call in a transaction. Its reads have begun. */
type Step<Result> = () => Promise<Result>;

/** Resolves when an index is whole. */
type Ready = (index: string, limits: CallLimits) => Promise<void>;

/** A record in a workspace. */
interface Place {
  /** The encoded key, which is also the value of each entry. */
  readonly key: string;
  readonly cell: Cell;
}

/** Reads and changes the records of a table in a transaction, and maintains their entries. */
export class RecordWrites {
  readonly client: object;
  readonly #table: StoredTable;
  readonly #ready: Ready;

  constructor(table: StoredTable, ready: Ready) {
    this.client = table.components.client;
    this.#table = table;
    this.#ready = ready;
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  encodeKey(key: unknown): string {
    return this.#table.encodeWhole(key, this.#table.given.key);
  }

  get(workspace: Workspace, key: unknown, index: string | undefined): Step<Fields | undefined> {
    if (index !== undefined) return this.#getBy(workspace, key, index);
    const { cell } = this.#place(workspace, this.encodeKey(key));
    const loaded = workspace.load(cell);
    return () => loaded.then(() => this.#forProgram(cell));
  }

  /** Checks a record of a program. With an asynchronous schema, the reads begin with the step. */
  withChecked(input: unknown, prepare: (checked: Checked) => Step<Fields>): Step<Fields> {
    const checked = this.#table.records.check(input);
    if (!(checked instanceof Promise)) return prepare(checked);
    checked.catch(() => {});
    return async () => prepare(await checked)();
  }

  insert(workspace: Workspace, { record }: Checked, lifetime: Lifetime): Step<Fields> {
    const place = this.#placeOf(workspace, record);
    return async () => {
      if (workspace.assume(place.cell, ABSENT).read() !== undefined) {
        throw this.#taken(undefined, record);
      }
      this.#replace(workspace, place, undefined, record, lifetime);
      return record;
    };
  }

  put(workspace: Workspace, checked: Checked, lifetime: Lifetime): Step<Fields> {
    const place = this.#placeOf(workspace, checked.record);
    const loaded = workspace.load(place.cell);
    return async () => {
      await loaded;
      const before = this.#replaceable(place.cell);
      const record = before ? this.#table.records.afterPut(checked, before) : checked.record;
      this.#replace(workspace, place, before, record, lifetime);
      return record;
    };
  }

  update(
    workspace: Workspace,
    key: string,
    change: (record: Fields) => unknown,
    lifetime: Lifetime,
  ): Step<Fields | undefined> {
    const place = this.#place(workspace, key);
    const loaded = workspace.load(place.cell, true);
    return async () => {
      await loaded;
      const { keys, records, given } = this.#table;
      const found = this.#forProgram(place.cell);
      if (found === undefined) return undefined;
      const input = await change(found);
      // Decoded again, because the function may have changed its argument.
      const before = this.#replaceable(place.cell)!;
      if (input === undefined) throw this.#invalid('return the new record, or DELETE_KEY');
      const record =
        input === DELETE_KEY
          ? undefined
          : await records.afterUpdate(await records.check(input), before);
      if (record !== undefined && keys.keyIn(record, given.key) !== place.key) {
        throw this.#invalid('the key cannot change: use del and insert in one transaction');
      }
      this.#replace(workspace, place, before, record, lifetime);
      return record;
    };
  }

  del(workspace: Workspace, key: string): Step<boolean> {
    const place = this.#place(workspace, key);
    const loaded = workspace.load(place.cell);
    return () => loaded.then(() => this.remove(workspace, place));
  }

  /** Deletes a record whose cell can be read. Returns whether it existed. */
  remove(workspace: Workspace, place: Place): boolean {
    if (place.cell.read() === undefined) return false;
    this.#replace(workspace, place, this.#replaceable(place.cell), undefined, 'unlimited');
    return true;
  }

  /** Stores the defaults of `fields` in a record whose cell is loaded. */
  complete(workspace: Workspace, place: Place, fields: readonly string[]): void {
    const before = this.#replaceable(place.cell);
    const after = before && this.#table.records.completed(before, fields);
    if (after !== undefined) this.#replace(workspace, place, before, after, 'keep');
  }

  #getBy(workspace: Workspace, values: unknown, name: string): Step<Fields | undefined> {
    const table = this.#table;
    const { fields, isUnique } = table.indexIn(table.given, name);
    const text = table.keys.entries(name) + table.encodeWhole(values, fields);
    if (!isUnique || text.includes(NULL_PART)) {
      const message = `table "${table.keys.name}": a transaction can read by "${name}" only if that index is unique, and no value is null`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const entry = workspace.cell(keyOf(text));
    return async () => {
      // The commit then fails its test of the definition, and the next attempt has the whole index.
      if (table.indexIn(table.definitionIn(workspace), name).state !== 'ready') {
        await this.#ready(name, workspace.limits);
      }
      await workspace.load(entry);
      const key = entry.read();
      if (key === undefined) return undefined;
      const cell = workspace.cell(concatBytes([keyOf(table.keys.records), key]));
      await workspace.load(cell);
      return this.#forProgram(cell);
    };
  }

  #placeOf(workspace: Workspace, record: Fields): Place {
    return this.#place(workspace, this.#table.keys.keyIn(record, this.#table.given.key));
  }

  #place(workspace: Workspace, key: string): Place {
    const { keys } = this.#table;
    return { key, cell: workspace.cell(keys.bytesOf(keys.records + key, 'the key')) };
  }

  #forProgram(cell: Cell): Fields | undefined {
    const { records } = this.#table;
    const value = cell.read();
    // The copy keeps the bytes in a record from changing those of the cell.
    return value && records.withDefaults(records.decode(cell.key, Buffer.from(value)));
  }

  #replaceable(cell: Cell): Fields | undefined {
    const value = cell.read();
    return value && this.#table.records.decodeIfRecord(value);
  }

  /** Changes a record and its entries. If it throws, it has changed nothing. */
  #replace(
    workspace: Workspace,
    { key, cell }: Place,
    before: Fields | undefined,
    after: Fields | undefined,
    lifetime: Lifetime,
  ): void {
    const { keys, records } = this.#table;
    const definition = this.#table.definitionIn(workspace);
    const value = after && records.encode(after);
    const link = transientKeyOf(key);
    const isNewLifetime = typeof lifetime === 'number' || (lifetime !== 'keep' && cell.expires);
    const removed: Cell[] = [];
    const added: Cell[] = [];
    for (const index of definition.indexes) {
      if (index.state === 'dropping') continue;
      const old = before && keys.storedEntryOf(before, index, definition.key);
      // A record that has never fitted into a new index stops its build, and not its own writes.
      const isUnfit = index.state === 'building' && old === undefined;
      if (isUnfit && before && after && hasSameValues(before, after, index)) continue;
      const next = after && keys.entryOf(after, index, definition.key);
      // A build then finds the entry of a busy record, and does not conflict with its writers.
      if (next === old && !isNewLifetime && index.state === 'ready') continue;
      if (old !== undefined) {
        const entry = workspace.cell(transientKeyOf(old));
        // Until a unique index is whole, another record may have this entry.
        const own = { value: link, revision: ANY_REVISION, ttlMs: undefined };
        const owner = isExclusive(before!, index) ? workspace.assume(entry, own).read() : link;
        if (owner === undefined || equalBytes(owner, link))
          (next === old ? added : removed).push(entry);
        else if (next === old && index.state === 'ready') throw this.#taken(index, after!);
      }
      if (next === undefined || next === old) continue;
      const entry = workspace.cell(keys.bytesOf(next, `an entry of "${index.name}"`));
      const owner = isExclusive(after!, index) ? workspace.assume(entry, ABSENT).read() : undefined;
      if (owner !== undefined && !equalBytes(owner, link)) throw this.#taken(index, after!);
      added.push(entry);
    }
    if (value === undefined) cell.del();
    else cell.put(value, lifetime);
    for (const entry of removed) entry.del();
    const shared = cell.expires ? { as: cell.key } : 'unlimited';
    for (const entry of added) entry.put(link, shared);
  }

  #taken(index: IndexDefinition | undefined, record: Fields): DleError {
    const { keys, given } = this.#table;
    const fields = index?.fields ?? given.key;
    const values = fields.map((name) => `${name} ${inspect(record[name])}`).join(', ');
    const where = index === undefined ? 'its key' : `the unique index "${index.name}"`;
    const message = `table "${keys.name}": another record has ${values} in ${where}`;
    const details = { table: keys.name, ...(index && { index: index.name }) };
    return new DleError('DLE_DUPLICATE', message, { details });
  }

  #invalid(advice: string): DleError {
    return new DleError(
      'DLE_INVALID_ARGUMENT',
      `table "${this.#table.keys.name}": update: ${advice}`,
    );
  }
}

function hasSameValues(one: Fields, other: Fields, { fields }: IndexDefinition): boolean {
  return fields.every((name) => isDeepStrictEqual(one[name], other[name]));
}
