import type { Codec, StoredBytes } from '@dle/common';
import type { KeyEntry } from '@dle/protocol';
import type { Bytes } from './base/bytes.js';
import type { ReadOptions } from './base/client-options.js';
import type { KeyRange } from './base/key-range.js';
import type { Written } from './base/written.js';
import type { CountOptions } from './kv/counts.js';
import type { RangeOptions } from './kv/ranges.js';
import type { Entry } from './kv/reads.js';
import type { Txn } from './kv/txn.js';
import type { Change, UpdateOptions } from './kv/updates.js';
import type {
  IncrementOptions,
  RangeWriteOptions,
  TouchOptions,
  TxnAnswer,
  TxnOptions,
} from './kv/writes.js';
import type { Lock, LockOptions } from './sessions/locks.js';
import type { PutOptions, WriteOptions } from './sessions/write-options.js';
import type { Live, LiveOptions } from './watch/live.js';
import type { WatchEvent, WatchOptions } from './watch/watch.js';

/**
 * The methods of `Client` that spaces, queues and replicas are built on. `Client` documents them.
 */
export interface KvCalls {
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Written>;
  del(key: Bytes, options?: WriteOptions): Promise<Written & { existed: boolean }>;
  get(key: Bytes, options?: ReadOptions): Promise<StoredBytes | undefined>;
  entry(key: Bytes, options?: ReadOptions): Promise<Entry>;
  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<readonly Entry[]>;
  has(key: Bytes, options?: ReadOptions): Promise<boolean>;
  count(range: KeyRange, options?: CountOptions): Promise<number>;
  touch(key: Bytes, options: TouchOptions): Promise<Written & { existed: boolean }>;
  range(range: KeyRange, options?: RangeOptions): AsyncGenerator<KeyEntry, void, undefined>;
  watch(range: KeyRange, options?: WatchOptions): AsyncGenerator<WatchEvent, void, undefined>;
  live<Value>(prefix: string, codec: Codec<Value>, options?: LiveOptions): Promise<Live<Value>>;
  deleteRange(range: KeyRange, options?: RangeWriteOptions): Promise<Written & { deleted: number }>;
  increment(
    key: Bytes,
    by?: number,
    options?: IncrementOptions,
  ): Promise<Written & { value: number }>;
  txn(txn: Txn, options?: TxnOptions): Promise<TxnAnswer>;
  update(key: Bytes, change: Change, options?: UpdateOptions): Promise<Written>;
  lock(key: Bytes, options?: LockOptions): Promise<Lock>;
  tryLock(key: Bytes, options?: LockOptions): Promise<Lock | undefined>;
  withLock<Result>(
    key: Bytes,
    work: (lock: Lock) => Promise<Result>,
    options?: LockOptions,
  ): Promise<Result>;
  campaign(key: Bytes, value: Bytes, options?: LockOptions): Promise<Lock>;
}
