import { compareBytes, DleError, toText } from '@dle/common';
import { prefixEnd } from '@dle/common/internal';
import type { Operation } from './transactions.js';

/** The keys from `gte` up to but not including `lt`, or the single key `gte`. */
interface Changed {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array | undefined;
  readonly isRange: boolean;
}

/** Maximum length of a key in a message, in characters. */
const MAX_SHOWN_KEY_LENGTH = 100;

/**
 * Refuses operations that name a key twice, whether the key exists or not. A range names all keys
 * in it.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`
 */
export function checkChangedOnce(operations: readonly Operation[]): void {
  if (operations.length < 2) return;
  const all: Changed[] = [];
  for (const operation of operations) addChanged(operation, all);
  // After sorting, any overlap shows between neighbours.
  all.sort((one, other) => compareBytes(one.gte, other.gte));
  for (let at = 1; at < all.length; at++) {
    const { gte } = all[at]!;
    if (!reaches(all[at - 1]!, gte)) continue;
    const message =
      `a transaction can change each key only once, but it names "${textOf(gte)}" twice: ` +
      'a range names all keys in it';
    throw new DleError('DLE_INVALID_ARGUMENT', message);
  }
}

function addChanged(operation: Operation, all: Changed[]): void {
  switch (operation.type) {
    case 'put':
    case 'delete':
    case 'increment':
    case 'touch':
      all.push({ gte: operation.key, lt: undefined, isRange: false });
      return;
    case 'append':
      all.push(keysFrom(operation.key));
      return;
    case 'move':
      // Only the source is checked here. The new key is not known yet, so the leader checks it.
      all.push(keysFrom(operation.from));
      return;
    case 'deleteRange': {
      const { gte, lt } = operation.range;
      const isEmpty = lt !== undefined && compareBytes(lt, gte) <= 0;
      if (!isEmpty) all.push({ gte, lt, isRange: true });
      return;
    }
    default:
      return;
  }
}

function keysFrom(prefix: Uint8Array): Changed {
  return { gte: prefix, lt: prefixEnd(prefix), isRange: true };
}

/** Whether `changed` contains `key`, which is not below its first key. */
function reaches({ gte, lt, isRange }: Changed, key: Uint8Array): boolean {
  if (!isRange) return compareBytes(gte, key) === 0;
  return lt === undefined || compareBytes(key, lt) < 0;
}

function textOf(key: Uint8Array): string {
  return (toText(key) ?? key.toHex()).slice(0, MAX_SHOWN_KEY_LENGTH);
}
