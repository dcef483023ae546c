import { checkOptions, type OptionNames } from '@dle/common';
import {
  CALL_OPTIONS,
  type CallLimits,
  type CallOptions,
  type ReadOptions,
} from '../base/client-options.js';
import { OneByOne } from '../base/one-by-one.js';
import { type Written, writtenWith } from '../base/written.js';
import { afterDeletes } from '../kv/range-deletes.js';
import type { Transacted } from '../kv/transactor.js';
import type { Workspace } from '../kv/workspace.js';
import { lifetimeOf } from '../sessions/write-options.js';
import { Space } from '../space.js';
import type { WatchEvent, WatchOptions } from '../watch/watch.js';
import type { IndexBuilds, IndexReport, IndexStatus } from './index-builds.js';
import { cellOf, readBatch } from './index-checks.js';
import {
  OrderedReads,
  type Page,
  type PageOptions,
  type TableCountOptions,
  type TableRangeOptions,
} from './ordered-reads.js';
import { RecordOrder } from './record-order.js';
import type { RecordWrites } from './record-writes.js';
import type { Checked, Fields } from './records.js';
import type { StoredTable } from './stored-table.js';
import { decodeTuple } from './tuples.js';
import type {
  Changed,
  KeyOf,
  Next,
  OnlyFields,
  Prefix,
  TtlOptions,
  Tuple,
  TupleOf,
} from './types.js';

/** Options of the writes of a table. */
export interface RecordOptions extends TtlOptions, CallOptions {}

/** Options of `ready`. */
export interface ReadyOptions extends CallOptions {
  /** Is called after each batch of a build. */
  readonly onProgress?: ((index: IndexStatus) => void) | undefined;
}

/** The change of one record. */
export type TableChange<Row, Key> =
  | { readonly type: 'put'; readonly key: Key; readonly value: Row; readonly revision: number }
  | {
      readonly type: 'del';
      readonly key: Key;
      readonly value?: undefined;
      readonly revision: number;
    };

/** All changes of one write in a table. */
export interface TableWatchEvent<Row, Key> extends Omit<WatchEvent, 'changes'> {
  readonly changes: readonly TableChange<Row, Key>[];
}

/** The type of `table.by`. */
export type IndexesOf<Row, Indexes, Unique> = {
  readonly [Name in keyof Indexes]: TableIndex<Row, TupleOf<Row, Indexes[Name]>, false>;
} & { readonly [Name in keyof Unique]: TableIndex<Row, TupleOf<Row, Unique[Name]>, true> };

const RECORD_OPTIONS: OptionNames<RecordOptions> = { ttlMs: true, ...CALL_OPTIONS };
/** The number of keys, with those of the entries, that `clear` deletes in one transaction. */
const CLEARED_KEYS = 2_000;

/**
 * Records in the order of some of their fields. A read takes a prefix of these fields, and bounds
 * on the next one.
 */
class OrderedRecords<Row, Key extends Tuple> {
  /** @internal */
  readonly indexName: string | undefined;
  /** @internal */
  protected readonly reads: OrderedReads;
  readonly #writes: RecordWrites;

  /** @internal */
  constructor(reads: OrderedReads, writes: RecordWrites, indexName: string | undefined) {
    this.reads = reads;
    this.#writes = writes;
    this.indexName = indexName;
  }

  /** Returns the records that begin with `prefix`, all as of one moment. Default: all records. */
  range<const First extends Prefix<Key> = Prefix<Key> & readonly []>(
    prefix?: First,
    options?: TableRangeOptions<Next<Key, First>>,
  ): AsyncGenerator<Row, void, undefined> {
    return this.reads.range(prefix, options) as AsyncGenerator<Row, void, undefined>;
  }

  /** Resolves with the first records of a range, and a cursor for the next ones. */
  page<const First extends Prefix<Key> = Prefix<Key> & readonly []>(
    prefix?: First,
    options?: PageOptions<Next<Key, First>>,
  ): Promise<Page<Row>> {
    return this.reads.page(prefix, options) as Promise<Page<Row>>;
  }

  /** Resolves with the number of records in a range. */
  count<const First extends Prefix<Key> = Prefix<Key> & readonly []>(
    prefix?: First,
    options?: TableCountOptions<Next<Key, First>>,
  ): Promise<number> {
    return this.reads.count(prefix, options);
  }

  /** @internal */
  records(): RecordWrites {
    return this.#writes;
  }
}

/** An index of a table. Its reads wait until it is whole. */
export class TableIndex<Row, Key extends Tuple, IsUnique extends boolean> extends OrderedRecords<
  Row,
  Key
> {
  /** Whether no two records can have the same values. A transaction can read only such an index. */
  readonly isUnique: IsUnique;

  /** @internal */
  constructor(reads: OrderedReads, writes: RecordWrites, name: string, isUnique: IsUnique) {
    super(reads, writes, name);
    this.isUnique = isUnique;
  }

  /** Resolves with the first record that has these values, or with `undefined`. */
  get(values: KeyOf<Key>, options?: ReadOptions): Promise<Row | undefined> {
    return this.reads.first(values, options) as Promise<Row | undefined>;
  }
}

