/** Finds the parts of a value that JSON or MessagePack would lose or change without an error. */
import { types } from 'node:util';

type Format = 'JSON' | 'MessagePack';

/** The place of a part in the whole value, which itself has no parent. */
interface Place {
  readonly field: string | number;
  readonly parent: Place | undefined;
}

interface Part extends Place {
  readonly value: object;
}

/** The classes that msgpackr writes in a way of its own, apart from typed arrays. */
const PACKED_CLASSES: readonly unknown[] = [
  ...[Object, Map, Set, Date],
  ...[Error, RegExp, ArrayBuffer, DataView],
];

/**
 * Throws if `format` cannot hold all of `value`. The check visits the same parts as the encoder,
 * which must have run before, because only that notices a cycle.
 */
export function checkStorable(value: unknown, format: Format): void {
  new Check(format).run(value);
}

class Check {
  readonly #format: Format;
  /** The objects to visit. A recursion would not get as deep as the encoders do. */
  readonly #parts: Part[] = [];

  constructor(format: Format) {
    this.#format = format;
  }

  run(value: unknown): void {
    this.#visit(value, '', undefined);
    for (let part = this.#parts.pop(); part !== undefined; part = this.#parts.pop()) {
      if (this.#format === 'JSON') this.#checkForJson(part);
      else this.#checkForMessagePack(part);
    }
  }

  #visit(value: unknown, field: string | number, parent: Place | undefined): void {
    if (typeof value === 'string') {
      if (this.#format === 'JSON' || isWellFormed(value)) return;
      this.#refuse('half a surrogate pair', { field, parent });
    } else if (typeof value === 'number') {
      if (this.#format !== 'JSON' || Number.isFinite(value)) return;
      this.#refuse(`the number ${value}`, { field, parent });
    } else if (isObject(value)) this.#parts.push({ value, field, parent });
    else if (typeof value === 'symbol') this.#refuse('the symbol', { field, parent });
  }

  /** `JSON.stringify` calls `toJSON` with the name of the field, and not again on the result. */
  #checkForJson(part: Part): void {
    const toJSON = converterOf(part.value);
    const value = toJSON === undefined ? part.value : toJSON.call(part.value, String(part.field));
    if (value === null && isInvalidDate(part.value)) this.#refuse('the invalid Date', part);
    if (!isObject(value)) this.#visit(value, part.field, part.parent);
    else if (Array.isArray(value)) this.#checkElements(value, part);
    else if (isBoxed(value)) this.#visit(value.valueOf(), part.field, part.parent);
    else this.#checkRecord(value, part);
  }

  /** These are the tests by which msgpackr knows the types. */
  #checkForMessagePack(part: Part): void {
    const { value } = part;
    if (value.constructor === Object) this.#checkRecord(value, part);
    else if (Array.isArray(value)) this.#checkElements(value, part);
    else if (isInvalidDate(value)) this.#refuse('the invalid Date', part);
    else if (isPackedByToJson(value)) this.#checkConverted(part);
    else if (value instanceof Set) this.#checkElements([...value], part);
    else if (value.constructor === Map) this.#checkMap(value as Map<unknown, unknown>, part);
    else if (value instanceof Error) this.#refuse('the Error', part);
    else if (!(value instanceof Date || isBytes(value))) this.#checkRecord(value, part);
  }

