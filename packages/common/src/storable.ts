/** Finds the parts of a value that JSON or MessagePack would lose, or return as another type. */

type Format = 'JSON' | 'MessagePack';

/** Deeper parts are checked by a new recursion, because the encoders get deeper than one does. */
const MAX_DEPTH = 500;

/** What cannot be stored, and the fields that lead to it, from the innermost on. */
interface Refusal {
  readonly what: string;
  /** Whether MessagePack could hold it. */
  readonly isPacked: boolean;
  readonly fields: (string | number)[];
}

/**
 * Throws if `format` would not return `value` as it is. The encoder must have run before, because
 * only that notices a cycle.
 */
export function checkStorable(value: unknown, format: Format): void {
  const isJson = format === 'JSON';
  const deep: object[] = [];
  let found = check(value, isJson, 0, deep);
  while (found === undefined && deep.length > 0) found = check(deep.pop(), isJson, 0, deep);
  if (found === undefined) return;
  const { what, fields } = found;
  const where = fields.length === 0 ? '' : ` in the field "${fields.reverse().join('.')}"`;
  const codec = found.isPacked ? 'the codec msgpack()' : 'a codec of your own';
  const advice = `convert it to plain data, or use ${codec}`;
  throw new TypeError(`${format} cannot hold ${what}${where}: ${advice}`);
}

function check(
  value: unknown,
  isJson: boolean,
  depth: number,
  deep: object[],
): Refusal | undefined {
  if (typeof value === 'string') {
    return isJson || value.isWellFormed() ? undefined : refusal('half a surrogate pair');
  }
  if (typeof value === 'number') {
    return !isJson || Number.isFinite(value) ? undefined : refusal(`the number ${value}`, true);
  }
  if (typeof value === 'object') {
    return value === null ? undefined : checkObject(value, isJson, depth + 1, deep);
  }
  if (typeof value === 'boolean' || (typeof value === 'bigint' && !isJson)) return undefined;
  return refusal(value === undefined ? 'undefined' : `the ${typeof value}`);
}

function checkObject(
  value: object,
  isJson: boolean,
  depth: number,
  deep: object[],
): Refusal | undefined {
  if (depth > MAX_DEPTH) return void deep.push(value);
  const hasToJson = typeof (value as { readonly toJSON?: unknown }).toJSON === 'function';
  if (Array.isArray(value)) {
    // In any realm, the prototype of arrays is an array, and that of a subclass is not.
    const isArray = value.constructor === Array || Array.isArray(Object.getPrototypeOf(value));
    if (!isArray || hasToJson) return refusalOf(value);
    for (let at = 0; at < value.length; at++) {
      const found = check(value[at], isJson, depth, deep);
      if (found !== undefined) return within(at, found);
    }
    return undefined;
  }
  // Async iterators have the constructor of plain objects, and differ only by their tag.
  if ((value.constructor !== Object || Symbol.toStringTag in value) && !isPlain(value)) {
    return !isJson && isPacked(value) ? undefined : refusalOf(value);
  }
  if (hasToJson) return within('toJSON', refusal('the function'));
  for (const name in value) {
    const field = (value as Record<string, unknown>)[name];
    if (field === undefined) continue;
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 optimizes only this form away.
    if (!Object.prototype.hasOwnProperty.call(value, name)) {
      if (name in Object.prototype) continue;
      return refusal(`the inherited field ${JSON.stringify(name)}`);
    }
    // msgpackr renames `__proto__` when it reads.
    if (!isJson && (name === '__proto__' || !name.isWellFormed())) {
      return refusal(`the name ${JSON.stringify(name)}`);
    }
    const found = check(field, isJson, depth, deep);
    if (found !== undefined) return within(name, found);
  }
  const symbols = Object.getOwnPropertySymbols(value);
  return symbols.length === 0 ? undefined : checkSymbols(value, symbols);
}

/** Libraries hide their own notes under symbols that are not enumerable. Those are not data. */
function checkSymbols(value: object, symbols: readonly symbol[]): Refusal | undefined {
  const key = symbols.find((one) => Object.prototype.propertyIsEnumerable.call(value, one));
  return key && refusal(`the key ${String(key)}`);
}

function refusal(what: string, isPacked = false): Refusal {
  return { what, isPacked, fields: [] };
}

function refusalOf(value: object): Refusal {
  const isInvalid = value instanceof Date && Number.isNaN(value.getTime());
  return refusal(
    `the ${isInvalid ? 'invalid Date' : value.constructor?.name || 'object of a class'}`,
    isPacked(value),
  );
}

function within(field: string | number, found: Refusal): Refusal {
  found.fields.push(field);
  return found;
}

/** Whether `value` has no class, like an object literal of any realm. */
function isPlain(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Whether MessagePack has a type for `value`: bytes, or a valid date. */
function isPacked(value: object): boolean {
  if (value instanceof Uint8Array) {
    const { toJSON } = value as Buffer;
    return typeof toJSON !== 'function' || toJSON === Buffer.prototype.toJSON;
  }
  const isDate = Object.getPrototypeOf(value) === Date.prototype;
  return isDate && !Number.isNaN((value as Date).getTime());
}
