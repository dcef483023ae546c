import {
  type checkOptions,
  compareBytes,
  concatBytes,
  DleError,
  type OptionNames,
} from '@dle/common';
import {
  bytesOf,
  checkWellFormed,
  EMPTY_BYTES,
  guardedCheck,
  prefixEnd,
} from '@dle/common/internal';
import type { KeySpan } from '../log/key-span.js';
import { ownBytesOf } from '../shared/bytes.js';
import { checkSignal } from '../shared/check-signal.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import type { BytesLike } from '../shared/types.js';
import type { ClearOptions, IteratorOptions, Snapshot } from './types.js';

/** A limit of a range. */
export interface Bound {
  readonly key: Uint8Array;
  /** Whether the range contains the key itself. */
  readonly inclusive: boolean;
}

export interface Range {
  readonly lower: Bound | undefined;
  readonly upper: Bound | undefined;
  readonly reverse: boolean;
  /** Highest number of keys; infinite if there is no limit. */
  readonly limit: number;
}

const RANGE: OptionNames<IteratorOptions & ClearOptions> = {
  prefix: true,
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  limit: true,
  reverse: true,
  snapshot: true,
  signal: true,
};

/** An undefined bound is the first page. An undefined prefix would read everybody's keys. */
const checkRead = guardedCheck(['prefix']);

/** Turns a key of a space into the whole key. Throws `DLE_INVALID_ARGUMENT`. */
export type KeyOf = (key: string) => string;

/** The options that a space passes to its store, as the program gave them. `rangeOf` checks them. */
export class RangeInSpace implements IteratorOptions {
  readonly relative: IteratorOptions;
  readonly keyOf: KeyOf;
  readonly snapshot: Snapshot | undefined;
  readonly signal: AbortSignal | undefined;

  constructor(relative: IteratorOptions, keyOf: KeyOf) {
    this.relative = relative;
    this.keyOf = keyOf;
    this.snapshot = relative?.snapshot;
    this.signal = relative?.signal;
  }
}

/**
 * Converts the options of the method `call` to a range. Copies the keys. Calls that delete pass
 * `checkWriteOptions`. Throws `DLE_INVALID_ARGUMENT`.
 */
export function rangeOf(
  given: IteratorOptions,
  call: string,
  check: typeof checkOptions = checkRead,
): Range {
  const isInSpace = given instanceof RangeInSpace;
  const options = isInSpace ? given.relative : given;
  const keyOf = isInSpace ? given.keyOf : undefined;
  if (options === null) {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      `${call}: the range must be an object, for example { prefix: "a" }`,
    );
  }
  check(options, RANGE, call);
  checkSignal(options.signal, call);
  const { prefix = keyOf && '', gt, gte, lt, lte, reverse = false, limit } = options;
  if (typeof reverse !== 'boolean') {
    throw new DleError(
      'DLE_INVALID_ARGUMENT',
      `reverse must be true or false, not ${String(reverse)}`,
    );
  }
  const first = boundOf(prefix, true, keyOf);
  const lower = inner(boundOf(gte, true, keyOf), boundOf(gt, false, keyOf), 1);
  const upper = inner(boundOf(lte, true, keyOf), boundOf(lt, false, keyOf), -1);
  return {
    lower: inner(lower, first, 1),
    upper: inner(upper, first && endOf(first.key), -1),
    reverse,
    limit: limitOf(limit),
  };
}

/** Whether the range contains `key`. Ignores the limit. */
export function isWithin({ lower, upper }: Range, key: Uint8Array): boolean {
  return isBehind(lower, key, 1) && isBehind(upper, key, -1);
}

function isBehind(bound: Bound | undefined, key: Uint8Array, direction: number): boolean {
  if (bound === undefined) return true;
  const order = compareBytes(key, bound.key) * direction;
  return order > 0 || (order === 0 && bound.inclusive);
}

