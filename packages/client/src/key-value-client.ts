import {
  bytesOf,
  type Codec,
  checkOptions,
  checkWriteOptions,
  type StoredBytes,
} from '@dle/common';
import { transientBytesOf } from '@dle/common/internal';
import type { Reply } from '@dle/net';
import { delRequest, type KeyEntry, newPut, parseDelResult } from '@dle/protocol';
import { type Bytes, keyOf, transientKeyOf } from './base/bytes.js';
import { checkSignal, READ_OPTIONS, type ReadOptions } from './base/client-options.js';
import type { KeyRange } from './base/key-range.js';
import { quietly } from './base/quiet-end.js';
import { type Written, writtenWith } from './base/written.js';
import type { ClientParts } from './client-parts.js';
import type { GetGroups } from './kv/get-groups.js';
import type { PutGroups } from './kv/put-groups.js';
import { type RangeOptions, readRange } from './kv/ranges.js';
import { type Entry, Reads } from './kv/reads.js';
import { Turns } from './kv/turns.js';
import type { Txn } from './kv/txn.js';
import { type Change, type UpdateOptions, Updates } from './kv/updates.js';
import {
  type IncrementOptions,
  type RangeWriteOptions,
  type TxnAnswer,
  type TxnOptions,
  Writes,
} from './kv/writes.js';
import { type Lock, type LockOptions, Locks } from './sessions/locks.js';
import type { Transactions } from './sessions/transactions.js';
import {
  isPlain,
  PUT_OPTIONS,
  type PutOptions,
  WRITE_OPTIONS,
  type WriteOptions,
} from './sessions/write-options.js';
import type { Calls } from './transport/calls.js';
import type { NodeConnection } from './transport/node-connection.js';
import type { Live, LiveOptions } from './watch/live.js';
import { LiveMaps } from './watch/live-maps.js';
import { type WatchEvent, Watches, type WatchOptions } from './watch/watch.js';