/**
 * Records under a key, with indexes that each write maintains in its commit. A write fails with
 * DleError `DLE_DUPLICATE` if another record has its values in a unique index.
 */
export class Table<Row, Input, Key extends Tuple, By> extends OrderedRecords<Row, Key> {
  /** The name of the table. */
  readonly name: string;
  /** The fields of its key. */
  readonly key: readonly string[];
  /** The indexes, by name. */
  readonly by: By;
  readonly #table: StoredTable;
  readonly #builds: IndexBuilds;
  readonly #space: Space<Fields>;
  readonly #order: RecordOrder;

  /** @internal */
  constructor(table: StoredTable, builds: IndexBuilds) {
    const { writes } = builds;
    super(new OrderedReads(table, builds, undefined), writes, undefined);
    const { components, keys, records, given } = table;
    this.name = keys.name;
    this.key = [...given.key];
    this.#table = table;
    this.#builds = builds;
    this.#space = new Space(components.client, keys.records, records.codec);
    const { clock } = components.calls.components;
    this.#order = components.orders.getOrInsert(keys.name, new RecordOrder(clock));
    const indexes = given.indexes.map(({ name, isUnique }) => [
      name,
      new TableIndex(new OrderedReads(table, builds, name), writes, name, isUnique),
    ]);
    this.by = Object.fromEntries(indexes);
  }

  /** Resolves with the record, or with `undefined`. */
  async get(key: KeyOf<Key>, options?: ReadOptions): Promise<Row | undefined> {
    const { components, keys, records } = this.#table;
    const whole = keys.records + this.#encode(key);
    const value = await components.client.get(whole, options);
    return value && (records.withDefaults(records.decode(whole, value)) as Row);
  }

