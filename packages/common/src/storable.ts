/** Finds the parts of a value that JSON or MessagePack would lose or change without an error. */

type Format = 'JSON' | 'MessagePack';

interface Loss {
  /** Names the part, such as "the Float32Array". */
  readonly what: string;
  /** The fields that lead to the part, the innermost first. */
  readonly fields: (string | number)[];
}

/** Throws if `format` cannot hold all of `value`, which must have no cycle. */
export function checkStorable(value: unknown, format: Format): void {
  const loss = lossIn(value, format);
  if (loss === undefined) return;
  const { what, fields } = loss;
  const where = fields.length === 0 ? '' : ` in the field "${fields.reverse().join('.')}"`;
  throw new TypeError(
    `${format} cannot hold ${what}${where}: convert it to plain data, or use a codec of your own`,
  );
}

function lossIn(value: unknown, format: Format): Loss | undefined {
  if (typeof value === 'string') {
    return format === 'JSON' || isWellFormed(value) ? undefined : lost('half a surrogate pair');
  }
  if (typeof value === 'number') {
    return Number.isFinite(value) || format !== 'JSON' ? undefined : lost(`the number ${value}`);
  }
  if (typeof value === 'object') return value === null ? undefined : lossInObject(value, format);
  const isCode = typeof value === 'function' || typeof value === 'symbol';
  return isCode ? lost(`the ${typeof value}`) : undefined;
}

function lossInObject(value: object, format: Format): Loss | undefined {
  const { toJSON } = value as { readonly toJSON?: unknown };
  const isPlain = value.constructor === Object;
  // msgpackr ignores the `toJSON` of plain objects and arrays.
  if (typeof toJSON !== 'function' || format !== 'JSON') {
    if (isPlain) return lossInFields(value, format);
    if (Array.isArray(value)) return lossInElements(value, format);
  }
  const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (type === 'Date') {
    if (Number.isNaN((value as Date).getTime())) return lost('the invalid Date');
    return format === 'JSON' || value instanceof Date ? undefined : lost('a Date of another realm');
  }
  if (format === 'MessagePack') {
    // These are the tests by which msgpackr knows the types. It asks none of them for `toJSON`.
    if (value instanceof Uint8Array || value instanceof ArrayBuffer) return undefined;
    if (value instanceof Set) return lossInElements([...value], format);
    if (value.constructor === Map) return lossInMap(value as Map<unknown, unknown>);
    if (ArrayBuffer.isView(value) || value instanceof Error || value instanceof RegExp) {
      return lost(`the ${type}`);
    }
  }
  const converted: unknown = typeof toJSON === 'function' ? toJSON.call(value, '') : value;
  if (converted !== value) return lossIn(converted, format);
  if (type !== 'Object' && type !== 'Module' && !isTaggedRecord(value)) return lost(`the ${type}`);
  if (hasOnlyPrivateFields(value)) return lost(`the ${value.constructor.name}`);
  return lossInFields(value, format);
}

function lossInElements(elements: readonly unknown[], format: Format): Loss | undefined {
  for (let at = 0; at < elements.length; at++) {
    const loss = lossIn(elements[at], format);
    if (loss !== undefined) return below(at, loss);
  }
  return undefined;
}

function lossInFields(value: object, format: Format): Loss | undefined {
  let isEmpty = true;
  for (const name in value) {
    isEmpty = false;
    // msgpackr renames `__proto__` when it reads.
    const isBadName = format !== 'JSON' && (name === '__proto__' || !isWellFormed(name));
    if (isBadName) return lost(`the name ${JSON.stringify(name)}`);
    const loss = lossIn((value as Record<string, unknown>)[name], format);
    if (loss !== undefined && Object.hasOwn(value, name)) return below(name, loss);
  }
  // Before Node 22, iterators have the constructor of plain objects.
  const isHidden = isEmpty && Symbol.toStringTag in value;
  return isHidden ? lost(`the ${String(value[Symbol.toStringTag as never])}`) : undefined;
}

/** A `Map` is read as an object, so each key must have a text of its own. */
function lossInMap(map: ReadonlyMap<unknown, unknown>): Loss | undefined {
  const fields: Record<string, unknown> = Object.create(null);
  for (const [key, value] of map) {
    if (!['string', 'number', 'bigint', 'boolean'].includes(typeof key)) {
      return lost(`the Map with a key of type ${typeof key}`);
    }
    if (String(key) in fields) return lost(`the Map with two keys "${key}"`);
    fields[String(key)] = value;
  }
  return lossInFields(fields, 'MessagePack');
}

/** Whether `value` has fields, and a class of the application that sets `Symbol.toStringTag`. */
function isTaggedRecord(value: object): boolean {
  let own = Object.getPrototypeOf(value) as object | null;
  for (; own !== null && Object.getPrototypeOf(own) !== null; own = Object.getPrototypeOf(own)) {
    if (Reflect.get(globalThis, own.constructor?.name) === own.constructor) return false;
  }
  return own === Object.prototype && Symbol.toStringTag in value && Object.keys(value).length > 0;
}

/** Getters of a class show that an object without fields has private ones. */
function hasOnlyPrivateFields(value: object): boolean {
  if (Object.keys(value).length > 0) return false;
  const own = Object.getPrototypeOf(value) as object | null;
  if (own === null || Object.getPrototypeOf(own) === null) return false;
  return Object.values(Object.getOwnPropertyDescriptors(own)).some(({ get }) => get);
}

function isWellFormed(text: string): boolean {
  return (text as string & { isWellFormed(): boolean }).isWellFormed();
}

function lost(what: string): Loss {
  return { what, fields: [] };
}

function below(field: string | number, loss: Loss): Loss {
  loss.fields.push(field);
  return loss;
}
