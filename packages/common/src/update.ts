import { DleError } from './errors.js';

/** The type of `DELETE_KEY`. An async function would widen a `unique symbol` to `symbol`. */
export type DeleteKey = symbol & { readonly dle: 'DELETE_KEY' };

/** The function of an `update` returns this to delete the key. */
export const DELETE_KEY: DeleteKey = Symbol.for('dle.deleteKey') as DeleteKey;

/**
 * Returns the new value, or `DELETE_KEY`. If the key does not exist, it gets `undefined`, and may
 * return that argument to leave it so. `Missing` keeps any other `undefined` from compiling.
 */
export type Updater<Value, Next = Value> = <Missing extends undefined>(
  value: Value | Missing,
) => Next | DeleteKey | Missing;

/** An `Updater` that may be asynchronous. */
export type AsyncUpdater<Value, Next = Value> = <Missing extends undefined>(
  value: Value | Missing,
) => Promise<Next | DeleteKey | Missing> | Next | DeleteKey | Missing;

/**
 * Returns what a key holds after an `Updater` has returned `result`.
 *
 * @throws DleError `DLE_INVALID_ARGUMENT`: the key exists, and the function has returned nothing
 */
export function valueAfterUpdate<Next>(
  result: Next | DeleteKey | undefined,
  exists: boolean,
): Next | undefined {
  if (result === DELETE_KEY) return undefined;
  if (result !== undefined || !exists) return result as Next | undefined;
  const message =
    'update: the function has returned nothing, so the key is unchanged: return the new value, ' +
    'or DELETE_KEY to delete the key';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
