import { DleError, isDleError, type OptionNames, toText } from '@dle/common';
import { bytesOf, EMPTY_BYTES, isBytes, latin1 } from '@dle/common/internal';
import type { FoundEntry, Operation, OperationResult, Outcome } from '@dle/protocol';
import { checkChangedOnce, MAX_CALL_KEYS } from '@dle/protocol/internal';
import { type Bytes, copyBytes } from '../base/bytes.js';
import { CALL_OPTIONS, type CallLimits, type CallOptions } from '../base/client-options.js';
import { NO_TIMEOUT_MS } from '../base/duration.js';
import { checkGuarded } from '../base/guards.js';
import { guardedBoundsOf, type KeyRange } from '../base/key-range.js';
import { type Written, written, writtenWith } from '../base/written.js';
import type { Lock } from '../sessions/locks.js';
import type { Session } from '../sessions/session.js';
import type { Sessions } from '../sessions/sessions.js';
import type { ReadOutcome, TransactionContent, Transactions } from '../sessions/transactions.js';
import type { Leave, WriteGate } from '../sessions/write-gate.js';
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
  /**
   * The result of each operation, in order. The list is empty if the first answer was lost and the
   * results have more than 1,000 bytes: the cluster does not keep those for a retry.
   */
  readonly results: readonly Result[];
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
    return !this.#isNodeElsewhere() && (!options || isPlain(options));
  }

  /** Another process holds the directory. Its end is ordinary, and must fail no write. */
  #isNodeElsewhere(): boolean {
    return this.#components.calls.components.local?.isHere === false;
  }

  #sessionFor(options: WriteOptions | undefined): 'own' | undefined {
    const { exactlyOnce = false } = options ?? {};
    return checkFlag(exactlyOnce, 'exactlyOnce') || this.#isNodeElsewhere() ? 'own' : undefined;
  }

  put(key: Uint8Array, value: Uint8Array, options: PutOptions): Promise<Written> {
    checkGuarded(options, PUT_OPTIONS, 'put');
    const usual = this.#usualLifetime(options.whileHeld !== undefined);
    const whenMet = [putOf(key, value, options, usual(key))];
    const content = { conditions: conditionsOf(key, options), whenMet, otherwise: NOTHING };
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
      return this.#send('deleteRange', part, options, 'own', readDeletedPart);
    };
    // Later writes wait until the delete knows its starting revision, or it could delete their
    // keys.
    return gate.hold(gate.nextNumber(), calls.limits(options), async (limits, leave) => {
      try {
        const { sessions, transactions } = this.#components;
        const done = await sessions.use('own', limits, (session, remaining) => {
          const sending = { name: 'deleteRange', session, ...remaining, leave: () => {} };
          return transactions.send(content, sending, readDeleteRange);
        });
        leave();
        return report(done);
      } catch (thrown) {
        if (!isDleError(thrown, 'DLE_LIMIT')) throw thrown;
      }
      const parts = { ...calls.limits(options), onBegun: leave, onProgress, deleteKeys };
      return deleteInParts(calls, bounds, parts);
    });
  }

  increment(
    key: Uint8Array,
    by: number,
    options: IncrementOptions | undefined,
  ): Promise<Written & { value: number }> {
    checkGuarded(options, INCREMENT_OPTIONS, 'increment');
    const whenMet = [incrementOf(key, by, options?.ttlMs)];
    const content = { conditions: [], whenMet, otherwise: NOTHING };
    return this.#send('increment', content, options, 'own', readIncrement);
  }

  touch(key: Uint8Array, options: TouchOptions): Promise<Written & { existed: boolean }> {
    if (options?.ttlMs === undefined) {
      const message = 'touch needs a time to live: write touch(key, { ttlMs })';
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    checkGuarded(options, TOUCH_OPTIONS, 'touch');
    const content = { conditions: [], whenMet: [touchOf(key, options.ttlMs)], otherwise: NOTHING };
    return this.#send('touch', content, options, 'own', readExisted);
  }

  /**
   * `usualSession` makes the transaction safe to retry. If the keys of the transaction belong to a
   * session, that session is used instead.
   */
  txn(
    txn: Txn,
    options: TxnOptions | undefined,
    usualSession: Session | 'own' = 'own',
  ): Promise<TxnAnswer> {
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
    const usual = this.#usualLifetime(conditions.some(({ type }) => type === 'held'));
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
    const session = isRead ? undefined : (ownerOf(operations) ?? usualSession);
    const waitMs = checkWait(options?.waitMs ?? 0);
    if (waitMs > 0) return this.#wait(content, session, options!, waitMs);
    return this.#send('txn', content, options, session, readTxn, isRead);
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
      return transactions.send(content, { ...sending, session: undefined, isRead: true }, readTxn);
    }
    return sessions.use(owner, { timeoutMs, signal }, send);
  }

  /**
   * Returns the default lifetime for a put that specifies none. A put by the holder of a lock, or
   * by an elected leader under its key, keeps the existing lifetime of the key.
   */
  #usualLifetime(isHolder: boolean): UsualLifetime {
    return (key) => (isHolder || this.isLed(key) ? 'keep' : 'unlimited');
  }

  /**
   * `session`: the session that makes the write idempotent. `'own'` uses the client's own session.
   */
  #send<Result>(
    name: string,
    content: TransactionContent,
    options: CallOptions | undefined,
    session: Session | 'own' | undefined,
    readOutcome: ReadOutcome<Result>,
    isRead: boolean = false,
  ): Promise<Result> {
    const { calls, transactions, sessions, gate } = this.#components;
    const limits = calls.limits(options);
    if (isRead)
      return transactions.send(
        content,
        { name, session: undefined, isRead, ...limits },
        readOutcome,
      );
    const number = gate.nextNumber();
    /** The session in which the write was sent. Undefined while the write waits at the gate. */
    let sentIn: Session | undefined;
    const enter = (remaining: CallLimits, leaveGate: Leave): Promise<Result> => {
      const leave: Leave = (used) => {
        sentIn = used;
        leaveGate(used);
      };
      const send = (used: Session | undefined, { timeoutMs, signal }: CallLimits) =>
        transactions.send(content, { name, session: used, timeoutMs, signal, leave }, readOutcome);
      if (session === undefined) return send(undefined, remaining);
      sentIn = undefined;
      return sessions.use(session, remaining, send, () => sentIn === undefined);
    };
    const sent = gate.hold(number, limits, enter);
    if (session !== 'own') return sent;
    const repeat = (thrown: unknown): Promise<Result> => {
      if (sentIn === undefined || !isDleError(thrown, 'DLE_SESSION_ENDED')) throw thrown;
      if (!gate.mayRepeat(number, sentIn)) throw overtakenError(name, thrown);
      return gate.hold(number, limits, enter).catch(repeat);
    };
    return sent.catch(repeat);
  }
}

function overtakenError(name: string, cause: DleError): DleError {
  const message =
    `the ${name} had no effect, because the session of the client had ended. ` +
    'It was not sent again, since later writes have passed it: call again';
  return new DleError('DLE_UNAVAILABLE', message, { cause, retryable: true });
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

const readTxn: ReadOutcome<TxnAnswer> = ({ failed, results = [] }, revision) =>
  writtenWith(revision, {
    succeeded: failed === undefined,
    results: results.map(resultOf),
  });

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
