import { joinStrings, scan, work } from './budget.js';
import { call, failOnType, metamethod } from './call.js';
import type { Site } from './instruction.js';
import { toNumber, toText } from './numbers.js';
import { fail, LuaError } from './stack.js';
import { first, isTrue, LuaFunction, LuaTable, typeName, type Value } from './values.js';

/** The longest chain of `__index` or `__newindex`. */
const MAX_CHAIN = 100;
/** JavaScript has no strings of twice this length. */
export const MAX_STRING: number = 2 ** 28 - 16;
const READ_ONLY = 'Attempt to modify a readonly table';

export function index(start: Value, key: Value, site: Site): Value {
  let object = start;
  for (let step = 0; step < MAX_CHAIN; step++) {
    let handler: Value;
    if (object instanceof LuaTable) {
      const value = object.get(key);
      if (value !== undefined || object.metatable === undefined) return value;
      handler = object.metatable.get('__index');
      if (handler === undefined) return undefined;
    } else {
      handler = metamethod(object, '__index');
      if (handler === undefined) {
        failOnType('index', object, site, step === 0 ? site.left : undefined);
      }
    }
    if (handler instanceof LuaFunction) return first(call(handler, [object, key], unnamed(site)));
    work(30);
    object = handler;
  }
  fail('loop in gettable', site);
}

export function assign(start: Value, key: Value, value: Value, site: Site): void {
  let object = start;
  for (let step = 0; step < MAX_CHAIN; step++) {
    const handler = metamethod(object, '__newindex');
    if (object instanceof LuaTable) {
      if (object.isReadOnly) fail(READ_ONLY, site);
      checkKey(key, site);
      if (handler === undefined || object.get(key) !== undefined) {
        object.set(key, value);
        return;
      }
      // Lua makes room for the key before it looks for the metamethod.
      object.set(key, undefined);
    } else if (handler === undefined) {
      failOnType('index', object, site, step === 0 ? site.left : undefined);
    }
    if (handler instanceof LuaFunction) {
      call(handler, [object, key, value], unnamed(site));
      return;
    }
    work(30);
    object = handler;
  }
  fail('loop in settable', site);
}

/**
 * Refuses nil and NaN as keys. Without `site`, the message has no position, like all core errors
 * inside a library function.
 */
export function checkKey(key: Value, site?: Site): void {
  if (key !== undefined && !Number.isNaN(key)) return;
  const message = `table index is ${key === undefined ? 'nil' : 'NaN'}`;
  if (site === undefined) throw new LuaError(message);
  fail(message, site);
}

export function checkWritable(table: LuaTable): void {
  if (table.isReadOnly) throw new LuaError(READ_ONLY);
}

export function modulo(left: number, right: number): number {
  return left - Math.floor(left / right) * right;
}

export function power(base: number, exponent: number): number {
  work(50);
  return base === 1 || (base === -1 && Math.abs(exponent) === Infinity) ? 1 : base ** exponent;
}

const ARITHMETIC = {
  __add: (left: number, right: number): number => left + right,
  __sub: (left: number, right: number): number => left - right,
  __mul: (left: number, right: number): number => left * right,
  __div: (left: number, right: number): number => left / right,
  __mod: modulo,
  __pow: power,
  __unm: (left: number): number => -left,
};
type Arithmetic = '__add' | '__sub' | '__mul' | '__div' | '__mod' | '__pow' | '__unm';

/** Arithmetic on operands that are not both numbers. */
export function calculate(event: Arithmetic, left: Value, right: Value, site: Site): Value {
  work(40);
  const a = toNumber(left);
  const b = toNumber(right);
  if (a !== undefined && b !== undefined) return ARITHMETIC[event](a, b);
  const handler = metamethod(left, event) ?? metamethod(right, event);
  if (handler !== undefined) return first(call(handler, [left, right], unnamed(site)));
  if (a === undefined) failOnType('perform arithmetic on', left, site, site.left);
  failOnType('perform arithmetic on', right, site, site.right);
}

export function concatenate(left: Value, right: Value, site: Site): Value {
  const a = toText(left);
  const b = toText(right);
  if (a !== undefined && b !== undefined) {
    if (a.length + b.length > MAX_STRING) fail('string length overflow', site);
    return joinStrings(a, b);
  }
  const handler = metamethod(left, '__concat') ?? metamethod(right, '__concat');
  if (handler !== undefined) return first(call(handler, [left, right], unnamed(site)));
  if (a === undefined) failOnType('concatenate', left, site, site.left);
  failOnType('concatenate', right, site, site.right);
}

export function lengthOf(value: Value, site: Site): number {
  if (value instanceof LuaTable) return value.length();
  if (typeof value === 'string') return value.length;
  failOnType('get length of', value, site, site.left);
}

export function rawEquals(left: Value, right: Value): boolean {
  if (typeof left === 'string' && typeof right === 'string') {
    if (left.length !== right.length) return false;
    scan(left);
    scan(right);
  }
  return left === right;
}

export function equals(left: Value, right: Value, site: Site): boolean {
  if (rawEquals(left, right)) return true;
  if (!(left instanceof LuaTable && right instanceof LuaTable)) return false;
  return compareBy('__eq', left, right, site) ?? false;
}

export function isLess(left: Value, right: Value, site: Site): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left < right;
  if (typeof left === 'string' && typeof right === 'string') return isBefore(left, right);
  return compareBy('__lt', left, right, site) ?? failToCompare(left, right, site);
}

export function isAtMost(left: Value, right: Value, site: Site): boolean {
  if (typeof left === 'number' && typeof right === 'number') return left <= right;
  if (typeof left === 'string' && typeof right === 'string') return !isBefore(right, left);
  return (
    compareBy('__le', left, right, site) ??
    !(compareBy('__lt', right, left, site) ?? failToCompare(left, right, site))
  );
}

function isBefore(left: string, right: string): boolean {
  work(30);
  scan(left);
  scan(right);
  return left < right;
}

/** Compares two values with a metamethod. Returns undefined unless both have the same one. */
function compareBy(event: string, left: Value, right: Value, site: Site): boolean | undefined {
  const handler = metamethod(left, event);
  if (handler === undefined || !rawEquals(handler, metamethod(right, event))) return undefined;
  return isTrue(first(call(handler, [left, right], unnamed(site))));
}

function failToCompare(left: Value, right: Value, site: Site): never {
  const [a, b] = [typeName(left), typeName(right)];
  fail(`attempt to compare ${a === b ? `two ${a} values` : `${a} with ${b}`}`, site);
}

/**
 * Returns the site without the names of operands, for the call of a metamethod, which has no name.
 */
function unnamed({ chunk, line }: Site): Site {
  return { chunk, line, left: undefined, right: undefined };
}
