import { checkOptions, concatBytes, DleError, isDleError, type OptionNames } from '@dle/common';
import type { KeyEntry } from '@dle/protocol';
import { keyOf } from '../base/bytes.js';
import { READ_OPTIONS, type ReadOptions } from '../base/client-options.js';
import type { KeyRange } from '../base/key-range.js';
import { type Chunk, OneByOne, sourceOf } from '../base/one-by-one.js';
import { countKeys } from '../kv/counts.js';
import { limitOf, readPages } from '../kv/ranges.js';
import type { IndexDefinition } from './definition.js';
import type { IndexBuilds } from './index-builds.js';
import type { Fields } from './records.js';
import type { StoredTable } from './stored-table.js';
import { encodeTuple, NULL_PART, typeBoundsOf } from './tuples.js';
import type { Bounds } from './types.js';

/** Options of `count` in a table or an index. */
export interface TableCountOptions<Value> extends Bounds<Value>, ReadOptions {
  /** Stops at this number of records. Default `Infinity`. */
  readonly limit?: number | undefined;
}

/** Options of `range` in a table or an index. */
export interface TableRangeOptions<Value> extends TableCountOptions<Value> {
  /** Begins at the last record. Default `false`. */
  readonly reverse?: boolean | undefined;
}

/** Options of `page`. */
export interface PageOptions<Value> extends TableRangeOptions<Value> {
  /** The maximum number of records. Default 50. */
  readonly limit?: number | undefined;
  /** The `cursor` of the page before. It cannot lead out of the prefix and the bounds. */
  readonly after?: string | null | undefined;
}

/** Some records as of one moment. */
export interface Page<Row> {
  readonly items: Row[];
  /** Pass it as `after` to get the next page. Undefined on the last page. */
  readonly cursor: string | undefined;
}

const BOUNDS = { gt: true, gte: true, lt: true, lte: true } as const;
const COUNT: OptionNames<TableCountOptions<unknown>> = { ...BOUNDS, limit: true, ...READ_OPTIONS };
const RANGE: OptionNames<TableRangeOptions<unknown>> = { ...COUNT, reverse: true };
const PAGE: OptionNames<PageOptions<unknown>> = { ...RANGE, after: true };
const PAGE_RECORDS = 50;
const CHANGED: unique symbol = Symbol('changed');
const CURSOR = { alphabet: 'base64url', omitPadding: true } as const;

interface Selection {
  readonly prefix: string;
  readonly gte?: string;
  readonly lte?: string;
}

/** Reads the records of a table in the order of their keys, or of an index. */
export class OrderedReads {
  readonly #table: StoredTable;
  readonly #builds: IndexBuilds;
  readonly #index: string | undefined;
  readonly #start: string;
  readonly #fields: readonly string[];

  constructor(table: StoredTable, builds: IndexBuilds, index: string | undefined) {
    const { keys, given } = table;
    this.#table = table;
    this.#builds = builds;
    this.#index = index;
    this.#start = index === undefined ? keys.records : keys.entries(index);
    this.#fields = index === undefined ? given.key : table.indexIn(given, index).fields;
  }

  /** Returns the first record with these values in all fields. */
  async first(values: unknown, options: ReadOptions | undefined): Promise<Fields | undefined> {
    checkOptions(options, READ_OPTIONS, 'get');
    const prefix = this.#start + this.#table.encodeWhole(values, this.#fields);
    const index = this.#table.readyIndex(this.#index!);
    if (index?.isUnique === true && !prefix.includes(NULL_PART)) {
      const found = await this.#byPointReads(prefix, index, options);
      if (found !== CHANGED) return found;
    }
    for await (const chunk of this.#chunks({ prefix }, { ...options, limit: 1 })) {
      const entry = chunk.next();
      if (entry !== undefined) return this.#recordOf(entry);
    }
    return undefined;
  }

