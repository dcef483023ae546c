import {
  checkOptions,
  DleError,
  type OptionNames,
  type StoredBytes,
  type Updater,
} from '@dle/common';
import { valueAfterUpdate } from '@dle/common/internal';
import type { Lifetime } from '@dle/protocol';
import { type Bytes, copyBytes, keyOf, transientValueOf } from '../base/bytes.js';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import { checkGuarded } from '../base/guards.js';
import type { Requirement, Transactor } from '../kv/transactor.js';
import type { QueueOperation } from '../kv/txn.js';
import type { Workspace } from '../kv/workspace.js';
import { type HeldLock, heldOf, lifetimeOf } from '../sessions/write-options.js';
import type { Space } from '../space.js';
import type { RecordWrites } from '../table/record-writes.js';
import type { Table, TableIndex } from '../table/table.js';
import type { Changed, KeyOf, OnlyFields, TtlOptions, Tuple } from '../table/types.js';
import type { Calls } from '../transport/calls.js';
import { Steps } from './steps.js';

/** Options of `transact`. */
export interface TransactOptions extends CallOptions {
  /** Commits only while this lock is held. Otherwise the call fails with `DLE_LOCK_LOST`. */
  readonly whileHeld?: HeldLock;
}

/** The function of `transact`. It may run several times, so it should change nothing but `tx`. */
export type TransactionWork<Result> = (tx: Transaction) => Result | Promise<Result>;

const OPTIONS: OptionNames<TransactOptions> = { whileHeld: true, ...CALL_OPTIONS };
const TTL_OPTIONS: OptionNames<TtlOptions> = { ttlMs: true };

/** One key of the client or of a namespace. */
interface PlainKey {
  readonly key: Uint8Array;
  readonly encode: (value: unknown) => Bytes;
  readonly decode: (value: Uint8Array | undefined) => unknown;
}

/** A table or a unique index. */
interface HasRecords {
  readonly indexName: string | undefined;
  records(): RecordWrites;
}

type AnyTable<Row, Input, Key extends Tuple> = Table<Row, Input, Key, unknown>;

/**
 * The argument of a function of `transact`. Its calls take effect in their order, and see the
 * earlier ones. A call begins with a table or a namespace and a key in it, or with a whole key.
 */
export class Transaction {
  readonly #client: object;
  readonly #workspace: Workspace;
  readonly #steps: Steps;

  /** @internal */
  constructor(client: object, workspace: Workspace, steps: Steps) {
    this.#client = client;
    this.#workspace = workspace;
    this.#steps = steps;
  }

