import {
  type Clock,
  type Codec,
  checkOptions,
  DleError,
  type Logger,
  type Random,
  type StoredBytes,
  silentLogger,
  systemClock,
  systemRandom,
} from '@dle/common';
import { KeepAlive, transientBytesOf } from '@dle/common/internal';
import type { Sockets } from '@dle/net';
import { idleSockets, TlsSockets } from '@dle/net/internal';
import {
  addMemberRequest,
  type KeyEntry,
  type LockStatus,
  type NodeStatus,
  type NodeUsage,
  newPut,
  parseUsage,
  promoteMemberRequest,
  type QueueCounts,
  removeMemberRequest,
  replaceMemberRequest,
  usageRequest,
} from '@dle/protocol';
import { Access } from './admin/access.js';
import { type BackupOptions, noteBackup, type ReadPart, readBackup } from './admin/backups.js';
import {
  askNode,
  askStatus,
  changeMembers,
  finishUpgrade,
  transferLeadership,
} from './admin/membership.js';
import { Batcher } from './base/batcher.js';
import { type Bytes, keyOf, transientKeyOf, transientValueOf } from './base/bytes.js';
import {
  type CallOptions,
  type ClientOptions,
  type CloseOptions,
  checkClientOptions,
  checkSignal,
  clientOptionsOf,
  closeTimeoutOf,
  type DumpOptions,
  type Endpoints,
  READ_OPTIONS,
  type ReadOptions,
} from './base/client-options.js';
import { checkGuarded, type Fields, type Guarded } from './base/guards.js';
import type { KeyRange } from './base/key-range.js';
import { warningsTo } from './base/logging.js';
import { quietly } from './base/quiet-end.js';
import { areCallsTraced, traceCall } from './base/tracing.js';
import type { Written } from './base/written.js';
import {
  type CountOptions,
  countKeys,
  hasKey,
  type MeasureOptions,
  measureRange,
  type RangeSize,
} from './kv/counts.js';
import { Gets } from './kv/gets.js';
import { PlainWrites } from './kv/plain-writes.js';
import { type DumpedPair, type RangeOptions, readDump, readRange } from './kv/ranges.js';
import { type Entry, readEntries, readEntry } from './kv/reads.js';
import { type ResultsIn, type Spaces, sendInSpaces, type TxnInSpaces } from './kv/space-txn.js';
import { type Requirement, Transactor } from './kv/transactor.js';
import type { Txn, TxnResult } from './kv/txn.js';
import { UpdateOrder } from './kv/update-order.js';
import { type Change, type UpdateOptions, Updates } from './kv/updates.js';
import {
  type IncrementOptions,
  type RangeWriteOptions,
  type TouchOptions,
  type TxnAnswer,
  type TxnOptions,
  Writes,
} from './kv/writes.js';
import { Queue, type QueueOptions } from './queue/queue.js';
import { Queues } from './queue/queues.js';
import type { StateMachine } from './replicate/machine.js';
import {
  type CopyComponents,
  MachineCopy,
  type ReplicateOptions,
} from './replicate/machine-copy.js';
import { listLocks, nameOfProcess } from './sessions/lock-list.js';
import { type Lock, type LockOptions, Locks } from './sessions/locks.js';
import type { Session } from './sessions/session.js';
import { type SessionOptions, Sessions } from './sessions/sessions.js';
import { closedError } from './sessions/shared-session.js';
import { logState, StateEvents, type StateListener } from './sessions/state-events.js';
import { Transactions } from './sessions/transactions.js';
import { WriteGate } from './sessions/write-gate.js';
import {
  PUT_OPTIONS,
  type PutOptions,
  WRITE_OPTIONS,
  type WriteOptions,
} from './sessions/write-options.js';
import { Space } from './space.js';
import type { GivenDefinition } from './table/definition.js';
import type { TableComponents } from './table/stored-table.js';
import type { IndexesOf, Table } from './table/table.js';
import { openTable } from './table/tables.js';
import type { FieldList, FieldLists, TableDefinition, TupleOf } from './table/types.js';
import { type TransactionWork, type TransactOptions, transact } from './transact/transaction.js';
import { Calls, openTransport, refuseWrite } from './transport/calls.js';
import type { LocalNode } from './transport/local-node.js';
import type { Live, LiveOptions } from './watch/live.js';
import { LiveMaps } from './watch/live-maps.js';
import { type WatchEvent, Watches, type WatchOptions } from './watch/watch.js';

