import { type Clock, concatBytes, DleError, isDleError, toBytes, toText } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import {
  type Condition,
  type EncodedOutcome,
  encodeOutcome,
  type FoundEntry,
  type KeyBounds,
  type Lifetime,
  type Operation,
  type OperationResult,
  type Outcome,
  type SessionCall,
  type Transaction,
} from '@dle/protocol';
import {
  checkChangedOnce,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  MAX_SESSION_TTL_MS,
  MIN_SESSION_TTL_MS,
  notAValue,
  serialOf,
} from '@dle/protocol/internal';
import type { SlowLog } from '@dle/redis';
import { NOT_IN_MEMORY } from '@dle/storage/internal';
import { unavailable } from '../../base/shared/errors.js';
import { KEY_WORK, LIST_WORK } from '../../base/shared/work-meter.js';
import type { Caller } from '../access/access.js';
import { authorizeTransaction } from '../access/permissions.js';
import { noteIfSlow } from '../access/slow-calls.js';
import { type Jobs, type JobsEvaluation, refuseAppendedJob } from '../jobs/jobs.js';
import { hasLabel } from '../keyspace/key-state.js';
import type { RehearseOnKeys } from '../keyspace/rehearsal.js';
import type { RequestKeys, RequestKeysOf } from '../keyspace/request-keys.js';
import { type Batch, EntryDraft } from '../records/batch.js';
import { isUnreadable, type LatestState } from '../records/latest-state.js';
import type { StoredLifetime } from '../records/lifetime-records.js';
import { clientKeysIn, encodeNumber, refuseSystemKey, sessionKey } from '../records/system-keys.js';
import type { Locks } from '../sessions/locks.js';
import { endSession } from '../sessions/session-end.js';
import type { Sessions } from '../sessions/sessions.js';
import { keepOutcome, keptOutcome, type Slot, sessionEnded, slotOf } from '../sessions/slots.js';
import {
  isFirstAttempt,
  openWriteSession,
  resumeWriteSession,
} from '../sessions/write-sessions.js';
import type { Lifetimes } from '../time/lifetimes.js';
import { canStillBeMet, findFailedCondition, firstKeyIn } from './conditions.js';
import { expectKeysOf } from './expected-keys.js';

/**
 * The errors that count as the final outcome of a call. If an earlier copy of the request may still
 * arrive, they are stored in the slot of the call.
 */
const REFUSALS = [
  'DLE_INVALID_ARGUMENT',
  'DLE_KEY_TOO_LARGE',
  'DLE_LIMIT',
  'DLE_WRONG_TYPE',
  'DLE_UNSUPPORTED',
  'DLE_UNAUTHENTICATED',
  'DLE_FORBIDDEN',
] as const;
/** A longer value is not parsed as a number. */
const MAX_NUMBER_LENGTH = 100;

export interface EvaluatorComponents {
  readonly clock: Clock;
  readonly slowLog: SlowLog;
  readonly lifetimes: Lifetimes;
  readonly sessions: Sessions;
  readonly locks: Locks;
  readonly jobs: Jobs;
  readonly requestKeysOf: RequestKeysOf;
  readonly rehearse: RehearseOnKeys;
  /** Called when the store could not be read. */
  readonly failed: (error: DleError) => void;
}

export interface EvaluationOptions {
  /** Whether an earlier copy of the request may exist. It may still arrive. */
  readonly isRetry: boolean;
  readonly caller: Caller;
  /** Maximum size of the values that the transaction may read. */
  readonly maxReadBytes: number;
}

/** What a transaction is evaluated with. */
interface Context {
  readonly batch: Batch;
  readonly draft: EntryDraft;
  readonly call: SessionCall | undefined;
  readonly maxReadBytes: number;
}

/** State of the transaction that is being evaluated. */
interface Evaluation extends Context, JobsEvaluation {
  /** Size of the values read so far. */
  bytesRead: number;
}

/** Turns each transaction into a log entry and an outcome. */
export class Evaluator {
  readonly #components: EvaluatorComponents;

  constructor(components: EvaluatorComponents) {
    this.#components = components;
  }