  /** msgpackr calls `toJSON` without an argument, and treats the result as any other value. */
  #checkConverted(part: Part): void {
    const { value } = part;
    if (types.isDate(value) && !(value instanceof Date)) {
      this.#refuse('a Date of another realm', part);
    }
    const converted = converterOf(value)?.call(value);
    if (converted === value) this.#checkRecord(value, part);
    else this.#visit(converted, part.field, part.parent);
  }

  #checkElements(elements: readonly unknown[], place: Place): void {
    for (let at = 0; at < elements.length; at++) this.#visit(elements[at], at, place);
  }

  /** Checks an object of which the encoder writes only the fields. */
  #checkRecord(record: object, place: Place): void {
    const hidden = typeWithHiddenContent(record);
    if (hidden !== undefined) this.#refuse(`the ${hidden}`, place);
    for (const name of Object.keys(record)) {
      const value = (record as Record<string, unknown>)[name];
      if (value === undefined) continue;
      if (this.#format === 'JSON') {
        // A `toJSON` that copies the fields of its object copies itself too. It is not data.
        if (name === 'toJSON' && typeof value === 'function') continue;
      } else if (name === '__proto__' || !isWellFormed(name)) {
        // msgpackr renames `__proto__` when it reads.
        this.#refuse(`the name ${JSON.stringify(name)}`, place);
      }
      this.#visit(value, name, place);
    }
  }

  /** A `Map` is read as an object, so each key must have a text of its own. */
  #checkMap(map: ReadonlyMap<unknown, unknown>, place: Place): void {
    const fields: Record<string, unknown> = Object.create(null);
    for (const [key, value] of map) {
      if (key === undefined || isObject(key)) {
        this.#refuse(`the Map with a key of type ${typeof key}`, place);
      }
      if (String(key) in fields) this.#refuse(`the Map with two keys "${key}"`, place);
      fields[String(key)] = value ?? null;
    }
    this.#checkRecord(fields, place);
  }

  #refuse(what: string, place: Place): never {
    const fields: (string | number)[] = [];
    for (let at = place; at.parent !== undefined; at = at.parent) fields.push(at.field);
    const where = fields.length === 0 ? '' : ` in the field "${fields.reverse().join('.')}"`;
    const advice = 'convert it to plain data, or use a codec of your own';
    throw new TypeError(`${this.#format} cannot hold ${what}${where}: ${advice}`);
  }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' ? value !== null : typeof value === 'function';
}

function isBoxed(value: object): boolean {
  return value.constructor !== Object && types.isBoxedPrimitive(value);
}

function isBytes(value: object): boolean {
  return (
    value instanceof Uint8Array ||
    value instanceof Uint8ClampedArray ||
    value instanceof ArrayBuffer
  );
}

function isInvalidDate(value: object): boolean {
  return types.isDate(value) && Number.isNaN(value.getTime());
}

function converterOf(value: object): ((field?: string) => unknown) | undefined {
  const { toJSON } = value as { readonly toJSON?: () => unknown };
  return typeof toJSON === 'function' ? toJSON : undefined;
}

/** msgpackr ignores the `toJSON` of the classes that it knows, but not one that a subclass adds. */
function isPackedByToJson(value: object): boolean {
  const toJSON = converterOf(value);
  if (toJSON === undefined || PACKED_CLASSES.includes(value.constructor)) return false;
  return toJSON !== Date.prototype.toJSON && toJSON !== Buffer.prototype.toJSON;
}

/** Returns the name of the type of `value`, if its fields are not all of its content. */
function typeWithHiddenContent(value: object): string | undefined {
  if (typeof value === 'function') return 'function';
  // Before Node 22, iterators have the constructor of plain objects, and differ only by their tag.
  if (value.constructor === Object && !(Symbol.toStringTag in value)) return undefined;
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (tag === 'Object') return hasOnlyPrivateFields(value) ? value.constructor.name : undefined;
  const isRecord = tag === 'Module' || (Object.keys(value).length > 0 && !extendsBuiltIn(value));
  return isRecord ? undefined : tag;
}

/** Whether `value` belongs to a class of JavaScript or Node that holds data, in any realm. */
function extendsBuiltIn(value: object): boolean {
  let own = Object.getPrototypeOf(value) as object | null;
  for (; own !== null; own = Object.getPrototypeOf(own)) {
    const type: unknown = own.constructor;
    if (typeof type !== 'function' || type.name === 'Object' || type === EventTarget) continue;
    if (Reflect.get(globalThis, type.name) === type) return true;
    if (Function.prototype.toString.call(type).includes('[native code]')) return true;
  }
  return false;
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