  /** Resolves with a record or a value, or with `undefined`. */
  get<Row, Input, Key extends Tuple>(
    from: AnyTable<Row, Input, Key> | TableIndex<Row, Key, true>,
    key: KeyOf<NoInfer<Key>>,
  ): Promise<Row | undefined>;
  get<Value>(space: Space<Value>, key: string): Promise<Value | undefined>;
  get(key: Bytes): Promise<StoredBytes | undefined>;
  get(...given: unknown[]): Promise<unknown> {
    const workspace = this.#workspace;
    return this.#steps.add(() => {
      const [from, key] = given;
      if (hasRecords(from)) return this.#recordsOf(from).get(workspace, key, from.indexName);
      const [plain] = this.#plainKeyIn(given);
      const cell = workspace.cell(plain.key);
      const loaded = workspace.load(cell);
      return () => loaded.then(() => plain.decode(cell.read()));
    });
  }

  /** Adds a record, and resolves with it. Fails with `DLE_DUPLICATE` if its key is taken. */
  insert<Row, Input, Key extends Tuple>(
    table: AnyTable<Row, Input, Key>,
    record: NoInfer<Input>,
    options?: TtlOptions,
  ): Promise<Row>;
  insert(table: unknown, record: unknown, options?: TtlOptions): Promise<unknown> {
    return this.#steps.add(() => {
      if (!hasRecords(table)) throw new DleError('DLE_INVALID_ARGUMENT', 'tx.insert needs a table');
      const lifetime = lifetimeIn(options, 'unlimited');
      const records = this.#writable(table);
      return records.withChecked(record, (one) => records.insert(this.#workspace, one, lifetime));
    });
  }

  /** Stores a record or a value, and replaces an earlier one. */
  put<Row, Input, Key extends Tuple>(
    table: AnyTable<Row, Input, Key>,
    record: NoInfer<Input>,
    options?: TtlOptions,
  ): Promise<Row>;
  put<Value>(
    space: Space<Value>,
    key: string,
    value: NoInfer<Value>,
    options?: TtlOptions,
  ): Promise<void>;
  put(key: Bytes, value: Bytes, options?: TtlOptions): Promise<void>;
  put(...given: unknown[]): Promise<unknown> {
    const workspace = this.#workspace;
    return this.#steps.add<unknown>(() => {
      const [table, record, recordOptions] = given;
      if (hasRecords(table)) {
        const lifetime = lifetimeIn(recordOptions, 'unlimited');
        const records = this.#writable(table);
        return records.withChecked(record, (one) => records.put(workspace, one, lifetime));
      }
      const [{ key, encode }, value, options] = this.#plainKeyIn(given);
      const [bytes, lifetime] = [transientValueOf(encode(value)), lifetimeIn(options, 'unlimited')];
      return () => workspace.cell(key).put(bytes, lifetime);
    });
  }

  /**
   * Replaces a record or a value by the result of `change`, which must be synchronous, and resolves
   * with that. For a missing record, `change` is not called.
   */
  update<Row, Input, Key extends Tuple, Change extends (record: Row) => Changed<Input>>(
    table: AnyTable<Row, Input, Key>,
    key: KeyOf<NoInfer<Key>>,
    change: Change & NoInfer<OnlyFields<Change, Row | Input>>,
    options?: TtlOptions,
  ): Promise<Row | undefined>;
  update<Value>(
    space: Space<Value>,
    key: string,
    change: NoInfer<(value: Value | undefined) => Value>,
    options?: TtlOptions,
  ): Promise<Value>;
  update<Value>(
    space: Space<Value>,
    key: string,
    change: NoInfer<Updater<Value>>,
    options?: TtlOptions,
  ): Promise<Value | undefined>;
  update(
    key: Bytes,
    change: Updater<StoredBytes, Bytes>,
    options?: TtlOptions,
  ): Promise<Bytes | undefined>;
  update(...given: unknown[]): Promise<unknown> {
    const workspace = this.#workspace;
    return this.#steps.add(() => {
      const [table, recordKey, recordChange, recordOptions] = given;
      if (hasRecords(table)) {
        const [change, lifetime] = [synchronous(recordChange), lifetimeIn(recordOptions, 'keep')];
        const records = this.#writable(table);
        return records.update(workspace, records.encodeKey(recordKey), change, lifetime);
      }
      const [{ key, encode, decode }, unchecked, options] = this.#plainKeyIn(given);
      const [change, lifetime] = [synchronous(unchecked), lifetimeIn(options, 'keep')];
      const cell = workspace.cell(key);
      const loaded = workspace.load(cell, true);
      return async () => {
        await loaded;
        const before = cell.read();
        const next = valueAfterUpdate(change(decode(before)), before !== undefined);
        if (next !== undefined) cell.put(transientValueOf(encode(next)), lifetime);
        else if (before !== undefined) cell.del();
        return next;
      };
    });
  }

  /** Deletes a record or a key. For a record, it resolves with whether that existed. */
  del<Row, Input, Key extends Tuple>(
    table: AnyTable<Row, Input, Key>,
    key: KeyOf<NoInfer<Key>>,
  ): Promise<boolean>;
  del<Value>(space: Space<Value>, key: string): Promise<void>;
  del(key: Bytes): Promise<void>;
  del(...given: unknown[]): Promise<unknown> {
    const workspace = this.#workspace;
    return this.#steps.add<unknown>(() => {
      const [table, recordKey] = given;
      if (hasRecords(table)) {
        const records = this.#writable(table);
        return records.del(workspace, records.encodeKey(recordKey));
      }
      const [{ key }] = this.#plainKeyIn(given);
      return () => workspace.cell(key).del();
    });
  }

  /** Adds a job to a queue, unless its `id` is taken. */
  add<Job, Options>(
    queue: { adding(job: Job, options?: Options): QueueOperation },
    job: NoInfer<Job>,
    options?: NoInfer<Options>,
  ): Promise<void> {
    return this.#steps.add(() => {
      const { operation } = queue.adding(job, options);
      return () => void this.#workspace.operations.push(operation);
    });
  }

  #writable(table: HasRecords): RecordWrites {
    if (table.indexName === undefined) return this.#recordsOf(table);
    const message = `a write takes a table and its key, and not the index "${table.indexName}"`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  #recordsOf(table: HasRecords): RecordWrites {
    const records = table.records();
    if (records.client !== this.#client) throw otherClient();
    return records;
  }

  /** Returns the key that the first arguments name, and the further arguments. */
  #plainKeyIn([first, ...rest]: unknown[]): [PlainKey, ...unknown[]] {
    if (typeof (first as Partial<Space<unknown>> | undefined)?.conversion !== 'function') {
      const decode = (value: Uint8Array | undefined) => value && copyBytes(value);
      return [{ key: keyOf(first as Bytes), encode: (value) => value as Bytes, decode }, ...rest];
    }
    const { client, records } = (first as Space<unknown>).conversion();
    if (client !== this.#client) throw otherClient();
    const [name, ...further] = rest as [string, ...unknown[]];
    const plain: PlainKey = {
      key: keyOf(records.keyOf(name)),
      encode: (value) => records.encode(name, value),
      decode: (value) => records.decode(name, value && copyBytes(value)),
    };
    return [plain, ...further];
  }
}

