import {
  type Condition,
  checkChangedOnce,
  checkKeyLength,
  type EncodedOutcome,
  encodeOutcome,
  type FailedCondition,
  type FoundEntry,
  type KeyBounds,
  MAX_CALL_BYTES,
  MAX_CALL_KEYS,
  MAX_SESSION_TTL_MS,
  MIN_SESSION_TTL_MS,
  type Operation,
  type OperationResult,
  type Outcome,
  type SessionCall,
  type Transaction,
} from '@dle/client/protocol';
import {
  concatBytes,
  DleError,
  equalBytes,
  isDleError,
  prefixEnd,
  toBytes,
  toText,
} from '@dle/common';
import type { Caller } from '../access/access.js';
import { authorizeTransaction } from '../access/permissions.js';
import { unavailable } from '../shared/errors.js';
import { type Batch, EntryDraft } from '../state/batch.js';
import { isUnreadable, type LatestState } from '../state/latest-state.js';
import {
  clientKeysIn,
  encodeNumber,
  isSystemKey,
  lockKey,
  sessionKey,
} from '../state/system-keys.js';
import type { Lifetimes } from './lifetimes.js';
import type { Locks } from './locks.js';
import { endSession } from './session-end.js';
import type { Sessions } from './sessions.js';
import { keepOutcome, type Slot, sessionEnded, slotOf } from './slots.js';

/**
 * Refusals that answer the call. If an earlier copy of the request may still arrive, they are
 * stored in the slot of the call.
 */
const REFUSALS = [
  'DLE_INVALID_ARGUMENT',
  'DLE_KEY_TOO_LARGE',
  'DLE_LIMIT',
  'DLE_UNAUTHENTICATED',
  'DLE_FORBIDDEN',
] as const;
/** Number of digits of a revision in a key, so that the keys are in the order of the revisions. */
const REVISION_DIGITS = 16;

export interface EvaluatorComponents {
  readonly lifetimes: Lifetimes;
  readonly sessions: Sessions;
  readonly locks: Locks;
  /** Called when the store could not be read. */
  readonly failed: (error: DleError) => void;
}

export interface EvaluationOptions {
  /** Whether an earlier copy of the request may exist. It may still arrive. */
  readonly isRepeated: boolean;
  readonly caller: Caller;
  /** Maximum size of the values that the transaction may read. */
  readonly maxReadBytes: number;
}

/** A condition that depends on one key. */
type KeyCondition = Exclude<Condition, { readonly range: KeyBounds }>;

