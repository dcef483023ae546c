import { types } from 'node:util';
import { type Codec, DELETE_KEY, DleError, json, type Updater, utf8 } from '@dle/common';
import { TypedRecords, valueAfterUpdate } from '@dle/common/internal';
import { RangeInSpace } from '../scan/range.js';
import { inSpace, type StoreIterator } from '../scan/store-iterator.js';
import type { ClearOptions, IteratorOptions, ReadOptions } from '../scan/types.js';
import type { BytesLike, StoredBytes } from '../shared/types.js';
import { checkArray, DECODED_AT_ONCE } from './options.js';
import type {
  BatchOperation,
  Change,
  Condition,
  ConditionalWriteOptions,
  WriteOptions,
} from './types.js';

/** `Options` with keys of a namespace in place of whole keys. */
type WithRelativeKeys<Options> = {
  readonly [Name in keyof Options]: Name extends 'prefix' | 'gt' | 'gte' | 'lt' | 'lte'
    ? Exclude<Options[Name], Uint8Array>
    : Options[Name];
};

/** A range to iterate over in a namespace. */
export type SpaceIteratorOptions = WithRelativeKeys<IteratorOptions>;
/** Options of `clear` in a namespace. */
export type SpaceClearOptions = WithRelativeKeys<ClearOptions>;

/** A put or a delete in a namespace. */
export type SpaceOperation<Value> =
  | { readonly type: 'put'; readonly key: string; readonly value: Value }
  | { readonly type: 'del'; readonly key: string };

/**
 * The operations of a batch that spans namespaces. Each is an `Own`, or names its `space` and has a
 * key and a value of that namespace. `Spaces` are the types of those namespaces.
 */
export type InSpaces<Own, Spaces extends readonly unknown[]> = {
  readonly [At in keyof Spaces]:
    | (Own & { readonly space?: never })
    | ({ readonly space: Spaces[At] & AnySpace } & OperationFor<Spaces[At]>);
};

/** In a list that is no literal, `Space` is a union. A value must fit the space beside it. */
type OperationFor<Space> =
  | SpaceOperation<never>
  | (Space extends StoreSpace<infer Value>
      ? { readonly space: Space } & SpaceOperation<Value>
      : never);

/** The conditions of a batch that spans namespaces. */
export interface SpacesConditionalOptions<Own> extends WriteOptions {
  readonly if: ConditionInSpaces<Own> | readonly ConditionInSpaces<Own>[];
}

type ConditionInSpaces<Own> = Own | (SpaceCondition<unknown> & { readonly space: AnySpace });
type AnySpace = Pick<StoreSpace<unknown>, 'prefix' | 'has'>;

/** A condition of a batch in a namespace. It compares the encoded value. */
export type SpaceCondition<Value> =
  { readonly key: string; readonly value: Value } | { readonly key: string; readonly absent: true };

/** Options of a batch with conditions in a namespace. */
export interface SpaceConditionalOptions<Value> extends WriteOptions {
  readonly if: SpaceCondition<Value> | readonly SpaceCondition<Value>[];
}

/** The calls of a `LogStore` that a namespace uses. */
interface SpaceStore {
  get(key: string, options?: ReadOptions): Promise<StoredBytes | undefined>;
  getSync(key: string, options?: ReadOptions): StoredBytes | undefined;
  getMany(keys: readonly string[], options?: ReadOptions): Promise<(StoredBytes | undefined)[]>;
  getManySync(keys: readonly string[], options?: ReadOptions): (StoredBytes | undefined)[];
  has(key: string, options?: ReadOptions): boolean;
  put(key: string, value: BytesLike, options?: WriteOptions): Promise<void>;
  del(key: string, options?: WriteOptions): Promise<void>;
  update(key: string, change: Change, options?: WriteOptions): Promise<unknown>;
  batch(operations: readonly BatchOperation[], options?: WriteOptions): Promise<unknown>;
  iterator(options: IteratorOptions): StoreIterator<[StoredBytes, StoredBytes]>;
  keys(options: IteratorOptions): StoreIterator<StoredBytes>;
  count(options: IteratorOptions): Promise<number>;
  clear(options: ClearOptions): Promise<void>;
}

/**
 * A namespace in a store: the keys with one prefix, and a codec. The methods are those of
 * `LogStore`, with keys that leave out the prefix.
 *
 * They also fail with `DLE_FORMAT` if the codec cannot decode a value, and with
 * `DLE_INVALID_ARGUMENT` if it cannot encode one. Both messages name the key.
 */