export interface TransactComponents {
  readonly client: object;
  readonly calls: Calls;
  readonly transactor: Transactor;
}

/** See `Client.transact`. */
export async function transact<Result>(
  { client, calls, transactor }: TransactComponents,
  work: TransactionWork<Result>,
  options: TransactOptions | undefined,
  requirements: readonly Requirement[] = [],
): Promise<Result> {
  checkGuarded(options, OPTIONS, 'transact');
  if (typeof work !== 'function') {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      'transact needs a function: transact(async (tx) => …)',
    );
  }
  const attempt = async (workspace: Workspace): Promise<Result> => {
    const steps = new Steps();
    let result: Result;
    try {
      result = await work(new Transaction(client, workspace, steps));
    } finally {
      await steps.end();
    }
    steps.throwUnobserved();
    return result;
  };
  const lock = options?.whileHeld;
  const all = lock === undefined ? requirements : [...requirements, holding(lock)];
  return (await transactor.run(attempt, calls.limits(options), all)).result;
}

function holding(lock: HeldLock): Requirement {
  const error = () =>
    new DleError('DLE_LOCK_LOST', 'this client does not hold the lock; nothing was written');
  return { condition: heldOf(lock, 'whileHeld'), operations: [], error };
}

function otherClient(): DleError {
  const message = 'the table or namespace belongs to another client than the transaction';
  return new DleError('DLE_INVALID_ARGUMENT', message);
}

function hasRecords(given: unknown): given is HasRecords {
  return typeof (given as Partial<HasRecords> | undefined)?.records === 'function';
}

function lifetimeIn(options: unknown, usual: 'keep' | 'unlimited'): Lifetime {
  checkOptions(options as TtlOptions | undefined, TTL_OPTIONS, 'tx');
  return lifetimeOf(options ?? {}, usual);
}

/** The later calls of a transaction wait for `change`, so it cannot wait for one of them. */
function synchronous(change: unknown): (value: unknown) => unknown {
  return (value) => {
    const next = (change as (value: unknown) => unknown)(value);
    if (!(next instanceof Promise)) return next;
    next.catch(() => {});
    const message = 'tx.update: the function must not be async: use tx.get, and then tx.put';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  };
}