/** The calls of a client that read, write and lock keys. */
export class KeyValueClient {
  readonly #calls: Calls;
  readonly #puts: PutGroups;
  readonly #gets: GetGroups;
  readonly #transactions: Transactions;
  readonly #reads: Reads;
  readonly #writes: Writes;
  readonly #locks: Locks;
  readonly #updates: Updates;
  readonly #watches: Watches;
  readonly #liveMaps: LiveMaps;
  // Created once, because thousands of calls may be queued.
  readonly #parseDel = (
    { control }: Reply,
    connection: NodeConnection,
  ): Written & { existed: boolean } => {
    const { index, existed, leader } = parseDelResult(control);
    this.#calls.components.pool.followLeader(connection, leader);
    return writtenWith(index, { existed });
  };

  /** @internal */
  constructor(parts: ClientParts) {
    this.#calls = parts.calls;
    this.#puts = parts.puts;
    this.#gets = parts.gets;
    this.#transactions = parts.transactions;
    this.#reads = new Reads(parts.calls);
    this.#writes = new Writes(parts);
    this.#locks = new Locks(parts);
    const turns = new Turns({ clock: parts.components.clock, locks: this.#locks });
    const { calls } = parts;
    this.#updates = new Updates({ calls, reads: this.#reads, writes: this.#writes, turns });
    this.#watches = new Watches(parts.calls);
    const background = calls.inBackground();
    const watches = new Watches(background);
    this.#liveMaps = new LiveMaps({
      calls: background,
      keepAlive: parts.components.keepAlive,
      entry: (key, options) => this.entry(key, options),
      range: (range, options) => readRange(background, range, options),
      watch: (range, options) => watches.watch(range, options),
    });
  }

  /**
   * Stores `value` under `key` and replaces an earlier value. Resolves when a majority of the
   * cluster has flushed it to disk.
   *
   * @returns `revision`, also available as `index`: the position of the write in the order of all
   *   writes
   * @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_OUTCOME_UNKNOWN`,
   *   `DLE_CONFLICT`, `DLE_LOCK_LOST`
   */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Written> {
    try {
      if ((options && !isPlain(options)) || this.#writes.isLed(key)) {
        // Send the gathered puts first, so that this write cannot overtake a put of the same key.
        this.#puts.send();
        return this.#writes.put(
          transientKeyOf(key),
          transientBytesOf(value, 'value'),
          options ?? {},
        );
      }
      checkWriteOptions(options, PUT_OPTIONS, 'put');
      this.#transactions.flush();
      const put = newPut(transientBytesOf(key, 'key'), transientBytesOf(value, 'value'));
      return this.#puts.add(put, this.#calls.timeout(options), checkSignal(options?.signal));
    } catch (thrown) {
      return Promise.reject(thrown);
    }
  }

  /**
   * Deletes `key`. Resolves when a majority of the cluster has flushed the delete to disk.
   *
   * @returns `existed`: whether the key existed before
   * @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_OUTCOME_UNKNOWN`, `DLE_CONFLICT`, `DLE_LOCK_LOST`
   */
  async del(key: Bytes, options?: WriteOptions): Promise<Written & { existed: boolean }> {
    // Send the gathered puts first, so that this delete cannot overtake a put of the same key.
    this.#puts.send();
    if (options && !isPlain(options)) return this.#writes.del(keyOf(key), options);
    this.#transactions.flush();
    checkWriteOptions(options, WRITE_OPTIONS, 'del');
    const request = {
      name: 'del',
      envelope: delRequest(bytesOf(key, 'key')),
      repeatable: false,
      parse: this.#parseDel,
    };
    return this.#calls.perform(request, options);
  }

  /**
   * Returns the value of `key`, or `undefined` if the key does not exist. At every level except
   * `stale`, a read sees all writes that were acknowledged before it began. Any endpoint can answer
   * reads of the levels `follower` and `stale`, and a `stale` read needs no leader. See
   * `ReadLevel`.
   *
   * @throws DleError `DLE_KEY_TOO_LARGE`
   */
  get(key: Bytes, options?: ReadOptions): Promise<StoredBytes | undefined> {
    try {
      checkOptions(options, READ_OPTIONS, 'get');
      const level = options?.level ?? 'linearizable';
      const { timeoutMs, signal } = this.#calls.limits(options);
      return this.#gets.add(transientKeyOf(key), level, timeoutMs, signal);
    } catch (thrown) {
      return Promise.reject(thrown);
    }
  }

  /**
   * Returns the value of `key` with its revision. The revision is 0 if the key does not exist.
   * `put` and `del` take it as `ifRevision`.
   */
  async entry(key: Bytes, options?: ReadOptions): Promise<Entry> {
    return this.#reads.entry(bytesOf(key, 'key'), options);
  }

  /** Returns the entries of `keys` in the same order, all read at one revision. */
  async getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<readonly Entry[]> {
    return this.#reads.getMany(
      keys.map((key) => transientBytesOf(key, 'key')),
      options,
    );
  }

  /**
   * Returns the entries of a range in key order, all read at one revision. They arrive in pages
   * from one node, so memory use is bounded. Leaving the loop early releases the cursor on that
   * node. `timeoutMs` applies to each page.
   *
   * @throws DleError `DLE_CURSOR_LOST`: the node has failed or released the cursor; start the range
   *   again
   */
  range(range: KeyRange, options?: RangeOptions): AsyncGenerator<KeyEntry, void, undefined> {
    return readRange(this.#calls, range, options);
  }

  /**
   * Returns the changes of a range: one event for each revision, in order, without gaps or
   * duplicates. The watch starts when the loop starts. It continues after lost connections, failed
   * nodes and changes of leader. While nothing changes, an event without changes arrives every 30
   * seconds. The loop ends when the client is closed.
   *
   * @throws DleError `DLE_HISTORY_GONE`, `DLE_LIMIT`
   */
  watch(range: KeyRange, options?: WatchOptions): AsyncGenerator<WatchEvent, void, undefined> {
    return this.#watches.watch(range, options);
  }

  /**
   * Resolves with the keys that begin with `prefix` as a map in memory, which follows all changes.
   * Calls with the same prefix and codec share one watch and one content.
   */
  live<Value>(prefix: string, codec: Codec<Value>, options?: LiveOptions): Promise<Live<Value>> {
    return this.#liveMaps.open(prefix, codec, options);
  }

  /**
   * Deletes all keys of a range, at most 10,000, in one revision. With `inParts`, it deletes any
   * number of keys in several steps. `timeoutMs` then applies to each request. If a step fails,
   * `details.deleted` of the error is the number of keys that are deleted.
   */
  async deleteRange(
    range: KeyRange,
    options?: RangeWriteOptions,
  ): Promise<Written & { deleted: number }> {
    this.#puts.send();
    return this.#writes.deleteRange(range, options);
  }

  /**
   * Adds `by` to the number under `key`, which is stored as decimal text. A missing key counts as
   * 0. The increment takes effect once, even if the request is sent several times.
   */
  async increment(
    key: Bytes,
    by: number = 1,
    options?: IncrementOptions,
  ): Promise<Written & { value: number }> {
    this.#puts.send();
    return this.#writes.increment(transientKeyOf(key), by, options);
  }

  /** Tests and changes several keys atomically. */
  async txn(txn: Txn, options?: TxnOptions): Promise<TxnAnswer> {
    this.#puts.send();
    return this.#writes.txn(txn, options);
  }

  /**
   * Replaces the value of `key` by the result of `change`, or deletes the key if the result is
   * `undefined`. If another client changes the key in the meantime, `change` is called again with
   * the new value. The key keeps its time to live or its session. `timeoutMs` applies to each
   * request.
   */
  async update(
    key: Bytes,
    change: Change,
    options?: UpdateOptions,
  ): Promise<Written & { value: StoredBytes | undefined }> {
    return this.#calls.components.keepAlive.hold(this.#updates.update(keyOf(key), change, options));
  }

  /**
   * Waits for the lock `key` and resolves when this client holds it. Waiting clients get the lock
   * in the order of their requests, unless the leader changes meanwhile. Without `timeoutMs`, the
   * call waits without a time limit.
   *
   * A lock is not re-entrant: a task that holds it and asks for it again waits for itself.
   *
   * @throws DleError `DLE_TIMEOUT`: another task holds the lock; `DLE_UNAVAILABLE`: the cluster did
   *   not answer
   */
  lock(key: Bytes, options?: LockOptions): Promise<Lock> {
    return quietly(async () => this.#locks.take(keyOf(key), undefined, options));
  }

  /**
   * Takes the lock `key` if it is free. Resolves with `undefined` if another task or program holds
   * it or waits for it.
   */
  tryLock(key: Bytes, options?: LockOptions): Promise<Lock | undefined> {
    return quietly(async () => this.#locks.takeIfFree(keyOf(key), options));
  }

  /**
   * Holds the lock while `work` runs, and releases it afterwards. With `timeoutMs: 0`, the call
   * fails with `DLE_TIMEOUT` if the lock is not free.
   */
  withLock<Result>(
    key: Bytes,
    work: (lock: Lock) => Promise<Result>,
    options?: LockOptions,
  ): Promise<Result> {
    return quietly(async () => {
      const lock = await this.lock(key, options);
      try {
        return await work(lock);
      } finally {
        await lock.release();
      }
    });
  }

  /**
   * Takes part in a leader election. Takes the lock `key` as `lock` does, and stores `value` under
   * the key while this client holds the lock. Other clients read the key to find the elected
   * leader. The leader can change the value with every write. It is deleted when the lock ends.
   */
  campaign(key: Bytes, value: Bytes, options?: LockOptions): Promise<Lock> {
    return quietly(async () => {
      const lock = await this.#locks.take(keyOf(key), bytesOf(value, 'value'), options);
      this.#writes.lead(lock);
      return lock;
    });
  }
}
