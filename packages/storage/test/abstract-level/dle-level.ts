import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  AbstractIterator,
  AbstractKeyIterator,
  AbstractLevel,
  AbstractSnapshot,
  AbstractValueIterator,
} from 'abstract-level';
import {
  type IteratorOptions,
  LogStore,
  type ReadOptions,
  type Snapshot,
  type StoreIterator,
} from '../../src/index.js';

/**
 * Options that abstract-level passes on. They contain bytes, because that is the declared format.
 */
interface LevelOptions {
  readonly gt?: Uint8Array;
  readonly gte?: Uint8Array;
  readonly lt?: Uint8Array;
  readonly lte?: Uint8Array;
  readonly reverse?: boolean;
  readonly limit?: number;
  readonly keys?: boolean;
  readonly values?: boolean;
  readonly signal?: AbortSignal;
  readonly snapshot?: LevelSnapshot;
  readonly createIfMissing?: boolean;
  readonly errorIfExists?: boolean;
}

type Operation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: Uint8Array };

/** The supported features. */
const MANIFEST = {
  encodings: { view: true },
  has: true,
  getSync: true,
  seek: true,
  implicitSnapshots: true,
  explicitSnapshots: true,
  permanence: true,
  createIfMissing: true,
  errorIfExists: true,
  signals: { iterators: true },
};

/**
 * Returns the same bytes as a plain `Uint8Array`. The public test suite compares the prototypes of
 * what it reads.
 */
function plain<Bytes extends Uint8Array | undefined>(bytes: Bytes): Uint8Array | Bytes {
  return bytes && new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** A `LogStore` as an abstract-level database. */
export class DleLevel extends AbstractLevel<Uint8Array> {
  readonly location: string;
  #store: LogStore | undefined;

  constructor(location: string, options?: object) {
    super(MANIFEST, options);
    this.location = location;
  }

  get store(): LogStore {
    return this.#store!;
  }

  async _open({ createIfMissing, errorIfExists }: LevelOptions): Promise<void> {
    const exists = existsSync(this.location) && readdirSync(this.location).length > 0;
    if (exists && errorIfExists === true) throw new Error(`${this.location} exists`);
    if (!exists && createIfMissing === false) throw new Error(`${this.location} does not exist`);
    this.#store = await LogStore.open(this.location, { segmentSize: 64 * 1024 });
  }

  async _close(): Promise<void> {
    await this.#store?.close();
  }

  async _get(key: Uint8Array, options: LevelOptions): Promise<Uint8Array | undefined> {
    return plain(await this.store.get(key, pastOf(options)));
  }

  _getSync(key: Uint8Array, options: LevelOptions): Uint8Array | undefined {
    return plain(this.store.getSync(key, pastOf(options)));
  }

  async _getMany(
    keys: readonly Uint8Array[],
    options: LevelOptions,
  ): Promise<(Uint8Array | undefined)[]> {
    return (await this.store.getMany(keys, pastOf(options))).map(plain);
  }

  async _has(key: Uint8Array, options: LevelOptions): Promise<boolean> {
    return this.store.has(key, pastOf(options));
  }

  async _hasMany(keys: readonly Uint8Array[], options: LevelOptions): Promise<boolean[]> {
    return keys.map((key) => this.store.has(key, pastOf(options)));
  }

  async _put(key: Uint8Array, value: Uint8Array): Promise<void> {
    await this.store.put(key, value);
  }

  async _del(key: Uint8Array): Promise<void> {
    await this.store.del(key);
  }

  async _batch(operations: readonly Operation[]): Promise<void> {
    // The operations also name their encodings and sublevels, which have been applied.
    await this.store.batch(
      operations.map((one) =>
        one.type === 'put'
          ? { type: 'put', key: one.key, value: one.value }
          : { type: 'del', key: one.key },
      ),
    );
  }

  async _clear(options: LevelOptions): Promise<void> {
    await this.store.clear(rangeOf(options));
  }

  _iterator(options: LevelOptions): AbstractIterator<this, unknown, unknown> {
    return new LevelIterator(this, options) as never;
  }

  _keys(options: LevelOptions): AbstractKeyIterator<this, unknown> {
    return new LevelKeyIterator(this, options) as never;
  }

  _values(options: LevelOptions): AbstractValueIterator<this, unknown, unknown> {
    return new LevelValueIterator(this, options) as never;
  }

  _snapshot(options: object): LevelSnapshot {
    return new LevelSnapshot(this, options);
  }
}

/** The types of abstract-level lack the constructor parameters. */
const SnapshotBase = AbstractSnapshot as unknown as new (options: object) => AbstractSnapshot;

class LevelSnapshot extends SnapshotBase {
  readonly snapshot: Snapshot;

  constructor(db: DleLevel, options: object) {
    super(options);
    this.snapshot = db.store.snapshot();
  }

  async _close(): Promise<void> {
    this.snapshot.close();
  }
}

/** Returns the options of a read, with the snapshot of the store. */
function pastOf({ snapshot }: LevelOptions): ReadOptions {
  return { snapshot: snapshot?.snapshot };
}

const RANGE = ['gt', 'gte', 'lt', 'lte', 'reverse', 'limit', 'signal'] as const;

/** Returns the options of a range that the store knows. abstract-level passes on more. */
function rangeOf(options: LevelOptions): IteratorOptions {
  const given = RANGE.filter((name) => name in options).map((name) => [name, options[name]]);
  return { ...Object.fromEntries(given), ...pastOf(options) };
}

/** Converts the reason of an aborted signal to the error that abstract-level expects. */
async function throwingAborts<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (thrown) {
    if (!(thrown instanceof Error) || thrown.name !== 'AbortError') throw thrown;
    const error = new Error('Operation has been aborted', { cause: thrown });
    throw Object.assign(error, { name: 'AbortError', code: 'LEVEL_ABORTED' });
  }
}

