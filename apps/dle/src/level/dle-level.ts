import type { Client } from '@dle/client';
import { DleError } from '@dle/common';
import { bytesOf } from '@dle/common/internal';
import type { BatchOperation, BytesLike, Snapshot } from '@dle/storage';
import * as level from 'abstract-level';
import { namesNodes } from '../open/names-nodes.js';
import type { Backend, CallOptions, Opening } from './backend.js';
import { ClusterBackend } from './cluster-backend.js';
import { levelError, rethrow } from './errors.js';
import { inFormat, ownCopy } from './formats.js';
import { EntryIterator, KeyEntryIterator, KeyIterator, ValueIterator } from './iterators.js';
import { StoreBackend } from './store-backend.js';

// The package accepts any version as its peer. Otherwise npm would refuse to install dle in an
// application that has an older one, even if it does not use this module.
if (!Object.hasOwn(level.AbstractLevel.prototype, 'getSync')) {
  const message = 'dle/level needs abstract-level 3.1 or newer: run "npm install abstract-level@3"';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Implements the private API of abstract-level on a `Backend`. */
export class DleLevel extends level.AbstractLevel<BytesLike> {
  readonly location: string;
  readonly #backend: Backend;

  constructor(place: string | Client, options?: { prefix?: string; sync?: boolean }) {
    // The base class begins to open, so the arguments are checked first.
    const { prefix, ...others } = options ?? {};
    const backend = backendOf(place, prefix, others.sync);
    const isStore = backend instanceof StoreBackend;
    const manifest = {
      encodings: { utf8: true, buffer: true, view: true },
      has: true,
      signals: { iterators: true },
      getSync: isStore,
      implicitSnapshots: isStore,
      explicitSnapshots: isStore,
      createIfMissing: isStore,
      errorIfExists: isStore,
      additionalMethods: { compactRange: true },
    };
    super(manifest, others as object);
    this.location = typeof place === 'string' ? place : prefix!;
    this.#backend = backend;
  }

  /** The files of a store are not divided by key, so this compacts all of them. */
  async compactRange(): Promise<void> {
    if (this.status === 'opening') return this.deferAsync(() => this.compactRange());
    if (this.status !== 'open') throw levelError('LEVEL_DATABASE_NOT_OPEN', 'Database is not open');
    await this.#backend.compact().catch(rethrow);
  }

  _open(options: Opening): Promise<void> {
    return this.#backend.open(options).catch(rethrow);
  }

  _close(): Promise<void> {
    return this.#backend.close().catch(rethrow);
  }

  async _get(key: BytesLike, options: CallOptions): Promise<unknown> {
    try {
      return inFormat(await this.#backend.get(key, options), options.valueEncoding);
    } catch (thrown) {
      rethrow(thrown);
    }
  }

  _getSync(key: BytesLike, options: CallOptions): unknown {
    try {
      return inFormat(this.#backend.getSync(key, options), options.valueEncoding);
    } catch (thrown) {
      rethrow(thrown);
    }
  }

  async _getMany(keys: BytesLike[], options: CallOptions): Promise<unknown[]> {
    const values = await this.#backend.getMany(keys, options).catch(rethrow);
    return values.map((value) => inFormat(value, options.valueEncoding));
  }

  async _has(key: BytesLike, options: CallOptions): Promise<boolean> {
    return (await this._hasMany([key], options))[0]!;
  }

  _hasMany(keys: BytesLike[], options: CallOptions): Promise<boolean[]> {
    return this.#backend.hasMany(keys, options).catch(rethrow);
  }

  _put(key: BytesLike, value: BytesLike, options: CallOptions): Promise<unknown> {
    return this.#backend.put(key, value, options).catch(rethrow);
  }

  _del(key: BytesLike, options: CallOptions): Promise<unknown> {
    return this.#backend.del(key, options).catch(rethrow);
  }

  _batch(operations: BatchOperation[], options: CallOptions): Promise<unknown> {
    return this.#backend.batch(operations, options).catch(rethrow);
  }

  _chainedBatch(): object {
    return new ChainedBatch(this, this.#backend);
  }

  _clear(options: CallOptions): Promise<void> {
    return this.#backend.clear(options).catch(rethrow);
  }

  _iterator(options: CallOptions): object {
    return new (options.values ? EntryIterator : KeyEntryIterator)(this, this.#backend, options);
  }

  _keys(options: CallOptions): object {
    return new KeyIterator(this, this.#backend, options);
  }

  _values(options: CallOptions): object {
    return new ValueIterator(this, this.#backend, options);
  }

  _snapshot(options: object): object {
    return new LevelSnapshot(this.#backend.snapshot(), options);
  }
}

function backendOf(place: string | Client, prefix: unknown, sync: unknown): Backend {
  const isPath = typeof place === 'string' && place !== '' && !namesNodes(place);
  if (isPath) return new StoreBackend(place, sync !== false);
  // The client may come from another copy of the package, such as `@dle/client`.
  if (typeof (place as Partial<Client> | undefined)?.txn !== 'function') {
    const message = 'DleLevel takes the path of a directory, or the result of await connect(…)';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  if (typeof prefix !== 'string' || prefix === '') {
    const message = "DleLevel needs a prefix for its keys in the cluster, such as { prefix: 'a/' }";
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return new ClusterBackend(place as Client, bytesOf(prefix, 'prefix'));
}

/** The types of abstract-level lack the parameters of these constructors. */
type Base = new (...parameters: object[]) => object;

class LevelSnapshot extends (level.AbstractSnapshot as Base) {
  readonly inStore: Snapshot;

  constructor(inStore: Snapshot, options: object) {
    super(options);
    this.inStore = inStore;
  }

  async _close(): Promise<void> {
    this.inStore.close();
  }
}

/** Unlike the default of abstract-level, it copies the bytes that it keeps until `write`. */
class ChainedBatch extends (level.AbstractChainedBatch as Base) {
  readonly #backend: Backend;
  #operations: BatchOperation[] = [];

  constructor(db: object, backend: Backend) {
    super(db);
    this.#backend = backend;
  }

  _put(key: BytesLike, value: BytesLike): void {
    this.#operations.push({ type: 'put', key: ownCopy(key), value: ownCopy(value) });
  }

  _del(key: BytesLike): void {
    this.#operations.push({ type: 'del', key: ownCopy(key) });
  }

  _clear(): void {
    this.#operations = [];
  }

  _write(options: CallOptions): Promise<unknown> {
    return this.#backend.batch(this.#operations, options).catch(rethrow);
  }
}
