import { DleError, equalBytes, isDleError, type OptionNames, toText } from '@dle/common';
import { bytesOf, EMPTY_BYTES, isBytes, latin1 } from '@dle/common/internal';
import type { Condition, FoundEntry, Operation, OperationResult, Outcome } from '@dle/protocol';
import { checkChangedOnce, MAX_CALL_KEYS } from '@dle/protocol/internal';
import { type Bytes, copyBytes } from '../base/bytes.js';
import { CALL_OPTIONS, type CallLimits, type CallOptions } from '../base/client-options.js';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { checkGuarded } from '../base/guards.js';
import { guardedBoundsOf, type KeyRange } from '../base/key-range.js';
import { type Written, written, writtenWith } from '../base/written.js';
import type { Lock } from '../sessions/locks.js';
import { type SendIn, type SessionChoice, sendInOrder } from '../sessions/ordered-writes.js';
import type { Session } from '../sessions/session.js';
import type { Sessions } from '../sessions/sessions.js';
import {
  onlyDeletes,
  type ReadOutcome,
  type TransactionContent,
  type Transactions,
} from '../sessions/transactions.js';
import type { WriteGate } from '../sessions/write-gate.js';
import {
  checkFlag,
  checkSession,
  conditionsOf,
  isPlain,
  PUT_OPTIONS,
  type PutOptions,
  throwIfFailed,
  WRITE_OPTIONS,
  type WriteOptions,
} from '../sessions/write-options.js';
import { resultLost } from '../transport/call-errors.js';
import type { Calls } from '../transport/calls.js';
import { type DeleteProgress, deleteInParts, type PartsOptions } from './range-deletes.js';
import {
  checkSize,
  conditionOf,
  incrementOf,
  operationOf,
  putOf,
  type Txn,
  type TxnOperation,
  type TxnResult,
  touchOf,
  type UsualLifetime,
} from './txn.js';

/** Options of `increment`. */
export interface IncrementOptions extends CallOptions {
  /** Time to live of the key in milliseconds, if the increment creates it. */
  readonly ttlMs?: number | undefined;
}

/** Options of `touch`. */
export interface TouchOptions extends CallOptions {
  /** The key lives for at least this number of milliseconds from now. */
  readonly ttlMs: number;
}

/** Options of `deleteRange`. */
export interface RangeWriteOptions extends Omit<WriteOptions, 'ifRevision'> {
  /**
   * Deletes any number of keys, if necessary in several steps. Without this option, the call
   * deletes up to 10,000 keys in one step, or none.
   */
  readonly inParts?: boolean | undefined;
  /** Called after each step. */
  readonly onProgress?: ((progress: DeleteProgress) => void) | undefined;
}

/** Options of `txn`. */
export interface TxnOptions extends CallOptions {
  /**
   * How long the cluster waits for the tests to be met, in milliseconds. Then it runs `else`. If
   * several transactions wait for the same test, a change wakes them one after the other. Default
   * 0.
   */
  readonly waitMs?: number | undefined;
}

/** The result of `txn`. */
export interface TxnAnswer<Result = TxnResult> extends Written {
  /** `true` if all tests of `if` were met and `do` was run; `false` if `else` was run. */
  readonly succeeded: boolean;
  /** The result of each operation, in order. */
  readonly results: readonly Result[];
}

export interface Committed {
  readonly revision: number;
  readonly failed: number | undefined;
}

const INCREMENT_OPTIONS: OptionNames<IncrementOptions> = { ttlMs: true, ...CALL_OPTIONS };
const TOUCH_OPTIONS: OptionNames<TouchOptions> = { ttlMs: true, ...CALL_OPTIONS };
const RANGE_WRITE_OPTIONS: OptionNames<RangeWriteOptions> = {
  whileHeld: true,
  exactlyOnce: true,
  inParts: true,
  onProgress: true,
  ...CALL_OPTIONS,
};
const TXN_OPTIONS: OptionNames<TxnOptions> = { waitMs: true, ...CALL_OPTIONS };
const TXN: OptionNames<Txn> = { if: true, do: true, else: true };

const NOTHING: readonly Operation[] = [];

export interface WritesComponents {
  readonly calls: Calls;
  readonly transactions: Transactions;
  readonly sessions: Sessions;
  readonly gate: WriteGate;
}

/**
 * The writes of a client that depend on the state of the cluster: conditions, counters and
 * transactions.
 */
export class Writes {
  readonly #components: WritesComponents;
  /** The keys of the elections that this client has won and stored a value under. */
  readonly #led = new Set<string>();

  constructor(components: WritesComponents) {
    this.#components = components;
  }