class LevelIterator extends AbstractIterator<DleLevel, Uint8Array, Uint8Array> {
  readonly #iterator: StoreIterator<[Uint8Array, Uint8Array]>;

  constructor(db: DleLevel, options: LevelOptions) {
    super(db, options as never);
    this.#iterator = db.store.iterator(rangeOf(options));
  }

  async _next(): Promise<[Uint8Array, Uint8Array] | undefined> {
    const { value: pair } = await throwingAborts(this.#iterator.next());
    return pair && [plain(pair[0]), plain(pair[1])];
  }

  async _nextv(size: number): Promise<[Uint8Array, Uint8Array][]> {
    const pairs = await throwingAborts(this.#iterator.nextv(size));
    return pairs.map(([key, value]) => [plain(key), plain(value)]);
  }

  _seek(target: Uint8Array): void {
    this.#iterator.seek(target);
  }

  async _close(): Promise<void> {
    await this.#iterator.close();
  }
}

class LevelKeyIterator extends AbstractKeyIterator<DleLevel, Uint8Array> {
  readonly #iterator: StoreIterator<Uint8Array>;

  constructor(db: DleLevel, options: LevelOptions) {
    super(db, options as never);
    this.#iterator = db.store.keys(rangeOf(options));
  }

  async _next(): Promise<Uint8Array | undefined> {
    return plain((await throwingAborts(this.#iterator.next())).value);
  }

  async _nextv(size: number): Promise<Uint8Array[]> {
    return (await throwingAborts(this.#iterator.nextv(size))).map(plain);
  }

  _seek(target: Uint8Array): void {
    this.#iterator.seek(target);
  }

  async _close(): Promise<void> {
    await this.#iterator.close();
  }
}

class LevelValueIterator extends AbstractValueIterator<DleLevel, Uint8Array, Uint8Array> {
  readonly #iterator: StoreIterator<Uint8Array>;

  constructor(db: DleLevel, options: LevelOptions) {
    super(db, options as never);
    this.#iterator = db.store.values(rangeOf(options));
  }

  async _next(): Promise<Uint8Array | undefined> {
    return plain((await throwingAborts(this.#iterator.next())).value);
  }

  async _nextv(size: number): Promise<Uint8Array[]> {
    return (await throwingAborts(this.#iterator.nextv(size))).map(plain);
  }

  _seek(target: Uint8Array): void {
    this.#iterator.seek(target);
  }

  async _close(): Promise<void> {
    await this.#iterator.close();
  }
}

let stores = 0;

/** Returns an empty directory. */
export function freshLocation(directory: string): string {
  return join(directory, `${++stores}`);
}