  /** Resolves with the record of each key, all as of one moment. */
  async getMany(keys: readonly KeyOf<Key>[], options?: ReadOptions): Promise<(Row | undefined)[]> {
    const texts = keys.map((key) => this.#encode(key));
    return (await this.#space.getMany(texts, options)).map(({ value }) => value as Row | undefined);
  }

  /** Adds a record. Fails with `DLE_DUPLICATE` if its key is taken. */
  insert(record: Input, options?: RecordOptions): Promise<Written & { value: Row }> {
    return this.#store('insert', record, options);
  }

  /** Stores a record, and replaces an earlier one with its key. */
  put(record: Input, options?: RecordOptions): Promise<Written & { value: Row }> {
    return this.#store('put', record, options);
  }

  /**
   * Replaces a record by the result of `change`, or deletes it for `DELETE_KEY`. After a conflict,
   * `change` is called again. Without such a record, it is not called, and `value` is undefined.
   */
  update<Change extends (record: Row) => Changed<Input> | Promise<Changed<Input>>>(
    key: KeyOf<Key>,
    change: Change & NoInfer<OnlyFields<Change, Row | Input>>,
    options?: RecordOptions,
  ): Promise<Written & { value: Row | undefined }> {
    return this.#write('update', options, RECORD_OPTIONS, async (limits) => {
      const lifetime = lifetimeOf(options ?? {}, 'keep');
      const text = this.#encode(key);
      const { result, revision } = await this.#order.run(text, limits, (leave) => {
        const call = (record: Fields): unknown => {
          const next = change(record as Row);
          // The function may wait for another write of this record.
          if (next instanceof Promise) leave();
          return next;
        };
        return this.#commit((one) => this.records().update(one, text, call, lifetime), limits);
      });
      return writtenWith(revision, { value: result as Row | undefined });
    });
  }

  /** Deletes a record. */
  del(key: KeyOf<Key>, options?: CallOptions): Promise<Written & { existed: boolean }> {
    return this.#write('del', options, CALL_OPTIONS, async (limits) => {
      const text = this.#encode(key);
      const { result, revision } = await this.#order.run(text, limits, () =>
        this.#commit((workspace) => this.records().del(workspace, text), limits),
      );
      return writtenWith(revision, { existed: result });
    });
  }

  /** Returns the changes of the records whose keys begin with `prefix`, as `Client.watch` does. */
  watch(
    prefix?: Prefix<Key>,
    options?: WatchOptions,
  ): AsyncGenerator<TableWatchEvent<Row, Key>, void, undefined> {
    const range = { prefix: this.#table.encodePrefix(prefix ?? [], this.#table.given.key) };
    return OneByOne.mapped(this.#space.watch(range, options), (event) => {
      const changes = event.changes.map((change) => ({ ...change, key: decodeTuple(change.key) }));
      return { ...event, changes } as unknown as TableWatchEvent<Row, Key>;
    });
  }

  /** Deletes the records whose keys begin with `prefix`, in batches. Resolves with their number. */
  async clear(prefix: Prefix<Key>, options?: CallOptions): Promise<number> {
    checkOptions(options, CALL_OPTIONS, 'clear');
    const table = this.#table;
    const { keys, components } = table;
    const start = keys.records + table.encodePrefix(prefix, table.given.key);
    const limits = components.calls.limits(options);
    let [deleted, after] = [0, undefined as Uint8Array | undefined];
    const step = async (workspace: Workspace) => {
      const limit = Math.ceil(CLEARED_KEYS / (1 + table.definitionIn(workspace).indexes.length));
      const found = await readBatch({ table, after, limits }, start, { limit });
      const removed = found.filter((one) => {
        const key = one.key.toString().slice(keys.records.length);
        return this.records().remove(workspace, { key, cell: cellOf(workspace, one) });
      });
      return { last: found.at(-1)?.key, count: removed.length };
    };
    try {
      do {
        const { result } = await components.calls.runWrite('table.clear', this.name, options, () =>
          components.transactor.run(step, limits),
        );
        [deleted, after] = [deleted + result.count, result.last];
      } while (after !== undefined);
    } catch (thrown) {
      throw afterDeletes(thrown, deleted, 'records');
    }
    return deleted;
  }

  /** Deletes the table with its records and indexes. Writes then fail until it is created again. */
  async drop(options?: CallOptions): Promise<void> {
    const { keys, components } = this.#table;
    const empty = { range: { prefix: keys.records }, absent: true } as const;
    const drop = { if: [empty], do: [{ deleteRange: { prefix: keys.start } }] };
    let deleted = 0;
    try {
      do deleted += await this.clear([] as Tuple as Prefix<Key>, options);
      while (!(await components.client.txn(drop, options)).succeeded);
    } catch (thrown) {
      throw afterDeletes(thrown, deleted, 'records');
    }
  }

  /**
   * Resolves when the indexes of the definition are whole. Without `timeoutMs`, it waits as long as
   * their builds take.
   *
   * @throws DleError `DLE_DUPLICATE`: records have the same values in a new unique index
   */
  async ready(options?: ReadyOptions): Promise<void> {
    checkOptions(options, { onProgress: true, ...CALL_OPTIONS }, 'ready');
    const { indexes } = this.#table.given;
    await Promise.all(
      indexes.map(({ name }) => this.#builds.ready(name, options, options?.onProgress)),
    );
  }

  /** Resolves with all stored indexes, also those that this program has not defined. */
  async indexes(options?: CallOptions): Promise<IndexStatus[]> {
    checkOptions(options, CALL_OPTIONS, 'indexes');
    return this.#builds.status(options);
  }

  /** Deletes an index. Nothing else does, so a program with an older definition drops none. */
  async dropIndex(name: string, options?: CallOptions): Promise<void> {
    checkOptions(options, CALL_OPTIONS, 'dropIndex');
    await this.#table.reload(options);
    await this.#builds.drop(name, false, this.#table.components.calls.limits(options));
  }

  /** Compares an index with the records, beside writes. It changes nothing. */
  verify(index: string, options?: CallOptions): Promise<IndexReport> {
    return this.#check(index, false, options);
  }

  /** Adds the missing entries of an index, and deletes the stale ones. Reads go on meanwhile. */
  rebuild(index: string, options?: CallOptions): Promise<IndexReport> {
    return this.#check(index, true, options);
  }

  async #check(
    index: string,
    repairs: boolean,
    options: CallOptions | undefined,
  ): Promise<IndexReport> {
    checkOptions(options, CALL_OPTIONS, repairs ? 'rebuild' : 'verify');
    await this.#table.reload(options);
    return this.#builds.check(index, repairs, this.#table.components.calls.limits(options));
  }

  #encode(key: unknown): string {
    return this.records().encodeKey(key);
  }

  #store(
    name: 'insert' | 'put',
    input: Input,
    options: RecordOptions | undefined,
  ): Promise<Written & { value: Row }> {
    return this.#write(name, options, RECORD_OPTIONS, async (limits) => {
      const { keys, records, given } = this.#table;
      const lifetime = lifetimeOf(options ?? {}, 'unlimited');
      const checking = records.check(input);
      const keyIn = ({ record }: Checked): string => keys.keyIn(record, given.key);
      const key = checking instanceof Promise ? checking.then(keyIn) : keyIn(checking);
      const { result, revision } = await this.#order.run(key, limits, async () => {
        const checked = await checking;
        return this.#commit((one) => this.records()[name](one, checked, lifetime), limits);
      });
      return writtenWith(revision, { value: result as Row });
    });
  }

  #write<Options extends CallOptions, Result>(
    name: string,
    options: Options | undefined,
    names: OptionNames<Options>,
    write: (limits: CallLimits) => Promise<Result>,
  ): Promise<Result> {
    const { calls } = this.#table.components;
    return calls.runWrite(`table.${name}`, this.name, options, () => {
      checkOptions(options, names, name);
      return calls.components.keepAlive.hold(write(calls.limits(options)));
    });
  }

  /** Runs a transaction of one step. */
  #commit<Result>(
    prepare: (workspace: Workspace) => () => Promise<Result>,
    limits: CallLimits,
  ): Promise<Transacted<Result>> {
    return this.#table.components.transactor.run((workspace) => prepare(workspace)(), limits);
  }
}
