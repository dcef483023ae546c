import { equalBytes } from '@dle/common';
import type { Condition, FailedCondition, KeyBounds } from '@dle/protocol';
import type { StoredValue } from '@dle/storage';
import { LIST_WORK } from '../../base/shared/work-meter.js';
import { hasLabel, type KeyEntry } from '../keyspace/key-state.js';
import type { RequestKeys } from '../keyspace/request-keys.js';
import type { LatestState } from '../records/latest-state.js';
import { clientKeysIn, lockKey } from '../records/system-keys.js';

/** A condition that depends on one key. */
type KeyCondition = Exclude<Condition, { readonly range: KeyBounds }>;

/** Returns the first condition of a transaction that is not met. */
export function findFailedCondition(
  state: LatestState,
  keys: RequestKeys,
  conditions: readonly Condition[],
): FailedCondition | undefined {
  for (const [place, condition] of conditions.entries()) {
    if ('range' in condition) {
      const isEmpty = firstKeyIn(state, keys, condition.range) === undefined;
      if (isEmpty !== (condition.type === 'none')) return { place, revision: 0 };
      continue;
    }
    const { type, key } = condition;
    const found = type === 'held' ? state.read(lockKey(key)) : keys.stored(key);
    if (!isMet(condition, found)) return { place, revision: found?.index ?? 0 };
  }
  return undefined;
}

/**
 * Whether a later change can make the condition true. A past revision or a lost lock never comes
 * back.
 */
export function canStillBeMet(condition: Condition): boolean {
  if (condition.type === 'revision') return condition.revision === 0;
  return condition.type !== 'held';
}

function isMet(condition: KeyCondition, found: StoredValue | KeyEntry | undefined): boolean {
  switch (condition.type) {
    case 'revision':
      return condition.revision === (found?.index ?? 0);
    case 'exists':
      return found !== undefined;
    case 'held':
      return condition.token === found?.index;
    case 'value':
      if (found === undefined || ('collection' in found && hasLabel(found))) return false;
      return equalBytes(found.value, condition.value);
  }
}

/** Returns the first key in `range` that belongs to clients, and not to the cluster itself. */
export function firstKeyIn(
  state: LatestState,
  keys: RequestKeys,
  range: KeyBounds,
): Uint8Array | undefined {
  for (const part of clientKeysIn(range)) {
    keys.work.spend(LIST_WORK);
    const listed = state.firstKeyIn(part);
    const first = listed && keys.firstFrom(listed, part);
    if (first !== undefined) return first;
  }
  return undefined;
}