/** A clock, random source, logger or network to use in place of the real one. */
export interface ClientComponents {
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
  readonly logger?: Logger | undefined;
  /** Default: TCP or TLS sockets of the operating system. */
  readonly sockets?: Sockets | undefined;
  /** Set by `open`. @internal */
  readonly local?: LocalNode | undefined;
  /** @internal Whether the client refuses all writes. */
  readonly isReadOnly?: boolean | undefined;
}

/**
 * A client of a dle cluster. It connects on first use, finds the leader, and follows it when
 * leadership changes. If a node fails, the client uses another one. It retries reads and writes
 * until their timeout, and each write takes effect once.
 *
 * Every call may reject with DleError `DLE_TIMEOUT` (`message` lists the error of each endpoint),
 * `DLE_ABORTED`, `DLE_CLOSED` or `DLE_INVALID_ARGUMENT`. The field `effect` says whether the call
 * may have taken effect. A write may also reject with `DLE_OUTCOME_UNKNOWN`: it was sent, and then
 * its time ran out or its session ended.
 */
export class Client implements AsyncDisposable {
  /** Roles and tokens of the cluster. */
  readonly access: Access;
  readonly #calls: Calls;
  readonly #gate: WriteGate;
  readonly #plainWrites: PlainWrites;
  readonly #gets: Gets;

  readonly #writes: Writes;
  readonly #updates: Updates;
  readonly #tables: TableComponents;
  readonly #sessions: Sessions;
  readonly #locks: Locks;
  readonly #watches: Watches;
  readonly #liveMaps: LiveMaps;
  readonly #queues: Queues;
  readonly #replicas: CopyComponents['replicas'] = new Set();

  readonly #states: StateEvents;
  #idle: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  /** Aborts when `close` no longer waits for writes. */
  readonly #givingUp = new AbortController();

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  constructor(endpoints: Endpoints);
  constructor(options: ClientOptions);
  constructor(components: ClientComponents, options: ClientOptions);
  constructor(first: Endpoints | ClientComponents | ClientOptions, second?: ClientOptions) {
    const given = second === undefined ? {} : ((first as ClientComponents) ?? {});
    const options =
      second === undefined ? clientOptionsOf(first as Endpoints | ClientOptions) : second;
    const { endpoints, requestTimeoutMs, token, tls, logger: own } = checkClientOptions(options);
    const { clock = systemClock, random = systemRandom, logger = own ?? silentLogger } = given;
    const { sockets = tls === undefined ? idleSockets : new TlsSockets(tls) } = given;
    const warn = warningsTo(own);
    const { local, isReadOnly } = given;
    const shared = { clock, random, logger, warn, sockets, token, local, isReadOnly };
    const states = new StateEvents({ clock, warn });
    if (own !== undefined) states.on('state', (state) => logState(own, state));
    const components = openTransport({ ...shared, states, keepAlive: new KeepAlive() }, endpoints);
    const { expectedCluster } = components.pool;
    const openConnections = () =>
      openTransport({ ...shared, expectedCluster, keepAlive: new KeepAlive(true) }, endpoints);
    const calls = new Calls(components, requestTimeoutMs);
    this.#calls = calls;
    this.#states = states;
    const batcher = new Batcher(clock);
    const transactions = new Transactions(components, batcher);
    const beforeWrite = (): void => this.#plainWrites.flush();
    const { line, pool } = components;
    const gate = new WriteGate({ clock, line, lateError: pool.lateError, beforeWrite });
    this.#gate = gate;
    const sessions = new Sessions({ calls, transactions, gate, openConnections, states });
    this.#sessions = sessions;
    // A run on virtual time must not depend on the host name or the process id.
    const holder = clock === systemClock ? nameOfProcess() : undefined;
    this.#locks = new Locks({ calls, sessions, holder });
    this.#plainWrites = new PlainWrites({ calls: components, batcher, gate, sessions });
    this.#gets = new Gets(calls);

    this.#writes = new Writes({ calls, transactions, sessions, gate });
    const turns = new UpdateOrder({ clock, locks: this.#locks });
    this.#updates = new Updates({ calls, writes: this.#writes, turns });
    const transactor = new Transactor({ calls, writes: this.#writes, turns });
    this.#tables = { client: this, calls, transactor, orders: new Map() };
    this.#watches = new Watches(calls);
    const background = calls.inBackground();
    const watches = new Watches(background);
    this.#liveMaps = new LiveMaps({
      calls: background,
      keepAlive: components.keepAlive,
      range: (range, options) => readRange(background, range, options),
      watch: (range, options) => watches.watch(range, options),
    });
    this.#queues = new Queues({
      client: this,
      runtime: components,
      readPrefixes: (prefix, prefixes, options) =>
        readRange(calls, { prefix }, options, { prefixes }),
      openSession: (sessionOptions) => this.#sessions.open(sessionOptions),
      txnIn: async (session, txn, txnOptions) => this.#writes.txn(txn, txnOptions, session),
      transact: (work, transactOptions, required) =>
        this.#transact(work, transactOptions, required),
    });

    this.access = new Access(calls);
  }