  /**
   * Adds the entry of the transaction to `batch`, if the transaction changes anything. The client
   * retries a transaction that is refused with `DLE_UNAVAILABLE`.
   */
  evaluate(transaction: Transaction, batch: Batch, options: EvaluationOptions): EncodedOutcome {
    const { clock, slowLog } = this.#components;
    const beganAt = clock.now();
    const outcome = this.#outcomeOf(transaction, batch, options);
    noteIfSlow(slowLog, clock.now() - beganAt, options.caller, transaction);
    return outcome;
  }

  /** See `Write.rehearse`. */
  rehearse(transaction: Transaction, round: number): void {
    this.#components.rehearse(round, (keys) => expectKeysOf(transaction, keys));
  }

  #outcomeOf(
    transaction: Transaction,
    batch: Batch,
    { isRetry, caller, maxReadBytes }: EvaluationOptions,
  ): EncodedOutcome {
    const { call } = transaction;
    const { sessions } = this.#components;
    const [first] = transaction.whenMet;
    let slot: Slot | undefined;
    try {
      if (call && first?.type !== 'closeSession' && isFirstAttempt(call, isRetry, caller)) {
        resumeWriteSession(sessions, batch, call, caller);
      }
      slot = call && slotOf(batch.state, call);
      // Returned before the caller is checked: the call has taken effect, even if its token was
      // revoked meanwhile.
      if (slot?.kept !== undefined) {
        const kept = keptOutcome(batch.state, call!, slot.kept);
        if (maxReadBytes < MAX_CALL_BYTES && kept.outcome.length > maxReadBytes) throw answerFull();
        return kept;
      }
    } catch (thrown) {
      // The slot is not changed: it may contain the outcome of another call.
      const isGone = isDleError(thrown, 'DLE_SESSION_ENDED');
      return this.#refuse(batch, caller, isGone && isRetry ? outcomeUnknown(thrown) : thrown);
    }
    let draft = new EntryDraft(first?.type !== 'closeSession');
    let outcome: Outcome;
    try {
      caller.check(batch.state, (permissions) => authorizeTransaction(permissions, transaction));
      if (slot?.isNew === true && first?.type !== 'release') sessions.checkSlotLimit(call!.session);
      outcome = this.#execute(transaction, { batch, draft, call, maxReadBytes });
      draft.requireOldRecords(batch.state);
    } catch (thrown) {
      if (!isDleError(thrown, ...REFUSALS)) return this.#refuse(batch, caller, thrown);
      draft = new EntryDraft();
      outcome = { refusal: thrown };
    }
    const isNeeded = isRetry || !draft.isEmpty || caller.orderGuard?.keepsOutcomes === true;
    let encoded: Uint8Array | undefined;
    if (slot !== undefined && mustKeepOutcome(transaction, outcome, isNeeded)) {
      const isDelete = draft.givesBack && transaction.whenMet.some(deletes);
      encoded = keepOutcome(sessions, draft, slot, call!, outcome, batch.isDiskFull);
      // A full disk accepts a delete also with its outcome, and the session that it needs.
      if (isDelete) draft.weigh(batch.state, Number.POSITIVE_INFINITY);
    }
    const revision = draft.isEmpty ? batch.index - 1 : batch.add(draft);
    return { revision, outcome: encoded ?? encodeOutcome(outcome) };
  }

  /**
   * Returns the condition for which the transaction has to wait. Undefined if `evaluate` can answer
   * it: all conditions are met, one can never be met, or the transaction is refused.
   *
   * @throws DleError `DLE_UNAVAILABLE` if a record could not be read
   */
  awaited(transaction: Transaction, caller: Caller, state: LatestState): Condition | undefined {
    const { call, conditions } = transaction;
    try {
      if (call !== undefined && slotOf(state, call).kept !== undefined) return undefined;
      caller.check(state, (permissions) => authorizeTransaction(permissions, transaction));
      const failed = findFailedCondition(state, this.#components.requestKeysOf(state), conditions);
      const condition = failed && conditions[failed.place];
      return condition !== undefined && canStillBeMet(condition) ? condition : undefined;
    } catch (thrown) {
      const refusal = this.#refusalFor(thrown);
      // The error is thrown here, because `evaluate` might succeed in reading, and then would not
      // wait.
      if (isDleError(refusal, 'DLE_UNAVAILABLE')) throw refusal;
      return undefined;
    }
  }

  /** Returns a refusal and changes nothing. */
  #refuse(batch: Batch, caller: Caller, thrown: unknown): EncodedOutcome {
    const refusal = this.#refusalFor(thrown);
    caller.orderGuard?.failed(refusal);
    return { revision: batch.index - 1, outcome: encodeOutcome({ refusal }) };
  }

  /**
   * A damaged record must not count as absent, so the client retries the call until the record is
   * repaired.
   */
  #refusalFor(thrown: unknown): DleError {
    if (thrown === NOT_IN_MEMORY) throw thrown;
    const error = DleError.from(thrown);
    if (!isUnreadable(error)) return error;
    this.#components.failed(error);
    const message = `the leader could not read a record that the call needs (${error.message}); try again`;
    return new DleError('DLE_UNAVAILABLE', message, { cause: error });
  }

  /** Adds the changes of the transaction to `evaluation.draft`. */
  #execute(transaction: Transaction, context: Context): Outcome {
    const { conditions, whenMet, otherwise } = transaction;
    const { batch, draft, call, maxReadBytes } = context;
    checkSingle(transaction);
    checkChangedOnce(whenMet);
    checkChangedOnce(otherwise);
    const keys = this.#components.requestKeysOf(batch.state);
    for (;;) {
      const { index } = batch;
      const evaluation = { batch, draft, call, maxReadBytes, keys, index, added: 0, bytesRead: 0 };
      const failed = findFailedCondition(batch.state, keys, conditions);
      const operations = failed === undefined ? whenMet : otherwise;
      const results = operations.map((operation) => this.#executeOperation(operation, evaluation));
      if (!keys.deleteExpired(batch)) {
        keys.write(batch, draft);
        return { failed, results };
      }
      // Deleting the expired keys has added an entry. The transaction runs again, because its entry
      // has a new index, which is part of the keys that it appends.
      keys.forgetChanges();
    }
  }

  #executeOperation(operation: Operation, evaluation: Evaluation): OperationResult {
    const { batch, draft, call, keys } = evaluation;
    switch (operation.type) {
      case 'put': {
        const { key, value, checksum, lifetime } = operation;
        refuseRepeat(keys, key);
        keys.put(key, value, this.#lifetimeOf(key, lifetime, evaluation), checksum);
        return undefined;
      }
      case 'delete':
        refuseSystemKey(operation.key);
        refuseRepeat(keys, operation.key);
        return keys.delete(operation.key);
      case 'deleteRange': {
        let count = 0;
        for (const key of keysIn(batch.state, keys, operation.range)) {
          refuseRepeat(keys, key);
          if (keys.deleteListed(key)) count++;
        }
        return count;
      }
      case 'increment':
        return this.#increment(operation, evaluation);
      case 'touch':
        refuseSystemKey(operation.key);
        refuseRepeat(keys, operation.key);
        return keys.touch(operation.key, operation.ttlMs);
      case 'get':
        return this.#get(operation.key, evaluation);
      case 'append': {
        const { key: start, value, lifetime } = operation;
        const key = this.#appendedKey(start, evaluation);
        refuseRepeat(keys, key);
        keys.put(key, value, this.#lifetimeOf(key, lifetime, evaluation));
        return undefined;
      }
      case 'move':
        return this.#move(operation, evaluation);
      case 'putJob': {
        const id = this.#components.jobs.put(operation, evaluation);
        return id !== false && Buffer.from(id);
      }
      case 'findJob': {
        const found = this.#components.jobs.find(operation.queue, operation.id, keys);
        return found && { ...this.#get(found.key, evaluation, found.keys), key: found.key };
      }
      case 'countJobs': {
        const counts = toBytes(JSON.stringify(this.#components.jobs.count(operation.queue, keys)));
        countRead(evaluation, counts);
        return counts;
      }
      case 'openSession':
        return this.#openSession(operation.ttlMs, operation.random, evaluation);
      case 'openWriteSession':
        if (!batch.state.has(sessionKey(operation.id))) {
          openWriteSession(this.#components.sessions, draft, operation.id, 0);
        }
        return undefined;
      case 'closeSession':
        if (call === undefined) throw sessionEnded();
        endSession(this.#components, batch, draft, call.session);
        return undefined;
      case 'release':
        if (call === undefined) throw sessionEnded();
        return this.#components.locks.release(batch.state, keys, draft, operation.key, call);
    }
  }

  /**
   * Returns the key for an `append`. If keys from a loaded dump already use this revision, the new
   * key sorts right behind them.
   */
  #appendedKey(start: Uint8Array, evaluation: Evaluation): Uint8Array {
    refuseAppendedJob(start);
    for (let earlier = 0; ; earlier++) {
      const key = concatBytes([start, toBytes(serialOf(evaluation.index, earlier))]);
      if (evaluation.keys.stored(key) === undefined) return key;
    }
  }

  /** @throws DleError `DLE_INVALID_ARGUMENT` */
  #lifetimeOf(
    key: Uint8Array,
    lifetime: Lifetime,
    { keys, call }: Evaluation,
  ): StoredLifetime | undefined {
    if (lifetime === 'unlimited') return undefined;
    if (lifetime === 'keep') return keys.lifetimeOf(key);
    if (typeof lifetime === 'object') {
      const other = keys.get(lifetime.as)?.lifetime;
      return other !== undefined && 'due' in other ? other : undefined;
    }
    if (lifetime !== 'session') return this.#components.lifetimes.after(lifetime);
    if (call !== undefined) return { session: call.session };
    const message = 'a key that belongs to a session can only be written through that session';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }

  #increment(
    { key, by, ttlMs }: Extract<Operation, { type: 'increment' }>,
    evaluation: Evaluation,
  ): number {
    const { keys } = evaluation;
    refuseRepeat(keys, key);
    const found = keys.get(key);
    const value = (found === undefined ? 0 : numberIn(found.value)) + by;
    if (!Number.isSafeInteger(value)) {
      throw new DleError(
        'DLE_INVALID_ARGUMENT',
        `the counter would exceed the safe integers: ${value}`,
      );
    }
    const first = found === undefined ? (ttlMs ?? 'unlimited') : 'unlimited';
    keys.put(
      key,
      toBytes(String(value)),
      found?.lifetime ?? this.#lifetimeOf(key, first, evaluation),
    );
    return value;
  }

  #get(key: Uint8Array, evaluation: Evaluation, keys: RequestKeys = evaluation.keys): FoundEntry {
    const stored = keys.stored(key);
    if (stored !== undefined && hasLabel(stored)) throw notAValue(key, toText(stored.value)!);
    const found = keys.describe(stored);
    countRead(evaluation, found.value);
    return found;
  }

  #move(
    { from, to }: Extract<Operation, { type: 'move' }>,
    evaluation: Evaluation,
  ): FoundEntry | undefined {
    const { batch, keys } = evaluation;
    const first = firstKeyIn(batch.state, keys, { gte: from, lt: prefixEnd(from) });
    if (first === undefined) return undefined;
    const entry = this.#get(first, evaluation);
    const { paged, lifetime } = keys.stored(first)!;
    const key = Buffer.concat([to, first.subarray(from.length)]);
    refuseRepeat(keys, first);
    keys.deleteListed(first);
    refuseRepeat(keys, key);
    if (paged !== undefined) keys.putString(key, paged, lifetime);
    else keys.put(key, entry.value!, lifetime);
    return { ...entry, key };
  }

  #openSession(ttlMs: number, random: number, { batch, draft }: Evaluation): Uint8Array {
    if (ttlMs < MIN_SESSION_TTL_MS || ttlMs > MAX_SESSION_TTL_MS) {
      const message = `the time to live of a session must be ${MIN_SESSION_TTL_MS} to ${MAX_SESSION_TTL_MS} ms`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const { sessions } = this.#components;
    sessions.checkSessionLimit();
    const randomBytes = new Uint8Array(4);
    new DataView(randomBytes.buffer).setUint32(0, random);
    const id = concatBytes([encodeNumber(batch.index), randomBytes]);
    draft.putFreeing(sessionKey(id), encodeNumber(ttlMs));
    draft.whenAccepted(() => sessions.opened(id, ttlMs));
    return id;
  }
}

