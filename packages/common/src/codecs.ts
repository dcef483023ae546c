import { toText } from './bytes.js';
import { DleError } from './errors.js';

/** Converts the values of a space to bytes and back. Both methods may throw. */
export interface Codec<Value> {
  encode(value: Value): Uint8Array | string;
  decode(bytes: Uint8Array): Value;
}

/** Leaves bytes unchanged. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/** Stores strings as UTF-8. */
export const utf8: Codec<string> = {
  encode: (value) => {
    if (typeof value === 'string') return value;
    throw new TypeError(`it is of type ${typeof value}, not a string`);
  },
  decode: (value) => textOf(value),
};

/** Types that have no enumerable fields, and that JSON still stores correctly. */
const STORED_WHOLE: ReadonlySet<string> = new Set(['Array', 'Boolean', 'Number', 'String']);

const JSON_CODEC: Codec<unknown> = {
  encode: (value) => {
    const text = JSON.stringify(value);
    if (text === undefined) throw new TypeError(`JSON cannot hold a value of type ${typeof value}`);
    // Hidden content shows as `{}`, so only such a text needs the slower second pass.
    if (text.includes('{}')) JSON.stringify(value, refuseHiddenContent);
    return text;
  },
  decode: (value) => JSON.parse(textOf(value)),
};

/**
 * Stores values as JSON. It refuses an object whose content JSON cannot see, such as a `Map`.
 * The codec does not check that a value has the type `Value`. All calls
 * return the same object, so that live maps can share their content.
 */
export function json<Value = unknown>(): Codec<Value> {
  return JSON_CODEC as Codec<Value>;
}

/** A replacer that throws for an object that has content, but would be stored as `{}`. */
function refuseHiddenContent(field: string, value: unknown): unknown {
  const type = hiddenContentOf(value);
  if (type === undefined) return value;
  const where = field === '' ? '' : ` in the field "${field}"`;
  throw new TypeError(
    `JSON would store the ${type}${where} as {}: convert it, or give it a toJSON`,
  );
}

/** Returns the type of an object without fields that keeps its content elsewhere. */
export function hiddenContentOf(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (STORED_WHOLE.has(tag) || Object.keys(value).length > 0) return undefined;
  if (tag !== 'Object') return tag;
  // Getters of a class show that it has private fields.
  const own = Object.getPrototypeOf(value) as object | null;
  if (own === null || Object.getPrototypeOf(own) === null) return undefined;
  const hasGetter = Object.values(Object.getOwnPropertyDescriptors(own)).some(({ get }) => get);
  return hasGetter ? own.constructor.name : undefined;
}

function textOf(value: Uint8Array): string {
  const text = toText(value);
  if (text === undefined) throw new DleError('DLE_FORMAT', 'it is not UTF-8');
  return text;
}
