/*
 * The key of a Redis collection, or of a string that is too long for native calls, holds a label
 * such as `(Redis list)` in place of a value. A plain value may have the same text, so only a node
 * can tell them apart.
 */
import { DleError, type ErrorDetails } from '@dle/common';

/** Returns the error for a call that wants the value of `key`, which has only `label`. */
export function notAValue(
  key: string | Uint8Array,
  label: string,
  details?: ErrorDetails,
): DleError {
  const name = `${Buffer.from(key)}`;
  const message =
    `the key "${name}" holds a ${label.slice(1, -1)}, which has no value for this client: ` +
    'read it with a Redis client';
  return new DleError('DLE_WRONG_TYPE', message, { details: { key: name, label, ...details } });
}

/** Completes an entry or a change that has a label. Only reading its field `value` throws. */
export function withLabel<Fields extends { readonly key: Uint8Array }>(
  fields: Fields,
  label: string,
): Fields & { readonly label: string; readonly value: never } {
  const get = (): never => {
    throw notAValue(fields.key, label);
  };
  return Object.defineProperty({ ...fields, label }, 'value', { get }) as never;
}