/**
 * Refuses a second change of a key. `checkChangedOnce` cannot, if `move` has found the key.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
function refuseRepeat(keys: RequestKeys, key: Uint8Array): void {
  if (!keys.hasChanged(key)) return;
  const message = `a transaction can change each key only once, but it changes "${toText(key)}" twice`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Returns the keys of clients in `range`. @throws DleError `DLE_LIMIT` */
function keysIn(state: LatestState, { work }: RequestKeys, range: KeyBounds): Uint8Array[] {
  const keys = clientKeysIn(range).flatMap((part) => state.keysIn(part, MAX_CALL_KEYS));
  work.spend(LIST_WORK + keys.length * KEY_WORK);
  if (keys.length <= MAX_CALL_KEYS) return keys;
  const message =
    `the range has more than ${MAX_CALL_KEYS} keys, which one step cannot delete: ` +
    'use the option inParts, or "dle del --prefix"';
  throw new DleError('DLE_LIMIT', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function numberIn(value: Uint8Array): number {
  const text = value.length <= MAX_NUMBER_LENGTH ? toText(value) : undefined;
  if (text === undefined || !/^-?\d+$/.test(text)) {
    throw new DleError('DLE_INVALID_ARGUMENT', 'the value of the key is not a whole number');
  }
  const number = Number(text);
  if (Number.isSafeInteger(number)) return number;
  const message =
    'the value of the key is too large for increment, which counts within the safe integers of ' +
    'JavaScript (2^53 - 1): INCR of a Redis client counts with 64 bits';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function deletes({ type }: Operation): boolean {
  return type === 'delete' || type === 'deleteRange';
}

/** Whether the operation must be the only one in its transaction. */
function isSingle({ type }: Operation): boolean {
  const opens = type === 'openSession' || type === 'openWriteSession';
  return opens || type === 'closeSession' || type === 'release';
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function checkSingle({ conditions, whenMet, otherwise }: Transaction): void {
  const count = conditions.length + whenMet.length + otherwise.length;
  if (count === 1 || !(whenMet.some(isSingle) || otherwise.some(isSingle))) return;
  const message =
    'opening or closing a session, or releasing a lock, must be the only operation of a transaction';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/**
 * Whether the slot of the call stores the outcome for retries. `isNeeded`: the call has
 * changed something, another copy of the request may still arrive, or a retry could come after
 * later writes of its client.
 */
function mustKeepOutcome(
  { whenMet }: Transaction,
  { results }: Outcome,
  isNeeded: boolean,
): boolean {
  const [first] = whenMet;
  // Closing the session also deletes the slot.
  if (first?.type === 'closeSession') return false;
  // A successful release stores no outcome, and so needs no disk space: its retry finds the lock
  // released. A release that only cancels a wait is stored, because the waiting request may arrive
  // again.
  if (first?.type === 'release') return results?.[0] !== true;
  return isNeeded;
}

/**
 * Returns the error for a retry after the session has ended, with which its outcomes were deleted.
 */
function outcomeUnknown(cause: DleError): DleError {
  const message = 'the session has ended, so it is unknown whether the call took effect';
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown', cause });
}

/** @throws DleError `DLE_LIMIT`, `DLE_UNAVAILABLE` */
function countRead(evaluation: Evaluation, value: Uint8Array | undefined): void {
  evaluation.bytesRead += value?.length ?? 0;
  if (evaluation.bytesRead > evaluation.maxReadBytes) throw tooManyReadBytes(evaluation.bytesRead);
}

function answerFull(): DleError {
  return unavailable('this batch of calls reads more than fits into one response; try again');
}

function tooManyReadBytes(bytes: number): DleError {
  if (bytes <= MAX_CALL_BYTES) return answerFull();
  return new DleError('DLE_LIMIT', `one call can read at most ${MAX_CALL_BYTES} bytes`);
}