/** Returns the bounds of the range in the form that a clear has. Undefined if it is empty. */
export function spanOf(range: Range): KeySpan | undefined {
  const [lower, upper] = [shortened(range.lower, false), shortened(range.upper, true)];
  const from = lower === undefined || lower.inclusive ? lower?.key : keyAfter(lower.key);
  const to = upper?.inclusive === true ? keyAfter(upper.key) : upper?.key;
  if (lower !== undefined && from === undefined) return undefined;
  const isEmpty = to !== undefined && compareBytes(from ?? EMPTY_BYTES, to) >= 0;
  return isEmpty ? undefined : { from: from ?? EMPTY_BYTES, to };
}

/** Shortens a bound that is longer than any key. The result divides the keys in the same way. */
function shortened(bound: Bound | undefined, inclusive: boolean): Bound | undefined {
  if (bound === undefined || bound.key.length <= MAX_STORE_KEY_BYTES) return bound;
  return { key: bound.key.subarray(0, MAX_STORE_KEY_BYTES), inclusive };
}

/** Returns the lowest key above `key`. Undefined if there is none. */
export function keyAfter(key: Uint8Array): Uint8Array | undefined {
  return key.length === MAX_STORE_KEY_BYTES
    ? prefixEnd(key)
    : concatBytes([key, new Uint8Array(1)]);
}

/** Returns the stricter bound. `direction` is 1 for lower bounds and -1 for upper bounds. */
export function inner(
  one: Bound | undefined,
  other: Bound | undefined,
  direction: number,
): Bound | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  const order = compareBytes(one.key, other.key) * direction;
  return order > 0 || (order === 0 && other.inclusive) ? one : other;
}

/** Returns the upper bound of all keys with this prefix. Undefined if there is none. */
function endOf(prefix: Uint8Array): Bound | undefined {
  let { length } = prefix;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  if (length === 0) return undefined;
  const key = boundBytes(length === prefix.length ? prefix : prefix.subarray(0, length));
  key[length - 1]!++;
  return { key, inclusive: false };
}

function boundOf(key: BytesLike | undefined, inclusive: boolean, keyOf?: KeyOf): Bound | undefined {
  if (key === undefined) return undefined;
  return { key: boundBytes(keyOf?.(key as string) ?? key), inclusive };
}

/**
 * The memory that bounds share, because separate memory would take a third of the time of a short
 * range. No user gets a part of it, so it cannot be detached while the addon reads a bound.
 */
const POOL_BYTES = 8 * 1024;
const MAX_POOLED_LENGTH = 512;
let pool = { bytes: Buffer.alloc(0), buffer: new ArrayBuffer(0), at: POOL_BYTES };

/** Returns a copy of a key. Throws `DLE_INVALID_ARGUMENT`. */
export function boundBytes(key: BytesLike): Uint8Array {
  let { length } = typeof key === 'string' ? key : bytesOf(key, 'key');
  if (length > MAX_POOLED_LENGTH) return ownBytesOf(key, 'key');
  // A character takes up to three bytes.
  if (pool.at + 3 * length >= POOL_BYTES) {
    const bytes = Buffer.allocUnsafeSlow(POOL_BYTES);
    pool = { bytes, buffer: bytes.buffer, at: 0 };
  }
  const { bytes, buffer, at } = pool;
  if (typeof key === 'string') {
    length = bytes.write(key, at);
    if (length > key.length) checkWellFormed(key, 'key');
  } else bytes.set(key, at);
  pool.at += length;
  return new Uint8Array(buffer, at, length);
}

function limitOf(limit: number | undefined): number {
  if (limit === undefined || limit === -1 || limit === Number.POSITIVE_INFINITY) {
    return Number.POSITIVE_INFINITY;
  }
  if (Number.isSafeInteger(limit) && limit >= 0) return limit;
  const message = `limit must be an integer of 0 or more, or -1 for no limit, not ${String(limit)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