  /**
   * Stores `value` under `key` and replaces an earlier value. Resolves when a majority of the
   * cluster has flushed it to disk (fsync).
   *
   * @returns `revision`, also available as `index`: the position of the write in the order of all
   *   writes
   * @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE`, `DLE_OUTCOME_UNKNOWN`,
   *   `DLE_CONFLICT`, `DLE_LOCK_LOST`
   */
  put<Given extends Fields>(
    key: Bytes,
    value: Bytes,
    options?: Guarded<Given, PutOptions>,
  ): Promise<Written>;
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<Written> {
    if (!areCallsTraced()) return this.#put(key, value, options);
    return traceCall('put', key, this.#put.bind(this, key, value, options));
  }

  #put(key: Bytes, value: Bytes, options: PutOptions | undefined): Promise<Written> {
    try {
      if (this.#calls.refusesWrites) refuseWrite();
      const timeoutMs = this.#calls.timeout(options);
      if (!this.#writes.isPlain(options) || this.#writes.isLed(key)) {
        const put = this.#writes.put(transientKeyOf(key), transientValueOf(value), options ?? {});
        return this.#calls.components.pending.addWrite(put, timeoutMs);
      }
      checkGuarded(options, PUT_OPTIONS, 'put');
      const put = newPut(transientBytesOf(key, 'key'), transientBytesOf(value, 'value'));
      return this.#plainWrites.put(put, timeoutMs, checkSignal(options?.signal));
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
  del<Given extends Fields>(
    key: Bytes,
    options?: Guarded<Given, WriteOptions>,
  ): Promise<Written & { existed: boolean }>;
  del(key: Bytes, options?: WriteOptions): Promise<Written & { existed: boolean }> {
    return this.#calls.runWrite('del', key, options, () => this.#del(key, options));
  }

  #del(key: Bytes, options: WriteOptions | undefined): Promise<Written & { existed: boolean }> {
    const bytes = transientKeyOf(key);
    if (!this.#writes.isPlain(options)) return this.#writes.del(bytes, options ?? {});
    checkGuarded(options, WRITE_OPTIONS, 'del');
    return this.#plainWrites.del(bytes, this.#calls.limits(options));
  }

  /**
   * Returns the value of `key`, or `undefined` if the key does not exist. At every consistency
   * level except `stale`, a read sees all writes that were acknowledged before it began. Any
   * endpoint can answer reads of the levels `follower` and `stale`, and a `stale` read needs no
   * leader. See `ReadLevel`.
   *
   * @throws DleError `DLE_KEY_TOO_LARGE`; `DLE_WRONG_TYPE`: only a Redis client can read the key
   */
  get(key: Bytes, options?: ReadOptions): Promise<StoredBytes | undefined> {
    if (!areCallsTraced()) return this.#get(key, options);
    return traceCall('get', key, this.#get.bind(this, key, options));
  }

  #get(key: Bytes, options: ReadOptions | undefined): Promise<StoredBytes | undefined> {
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
  entry(key: Bytes, options?: ReadOptions): Promise<Entry> {
    return this.#calls.run('entry', key, () =>
      readEntry(this.#calls, transientKeyOf(key), options),
    );
  }

  /** Returns the entries of `keys` in the same order, all read at one revision. */
  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<readonly Entry[]> {
    return this.#calls.run('getMany', undefined, () => {
      const all = keys.map((key) => transientKeyOf(key));
      return readEntries(this.#calls, all, options);
    });
  }

  /** Returns whether `key` exists, without transferring its value. */
  has(key: Bytes, options?: ReadOptions): Promise<boolean> {
    return this.#calls.run('has', key, () => hasKey(this.#calls, key, options));
  }

  /**
   * Returns the number of keys in a range, at one revision. Default: all keys. A node counts them
   * in steps, and `timeoutMs` applies to each step.
   */
  count(range: KeyRange = {}, options?: CountOptions): Promise<number> {
    return countKeys(this.#calls, range, options);
  }

  /** @internal Like `count`, with the size of the keys and values. */
  measure(range: KeyRange, options: MeasureOptions): Promise<RangeSize> {
    return measureRange(this.#calls, range, options);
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
   * duplicates. The watch starts at this call. It continues after lost connections, failed
   * nodes and changes of leader. While nothing changes, an event without changes arrives every 30
   * seconds. The loop ends when the client is closed.
   *
   * @throws DleError `DLE_HISTORY_GONE`, `DLE_LIMIT`
   */
  watch(range: KeyRange, options?: WatchOptions): AsyncGenerator<WatchEvent, void, undefined> {
    return this.#watches.watch(range, options);
  }

  /**
   * Resolves with a `Live` map of the keys with `prefix`. Calls with the same prefix and codec
   * share one watch and one content.
   */
  live<Value>(prefix: string, codec: Codec<Value>, options?: LiveOptions): Promise<Live<Value>> {
    return this.#liveMaps.open(prefix, codec, options);
  }

  /**
   * Deletes all keys of a range, at most 10,000, in one revision. With `inParts`, it deletes any
   * number of keys in several steps. `timeoutMs` then applies to each request. If a step fails,
   * `details.deleted` of the error is the number of keys that are deleted.
   */
  deleteRange<Bounds extends Fields, Given extends Fields>(
    range: Guarded<Bounds, KeyRange>,
    options?: Guarded<Given, RangeWriteOptions>,
  ): Promise<Written & { deleted: number }>;
  deleteRange(
    range: KeyRange,
    options?: RangeWriteOptions,
  ): Promise<Written & { deleted: number }> {
    return this.#calls.runWrite('deleteRange', undefined, options, () =>
      this.#writes.deleteRange(range, options),
    );
  }

  /**
   * Adds `by` to the number under `key`, which is stored as decimal text. A missing key counts as
   * 0. The increment takes effect once, even if the request is sent several times.
   */
  increment(
    key: Bytes,
    by: number = 1,
    options?: IncrementOptions,
  ): Promise<Written & { value: number }> {
    return this.#calls.runWrite('increment', key, options, () =>
      this.#writes.increment(transientKeyOf(key), by, options),
    );
  }

  /**
   * Extends the time to live of `key` to at least `ttlMs` from now, without writing its value. The
   * key keeps its revision, and watches report nothing. A key without a time to live stays as it
   * is. The call takes effect once, even if the request is sent several times.
   *
   * @returns `existed`: false if the key is missing or has expired
   */
  touch(key: Bytes, options: TouchOptions): Promise<Written & { existed: boolean }> {
    return this.#calls.runWrite('touch', key, options, () =>
      this.#writes.touch(transientKeyOf(key), options),
    );
  }

  /**
   * Tests and changes several keys atomically. A test or operation that names a `space` has the
   * keys and values of that namespace.
   */
  txn<
    Given extends Fields,
    If extends Spaces = [],
    Do extends Spaces = [],
    Else extends Spaces = [],
  >(
    txn: Guarded<Given, TxnInSpaces<Txn, If, Do, Else>>,
    options?: TxnOptions,
  ): Promise<TxnAnswer<TxnResult | ResultsIn<Do> | ResultsIn<Else>>>;
  txn(txn: Txn, options?: TxnOptions): Promise<TxnAnswer<unknown>> {
    const send = () => sendInSpaces(this, txn, (whole) => this.#writes.txn(whole, options));
    // A transaction that waits for its tests does not hold up `close`.
    if (options?.waitMs && txn?.if?.length) return this.#calls.run('txn', undefined, send);
    return this.#calls.runWrite('txn', undefined, options, send);
  }

  /**
   * Replaces the value of `key` by the result of `change`, or deletes the key for `DELETE_KEY`.
   * If another client changes the key in the meantime, `change` is called again with the new value.
   * The key keeps its time to live or its session. `timeoutMs` applies to each request.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the key exists, and `change` has returned nothing
   */
  update<Given extends Fields>(
    key: Bytes,
    change: Change,
    options?: Guarded<Given, UpdateOptions>,
  ): Promise<Written & { value: StoredBytes | undefined }>;
  update(
    key: Bytes,
    change: Change,
    options?: UpdateOptions,
  ): Promise<Written & { value: StoredBytes | undefined }> {
    return this.#calls.runWrite('update', key, options, () =>
      this.#calls.components.keepAlive.hold(this.#updates.update(keyOf(key), change, options)),
    );
  }

  /**
   * Calls `work`, and commits its changes at once if all that it has read is still current.
   * Otherwise it calls `work` again, for up to `timeoutMs`. Resolves with the result of `work`.
   */
  transact<Result, Given extends Fields>(
    work: TransactionWork<Result>,
    options?: Guarded<Given, TransactOptions>,
  ): Promise<Result>;
  transact<Result>(work: TransactionWork<Result>, options?: TransactOptions): Promise<Result> {
    return this.#transact(work, options, undefined);
  }

  #transact<Result>(
    work: TransactionWork<Result>,
    options: TransactOptions | undefined,
    required: Requirement | undefined,
  ): Promise<Result> {
    return this.#calls.runWrite('transact', undefined, options, () =>
      transact(this.#tables, work, options, required && [required]),
    );
  }

  /**
   * Resolves with the table `name`, which it creates if there is none. An index that the stored
   * table lacks is built in the background.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: the stored table has another key, or other fields in
   * an   index of the same name
   */
  table<
    Row extends object = Record<string, unknown>,
    Input = Row,
    const Key extends FieldList<Row> = FieldList<Row>,
    const Indexes extends FieldLists<Row> = Record<never, never>,
    const Unique extends FieldLists<Row> = Record<never, never>,
  >(
    name: string,
    definition: TableDefinition<Input, Row, Key, Indexes, Unique>,
    options?: CallOptions,
  ): Promise<Table<Row, Input, TupleOf<Row, Key>, IndexesOf<Row, Indexes, Unique>>>;
  table(name: string, definition: GivenDefinition, options?: CallOptions): Promise<unknown> {
    return this.#calls.run('table', name, () => openTable(this.#tables, name, definition, options));
  }

  /**
   * Waits for the lock `key` and resolves when this client holds it. Waiting clients get the lock
   * in the order of their requests, unless the leader changes meanwhile. Without `timeoutMs`, the
   * call waits without a timeout.
   *
   * A lock is not reentrant: a task that holds it and asks for it again waits for itself.
   *
   * @throws DleError `DLE_TIMEOUT`: another task holds the lock; `DLE_UNAVAILABLE`: the cluster did
   *   not answer
   */
  lock(key: Bytes, options?: LockOptions): Promise<Lock> {
    return quietly(() =>
      this.#calls.run('lock', key, () => this.#locks.take(keyOf(key), undefined, options)),
    );
  }

  /**
   * Takes the lock `key` if it is free. Resolves with `undefined` if another task or client holds
   * it or waits for it.
   */
  tryLock(key: Bytes, options?: LockOptions): Promise<Lock | undefined> {
    return quietly(() =>
      this.#calls.run('tryLock', key, () => this.#locks.takeIfFree(keyOf(key), options)),
    );
  }

  /**
   * Holds the lock while `work` runs, and releases it afterwards. With `timeoutMs: 0`, the call
   * fails with `DLE_TIMEOUT` if the lock is not free.
   *
   * @throws DleError `DLE_LOCK_LOST`: `work` has ended, but another holder may have run beside it
   */
  withLock<Result>(
    key: Bytes,
    work: (lock: Lock) => Promise<Result>,
    options?: LockOptions,
  ): Promise<Result> {
    return quietly(() =>
      this.#calls.run('withLock', key, async () =>
        this.#locks.runUnder(await this.lock(key, options), work),
      ),
    );
  }

  /**
   * Returns the locks that are held, sorted by name. Each says who holds it since when, and how
   * many calls wait for it. Default: all locks.
   */
  locks(range: KeyRange = {}, options?: CallOptions): AsyncGenerator<LockStatus, void, undefined> {
    return listLocks(this.#calls, range, options);
  }

  /**
   * Takes part in a leader election. Takes the lock `key` as `lock` does, and stores `value` under
   * the key while this client holds the lock. Other clients read the key to find the elected
   * leader. The leader can change the value with every write. It is deleted when the lock ends.
   */
  campaign(key: Bytes, value: Bytes, options?: LockOptions): Promise<Lock> {
    return quietly(() =>
      this.#calls.run('campaign', key, async () => {
        const lock = await this.#locks.take(keyOf(key), transientValueOf(value), options);
        this.#writes.lead(lock);
        return lock;
      }),
    );
  }

