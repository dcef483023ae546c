import { type AsyncUpdater, type Codec, checkOptions, DELETE_KEY, DleError } from '@dle/common';
import { TypedRecords, valueAfterUpdate } from '@dle/common/internal';
import type { KeyEntry } from '@dle/protocol';
import { notAValue } from '@dle/protocol/internal';
import { keyOf } from './base/bytes.js';
import type { ReadOptions } from './base/client-options.js';
import { inThisContext } from './base/context.js';
import type { Fields, Guarded } from './base/guards.js';
import { OneByOne } from './base/one-by-one.js';
import { quietly } from './base/quiet-end.js';
import type { SpaceChange } from './base/space-change.js';
import type { Written } from './base/written.js';
import type { CountOptions } from './kv/counts.js';
import type { RangeOptions } from './kv/ranges.js';
import type { Entry } from './kv/reads.js';
import {
  SpaceConversion,
  type SpaceRange,
  type SpaceTxnResult,
  type Typed,
} from './kv/space-conversion.js';
import { inSpace, type ResultsIn, type Spaces, type TxnInSpaces } from './kv/space-txn.js';
import type { Txn } from './kv/txn.js';
import type { UpdateOptions } from './kv/updates.js';
import type {
  IncrementOptions,
  RangeWriteOptions,
  TouchOptions,
  TxnAnswer,
  TxnOptions,
} from './kv/writes.js';
import type { KvCalls } from './kv-calls.js';
import type { Lock, LockOptions } from './sessions/locks.js';
import type { PutOptions, WriteOptions } from './sessions/write-options.js';
import { checkListener, type Live, type LiveOptions } from './watch/live.js';
import { type Change, WATCH_OPTIONS, type WatchEvent, type WatchOptions } from './watch/watch.js';

/** The decoded value of a key with its revision. */
export type SpaceEntry<Value> = Typed<Entry, Value>;
/** An entry of a range in a namespace. */
export interface SpaceKeyEntry<Value> extends Omit<KeyEntry, 'key' | 'value' | 'label'> {
  readonly key: string;
  readonly value: Value;
}

/** A transaction in a namespace. */
export type SpaceTxn<Value> = Txn<string, Value, SpaceRange>;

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
  readonly #conversion: SpaceConversion<Value>;

  /** @internal */
  constructor(client: KvCalls, prefix: string, codec: Codec<Value>) {
    this.#records = new TypedRecords(prefix, codec);
    keyOf(prefix, 'prefix');
    this.#client = client;
    this.#conversion = new SpaceConversion(client, this.#records);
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
    return this.#conversion.typed(key, await this.#client.entry(this.#records.keyOf(key), options));
  }

  /** Resolves with the entries of `keys`, as of one moment. */
  async getMany(
    keys: readonly string[],
    options?: ReadOptions,
  ): Promise<readonly SpaceEntry<Value>[]> {
    const entries = await this.#client.getMany(keys.map(this.#records.keyOf), options);
    return entries.map((entry, at) => this.#conversion.typed(keys[at]!, entry));
  }

  /** Resolves with whether `key` exists. */
  async has(key: string, options?: ReadOptions): Promise<boolean> {
    return this.#client.has(this.#records.keyOf(key), options);
  }

  /** Resolves with the number of keys in a range. Default: all keys of this namespace. */
  async count(range: SpaceRange = {}, options?: CountOptions): Promise<number> {
    return this.#client.count(this.#conversion.rangeOf(range, 'count'), options);
  }

  /** Returns the entries of a range in key order. With `keysOnly`, `value` is `undefined`. */
  range(
    range?: SpaceRange,
    options?: RangeOptions & { readonly keysOnly?: false | undefined },
  ): AsyncGenerator<SpaceKeyEntry<Value>, void, undefined>;
  range(
    range: SpaceRange | undefined,
    options: RangeOptions,
  ): AsyncGenerator<SpaceKeyEntry<Value | undefined>, void, undefined>;
  range(
    range: SpaceRange = {},
    options?: RangeOptions,
  ): AsyncGenerator<SpaceKeyEntry<Value | undefined>, void, undefined> {
    return OneByOne.mapped(
      this.#client.range(this.#conversion.rangeOf(range, 'range'), options),
      (entry) => {
        const key = this.#records.relative(entry.key);
        return {
          key,
          value: this.#valueOf(key, entry),
          revision: entry.revision,
          asOf: entry.asOf,
        };
      },
    );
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
    const events = this.#client.watch(this.#conversion.rangeOf(range, 'watch'), plain);
    return OneByOne.mapped(events, (event) => this.#eventOf(event, report));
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

  /** Extends the time to live of `key`. */
  async touch(key: string, options: TouchOptions): Promise<Written & { existed: boolean }> {
    return this.#client.touch(this.#records.keyOf(key), options);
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
    return this.#client.deleteRange(this.#conversion.guardedRangeOf(range, 'deleteRange'), options);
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
    return this.#client.increment(this.#conversion.counterKeyOf(key), by, options);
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

  /** Tests and changes several keys atomically. A test or operation can name another `space`. */
  txn<
    Given extends Fields,
    If extends Spaces = [],
    Do extends Spaces = [],
    Else extends Spaces = [],
  >(
    txn: Guarded<Given, TxnInSpaces<SpaceTxn<Value>, If, Do, Else>>,
    options?: TxnOptions,
  ): Promise<TxnAnswer<SpaceTxnResult<Value> | ResultsIn<Do> | ResultsIn<Else>>>;
  async txn(txn: object, options?: TxnOptions): Promise<TxnAnswer<unknown>> {
    return this.#client.txn(inSpace(txn, this), options);
  }

  /** @internal */
  conversion(): SpaceConversion<Value> {
    return this.#conversion;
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
}
