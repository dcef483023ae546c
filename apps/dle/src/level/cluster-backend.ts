import type { Client, TxnOperation } from '@dle/client';
import { isDleError } from '@dle/common';
import type { BatchOperation, BytesLike, StoredBytes } from '@dle/storage';
import type { Backend, CallOptions, Cursor, Shape } from './backend.js';
import { ClusterCursor, spanOf, wholeKey } from './cluster-cursor.js';
import { levelError } from './errors.js';
import { ownCopy } from './formats.js';

/** `clear` with a limit deletes this many keys in each step. */
const CLEAR_STEP = 1_000;

/**
 * A Level database in the keys of a cluster that begin with a prefix. Each write is a transaction,
 * which the client retries through a failover, and which the cluster applies once.
 */
export class ClusterBackend implements Backend {
  readonly #client: Client;
  readonly #prefix: Uint8Array;
  #calls = 0;
  #onIdle: (() => void) | undefined;

  constructor(client: Client, prefix: Uint8Array) {
    this.#client = client;
    this.#prefix = prefix;
  }

  /** A failed `open` is final for most libraries, so it does not depend on the cluster. */
  async open(): Promise<void> {}

  /** The client stays open. Its owner closes it next, which would fail the calls in progress. */
  async close(): Promise<void> {
    if (this.#calls === 0) return;
    await new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
  }

  get(key: BytesLike): Promise<StoredBytes | undefined> {
    return this.#count(this.#client.get(wholeKey(this.#prefix, key)));
  }

  getMany(keys: BytesLike[]): Promise<(StoredBytes | undefined)[]> {
    return this.#count(this.#read(keys.map((key) => wholeKey(this.#prefix, key))));
  }

  async hasMany(keys: BytesLike[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  put(key: BytesLike, value: BytesLike): Promise<unknown> {
    return this.#write([{ put: wholeKey(this.#prefix, key), value: ownCopy(value) }]);
  }

  del(key: BytesLike): Promise<unknown> {
    return this.#write([{ del: wholeKey(this.#prefix, key) }]);
  }

  async batch(operations: readonly BatchOperation[]): Promise<unknown> {
    // A transaction changes each key once. In a batch, the last operation on a key decides.
    const last = new Map<string, TxnOperation>();
    for (const one of operations) {
      const key = wholeKey(this.#prefix, one.key);
      const change = one.type === 'put' ? { put: key, value: ownCopy(one.value) } : { del: key };
      last.set(key.toString('latin1'), change);
    }
    try {
      return await this.#write([...last.values()]);
    } catch (cause) {
      if (!isDleError(cause, 'DLE_LIMIT') || cause.effect !== 'none') throw cause;
      const message = `the cluster has refused a batch of ${last.size} keys (${cause.message}): write smaller batches`;
      throw levelError('LEVEL_NOT_SUPPORTED', message, { cause });
    }
  }

  async clear(options: CallOptions): Promise<void> {
    if (options.limit >= 0) return this.#count(this.#clearFirst(options));
    const span = spanOf(this.#prefix, options);
    if (Buffer.compare(span.gte, span.lt) >= 0) return;
    await this.#count(this.#client.deleteRange(span, { inParts: true }));
  }

  /** Each node compacts itself. */
  async compact(): Promise<void> {}

  cursor(shape: Shape, options: CallOptions): Cursor {
    return new ClusterCursor(this.#client, this.#prefix, shape, options);
  }

  getSync(): never {
    throw levelError('LEVEL_NOT_SUPPORTED', 'a cluster cannot answer getSync: use await get');
  }

  snapshot(): never {
    const message = 'a cluster has no snapshots: getMany reads several keys at one moment';
    throw levelError('LEVEL_NOT_SUPPORTED', message);
  }

  async #read(keys: readonly Uint8Array[]): Promise<(StoredBytes | undefined)[]> {
    try {
      return (await this.#client.getMany(keys)).map(({ value }) => value);
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_LIMIT') || keys.length === 1) throw thrown;
      const half = keys.length >> 1;
      return (await this.#read(keys.slice(0, half))).concat(await this.#read(keys.slice(half)));
    }
  }

  async #clearFirst(options: CallOptions): Promise<void> {
    const cursor = this.cursor('keys', options);
    for (let left = options.limit; left > 0;) {
      const keys = (await cursor.nextv(Math.min(left, CLEAR_STEP))) as StoredBytes[];
      if (keys.length === 0) return;
      await this.batch(keys.map((key) => ({ type: 'del', key })));
      left -= keys.length;
    }
  }

  #write(operations: readonly TxnOperation[]): Promise<unknown> {
    return this.#count(this.#client.txn({ do: operations }));
  }

  async #count<Result>(call: Promise<Result>): Promise<Result> {
    this.#calls++;
    try {
      return await call;
    } finally {
      if (--this.#calls === 0) this.#onIdle?.();
    }
  }
}
