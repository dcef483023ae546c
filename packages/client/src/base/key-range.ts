import { checkOptions, concatBytes, DleError, MAX_KEY_BYTES, type OptionNames } from '@dle/common';
import { EMPTY_BYTES, prefixEnd } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import { type Bytes, keyOf } from './bytes.js';
import { checkGuarded } from './guards.js';

/**
 * One key, all keys that begin with `prefix`, or the keys from `gte` up to but not including `lt`.
 */
export type KeyRange =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | { readonly gte?: Bytes | undefined; readonly lt?: Bytes | undefined };

interface AnyRange {
  readonly key?: Bytes;
  readonly prefix?: Bytes;
  readonly gte?: Bytes;
  readonly lt?: Bytes;
}

const NAMES: OptionNames<AnyRange> = { key: true, prefix: true, gte: true, lt: true };

/**
 * Returns the bounds of a range that decides what a write does. Refuses a bound that is named but
 * undefined: only `{}` means all keys.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function guardedBoundsOf(range: KeyRange, call: 'deleteRange' | 'txn'): KeyBounds {
  checkGuarded(range as AnyRange, NAMES, call);
  return boundsOf(range, call);
}

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function boundsOf(range: KeyRange, call: string): KeyBounds {
  checkOptions(range as AnyRange, NAMES, call);
  if (range === null || typeof range !== 'object') {
    const message = `${call}: a range must be { key }, { prefix }, { gte, lt }, or {} for all keys`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  const { key, prefix, gte, lt } = range as AnyRange;
  const hasBounds = gte !== undefined || lt !== undefined;
  if ([key !== undefined, prefix !== undefined, hasBounds].filter(Boolean).length > 1) {
    const message = `${call}: key, prefix and bounds exclude each other: set only one of them`;
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
  if (key !== undefined) {
    const bytes = new Uint8Array(keyOf(key, 'key'));
    return { gte: bytes, lt: nextKey(bytes) };
  }
  if (prefix !== undefined) {
    const bytes = new Uint8Array(keyOf(prefix, 'prefix'));
    return { gte: bytes, lt: prefixEnd(bytes) };
  }
  return {
    gte: gte === undefined ? EMPTY_BYTES : new Uint8Array(keyOf(gte, 'gte')),
    lt: lt === undefined ? undefined : new Uint8Array(keyOf(lt, 'lt')),
  };
}

/**
 * Returns the first key after `key`, or `undefined` if there is none. A bound is never longer than
 * the longest key.
 */
function nextKey(key: Uint8Array): Uint8Array | undefined {
  // No key is longer than `MAX_KEY_BYTES`, so a key of that length cannot be extended.
  return key.length < MAX_KEY_BYTES ? concatBytes([key, Uint8Array.of(0)]) : prefixEnd(key);
}
