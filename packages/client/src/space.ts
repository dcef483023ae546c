import {
  type AsyncUpdater,
  type Codec,
  checkOptions,
  DELETE_KEY,
  DleError,
  toBytes,
} from '@dle/common';
import { pooledCopy, prefixEnd, TypedRecords, valueAfterUpdate } from '@dle/common/internal';
import type { FoundEntry, KeyEntry } from '@dle/protocol';
import { notAValue } from '@dle/protocol/internal';
import { keyOf } from './base/bytes.js';
import type { ReadOptions } from './base/client-options.js';
import { inThisContext } from './base/context.js';
import type { Fields, Guarded } from './base/guards.js';
import { guardedBoundsOf, type KeyRange } from './base/key-range.js';
import { quietly } from './base/quiet-end.js';
import type { SpaceChange } from './base/space-change.js';
import { type Written, writtenWith } from './base/written.js';
import type { RangeOptions } from './kv/ranges.js';
import type { Entry } from './kv/reads.js';
import type { Test, Txn, TxnOperation, TxnResult } from './kv/txn.js';
import type { UpdateOptions } from './kv/updates.js';
import type { IncrementOptions, RangeWriteOptions, TxnAnswer, TxnOptions } from './kv/writes.js';
import type { KvCalls } from './kv-calls.js';
import type { Lock, LockOptions } from './sessions/locks.js';
import type { PutOptions, WriteOptions } from './sessions/write-options.js';
import { checkListener, type Live, type LiveOptions } from './watch/live.js';
import { type Change, WATCH_OPTIONS, type WatchEvent, type WatchOptions } from './watch/watch.js';

/** A `KeyRange` in a namespace. */
export type SpaceRange =
  | { readonly key: string }
  | { readonly prefix: string }
  | { readonly gte?: string | undefined; readonly lt?: string | undefined };

/** The entry `Found` with its value decoded by the codec of the namespace. */
type Typed<Found, Value> = Omit<Found, 'value'> & { readonly value: Value | undefined };

/** The decoded value of a key with its revision. */
export type SpaceEntry<Value> = Typed<Entry, Value>;
/** An entry of a range in a namespace. */
export interface SpaceKeyEntry<Value> extends Omit<KeyEntry, 'key' | 'value' | 'label'> {
  readonly key: string;
  readonly value: Value;
}

/** A transaction in a namespace. */
export type SpaceTxn<Value> = Txn<string, Value, SpaceRange>;
/** The result of an operation in a namespace. */
export type SpaceTxnResult<Value> = TxnResult<
  Typed<Omit<FoundEntry, 'key'>, Value> & { readonly key?: string }
>;

/** Options of `watch` in a namespace. */
export interface SpaceWatchOptions extends WatchOptions {
  /**
   * Is called for each change that cannot be decoded, which the event leaves out. `key` is
   * undefined if it is not UTF-8. Default: the watch ends with the error, whose `details.revision`
   * is the revision of the event.
   */
  readonly onError?: ((key: string | undefined, error: DleError) => unknown) | undefined;
}

/** All changes of one write in a namespace. */
export interface SpaceWatchEvent<Value> extends Omit<WatchEvent, 'changes'> {
  readonly changes: readonly SpaceChange<Value>[];
}

/**
 * A namespace in a cluster: the keys with one prefix, and a codec. The methods are those of
 * `Client`, with keys that leave out the prefix.
 *
 * They also throw DleError `DLE_FORMAT` if the codec cannot decode a value, and
 * `DLE_INVALID_ARGUMENT` if it cannot encode one. Both messages name the key.
 */
export class Space<Value> {
  /** The prefix of all keys of this namespace. */
  readonly prefix: string;
  readonly #client: KvCalls;
  readonly #records: TypedRecords<Value>;
  #readsCounters: boolean | undefined;

  /** @internal */
  constructor(client: KvCalls, prefix: string, codec: Codec<Value>) {
    this.#records = new TypedRecords(prefix, codec);
    keyOf(prefix, 'prefix');
    this.#client = client;
    this.prefix = prefix;
  }