  /**
   * Returns the namespace `prefix`, whose values `codec` converts. Its keys are strings without the
   * prefix. The codec is `utf8`, `bytes`, `json<Value>()`, `msgpack<Value>()` or your own.
   */
  space<Value>(prefix: string, codec: Codec<Value>): Space<Value> {
    return new Space(this, prefix, codec);
  }

  /**
   * Returns the durable queue `name`. The codec converts the jobs: `json<Job>()`, `msgpack<Job>()`,
   * `utf8`, `bytes` or your own.
   */
  queue<Job>(name: string, codec: Codec<Job>, options?: QueueOptions): Queue<Job> {
    return new Queue(this.#queues, name, codec, options);
  }

  /** Returns the counts of all queues that have jobs or workers or are paused, by name. */
  queues(options?: CallOptions): Promise<readonly QueueCounts[]> {
    return this.#queues.count('', options);
  }

  /**
   * Makes `machine` a replica of the state machine `name`. All replicas apply the same commands in
   * the same order. Resolves when the replica has caught up.
   *
   * @throws DleError `DLE_COPY_STOPPED`
   */
  replicate<Command, Result>(
    name: string,
    machine: StateMachine<Command, Result>,
    options?: ReplicateOptions<Command>,
  ): Promise<MachineCopy<Command, Result>> {
    return this.#calls.run('replicate', name, () => {
      if (this.#closing !== undefined) return Promise.reject(closedError(true, undefined));
      const components = { client: this, calls: this.#calls, replicas: this.#replicas };
      return MachineCopy.open(components, name, machine, options);
    });
  }

  /**
   * Opens a session. The session ends if the cluster hears nothing from this client for `ttlMs`, 30
   * seconds by default.
   */
  session(options?: SessionOptions): Promise<Session> {
    return this.#calls.run('session', undefined, () => this.#sessions.open(options));
  }

  /**
   * Adds the empty node at `address` (`host:port`) as a learner. It receives the log and does not
   * vote. Succeeds without a change if the node is already a member.
   *
   * @returns `index`: the log index of the configuration with the node
   * @throws DleError `DLE_CHANGE_REFUSED`: nothing was changed, and `details.reason` says why;
   *   `DLE_OUTCOME_UNKNOWN`: check the members with `status`, then call again
   */
  addMember(id: number, address: string, options?: CallOptions): Promise<{ index: number }> {
    return this.#calls.run('addMember', undefined, () =>
      changeMembers(this.#calls, 'addition of a member', addMemberRequest(id, address), options),
    );
  }

  /**
   * Makes a learner a voter. Retries until the learner has caught up. The result and the errors are
   * those of `addMember`.
   */
  promoteMember(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#calls.run('promoteMember', undefined, () =>
      changeMembers(this.#calls, 'promotion of a member', promoteMemberRequest(id), options),
    );
  }

  /**
   * Removes a member. A leader transfers leadership first. The result and the errors are those of
   * `addMember`.
   */
  removeMember(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#calls.run('removeMember', undefined, () =>
      changeMembers(this.#calls, 'removal of a member', removeMemberRequest(id), options),
    );
  }

  /**
   * Replaces member `id`, which may be lost, by the new, empty node `by` at `address`.
   *
   * 1. Adds the new node as a learner.
   * 2. Waits until it has caught up.
   * 3. Makes it a voter and removes the old member, in one step.
   *
   * `timeoutMs` applies to step 1, and again to steps 2 and 3. A retry continues where the last one
   * stopped. The result and the errors are those of `addMember`.
   *
   * @throws DleError `DLE_INVALID_ARGUMENT`: `id` and `by` are equal
   */
  replaceMember(
    id: number,
    by: number,
    address: string,
    options?: CallOptions,
  ): Promise<{ index: number }> {
    return this.#calls.run('replaceMember', undefined, async () => {
      if (by === id) {
        const message = `node ${id} cannot replace itself: give the new node another id`;
        throw new DleError('DLE_INVALID_ARGUMENT', message);
      }
      await this.addMember(by, address, options);
      const request = replaceMemberRequest(id, by);
      return changeMembers(this.#calls, 'replacement of a member', request, options);
    });
  }