export class StoreSpace<Value> {
  /** The prefix of all keys of this namespace. */
  readonly prefix: string;
  readonly #store: SpaceStore;
  readonly #records: TypedRecords<Value>;

  /** @internal */
  constructor(store: SpaceStore, prefix: string, codec: Codec<Value>) {
    this.#records = new TypedRecords(prefix, codec);
    this.#store = store;
    this.prefix = prefix;
  }

  /** Returns a nested namespace. Default: the codec of this namespace. */
  space(prefix: string): StoreSpace<Value>;
  space<Other>(prefix: string, codec: Codec<Other>): StoreSpace<Other>;
  space(
    prefix: string,
    codec: Codec<unknown> = this.#records.codec as Codec<unknown>,
  ): StoreSpace<unknown> {
    return new StoreSpace(this.#store, this.#records.keyOf(prefix), codec);
  }

  /** Resolves with the decoded value, or `undefined`. */
  async get(key: string, options?: ReadOptions): Promise<Value | undefined> {
    const codec: unknown = this.#records.codec;
    const byDefault = codec === utf8 || codec === json() ? DECODED_AT_ONCE : undefined;
    const value = await this.#store.get(this.#records.keyOf(key), options ?? byDefault);
    return this.#records.decode(key, value);
  }

  /** Returns the decoded value, or `undefined`. */
  getSync(key: string, options?: ReadOptions): Value | undefined {
    const value = this.#store.getSync(this.#records.keyOf(key), options);
    return this.#records.decode(key, value);
  }

  /** Resolves with the decoded values, in the order of `keys`. */
  async getMany(keys: readonly string[], options?: ReadOptions): Promise<(Value | undefined)[]> {
    checkArray(keys, 'getMany takes an array of keys');
    const values = await this.#store.getMany(keys.map(this.#records.keyOf), options);
    return values.map((value, at) => this.#records.decode(keys[at]!, value));
  }

  /** Returns the decoded values, in the order of `keys`. */
  getManySync(keys: readonly string[], options?: ReadOptions): (Value | undefined)[] {
    checkArray(keys, 'getManySync takes an array of keys');
    const values = this.#store.getManySync(keys.map(this.#records.keyOf), options);
    return values.map((value, at) => this.#records.decode(keys[at]!, value));
  }

  /** Whether `key` exists. */
  has(key: string, options?: ReadOptions): boolean {
    return this.#store.has(this.#records.keyOf(key), options);
  }

  /** Encodes and stores `value`. */
  async put(key: string, value: Value, options?: WriteOptions): Promise<void> {
    const encoded = this.#records.encode(key, value);
    return this.#store.put(this.#records.keyOf(key), encoded, options);
  }

  /** Deletes `key`. */
  async del(key: string, options?: WriteOptions): Promise<void> {
    return this.#store.del(this.#records.keyOf(key), options);
  }

  /** Replaces the value by the result of `change`. */
  async update(
    key: string,
    change: Updater<Value>,
    options?: WriteOptions,
  ): Promise<Value | undefined> {
    let next: Value | undefined;
    const changed: Change = (found) => {
      const result = change(this.#records.decode(key, found));
      // The store refuses a promise. A codec could encode it as an empty object.
      if (types.isPromise(result)) return result as never;
      next = valueAfterUpdate<Value>(result, found !== undefined);
      return next === undefined ? DELETE_KEY : this.#records.encode(key, next);
    };
    const isFunction = typeof change === 'function';
    await this.#store.update(this.#records.keyOf(key), isFunction ? changed : change, options);
    return next;
  }

  /** Applies `operations` atomically, if all conditions are met. */
  async batch<Spaces extends readonly unknown[] | []>(
    operations: InSpaces<SpaceOperation<Value>, Spaces>,
    options: SpacesConditionalOptions<SpaceCondition<Value>>,
  ): Promise<boolean>;
  async batch<Spaces extends readonly unknown[] | []>(
    operations: InSpaces<SpaceOperation<Value>, Spaces>,
    options?: WriteOptions,
  ): Promise<void>;
  async batch(
    operations: readonly object[],
    options?: Partial<SpacesConditionalOptions<SpaceCondition<Value>>>,
  ): Promise<unknown> {
    checkArray(operations, 'batch takes an array of operations');
    const whole = operations.map((operation) => this.#own(operation) as BatchOperation);
    if (options?.if === undefined) {
      return this.#store.batch(whole, options as WriteOptions);
    }
    const conditions = Array.isArray(options.if) ? options.if : [options.if];
    const checked = Array.from(conditions, (condition) => this.#own(condition) as Condition);
    return this.#store.batch(whole, { ...options, if: checked } as ConditionalWriteOptions);
  }

  /** Returns the pairs of a range in key order. */
  iterator(options: SpaceIteratorOptions = {}): SpaceIterator<[string, Value]> {
    return this.#typed(this.#store.iterator(this.#rangeOf(options)), this.#pairOf);
  }

  /** Returns the keys of a range without reading any value. */
  keys(options: SpaceIteratorOptions = {}): SpaceIterator<string> {
    const keys = this.#store.keys(this.#rangeOf(options));
    return this.#typed(keys, this.#nameOf);
  }

  /** Returns the values of a range. */
  values(options: SpaceIteratorOptions = {}): SpaceIterator<Value> {
    const pairs = this.#store.iterator(this.#rangeOf(options));
    return this.#typed(pairs, this.#valueOf);
  }

  /** Returns the number of keys in a range. */
  async count(options: SpaceIteratorOptions = {}): Promise<number> {
    return this.#store.count(this.#rangeOf(options));
  }

  /** Deletes the keys of a range. */
  async clear(options: SpaceClearOptions = {}): Promise<void> {
    return this.#store.clear(this.#rangeOf(options));
  }

  #typed<From, To>(source: StoreIterator<From>, convert: (item: From) => To): SpaceIterator<To> {
    return inSpace(source, this.#records.keyOf, convert);
  }

  readonly #pairOf = ([key, value]: readonly [Uint8Array, Uint8Array]): [string, Value] => {
    const name = this.#records.relative(key);
    return [name, this.#records.decode(name, value)!];
  };

  readonly #nameOf = (key: Uint8Array): string => this.#records.relative(key);

  readonly #valueOf = (pair: readonly [Uint8Array, Uint8Array]): Value =>
    this.#records.decode(pair[0], pair[1])!;

  #rangeOf(options: SpaceIteratorOptions): RangeInSpace {
    return new RangeInSpace(options, this.#records.keyOf);
  }

  /**
   * Resolves the field `space` of an operation or a condition of `store`.
   * @internal
   */
  static resolve<Part>(store: object, part: Part): Part {
    if (!namesSpace(part)) return part;
    const { space, ...rest } = part;
    if (!(space instanceof StoreSpace) || space.#store !== store) {
      const message = 'batch: space must be the result of space() of the same store';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    return space.#whole(rest as never) as Part;
  }

  /** The store resolves the parts that name a namespace, and reports invalid ones. */
  #own(part: unknown): unknown {
    const isOwn = typeof part === 'object' && part !== null && !namesSpace(part);
    return isOwn ? this.#whole(part as never) : part;
  }

  /** Returns an operation or a condition with its whole key and its value as bytes. */
  #whole(part: SpaceOperation<Value> | SpaceCondition<Value>): unknown {
    const key = this.#records.keyOf(part.key);
    // The store ignores the value of a delete.
    if (!('value' in part) || (part as { type?: string }).type === 'del') return { ...part, key };
    return { ...part, key, value: this.#records.encode(part.key, part.value) };
  }
}

export function namesSpace<Part>(part: Part): part is Part & { readonly space: unknown } {
  return typeof part === 'object' && part !== null && 'space' in part;
}

/**
 * The type of a `StoreIterator` with the keys and values of a namespace. A value is decoded when
 * the caller takes it.
 */
export declare class SpaceIterator<Item> implements AsyncIterable<Item>, AsyncDisposable {
  private constructor();
  /** Returns the next result, or `{ done: true }` at the end. */
  next(): Promise<IteratorResult<Item, undefined>>;
  /** Returns up to `count` results, and an empty array when nothing is left. */
  nextv(count: number): Promise<Item[]>;
  /** As `nextv`, but it blocks the thread while it reads. */
  nextvSync(count: number): Item[];
  /** Continues at `target`, or at the next key in reading direction. */
  seek(target: string): void;
  /** Returns all remaining results and closes the iterator. */
  all(): Promise<Item[]>;
  /** Closes the iterator. Further calls of `close` do nothing. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterator<Item, undefined>;
}