/** State of the transaction that is being evaluated. */
interface Evaluation {
  readonly batch: Batch;
  readonly draft: EntryDraft;
  readonly call: SessionCall | undefined;
  readonly maxReadBytes: number;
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
   * repeats a transaction that is refused with `DLE_UNAVAILABLE`.
   */
  evaluate(
    transaction: Transaction,
    batch: Batch,
    { isRepeated, caller, maxReadBytes }: EvaluationOptions,
  ): EncodedOutcome {
    const { call } = transaction;
    const { sessions } = this.#components;
    let slot: Slot | undefined;
    try {
      slot = call && slotOf(batch.state, call);
      // Returned before the caller is checked: the call has taken effect, even if its token was
      // revoked meanwhile.
      if (slot?.kept !== undefined) return slot.kept;
    } catch (thrown) {
      // The slot is not changed: it may contain the outcome of another call.
      const isGone = isDleError(thrown, 'DLE_SESSION_ENDED');
      return this.#refuse(batch, isGone && isRepeated ? outcomeUnknown(thrown) : thrown);
    }
    const [first] = transaction.whenMet;
    let draft = new EntryDraft(first?.type !== 'closeSession');
    let outcome: Outcome;
    try {
      caller.check(batch.state, (permissions) => authorizeTransaction(permissions, transaction));
      if (slot?.isNew === true && first?.type !== 'release') sessions.checkSlotLimit();
      outcome = this.#execute(transaction, { batch, draft, call, maxReadBytes, bytesRead: 0 });
    } catch (thrown) {
      if (!isDleError(thrown, ...REFUSALS)) return this.#refuse(batch, thrown);
      draft = new EntryDraft();
      outcome = { refusal: thrown };
    }
    const isNeeded = isRepeated || !draft.isEmpty;
    try {
      if (slot !== undefined && mustKeepOutcome(transaction, outcome, isNeeded)) {
        keepOutcome(sessions, draft, slot, call!, outcome);
      }
    } catch (thrown) {
      return this.#refuse(batch, thrown);
    }
    const revision = draft.isEmpty ? batch.index - 1 : batch.add(draft);
    return { revision, outcome: encodeOutcome(outcome) };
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
      const failed = findFailedCondition(state, conditions);
      const condition = failed && conditions[failed.place];
      return condition !== undefined && canStillBeMet(condition) ? condition : undefined;
    } catch (thrown) {
      const refusal = this.#refusalFor(thrown);
      // `evaluate` may be able to read the record, and would not wait.
      if (isDleError(refusal, 'DLE_UNAVAILABLE')) throw refusal;
      return undefined;
    }
  }

  /** Returns a refusal and changes nothing. */
  #refuse(batch: Batch, thrown: unknown): EncodedOutcome {
    const refusal = this.#refusalFor(thrown);
    return { revision: batch.index - 1, outcome: encodeOutcome({ refusal }) };
  }

  /**
   * A damaged record must not count as absent, so the client repeats the call until the record is
   * repaired.
   */
  #refusalFor(thrown: unknown): DleError {
    const error = DleError.from(thrown);
    if (!isUnreadable(error)) return error;
    this.#components.failed(error);
    const message = `the leader could not read a record that the call needs (${error.message}); try again`;
    return new DleError('DLE_UNAVAILABLE', message, { cause: error });
  }

  #execute(transaction: Transaction, evaluation: Evaluation): Outcome {
    const { conditions, whenMet, otherwise } = transaction;
    checkSingle(transaction);
    checkChangedOnce(whenMet);
    checkChangedOnce(otherwise);
    const failed = findFailedCondition(evaluation.batch.state, conditions);
    const operations = failed === undefined ? whenMet : otherwise;
    return {
      failed,
      results: operations.map((operation) => this.#executeOperation(operation, evaluation)),
    };
  }

  #executeOperation(operation: Operation, evaluation: Evaluation): OperationResult {
    const { batch, draft, call } = evaluation;
    const { lifetimes } = this.#components;
    switch (operation.type) {
      case 'put': {
        const { key, value, checksum, lifetime } = operation;
        refuseSystemKey(key);
        draft.put(key, value, checksum);
        lifetimes.set(batch.state, draft, key, lifetime, call?.session);
        return undefined;
      }
      case 'delete':
        refuseSystemKey(operation.key);
        return this.#delete(batch, draft, operation.key);
      case 'deleteRange': {
        const keys = keysIn(batch.state, operation.range);
        for (const key of keys) this.#delete(batch, draft, key);
        return keys.length;
      }
      case 'increment':
        return this.#increment(operation, evaluation);
      case 'get':
        return this.#get(operation.key, evaluation);
      case 'append': {
        const { key: start, value, lifetime } = operation;
        const key = newKey(start, toBytes(String(batch.index).padStart(REVISION_DIGITS, '0')));
        draft.put(key, value);
        lifetimes.set(batch.state, draft, key, lifetime, call?.session);
        return undefined;
      }
      case 'move':
        return this.#move(operation, evaluation);
      case 'openSession':
        return this.#openSession(operation.ttlMs, operation.random, evaluation);
      case 'closeSession':
        if (call === undefined) throw sessionEnded();
        endSession(this.#components, batch.state, draft, call.session);
        return undefined;
      case 'release':
        if (call === undefined) throw sessionEnded();
        return this.#components.locks.release(batch.state, draft, operation.key, call);
    }
  }

  #delete(batch: Batch, draft: EntryDraft, key: Uint8Array): boolean {
    if (batch.state.read(key) === undefined) return false;
    draft.delete(key);
    this.#components.lifetimes.set(batch.state, draft, key, undefined, undefined);
    return true;
  }

  #increment(
    { key, by, ttlMs }: Extract<Operation, { type: 'increment' }>,
    { batch, draft, call }: Evaluation,
  ): number {
    refuseSystemKey(key);
    const found = batch.state.read(key);
    const value = (found === undefined ? 0 : numberIn(found.value)) + by;
    if (!Number.isSafeInteger(value)) {
      throw new DleError(
        'DLE_INVALID_ARGUMENT',
        `the counter would exceed the safe integers: ${value}`,
      );
    }
    draft.put(key, toBytes(String(value)));
    const lifetime = found === undefined ? (ttlMs ?? 'unlimited') : 'keep';
    this.#components.lifetimes.set(batch.state, draft, key, lifetime, call?.session);
    return value;
  }

  #get(key: Uint8Array, evaluation: Evaluation): FoundEntry {
    const { state } = evaluation.batch;
    const found = isSystemKey(key) ? undefined : state.read(key);
    if (found === undefined) return { value: undefined, revision: 0, ttlMs: undefined };
    evaluation.bytesRead += found.value.length;
    if (evaluation.bytesRead > evaluation.maxReadBytes)
      throw tooManyReadBytes(evaluation.bytesRead);
    const ttlMs = this.#components.lifetimes.ttlMs(state, key, found);
    return { value: found.value, revision: found.index, ttlMs };
  }

  #move(
    { from, to }: Extract<Operation, { type: 'move' }>,
    evaluation: Evaluation,
  ): FoundEntry | undefined {
    const { batch, draft } = evaluation;
    const first = firstKeyIn(batch.state, { gte: from, lt: prefixEnd(from) });
    if (first === undefined) return undefined;
    const entry = this.#get(first, evaluation);
    const key = newKey(to, first.subarray(from.length));
    draft.checkKeys();
    this.#delete(batch, draft, first);
    draft.put(key, entry.value!);
    this.#components.lifetimes.set(batch.state, draft, key, 'unlimited', undefined);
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
    draft.put(sessionKey(id), encodeNumber(ttlMs));
    draft.whenAccepted(() => sessions.opened(id, ttlMs));
    return id;
  }
}

