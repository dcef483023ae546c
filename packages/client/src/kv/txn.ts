import { DleError } from '@dle/common';
import { isBytes } from '@dle/common/internal';
import { type Condition, type FoundEntry, newPut, type Operation } from '@dle/protocol';
import { MAX_CALL_BYTES, MAX_CALL_KEYS } from '@dle/protocol/internal';
import { type Bytes, keyOf, transientValueOf } from '../base/bytes.js';
import { checkGuarded } from '../base/guards.js';
import { guardedBoundsOf, type KeyRange } from '../base/key-range.js';
import {
  checkRevision,
  checkTtl,
  type HeldLock,
  heldOf,
  lifetimeOf,
  type PutOptions,
} from '../sessions/write-options.js';

/** A condition of a transaction. */
export type Test<Key = Bytes, Value = Bytes, Range = KeyRange> =
  /** The key has this revision, or does not exist (0). */
  | { readonly key: Key; readonly revision: number }
  | { readonly key: Key; readonly absent: true }
  | { readonly key: Key; readonly exists: true }
  | { readonly key: Key; readonly value: Value }
  | { readonly held: HeldLock }
  /** The range has at least one key. */
  | { readonly range: Range; readonly exists: true }
  /** The range has no key. */
  | { readonly range: Range; readonly absent: true };

/** An operation on a queue, from `queue.adding`. */
export class QueueOperation {
  /** @internal */
  readonly operation: Operation;

  /** @internal */
  constructor(operation: Operation) {
    this.operation = operation;
  }

  /** Marks it as a queue operation. */
  get isQueueOperation(): true {
    return true;
  }
}

/** One operation of a transaction. A transaction may change each key once. */
export type TxnOperation<Key = Bytes, Value = Bytes, Range = KeyRange> =
  | ({ readonly put: Key; readonly value: Value } & Pick<PutOptions, 'ttlMs' | 'session'>)
  | { readonly del: Key }
  | { readonly deleteRange: Range }
  | {
      readonly increment: Key;
      readonly by?: number | undefined;
      readonly ttlMs?: number | undefined;
    }
  /** Reads the state before the transaction. */
  | { readonly get: Key }
  /**
   * Stores the value under a new key: the given one, followed by the revision of the transaction
   * with 16 digits. These keys are in the order of the writes. No key is overwritten.
   */
  | ({ readonly append: Key; readonly value: Value } & Pick<PutOptions, 'ttlMs' | 'session'>)
  /**
   * Renames the first key with the prefix `move`, by replacing that prefix with `to`. The key keeps
   * its time to live or its session.
   */
  | { readonly move: Key; readonly to: Key }
  | QueueOperation
  /** Extends a time to live, as `touch` does. */
  | { readonly touch: Key; readonly ttlMs: number };

/** A transaction: its conditions, and the operations for both outcomes. */
export interface Txn<Key = Bytes, Value = Bytes, Range = KeyRange> {
  /** The tests that must all be met. Default: none. */
  readonly if?: readonly Test<Key, Value, Range>[];
  readonly do?: readonly TxnOperation<Key, Value, Range>[] | undefined;
  /** The operations if a test is not met. */
  readonly else?: readonly TxnOperation<Key, Value, Range>[] | undefined;
}

/**
 * The result of an operation. `put`: nothing. `del`, `touch`: whether the key existed.
 * `deleteRange`: the number of deleted keys. `increment`: the new value. `get`: the entry.
 * `append`: nothing. `move`: the entry with its new `key`, or nothing if there was none.
 * `queue.adding`: the id of the job, or false if that id is taken.
 */
export type TxnResult<Found = FoundEntry> = undefined | boolean | number | string | Found;

const TESTS = {
  range: { range: true, exists: true, absent: true },
  revision: { key: true, revision: true },
  absent: { key: true, absent: true },
  exists: { key: true, exists: true },
  value: { key: true, value: true },
  held: { held: true },
} as const;

const OPERATIONS = {
  put: { put: true, value: true, ttlMs: true, session: true },
  del: { del: true },
  deleteRange: { deleteRange: true },
  increment: { increment: true, by: true, ttlMs: true },
  touch: { touch: true, ttlMs: true },
  get: { get: true },
  append: { append: true, value: true, ttlMs: true, session: true },
  move: { move: true, to: true },
} as const;

/**
 * The size of the tests and both lists together. The rest of the 16 MiB of a request is for the
 * transactions that share it.
 */
const MAX_TXN_BYTES: number = 16 * 1024 * 1024 - 64 * 1024;
/** A test or operation takes at most this many bytes in a request, besides its keys and value. */
const PART_BYTES = 32;

/**
 * Refuses a transaction that is too large, before it can fail the others in its request.
 *
 * @throws DleError `DLE_LIMIT`
 */
export function checkSize(
  conditions: readonly Condition[],
  whenMet: readonly Operation[],
  otherwise: readonly Operation[],
): void {
  const [met, other] = [sizeOf(whenMet), sizeOf(otherwise)];
  const parts = conditions.length + whenMet.length + otherwise.length;
  const bytes = sizeOf(conditions) + met + other + parts * PART_BYTES;
  if (bytes <= MAX_TXN_BYTES) return;
  const changed = Math.max(met, other);
  const limit = `one call can change at most ${MAX_CALL_KEYS} keys and ${MAX_CALL_BYTES} bytes (12 MiB)`;
  const message =
    changed > MAX_CALL_BYTES
      ? `txn: its operations have ${changed} bytes, but ${limit}`
      : `txn: if, do and else have ${bytes} bytes together, but can have ${MAX_TXN_BYTES}, and ${limit}`;
  throw new DleError('DLE_LIMIT', `${message}: split it`);
}