  /**
   * Finishes the upgrade of the cluster to this release. Clients can then use all features of the
   * release, and nodes of earlier releases can no longer join. Succeeds without a change if the
   * upgrade is already finished.
   *
   * @returns `index`: the log index of the configuration with the new cluster version
   * @throws DleError `DLE_CHANGE_REFUSED`: the message names the obstacle, such as a member of an
   *   earlier release; `DLE_OUTCOME_UNKNOWN`: call again
   */
  finishUpgrade(options?: CallOptions): Promise<{ index: number }> {
    return this.#calls.run('finishUpgrade', undefined, () => finishUpgrade(this.#calls, options));
  }

  /**
   * Makes another voter the leader: `target`, or by default the next voter by id that is up to
   * date. Resolves when the new leader is elected.
   *
   * @returns `node`: the id of the new leader
   * @throws DleError `DLE_TRANSFER_FAILED` (`details.reason` says why), `DLE_OUTCOME_UNKNOWN`
   */
  transferLeadership(target?: number, options?: CallOptions): Promise<{ node: number }> {
    return this.#calls.run('transferLeadership', undefined, () =>
      transferLeadership(this.#calls, target, options),
    );
  }

  /**
   * Returns what a node reports about itself and its cluster. Asks the node at `endpoint`, or any
   * node by default.
   */
  status(endpoint?: string, options?: CallOptions): Promise<NodeStatus> {
    return this.#calls.run('status', undefined, () => askStatus(this.#calls, endpoint, options));
  }