function findFailedCondition(
  state: LatestState,
  conditions: readonly Condition[],
): FailedCondition | undefined {
  for (const [place, condition] of conditions.entries()) {
    if ('range' in condition) {
      const isEmpty = firstKeyIn(state, condition.range) === undefined;
      if (isEmpty !== (condition.type === 'none')) return { place, revision: 0 };
      continue;
    }
    const found = readCondition(condition, state);
    if (!isMet(condition, found)) return { place, revision: found?.index ?? 0 };
  }
  return undefined;
}

/** Whether a later change can make the condition true. A revision or a lock never comes back. */
function canStillBeMet(condition: Condition): boolean {
  if (condition.type === 'revision') return condition.revision === 0;
  return condition.type !== 'held';
}

/** Reads what the condition compares. Records of the cluster itself count as absent. */
function readCondition(
  condition: KeyCondition,
  state: LatestState,
): ReturnType<LatestState['read']> {
  if (condition.type === 'held') return state.read(lockKey(condition.key));
  return isSystemKey(condition.key) ? undefined : state.read(condition.key);
}

function isMet(condition: KeyCondition, found: ReturnType<LatestState['read']>): boolean {
  switch (condition.type) {
    case 'revision':
      return condition.revision === (found?.index ?? 0);
    case 'exists':
      return found !== undefined;
    case 'held':
      return condition.token === found?.index;
    case 'value':
      return found !== undefined && equalBytes(found.value, condition.value);
  }
}

/** @throws DleError `DLE_KEY_TOO_LARGE`, `DLE_INVALID_ARGUMENT` */
function newKey(start: Uint8Array, end: Uint8Array): Uint8Array {
  const key = concatBytes([start, end]);
  checkKeyLength(key.length);
  refuseSystemKey(key);
  return key;
}

/** Returns the first key of clients in `range`. */
function firstKeyIn(state: LatestState, range: KeyBounds): Uint8Array | undefined {
  for (const part of clientKeysIn(range)) {
    const first = state.firstKeyIn(part);
    if (first !== undefined) return first;
  }
  return undefined;
}

/** Returns the keys of clients in `range`. @throws DleError `DLE_LIMIT` */
function keysIn(state: LatestState, range: KeyBounds): Uint8Array[] {
  const keys = clientKeysIn(range).flatMap((part) => state.keysIn(part, MAX_CALL_KEYS));
  if (keys.length <= MAX_CALL_KEYS) return keys;
  const message =
    `the range has more than ${MAX_CALL_KEYS} keys, which one step cannot delete: ` +
    'use the option inParts, or "dle del --prefix"';
  throw new DleError('DLE_LIMIT', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function refuseSystemKey(key: Uint8Array): void {
  if (!isSystemKey(key)) return;
  const message = 'keys that begin with the bytes ff 64 6c 65 belong to the cluster itself';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
function numberIn(value: Uint8Array): number {
  const text = value.length <= 17 ? toText(value) : undefined;
  const number = text !== undefined && /^-?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(number)) return number;
  throw new DleError('DLE_INVALID_ARGUMENT', 'the value of the key is not a whole number');
}

/** Whether the operation must be the only one in its transaction. */
function isSingle({ type }: Operation): boolean {
  return type === 'openSession' || type === 'closeSession' || type === 'release';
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
 * Whether the slot of the call stores the outcome for repeated requests. `isNeeded`: the call has
 * changed something, or another copy of the request may still arrive.
 */
function mustKeepOutcome(
  { whenMet }: Transaction,
  { results }: Outcome,
  isNeeded: boolean,
): boolean {
  const [first] = whenMet;
  // Closing the session also deletes the slot.
  if (first?.type === 'closeSession') return false;
  // A repeated release finds the lock released, so a release needs no disk space. If the call only
  // gives up waiting, its outcome is stored: the request that waits for the lock may arrive again.
  if (first?.type === 'release') return results?.[0] !== true;
  return isNeeded;
}

/** The results of its calls are deleted with the session. */
function outcomeUnknown(cause: DleError): DleError {
  const message = 'the session has ended, so it is unknown whether the call took effect';
  return new DleError('DLE_OUTCOME_UNKNOWN', message, { effect: 'unknown', cause });
}

function tooManyReadBytes(bytes: number): DleError {
  if (bytes <= MAX_CALL_BYTES) {
    return unavailable(
      'calls that were sent together read more than fits into one answer; try again',
    );
  }
  return new DleError('DLE_LIMIT', `one call can read at most ${MAX_CALL_BYTES} bytes`);
}
