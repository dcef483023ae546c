import type { Client } from '@dle/client';
import type * as Level from 'abstract-level';
import { DleLevel as Implementation } from './level/dle-level.js';

/** Options of a write. */
export interface LevelWriteOptions {
  /**
   * Whether a write resolves only when it is flushed to disk. Default: true, or what the
   * constructor has got. A cluster always flushes.
   */
  sync?: boolean | undefined;
}

/** `createIfMissing`, `errorIfExists` and `compression`. The other options are ignored. */
export interface LevelOpenOptions extends Level.AbstractOpenOptions {
  compression?: boolean | undefined;
  cacheSize?: number | undefined;
  writeBufferSize?: number | undefined;
  blockSize?: number | undefined;
  maxOpenFiles?: number | undefined;
  blockRestartInterval?: number | undefined;
  maxFileSize?: number | undefined;
  multithreading?: boolean | undefined;
}

/** The options that tune the reads of LevelDB. They are ignored. */
export interface LevelReadTuning {
  fillCache?: boolean | undefined;
  highWaterMarkBytes?: number | undefined;
}

/** Options of a database in a directory. */
export interface DleLevelOptions<K = string, V = string>
  extends Level.AbstractDatabaseOptions<K, V>,
    Omit<LevelOpenOptions, 'passive'>,
    LevelWriteOptions {}

/** Options of a database on a cluster. */
export interface ClusterLevelOptions<K = string, V = string> extends DleLevelOptions<K, V> {
  /** The database is the keys of the cluster that begin with this text, such as `search/`. */
  prefix: string;
}

/**
 * A database of `abstract-level` in an embedded store, or in a part of the keys of a cluster. Its
 * methods also take the options that `ClassicLevel` adds.
 */
export interface DleLevel<KDefault = string, VDefault = string>
  extends Level.AbstractLevel<string | Buffer | Uint8Array, KDefault, VDefault> {
  /** The directory of the store, or the prefix in the cluster. */
  readonly location: string;
  open(options?: LevelOpenOptions): Promise<void>;
  get(key: KDefault): Promise<VDefault | undefined>;
  get<K = KDefault, V = VDefault>(
    key: K,
    options: Level.AbstractGetOptions<K, V> & LevelReadTuning,
  ): Promise<V | undefined>;
  getSync(key: KDefault): VDefault | undefined;
  getSync<K = KDefault, V = VDefault>(
    key: K,
    options: Level.AbstractGetOptions<K, V> & LevelReadTuning,
  ): V | undefined;
  getMany(keys: KDefault[]): Promise<(VDefault | undefined)[]>;
  getMany<K = KDefault, V = VDefault>(
    keys: K[],
    options: Level.AbstractGetManyOptions<K, V> & LevelReadTuning,
  ): Promise<(V | undefined)[]>;
  has(key: KDefault): Promise<boolean>;
  has<K = KDefault>(
    key: K,
    options: Level.AbstractHasOptions<K> & LevelReadTuning,
  ): Promise<boolean>;
  hasMany(keys: KDefault[]): Promise<boolean[]>;
  hasMany<K = KDefault>(
    keys: K[],
    options: Level.AbstractHasManyOptions<K> & LevelReadTuning,
  ): Promise<boolean[]>;
  put(key: KDefault, value: VDefault): Promise<void>;
  put<K = KDefault, V = VDefault>(
    key: K,
    value: V,
    options: Level.AbstractPutOptions<K, V> & LevelWriteOptions,
  ): Promise<void>;
  del(key: KDefault): Promise<void>;
  del<K = KDefault>(
    key: K,
    options: Level.AbstractDelOptions<K> & LevelWriteOptions,
  ): Promise<void>;
  batch(operations: Level.AbstractBatchOperation<this, KDefault, VDefault>[]): Promise<void>;
  batch<K = KDefault, V = VDefault>(
    operations: Level.AbstractBatchOperation<this, K, V>[],
    options: Level.AbstractBatchOptions<K, V> & LevelWriteOptions,
  ): Promise<void>;
  batch(): Level.AbstractChainedBatch<this, KDefault, VDefault>;
  /** Compacts the whole store, whatever the range. On a cluster, it does nothing. */
  compactRange<K = KDefault>(
    start: K,
    end: K,
    options?: Pick<Level.AbstractGetOptions<K, unknown>, 'keyEncoding'>,
  ): Promise<void>;
  iterator(): Level.AbstractIterator<this, KDefault, VDefault>;
  iterator<K = KDefault, V = VDefault>(
    options: Level.AbstractIteratorOptions<K, V> & LevelReadTuning,
  ): Level.AbstractIterator<this, K, V>;
  keys(): Level.AbstractKeyIterator<this, KDefault>;
  keys<K = KDefault>(
    options: Level.AbstractKeyIteratorOptions<K> & LevelReadTuning,
  ): Level.AbstractKeyIterator<this, K>;
  values(): Level.AbstractValueIterator<this, KDefault, VDefault>;
  values<K = KDefault, V = VDefault>(
    options: Level.AbstractValueIteratorOptions<K, V> & LevelReadTuning,
  ): Level.AbstractValueIterator<this, K, V>;
}

/** The type of the class `DleLevel`. */
export interface DleLevelConstructor {
  /** Uses a cluster. `close` leaves the client open. @throws DleError `DLE_INVALID_ARGUMENT` */
  new <K = string, V = string>(client: Client, options: ClusterLevelOptions<K, V>): DleLevel<K, V>;
  /** Opens the store in `directory`, or creates it. @throws DleError `DLE_INVALID_ARGUMENT` */
  new <K = string, V = string>(directory: string, options?: DleLevelOptions<K, V>): DleLevel<K, V>;
}

// The public type leaves out the methods that only abstract-level calls.
export const DleLevel: DleLevelConstructor = Implementation as unknown as DleLevelConstructor;