  /** Notes that this client has won the election `key`, until its lock is lost. */
  lead({ key, signal }: Lock): void {
    const name = latin1(key);
    this.#led.add(name);
    signal.addEventListener('abort', () => this.#led.delete(name), { once: true });
  }

  /** Whether this client is the elected leader for `key`, with a value stored under it. */
  isLed(key: Bytes): boolean {
    return this.#led.size > 0 && this.#led.has(latin1(bytesOf(key, 'key')));
  }

  /** Whether a put or delete needs no transaction. */
  isPlain(options: PutOptions | undefined): boolean {
    if (options && !isPlain(options)) return false;
    if (options?.exactlyOnce !== undefined) checkFlag(options.exactlyOnce, 'exactlyOnce');
    return this.#components.sessions.hasWriteSessions || this.#sessionFor(options) === 'optional';
  }

  /** The end of another process that holds the directory is ordinary, and must fail no write. */
  #sessionFor(options: WriteOptions | undefined): 'required' | 'optional' {
    const isElsewhere = this.#components.calls.components.local?.isHere === false;
    const { exactlyOnce = false } = options ?? {};
    return checkFlag(exactlyOnce, 'exactlyOnce') || isElsewhere ? 'required' : 'optional';
  }

  put(key: Uint8Array, value: Uint8Array, options: PutOptions): Promise<Written> {
    checkGuarded(options, PUT_OPTIONS, 'put');
    const conditions = conditionsOf(key, options);
    const whenMet = [putOf(key, value, options, this.#usualLifetime(conditions)(key))];
    const content = { conditions, whenMet, otherwise: NOTHING };
    return this.#send(
      'put',
      content,
      options,
      options.session ?? this.#sessionFor(options),
      readPut,
    );
  }

  del(key: Uint8Array, options: WriteOptions): Promise<Written & { existed: boolean }> {
    checkGuarded(options, WRITE_OPTIONS, 'del');
    const whenMet = [{ type: 'delete', key } as const];
    const content = { conditions: conditionsOf(key, options), whenMet, otherwise: NOTHING };
    return this.#send('del', content, options, this.#sessionFor(options), readExisted);
  }

  async deleteRange(
    range: KeyRange,
    options: RangeWriteOptions | undefined,
  ): Promise<Written & { deleted: number }> {
    checkGuarded(options, RANGE_WRITE_OPTIONS, 'deleteRange');
    const bounds = guardedBoundsOf(range, 'deleteRange');
    const held = conditionsOf(bounds.gte, options);
    const { inParts = false, onProgress } = options ?? {};
    checkFlag(inParts, 'inParts');
    const whenMet = [{ type: 'deleteRange', range: bounds } as const];
    const content = { conditions: held, whenMet, otherwise: NOTHING };
    const { calls, gate } = this.#components;
    const report = (done: Written & DeleteProgress): Written & DeleteProgress => {
      onProgress?.({ deleted: done.deleted });
      return done;
    };
    if (!inParts) {
      const session = this.#sessionFor(options);
      return report(await this.#send('deleteRange', content, options, session, readDeleteRange));
    }
    const deleteKeys: PartsOptions['deleteKeys'] = (keys, conditions) => {
      const part = {
        conditions: [...held, ...conditions],
        whenMet: keys.map((key) => ({ type: 'delete', key }) as const),
        otherwise: NOTHING,
      };
      return this.#send('deleteRange', part, options, 'required', readDeletedPart);
    };
    // Later writes wait until the delete knows its starting revision, or it could delete their
    // keys.
    return gate.hold(
      { number: gate.nextNumber(), deletes: true },
      calls.limits(options),
      async (limits, leave) => {
        try {
          const { sessions, transactions } = this.#components;
          const send = (session: Session | undefined, remaining: CallLimits) => {
            const sending = { name: 'deleteRange', session, ...remaining, leave: () => {} };
            return transactions.send(content, sending, readDeleteRange);
          };
          const done = await sessions.useForWrite(true, limits, send, () => true);
          leave();
          return report(done);
        } catch (thrown) {
          if (!isDleError(thrown, 'DLE_LIMIT')) throw thrown;
        }
        const parts = { ...calls.limits(options), onBegun: leave, onProgress, deleteKeys };
        return deleteInParts(calls, bounds, parts);
      },
    );
  }

  increment(
    key: Uint8Array,
    by: number,
    options: IncrementOptions | undefined,
  ): Promise<Written & { value: number }> {
    checkGuarded(options, INCREMENT_OPTIONS, 'increment');
    const whenMet = [incrementOf(key, by, options?.ttlMs)];
    const content = { conditions: [], whenMet, otherwise: NOTHING };
    return this.#send('increment', content, options, 'required', readIncrement);
  }

  touch(key: Uint8Array, options: TouchOptions): Promise<Written & { existed: boolean }> {
    if (options?.ttlMs === undefined) {
      const message = 'touch needs a time to live: write touch(key, { ttlMs })';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    checkGuarded(options, TOUCH_OPTIONS, 'touch');
    const content = { conditions: [], whenMet: [touchOf(key, options.ttlMs)], otherwise: NOTHING };
    return this.#send('touch', content, options, 'required', readExisted);
  }

  /**
   * `usualSession` takes the place of the write session. If the keys of the transaction belong to a
   * session, that session is used instead.
   */
  txn(txn: Txn, options: TxnOptions | undefined, usualSession?: Session): Promise<TxnAnswer> {
    checkGuarded(txn, TXN, 'txn');
    checkGuarded(options, TXN_OPTIONS, 'txn');
    const { if: tests = [], do: whenMet = [], else: otherwise = [] } = txn ?? {};
    const isObject = typeof txn === 'object' && txn !== null;
    if (!isObject || ![tests, whenMet, otherwise].every(Array.isArray)) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'txn: if, do and else are arrays');
    }
    if (Math.max(tests.length, whenMet.length, otherwise.length) > MAX_CALL_KEYS) {
      const message = `a transaction has at most ${MAX_CALL_KEYS} tests, and as many operations`;
      throw new DleError('DLE_LIMIT', message);
    }
    const conditions = tests.map(conditionOf);
    const usual = this.#usualLifetime(conditions);
    const content = {
      conditions,
      whenMet: whenMet.map((operation) => operationOf(operation, usual)),
      otherwise: otherwise.map((operation) => operationOf(operation, usual)),
    };
    checkSize(conditions, content.whenMet, content.otherwise);
    checkChangedOnce(content.whenMet);
    checkChangedOnce(content.otherwise);
    const operations = [...whenMet, ...otherwise];
    const isRead = content.whenMet.every(onlyReads) && content.otherwise.every(onlyReads);
    const session = ownerOf(operations) ?? usualSession;
    const waitMs = checkWait(options?.waitMs ?? 0);
    if (waitMs > 0)
      return this.#wait(content, isRead ? undefined : (session ?? 'own'), options!, waitMs);
    if (!isRead) return this.#send('txn', content, options, session ?? 'required', readTxn);
    const { calls, transactions } = this.#components;
    const sending = { name: 'txn', session: undefined, isIdempotent: true };
    return transactions.send(content, { ...sending, ...calls.limits(options) }, readTxn);
  }

  /** Sends the tests and changes of `transact`. `failed` is the place of a test that is not met. */
  commit(
    conditions: readonly Condition[],
    whenMet: readonly Operation[],
    limits: CallLimits,
  ): Promise<Committed> {
    if (Math.max(conditions.length, whenMet.length) > MAX_CALL_KEYS) {
      const message = `one transaction reads at most ${MAX_CALL_KEYS} keys, and changes as many, including the entries of indexes: split it`;
      throw new DleError('DLE_LIMIT', message);
    }
    checkSize(conditions, whenMet, NOTHING);
    const content = { conditions, whenMet, otherwise: NOTHING };
    if (whenMet.length > 0)
      return this.#send('transaction', content, limits, 'required', readCommit);
    const sending = { name: 'transaction', session: undefined, isIdempotent: true, ...limits };
    return this.#components.transactions.send(content, sending, readCommit);
  }

  /**
   * Sends a transaction that may wait in the cluster. It uses one of the session's slots for locks,
   * so that it holds up no other call of the session.
   */
  async #wait(
    content: TransactionContent,
    owner: Session | 'own' | undefined,
    options: CallOptions,
    waitMs: number,
  ): Promise<TxnAnswer> {
    const { calls, sessions, transactions } = this.#components;
    const { signal, timeoutMs: answerMs } = calls.limits(options);
    const timeoutMs = Math.min(waitMs + answerMs, NO_TIMEOUT_MS);
    const waitUntil = calls.components.clock.now() + waitMs;
    const sending = { name: 'txn', timeoutMs, signal, waitUntil };
    const send = async (session: Session): Promise<TxnAnswer> => {
      const slot = session.takeLockSlot();
      if (slot === undefined) throw tooManyWaits();
      const lockSlot = { session, slot };
      try {
        const answer = await transactions.send(content, { ...sending, ...lockSlot }, readTxn);
        sessions.releaseLockSlot(session, lockSlot);
        return answer;
      } catch (thrown) {
        void sessions.releaseLock(session, lockSlot, EMPTY_BYTES);
        throw thrown;
      }
    };
    if (owner === undefined) {
      return transactions.send(
        content,
        { ...sending, session: undefined, isIdempotent: true },
        readTxn,
      );
    }
    return sessions.use(owner, { timeoutMs, signal }, send);
  }