/** Returns the size of the keys, bounds and values in `parts`. */
function sizeOf(parts: readonly object[]): number {
  let bytes = 0;
  for (const part of parts) {
    for (const name in part) {
      const field: unknown = part[name as keyof object];
      if (isBytes(field) || typeof field === 'string') bytes += name === 'type' ? 0 : field.length;
      else if (name === 'range') bytes += sizeOf([field as object]);
    }
  }
  return bytes;
}

/** @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE` */
export function conditionOf(test: Test): Condition {
  const kinds =
    '{ key, revision }, { key, absent: true }, { key, exists: true }, { key, value }, { held }, ' +
    '{ range, exists: true } or { range, absent: true }';
  checkKind(test, TESTS, kinds);
  if ('held' in test) return heldOf(test.held, 'held');
  if ('range' in test) {
    return { type: isAbsent(test) ? 'none' : 'some', range: guardedBoundsOf(test.range, 'txn') };
  }
  const key = keyOf(test.key);
  if ('value' in test) return { type: 'value', key, value: transientValueOf(test.value) };
  if ('revision' in test) {
    return { type: 'revision', key, revision: checkRevision(test.revision, 'revision') };
  }
  return isAbsent(test) ? { type: 'revision', key, revision: 0 } : { type: 'exists', key };
}

/** @throws DleError `DLE_INVALID_ARGUMENT` unless exactly one of the two fields is `true` */
function isAbsent(test: object): boolean {
  const { absent, exists } = test as { readonly absent?: unknown; readonly exists?: unknown };
  if (absent === true && exists === undefined) return true;
  if (exists === true && absent === undefined) return false;
  const message = 'txn: a key or range is tested with exists: true or absent: true';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

/** Also recognizes an operation from another copy of this package, such as the one inside `dle`. */
export function isQueueOperation(operation: unknown): operation is QueueOperation {
  return (operation as Partial<QueueOperation> | null)?.isQueueOperation === true;
}

/** Returns the default lifetime for a put that specifies none. */
export type UsualLifetime = (key: Uint8Array) => 'keep' | 'unlimited';

/** @throws DleError `DLE_INVALID_ARGUMENT`, `DLE_KEY_TOO_LARGE`, `DLE_VALUE_TOO_LARGE` */
export function operationOf(operation: TxnOperation, usual: UsualLifetime): Operation {
  if (isQueueOperation(operation)) return operation.operation;
  const kinds =
    '{ put, value }, { del }, { deleteRange }, { increment }, { touch, ttlMs }, { get }, ' +
    '{ append, value } or { move, to }';
  checkKind(operation, OPERATIONS, kinds);
  if ('put' in operation) {
    const key = keyOf(operation.put);
    return putOf(key, transientValueOf(operation.value), operation, usual(key));
  }
  if ('del' in operation) return { type: 'delete', key: keyOf(operation.del) };
  if ('touch' in operation) return touchOf(keyOf(operation.touch), operation.ttlMs);
  if ('get' in operation) return { type: 'get', key: keyOf(operation.get) };
  if ('append' in operation) {
    const [key, value] = [keyOf(operation.append), transientValueOf(operation.value)];
    return { type: 'append', key, value, lifetime: lifetimeOf(operation, 'unlimited') };
  }
  if ('move' in operation) {
    return { type: 'move', from: keyOf(operation.move, 'move'), to: keyOf(operation.to, 'to') };
  }
  if ('increment' in operation) {
    return incrementOf(keyOf(operation.increment), operation.by ?? 1, operation.ttlMs);
  }
  return { type: 'deleteRange', range: guardedBoundsOf(operation.deleteRange, 'deleteRange') };
}

/**
 * Checks that `given` has the fields of exactly one kind. @throws DleError `DLE_INVALID_ARGUMENT`
 */
function checkKind(
  given: object,
  kinds: Readonly<Record<string, Readonly<Record<string, true>>>>,
  example: string,
): void {
  const isObject = typeof given === 'object' && given !== null;
  const kind = isObject ? Object.keys(kinds).find((name) => name in given) : undefined;
  if (kind === undefined) {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      `txn: each test and operation must be one of ${example}`,
    );
  }
  checkGuarded(given, kinds[kind] as never, `txn: ${kind}`);
}

export function putOf(
  key: Uint8Array,
  value: Uint8Array,
  options: Pick<PutOptions, 'ttlMs' | 'session'>,
  usual: 'keep' | 'unlimited',
): Operation {
  const { checksum } = newPut(key, value);
  return { type: 'put', key, value, checksum, lifetime: lifetimeOf(options, usual) };
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function incrementOf(key: Uint8Array, by: number, ttlMs: number | undefined): Operation {
  if (!Number.isSafeInteger(by)) {
    throw new DleError('DLE_INVALID_ARGUMENT', `by must be a safe integer, not ${by}`);
  }
  return { type: 'increment', key, by, ttlMs: ttlMs === undefined ? undefined : checkTtl(ttlMs) };
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function touchOf(key: Uint8Array, ttlMs: number): Operation {
  return { type: 'touch', key, ttlMs: checkTtl(ttlMs) };
}
