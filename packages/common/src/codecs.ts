import { toText } from './bytes.js';
import { DleError } from './errors.js';
import { checkStorable } from './storable.js';

/** Converts the values of a namespace to bytes and back. Both methods may throw. */
export interface Codec<Value> {
  encode(value: Value): Uint8Array | string;
  decode(bytes: Uint8Array): Value;
}

/** The codec that leaves bytes unchanged. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => {
    if (typeof value !== 'string') return value;
    throw new TypeError('it is a string, and would come back as bytes: use the codec utf8');
  },
  decode: (value) => value,
};

/** The codec that stores strings as UTF-8. */
export const utf8: Codec<string> = {
  encode: (value) => {
    if (typeof value === 'string') return value;
    throw new TypeError(`it is of type ${typeof value}, not a string`);
  },
  decode: (value) => textOf(value),
};

const JSON_CODEC: Codec<unknown> = {
  encode: (value) => {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError(`JSON cannot hold a value of type ${typeof value}`);
    checkStorable(value, 'JSON');
    return text;
  },
  decode: (value) => JSON.parse(textOf(value)),
};

/**
 * Returns the codec that stores values as JSON. It refuses what JSON would lose or change, such as
 * a `Date`, an object of a class, or `NaN`. The codec does not check that a value has the type
 * `Value`. All calls return the same object, so that live maps can share their content.
 */
export function json<Value = unknown>(): Codec<Value>;
export function json(schema?: unknown): Codec<unknown> {
  refuseSchema('json', schema);
  return JSON_CODEC;
}

/** An ignored schema would look as if it validated the values. @throws DleError */
export function refuseSchema(codec: string, schema: unknown): void {
  if (schema === undefined) return;
  const message =
    `${codec}() takes no argument, and validates no value: ` +
    'for a schema, write a codec { encode, decode } that calls it';
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}

function textOf(value: Uint8Array): string {
  const text = toText(value);
  if (text === undefined) throw new DleError('DLE_FORMAT', 'it is not UTF-8');
  return text;
}
