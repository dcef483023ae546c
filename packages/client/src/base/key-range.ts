import { compareBytes, concatBytes, DleError, MAX_KEY_BYTES, type OptionNames } from '@dle/common';
import { EMPTY_BYTES, guardedCheck, prefixEnd } from '@dle/common/internal';
import type { KeyBounds } from '@dle/protocol';
import { type Bytes, keyOf, transientKeyOf } from './bytes.js';
import { checkGuarded } from './guards.js';

/**
 * One key, or the keys that begin with `prefix` and lie within the bounds. The bounds are whole
 * keys, and combine with each other and with `prefix`.
 */
export type KeyRange =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | {
      readonly gt?: Bytes | undefined;
      readonly gte?: Bytes | undefined;
      readonly lt?: Bytes | undefined;
      readonly lte?: Bytes | undefined;
    };

type AnyRange = Readonly<Partial<Record<'key' | 'prefix' | 'gt' | 'gte' | 'lt' | 'lte', Bytes>>>;

const NAMES: OptionNames<AnyRange> = {
  key: true,
  prefix: true,
  gt: true,
  gte: true,
  lt: true,
  lte: true,
};

/** An undefined bound is the first page. An undefined key or prefix would read everybody's keys. */
const checkRead = guardedCheck(['key', 'prefix']);

/** @throws DleError `DLE_INVALID_ARGUMENT` */
export function checkRange(range: KeyRange, call: string): void {
  checkRead(range as AnyRange, NAMES, call);
  if (range !== null && typeof range === 'object') return;
  const message = `${call}: a range must be { key }, { prefix }, { gte, lt }, or {} for all keys`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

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
  checkRange(range, call);
  const { key, prefix, gt, gte, lt, lte } = range as AnyRange;
  if (key !== undefined) {
    if ([prefix, gt, gte, lt, lte].some((other) => other !== undefined)) {
      const message = `${call}: key and prefix or bounds exclude each other: leave out one of them`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    const bytes = ownKey(key, 'key');
    return { gte: bytes, lt: nextKey(bytes) };
  }
  let from = prefix === undefined ? EMPTY_BYTES : ownKey(prefix, 'prefix');
  let to = prefix === undefined ? undefined : prefixEnd(from);
  if (lt !== undefined) to = lower(to, ownKey(lt, 'lt'));
  if (lte !== undefined) to = lower(to, nextKey(ownKey(lte, 'lte')));
  if (gte !== undefined) from = higher(from, ownKey(gte, 'gte'));
  if (gt !== undefined) {
    const bytes = ownKey(gt, 'gt');
    const next = nextKey(bytes);
    from = higher(from, next ?? bytes);
    // No key follows the highest one, so the range is empty.
    if (next === undefined) to = lower(to, bytes);
  }
  return { gte: from, lt: to };
}

function ownKey(key: Bytes, name: string): Uint8Array {
  return typeof key === 'string' ? transientKeyOf(key, name) : keyOf(key, name);
}

function higher(one: Uint8Array, other: Uint8Array): Uint8Array {
  return compareBytes(one, other) > 0 ? one : other;
}

/** Returns the stricter of two upper bounds. `undefined` is no bound. */
function lower(one: Uint8Array | undefined, other: Uint8Array | undefined): Uint8Array | undefined {
  if (one === undefined || other === undefined) return one ?? other;
  return compareBytes(one, other) < 0 ? one : other;
}

/**
 * Returns the first key after `key`, or `undefined` if there is none. A bound is never longer than
 * the longest key.
 */
function nextKey(key: Uint8Array): Uint8Array | undefined {
  // No key is longer than `MAX_KEY_BYTES`, so a key of that length cannot be extended.
  return key.length < MAX_KEY_BYTES ? concatBytes([key, Uint8Array.of(0)]) : prefixEnd(key);
}
