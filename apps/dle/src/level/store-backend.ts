import { readdir } from 'node:fs/promises';
import { DleError } from '@dle/common';
import {
  type BatchOperation,
  type BytesLike,
  LogStore,
  type ReadOptions,
  type Snapshot,
  type StoredBytes,
  type WriteOptions,
} from '@dle/storage';
import type { Backend, CallOptions, Cursor, Opening, Shape } from './backend.js';

/** The names of files that only LevelDB and RocksDB write. */
const LEVELDB_FILE = /^(?:MANIFEST-\d+|\d+\.ldb)$/;
const FLUSHED: WriteOptions = { durability: 'flush' };
const UNFLUSHED: WriteOptions = { durability: 'none' };

/** A Level database in a `LogStore`. abstract-level calls it only while it is open. */
export class StoreBackend implements Backend {
  readonly #directory: string;
  readonly #byDefault: WriteOptions;
  #store!: LogStore;
  /** Settles when all calls of `compact` have. */
  #compacted: Promise<unknown> = Promise.resolve();

  constructor(directory: string, sync: boolean) {
    this.#directory = directory;
    this.#byDefault = sync ? FLUSHED : UNFLUSHED;
  }

  async open({ createIfMissing, errorIfExists, compression }: Opening): Promise<void> {
    const directory = this.#directory;
    await refuseLevelDb(directory);
    const exists = await LogStore.exists(directory);
    if (exists ? errorIfExists : !createIfMissing) {
      const message = exists
        ? `the database in ${directory} exists, and errorIfExists is true`
        : `the database in ${directory} does not exist, and createIfMissing is false`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    this.#store = await LogStore.open(directory, {
      ...this.#byDefault,
      compression: compression !== false,
    });
  }

  async close(): Promise<void> {
    await this.#compacted;
    return this.#store.close();
  }

  get(key: BytesLike, options: CallOptions): Promise<StoredBytes | undefined> {
    return this.#store.get(key, readOf(options));
  }

  getSync(key: BytesLike, options: CallOptions): StoredBytes | undefined {
    return this.#store.getSync(key, readOf(options));
  }

  getMany(keys: BytesLike[], options: CallOptions): Promise<(StoredBytes | undefined)[]> {
    return this.#store.getMany(keys, readOf(options));
  }

  hasMany(keys: BytesLike[], options: CallOptions): Promise<boolean[]> {
    return this.#store.hasMany(keys, readOf(options));
  }

  put(key: BytesLike, value: BytesLike, options: CallOptions): Promise<void> {
    return this.#store.put(key, value, writeOf(options));
  }

  del(key: BytesLike, options: CallOptions): Promise<void> {
    return this.#store.del(key, writeOf(options));
  }

  batch(operations: readonly BatchOperation[], options: CallOptions): Promise<void> {
    return this.#store.batch(operations.map(withoutOtherFields), writeOf(options));
  }

  async clear(options: CallOptions): Promise<void> {
    const { reverse, limit, sync } = options;
    await this.#store.clear({ ...boundsOf(options), reverse, limit, ...readOf(options) });
    if (sync) await this.#store.flush();
  }

  compact(): Promise<void> {
    const compacting = this.#store.compact();
    this.#compacted = Promise.allSettled([this.#compacted, compacting]).then(() => {});
    return compacting;
  }

  cursor(shape: Shape, options: CallOptions): Cursor {
    // abstract-level applies the limit. The store would also count results that a `seek` drops.
    const { gte, lte, reverse } = options;
    const [gt, lt] = [gtOf(options), ltOf(options)];
    const [signal, snapshot] = [options.signal ?? undefined, options.snapshot?.inStore];
    return this.#store[shape]({ gt, gte, lt, lte, reverse, signal, snapshot });
  }

  snapshot(): Snapshot {
    return this.#store.snapshot();
  }
}

/** An empty store beside the files of LevelDB would look as if all data were lost. */
async function refuseLevelDb(directory: string): Promise<void> {
  // The store reports a directory that it cannot read.
  const names = await readdir(directory).catch(() => []);
  if (!names.some((name) => LEVELDB_FILE.test(name))) return;
  const message =
    `${directory} holds a database of LevelDB, which dle cannot open, and nothing was changed: ` +
    'give DleLevel a new directory, and copy the entries from a ClassicLevel into it, as ' +
    'node_modules/dle/docs/level.md shows';
  // Many libraries never await `open`, and their calls say only "Database is not open".
  process.emitWarning(message, { code: 'DLE_FORMAT' });
  throw new DleError('DLE_FORMAT', message);
}

function readOf({ snapshot }: CallOptions): ReadOptions | undefined {
  return snapshot ? { snapshot: snapshot.inStore } : undefined;
}

function writeOf({ sync }: CallOptions): WriteOptions | undefined {
  if (sync === undefined || sync === null) return undefined;
  return sync ? FLUSHED : UNFLUSHED;
}

function withoutOtherFields(one: BatchOperation): BatchOperation {
  const { key } = one;
  return one.type === 'put' ? { type: 'put', key, value: one.value } : { type: 'del', key };
}

/** In Level, `gte` overrides `gt`, and `lte` overrides `lt`. The store would obey both. */
const gtOf = ({ gt, gte }: CallOptions) => (gte === undefined ? gt : undefined);
const ltOf = ({ lt, lte }: CallOptions) => (lte === undefined ? lt : undefined);

/** Returns the bounds that are set. `clear` of the store refuses others, also if undefined. */
function boundsOf(options: CallOptions): object {
  const { gte, lte } = options;
  const named = Object.entries({ gt: gtOf(options), gte, lt: ltOf(options), lte });
  return Object.fromEntries(named.filter(([, bound]) => bound !== undefined));
}