  /** Returns the load of one node, its memory and its free disk space. Default: any node. */
  usage(endpoint?: string, options?: CallOptions): Promise<NodeUsage> {
    return this.#calls.run('usage', undefined, () =>
      askNode(this.#calls, usageRequest(), parseUsage, endpoint, options),
    );
  }

  /**
   * Returns all keys and values as they were at one moment, in key order. They arrive in
   * pages from one node, so memory use is bounded. Leaving the loop early releases the snapshot on
   * that node. `timeoutMs` applies to each page. The keys of sessions are left out.
   *
   * @throws DleError `DLE_CURSOR_LOST`: the node has failed or released the snapshot; start the
   *   dump again. `DLE_WRONG_TYPE`, after the last entry: data of Redis clients was left out, and
   *   there is no `onOmitted`
   */
  dump(options?: DumpOptions): AsyncGenerator<DumpedPair, void, undefined> {
    return readDump(this.#calls, options);
  }

  /**
   * Returns the state of the cluster at one moment, as `dle backup` writes it to a file. It
   * includes the records of the cluster itself, such as sessions and tokens.
   *
   * @throws DleError `DLE_CURSOR_LOST`: the node has failed or released the state; start the backup
   *   again
   */
  backup(options?: BackupOptions): AsyncGenerator<ReadPart, void, undefined> {
    return readBackup(this.#calls, options);
  }

  /**
   * Records when a backup was verified, in milliseconds since 1970. The metrics of the nodes show
   * this time.
   */
  noteBackup(verifiedAt: number): Promise<void> {
    return this.#calls.run('noteBackup', undefined, async () => {
      await noteBackup(this.#calls, verifiedAt);
    });
  }

  /**
   * Reports changes of the connection. It calls `listener` when the client connects, finds another
   * leader, loses its last connection or loses a session. Returns a function that removes the
   * listener. An error of a listener becomes a warning of the process.
   */
  on(event: 'state', listener: StateListener): () => void {
    return this.#states.on(event, listener);
  }

  /**
   * Closes all replicas, workers, sessions and connections. Writes that have begun are completed
   * within their timeouts. Other calls in progress reject, the loops of watches end, and the client
   * accepts no more calls.
   *
   * With `timeoutMs`, workers take no more jobs, and the client waits up to that long until no
   * job runs, no call is pending and no lock is held. It accepts calls meanwhile, so that work of
   * several steps can end. Writes then get no more time. A further call of `close` can shorten the
   * time. Release or abort a `campaign` first, or the client waits for the whole time.
   */
  close(options?: CloseOptions): Promise<void>;
  /** This form lets `close` be a listener, whatever the arguments of its event are. */
  close(): Promise<void>;
  close(options?: CloseOptions): Promise<void> {
    try {
      const timeoutMs = closeTimeoutOf(options);
      if (timeoutMs === 0) this.#givingUp.abort();
      else if (timeoutMs !== undefined) return this.#closeWhenIdle(timeoutMs);
    } catch (thrown) {
      return Promise.reject(thrown);
    }
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #closeWhenIdle(timeoutMs: number): Promise<void> {
    const { keepAlive, pending, pool } = this.#calls.components;
    this.#idle ??= this.#closing ?? this.#queues.close(timeoutMs).then(() => pending.idle());
    await keepAlive.hold(Promise.race([this.#idle, pool.closing.wait(timeoutMs, undefined)]));
    await this.close({ timeoutMs: 0 });
  }

  async #close(): Promise<void> {
    const { keepAlive } = this.#calls.components;
    await keepAlive.hold(this.#closeAll());
    keepAlive.close();
  }

  async #closeAll(): Promise<void> {
    const { components } = this.#calls;
    this.#plainWrites.flush();
    this.#gets.flush();
    if (this.#replicas.size > 0)
      await Promise.all([...this.#replicas].map((replica) => replica.close()));
    if (this.#queues.changes.size > 0) await this.#queues.changesEnded(this.#givingUp.signal);
    if (this.#queues.workers.size > 0) await this.#queues.close(0);
    this.#calls.refusesWrites = true;
    if (components.pending.hasWrites) await components.pending.writesEnded(this.#givingUp.signal);
    if (this.#sessions.isInUse) await this.#sessions.close();
    const closed = components.pool.close();
    this.#gate.close();
    components.queue.close();
    await closed;
    await components.local?.close(this.#sessions.mayRemain);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** @internal */
  static tablesOf(client: Client): TableComponents {
    return client.#tables;
  }

  /** The node of a directory. Undefined for a client of a cluster. @internal */
  static localNodeOf(client: Client): LocalNode | undefined {
    return client.#calls.components.local;
  }
}

/**
 * Returns a client that has reached a node of the cluster. `to`: `host:port`, several addresses
 * separated by commas, an array of addresses, or the options of a client.
 *
 * @throws DleError `DLE_TIMEOUT`: no node has answered within `requestTimeoutMs` (10 s by default);
 *   `DLE_INVALID_ARGUMENT`
 */
export function connect(to: Endpoints | ClientOptions): Promise<Client>;
export async function connect(to: Endpoints | ClientOptions, misplaced?: unknown): Promise<Client> {
  // `addresses.map(connect)` passes a number.
  if (typeof misplaced === 'object' && misplaced !== null) {
    const message = 'connect takes one argument: write connect({ endpoints, ...options })';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  return connectWith({}, clientOptionsOf(to));
}

/** As `connect`. */
export async function connectWith(
  components: ClientComponents,
  options: ClientOptions,
): Promise<Client> {
  const client = new Client(components, options);
  try {
    await client.status();
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}