  /** Returns a nested namespace. Default: the codec of this namespace. */
  space(prefix: string): Space<Value>;
  space<Other>(prefix: string, codec: Codec<Other>): Space<Other>;
  space(
    prefix: string,
    codec: Codec<unknown> = this.#records.codec as Codec<unknown>,
  ): Space<unknown> {
    return new Space(this.#client, this.#records.keyOf(prefix), codec);
  }

  /** Resolves with the decoded value, or `undefined`. */
  async get(key: string, options?: ReadOptions): Promise<Value | undefined> {
    return this.#records.decode(key, await this.#client.get(this.#records.keyOf(key), options));
  }

  /** Resolves with the decoded value and its revision. */
  async entry(key: string, options?: ReadOptions): Promise<SpaceEntry<Value>> {
    return this.#typed(key, await this.#client.entry(this.#records.keyOf(key), options));
  }

  /** Resolves with the entries of `keys`, as of one moment. */
  async getMany(
    keys: readonly string[],
    options?: ReadOptions,
  ): Promise<readonly SpaceEntry<Value>[]> {
    const entries = await this.#client.getMany(keys.map(this.#records.keyOf), options);
    return entries.map((entry, at) => this.#typed(keys[at]!, entry));
  }

  /** Returns the entries of a range in key order. With `keysOnly`, `value` is `undefined`. */
  range(
    range?: SpaceRange,
    options?: RangeOptions & { readonly keysOnly?: false },
  ): AsyncGenerator<SpaceKeyEntry<Value>, void, undefined>;
  range(
    range: SpaceRange | undefined,
    options: RangeOptions,
  ): AsyncGenerator<SpaceKeyEntry<Value | undefined>, void, undefined>;
  range(
    range: SpaceRange = {},
    options?: RangeOptions,
  ): AsyncGenerator<SpaceKeyEntry<Value | undefined>, void, undefined> {
    return mapped(this.#client.range(this.#rangeOf(range), options), (entry) => {
      const key = this.#records.relative(entry.key);
      return { ...entry, key, value: this.#valueOf(key, entry) };
    });
  }

  /** Returns the changes of a range. */
  watch(
    range: SpaceRange = {},
    options?: SpaceWatchOptions,
  ): AsyncGenerator<SpaceWatchEvent<Value>, void, undefined> {
    checkOptions(options, { ...WATCH_OPTIONS, onError: true }, 'watch');
    const { after, initial = false, until, signal, onError } = options ?? {};
    if (onError !== undefined) checkListener(onError, 'watch: onError');
    const report = onError && inThisContext(onError);
    const plain = { after, initial, until, ...(signal !== undefined && { signal }) };
    const events = this.#client.watch(this.#rangeOf(range), plain);
    return mapped(events, (event) => this.#eventOf(event, report));
  }

  /** Resolves with a `Live` map of this namespace. */
  live(options?: LiveOptions): Promise<Live<Value>> {
    return this.#client.live(this.prefix, this.#records.codec, options);
  }

  /** Encodes and stores `value`. */
  put<Given extends Fields>(
    key: string,
    value: Value,
    options?: Guarded<Given, PutOptions>,
  ): Promise<Written>;
  async put(key: string, value: Value, options?: PutOptions): Promise<Written> {
    return this.#client.put(this.#records.keyOf(key), this.#records.encode(key, value), options);
  }

  /** Deletes `key`. */
  del<Given extends Fields>(
    key: string,
    options?: Guarded<Given, WriteOptions>,
  ): Promise<Written & { existed: boolean }>;
  async del(key: string, options?: WriteOptions): Promise<Written & { existed: boolean }> {
    return this.#client.del(this.#records.keyOf(key), options);
  }

  /** Deletes the keys of a range. */
  deleteRange<Bounds extends Fields, Given extends Fields>(
    range: Guarded<Bounds, SpaceRange>,
    options?: Guarded<Given, RangeWriteOptions>,
  ): Promise<Written & { deleted: number }>;
  async deleteRange(
    range: SpaceRange,
    options?: RangeWriteOptions,
  ): Promise<Written & { deleted: number }> {
    return this.#client.deleteRange(this.#guardedRangeOf(range, 'deleteRange'), options);
  }

  /**
   * Adds `by` to a number. The number is stored as decimal text. The call is refused if the codec
   * cannot read that.
   */
  async increment(
    key: string,
    by?: number,
    options?: IncrementOptions,
  ): Promise<Written & { value: number }> {
    return this.#client.increment(this.#counterKeyOf(key), by, options);
  }

  /** Replaces the value by the result of `change`. */
  update<Given extends Fields>(
    key: string,
    change: AsyncUpdater<Value>,
    options?: Guarded<Given, UpdateOptions>,
  ): Promise<Written & { value: Value | undefined }>;
  async update(
    key: string,
    change: AsyncUpdater<Value>,
    options?: UpdateOptions,
  ): Promise<Written & { value: Value | undefined }> {
    let next: Value | undefined;
    const written = await this.#client.update(
      this.#records.keyOf(key),
      async (found) => {
        const result = await change(this.#records.decode(key, found));
        next = valueAfterUpdate<Value>(result, found !== undefined);
        return next === undefined ? DELETE_KEY : this.#records.encode(key, next);
      },
      options,
    );
    return Object.assign(written, { value: next });
  }

  /** Tests and changes several keys atomically. */
  txn<Given extends Fields>(
    txn: Guarded<Given, SpaceTxn<Value>>,
    options?: TxnOptions,
  ): Promise<TxnAnswer<SpaceTxnResult<Value>>>;
  async txn(txn: SpaceTxn<Value>, options?: TxnOptions): Promise<TxnAnswer<SpaceTxnResult<Value>>> {
    const answer = await this.#client.txn(this.#txnOf(txn), options);
    const done = (answer.succeeded ? txn.do : txn.else) ?? [];
    const results = answer.results.map((result, at) => {
      const operation = done[at]!;
      if (typeof result !== 'object') return result;
      const { key, ...found } = result;
      if (key === undefined) return this.#typed('get' in operation ? operation.get : '', found);
      const moved = this.#records.relative(key);
      return { ...this.#typed(moved, found), key: moved };
    });
    return writtenWith(answer.revision, { succeeded: answer.succeeded, results });
  }

  // As in `Client`, the application need not handle the error of a wait that `close` ends.
  /** Waits for the lock `key`. */
  lock(key: string, options?: LockOptions): Promise<Lock> {
    return quietly(async () => this.#client.lock(this.#records.keyOf(key), options));
  }

  /** Takes the lock `key` if it is free. */
  tryLock(key: string, options?: LockOptions): Promise<Lock | undefined> {
    return quietly(async () => this.#client.tryLock(this.#records.keyOf(key), options));
  }

  /** Holds the lock while `work` runs. */
  withLock<Result>(
    key: string,
    work: (lock: Lock) => Promise<Result>,
    options?: LockOptions,
  ): Promise<Result> {
    return quietly(async () => this.#client.withLock(this.#records.keyOf(key), work, options));
  }

  /** Takes part in a leader election. */
  campaign(key: string, value: Value, options?: LockOptions): Promise<Lock> {
    return quietly(async () =>
      this.#client.campaign(this.#records.keyOf(key), this.#records.encode(key, value), options),
    );
  }

  #counterKeyOf(key: string): string {
    this.#readsCounters ??= readsDecimalText(this.#records.codec);
    if (this.#readsCounters) return this.#records.keyOf(key);
    const message =
      `space "${this.prefix}": increment stores decimal text, which this codec does not read: ` +
      'use update, or keep counters in a space with json()';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  #rangeOf(range: SpaceRange): KeyRange {
    // The client reports the invalid range.
    if (typeof range !== 'object' || range === null) return range;
    if ('key' in range && range.key !== undefined)
      return { ...range, key: this.#records.keyOf(range.key) };
    if ('prefix' in range && range.prefix !== undefined)
      return { ...range, prefix: this.#records.keyOf(range.prefix) };
    const { gte = '', lt } = range as { readonly gte?: string; readonly lt?: string };
    const end = lt === undefined ? prefixEnd(toBytes(this.prefix)) : this.#records.keyOf(lt);
    return { ...range, gte: this.#records.keyOf(gte), ...(end !== undefined && { lt: end }) };
  }

  #guardedRangeOf(range: SpaceRange, call: 'deleteRange' | 'txn'): KeyRange {
    // Without this check, an undefined bound would become the beginning or the end of the space.
    guardedBoundsOf(range, call);
    return this.#rangeOf(range);
  }

  /** Leaves invalid parts as they are. The client reports them. */
  #txnOf(txn: SpaceTxn<Value>): Txn {
    if (typeof txn !== 'object' || txn === null) return txn;
    const given: Record<string, unknown> = { ...txn };
    for (const [part, list] of Object.entries(given)) {
      if (!Array.isArray(list)) continue;
      given[part] = list.map((one) => (part === 'if' ? this.#testOf(one) : this.#operationOf(one)));
    }
    return given;
  }

  #testOf(test: Test<string, Value, SpaceRange>): Test {
    if (typeof test !== 'object' || test === null || 'held' in test) return test;
    if ('range' in test) return { ...test, range: this.#guardedRangeOf(test.range, 'txn') };
    const key = this.#records.keyOf(test.key);
    return 'value' in test
      ? { ...test, key, value: this.#records.encode(test.key, test.value) }
      : { ...test, key };
  }

  #operationOf(operation: TxnOperation<string, Value, SpaceRange>): TxnOperation {
    if (typeof operation !== 'object' || operation === null) return operation;
    if ('put' in operation) {
      const value = this.#records.encode(operation.put, operation.value);
      return { ...operation, put: this.#records.keyOf(operation.put), value };
    }
    if ('del' in operation) return { ...operation, del: this.#records.keyOf(operation.del) };
    if ('get' in operation) return { ...operation, get: this.#records.keyOf(operation.get) };
    if ('append' in operation) {
      const value = this.#records.encode(operation.append, operation.value);
      return { ...operation, append: this.#records.keyOf(operation.append), value };
    }
    if ('move' in operation) {
      const { move, to } = operation;
      return { move: this.#records.keyOf(move), to: this.#records.keyOf(to) };
    }
    if ('increment' in operation) {
      return { ...operation, increment: this.#counterKeyOf(operation.increment) };
    }
    if (!('deleteRange' in operation)) return operation;
    return {
      ...operation,
      deleteRange: this.#guardedRangeOf(operation.deleteRange, 'deleteRange'),
    };
  }

  async #eventOf(
    event: WatchEvent,
    onError: SpaceWatchOptions['onError'],
  ): Promise<SpaceWatchEvent<Value>> {
    const changes: SpaceChange<Value>[] = [];
    for (const change of event.changes) {
      try {
        changes.push(this.#changeOf(change));
      } catch (thrown) {
        const { code, message, cause, details } = DleError.from(thrown);
        const { revision } = event;
        const error = new DleError(code, message, { cause, details: { ...details, revision } });
        if (onError === undefined) throw error;
        await onError(details?.key as string | undefined, error);
      }
    }
    return { ...event, changes };
  }

  #changeOf(change: Change): SpaceChange<Value> {
    const key = this.#records.relative(change.key);
    if (change.type === 'del') return { ...change, key };
    return { ...change, key, value: this.#valueOf(key, change)! };
  }

  #valueOf(key: string, found: KeyEntry | Change): Value | undefined {
    if (found.label !== undefined) throw notAValue(key, found.label);
    return this.#records.decode(key, found.value);
  }

  #typed<Found extends { readonly value: Uint8Array | undefined }>(
    key: string,
    found: Found,
  ): Typed<Found, Value> {
    return { ...found, value: this.#records.decode(key, found.value) };
  }
}

function readsDecimalText(codec: Pick<Codec<unknown>, 'decode'>): boolean {
  try {
    return String(codec.decode(pooledCopy(toBytes('10')))) === '10';
  } catch {
    return false;
  }
}

/**
 * Applies `map` to each item. Ends the source at once if the caller leaves the loop or `map`
 * throws.
 */
function mapped<From, To>(
  source: AsyncGenerator<From, void, undefined>,
  map: (item: From) => To | Promise<To>,
): AsyncGenerator<To, void, undefined> {
  const step = async (
    result: Promise<IteratorResult<From, void>>,
  ): Promise<IteratorResult<To, void>> => {
    const { done, value } = await result;
    if (done === true) return { done, value: undefined };
    try {
      const item = map(value as From);
      return { done: false, value: item instanceof Promise ? await item : item };
    } catch (thrown) {
      await source.return();
      throw thrown;
    }
  };
  return {
    next: () => step(source.next()),
    return: () => step(source.return()),
    throw: (error: unknown) => step(source.throw(error)),
    [Symbol.asyncIterator]() {
      return this;
    },
    async [Symbol.asyncDispose]() {
      await source.return();
    },
  };
}