  /** Two reads of one key are many times faster than a range. The second one decides. */
  async #byPointReads(
    entry: string,
    index: IndexDefinition,
    options: ReadOptions | undefined,
  ): Promise<Fields | undefined | typeof CHANGED> {
    const { components, keys, records, given, revision } = this.#table;
    const { client } = components;
    const link = await client.get(entry, options);
    if (link === undefined) {
      // The entry may be missing because the index was dropped.
      const [definition, again] = await client.getMany([keys.definition, entry], options);
      return definition!.revision === revision && again!.value === undefined ? undefined : CHANGED;
    }
    const key = keys.records + link.toString();
    const value = await client.get(key, options);
    const record = value && records.decode(key, value);
    if (record === undefined || keys.storedEntryOf(record, index, given.key) !== entry)
      return CHANGED;
    return records.withDefaults(record);
  }

  range(
    prefix: unknown,
    options: TableRangeOptions<unknown> | undefined,
  ): AsyncGenerator<Fields, void, undefined> {
    return new OneByOne(sourceOf(this.#recordChunks(prefix, options)));
  }

  async page(prefix: unknown, options: PageOptions<unknown> = {}): Promise<Page<Fields>> {
    checkOptions(options, PAGE, 'page');
    const limit = limitOf(options.limit ?? PAGE_RECORDS, 'page') ?? Number.POSITIVE_INFINITY;
    if (limit === 0) throw new DleError('DLE_INVALID_ARGUMENT', 'page: limit must be at least 1');
    const selection = this.#select(prefix, options);
    const start = keyOf(selection.prefix);
    const behind = options.after ? keyBehind(start, options.after) : undefined;
    const range = { ...selection, [options.reverse ? 'lt' : 'gt']: behind };
    const items: Fields[] = [];
    let [count, last] = [0, start];
    // One more entry shows whether there is a further page.
    for await (const chunk of this.#chunks(range, { ...options, limit: limit + 1 })) {
      for (let entry = chunk.next(); entry !== undefined; entry = chunk.next()) {
        if (++count > limit) return { items, cursor: last.subarray(start.length).toBase64(CURSOR) };
        const record = this.#recordOf(entry);
        if (record !== undefined) items.push(record);
        last = entry.key;
      }
    }
    return { items, cursor: undefined };
  }

  async count(prefix: unknown, options: TableCountOptions<unknown> = {}): Promise<number> {
    checkOptions(options, COUNT, 'count');
    const table = this.#table;
    const range = this.#select(prefix, options);
    const { limit, timeoutMs, signal } = options;
    // A stale node may have the index in an earlier state.
    const level =
      this.#index !== undefined && options.level === 'stale' ? 'follower' : options.level;
    for (;;) {
      await this.#whole(options);
      const { revision } = table;
      const count = await countKeys(table.components.calls, range, {
        limit,
        level,
        timeoutMs,
        signal,
      });
      if (this.#index === undefined) return count;
      await table.reload(options);
      if (table.revision === revision) return count;
    }
  }

  async *#recordChunks(
    prefix: unknown,
    options: TableRangeOptions<unknown> = {},
  ): AsyncGenerator<Chunk<Fields>, void, undefined> {
    checkOptions(options, RANGE, 'range');
    for await (const chunk of this.#chunks(this.#select(prefix, options), options)) {
      const next = (): Fields | undefined => {
        for (let entry = chunk.next(); entry !== undefined; entry = chunk.next()) {
          if (entry.value !== undefined) return this.#recordOf(entry);
        }
        return undefined;
      };
      yield { next };
    }
  }

  /** In an index, an entry has the value of its record. The node tests the definition first. */
  async *#chunks(
    range: KeyRange,
    options: TableRangeOptions<unknown>,
  ): AsyncGenerator<Chunk<KeyEntry>, void, undefined> {
    const table = this.#table;
    const { keys, components } = table;
    const { limit, reverse, timeoutMs, signal } = options;
    for (let { level } = options; ; level = 'linearizable') {
      const waiting = this.#whole(options);
      if (waiting !== undefined) await waiting;
      const links = { prefix: keys.records, guard: keys.definition, revision: table.revision };
      const extras = this.#index === undefined ? undefined : { links };
      try {
        return yield* readPages(
          components.calls,
          range,
          { limit, reverse, level, timeoutMs, signal },
          extras,
        );
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_CONFLICT')) throw thrown;
        await table.reload(options);
      }
    }
  }

  /** Returns a promise unless the index is whole in the definition that the table knows. */
  #whole(options: ReadOptions): Promise<void> | undefined {
    const [table, index] = [this.#table, this.#index];
    if (index === undefined || table.readyIndex(index) !== undefined) return undefined;
    return this.#builds.ready(index, options).then(() => this.#whole(options));
  }

  #recordOf({ key, value }: KeyEntry): Fields | undefined {
    const { records } = this.#table;
    return value && records.withDefaults(records.decode(key, value));
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  #select(values: unknown = [], { gt, gte, lt, lte }: Bounds<unknown>): Selection {
    const prefix = this.#start + this.#table.encodePrefix(values, this.#fields);
    const [low, high] = [gt === undefined ? gte : gt, lt === undefined ? lte : lt].map((bound) =>
      bound === undefined ? undefined : encodeTuple([bound], 'a bound'),
    );
    if (low === undefined && high === undefined) return { prefix };
    if ((gt !== undefined && gte !== undefined) || (lt !== undefined && lte !== undefined)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'give only one of gt and gte, and of lt and lte');
    }
    if ((values as unknown[]).length === this.#fields.length) {
      const message = 'a bound limits the field behind the prefix, but this prefix has all fields';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    // The keys with a value lie between its part without the space, and its part with a `!` instead.
    const [first, end] = typeBoundsOf((low ?? high)!);
    const from = low === undefined ? first : low.slice(0, -1) + (gt === undefined ? '' : '!');
    const to = high === undefined ? end : high.slice(0, -1) + (lt === undefined ? '!' : '');
    return { prefix, gte: prefix + from, lte: prefix + to };
  }
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function keyBehind(prefix: Uint8Array, cursor: string): Uint8Array {
  try {
    return keyOf(concatBytes([prefix, Uint8Array.fromBase64(cursor, CURSOR)]));
  } catch (cause) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'page: after is not the cursor of a page', {
      cause,
    });
  }
}