  /**
   * Returns the default lifetime for a put that specifies none. Under the key of a lock that it
   * names, or of an election that this client has won, a put keeps the lifetime of the key.
   */
  #usualLifetime(conditions: readonly Condition[]): UsualLifetime {
    return (key) => {
      const isLock = conditions.some((one) => one.type === 'held' && equalBytes(one.key, key));
      return isLock || this.isLed(key) ? 'keep' : 'unlimited';
    };
  }

  #send<Result>(
    name: string,
    content: TransactionContent,
    options: CallOptions | undefined,
    choice: SessionChoice,
    readOutcome: ReadOutcome<Result>,
  ): Promise<Result> {
    const { calls, transactions } = this.#components;
    const send: SendIn<Result> = (session, { timeoutMs, signal }, leave) =>
      transactions.send(content, { name, session, timeoutMs, signal, leave }, readOutcome);
    const write = { name, deletes: onlyDeletes(content) };
    return sendInOrder(this.#components, write, choice, calls.limits(options), send);
  }
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function checkWait(waitMs: number): number {
  if (waitMs >= 0) return Math.min(waitMs, NO_TIMEOUT_MS);
  throw new DleError('DLE_INVALID_ARGUMENT', 'waitMs must be a number of milliseconds from 0');
}

function tooManyWaits(): DleError {
  const message = 'too many transactions of this session wait for their tests: use another session';
  return new DleError('DLE_LIMIT', message);
}

const readPut: ReadOutcome<Written> = (outcome, revision, { conditions }) => {
  throwIfFailed(outcome, conditions);
  return written(revision);
};

const readExisted: ReadOutcome<Written & { existed: boolean }> = (
  outcome,
  revision,
  { conditions },
) => {
  throwIfFailed(outcome, conditions);
  return writtenWith(revision, { existed: firstOf(outcome) === true });
};

const readDeleteRange: ReadOutcome<Written & { deleted: number }> = (
  outcome,
  revision,
  { conditions },
) => {
  throwIfFailed(outcome, conditions);
  return writtenWith(revision, { deleted: Number(firstOf(outcome)) });
};

/** Returns the revision, or undefined if a key has changed. */
const readDeletedPart: ReadOutcome<number | undefined> = (outcome, revision, { conditions }) => {
  const { failed } = outcome;
  if (failed === undefined) return revision;
  if (conditions[failed.place]?.type === 'held') throwIfFailed(outcome, conditions);
  return undefined;
};

const readIncrement: ReadOutcome<Written & { value: number }> = (outcome, revision) =>
  writtenWith(revision, { value: Number(firstOf(outcome)) });

const readCommit: ReadOutcome<Committed> = ({ failed }, revision) => ({
  revision,
  failed: failed?.place,
});

const readTxn: ReadOutcome<TxnAnswer> = ({ failed, results }, revision) => {
  if (results === undefined) {
    throw resultLost('txn', 'the answer was lost while the disks were full, or an old release led');
  }
  return writtenWith(revision, { succeeded: failed === undefined, results: results.map(resultOf) });
};

function resultOf(result: OperationResult): TxnResult {
  if (typeof result !== 'object') return result;
  return isBytes(result) ? toText(result) : copyEntry(result);
}

function onlyReads({ type }: Operation): boolean {
  return type === 'get' || type === 'findJob' || type === 'countJobs';
}

function copyEntry({ key, value, ...rest }: FoundEntry): FoundEntry {
  const entry = { ...rest, value: value && copyBytes(value) };
  return key === undefined ? entry : { ...entry, key: copyBytes(key) };
}

function firstOf({ results }: Outcome): unknown {
  return results?.[0];
}

/**
 * Returns the session that owns the keys of a transaction, if there is one.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: there are several
 */
function ownerOf(operations: readonly TxnOperation[]): Session | undefined {
  const owners = new Set<Session>();
  for (const operation of operations) {
    const isNew = 'put' in operation || 'append' in operation;
    const owner = isNew ? checkSession(operation.session) : undefined;
    if (owner !== undefined) owners.add(owner);
  }
  if (owners.size <= 1) return [...owners][0];
  const message = 'all keys of a transaction must belong to the same session';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
