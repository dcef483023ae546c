import { allocate, scan, work } from './budget.js';

/** `undefined` is nil. Each character of a string is one byte. */
export type Value = undefined | boolean | number | string | LuaTable | LuaFunction | Userdata;
export type Values = readonly Value[];
/** What a function returns: one value, or any number of them. */
export type Results = Value | Values;
export type Native = (args: Values) => Results;

export const NO_VALUES: Values = [];

export const isList = Array.isArray as (results: unknown) => results is Values;

export function first(results: Results): Value {
  return isList(results) ? results[0] : results;
}

/** A value without content, such as `cjson.null`. */
export class Userdata {
  readonly isUserdata = true;
}

/** Holds a variable that a closure shares and that is assigned after its declaration. */
export class Box {
  value: Value;

  constructor(value: Value) {
    this.value = value;
  }
}

/** One call of a Lua function: the function, its `...`, and then its local variables. */
export type Frame = (Value | Box | Values)[];
export const FUNCTION_SLOT = 0;
export const VARARGS_SLOT = 1;
export const FIRST_LOCAL = 2;

/** Leaves a loop. */
export const BREAK: unique symbol = Symbol('break');
/** Leaves a function, whose caller then runs the frame in `calls.tail`. */
export const TAIL_CALL: unique symbol = Symbol('tail call');
/** How a statement ends: `undefined` to go on. A returned nil is therefore a list. */
export type Completion = Results | typeof BREAK | typeof TAIL_CALL;

/** A compiled function. */
export interface Code {
  readonly frameSize: number;
  readonly parameters: number;
  readonly isVararg: boolean;
  /** The work of one call, without its loops. */
  readonly cost: number;
  readonly body: (frame: Frame) => Completion;
}

/** Has either `native` or `code`. */
export class LuaFunction {
  readonly native: Native | undefined;
  readonly code: Code | undefined;
  readonly upvalues: Readonly<Frame>;

  constructor(native: Native | undefined, code?: Code, upvalues: Readonly<Frame> = NO_VALUES) {
    this.native = native;
    this.code = code;
    this.upvalues = upvalues;
  }
}

/** Up to this length, searching `entries` is faster than a map. */
const SEARCHED_ENTRIES = 16;
/** A larger map does not fit the caches of the processor. */
const CACHED_ENTRIES = 20_000;
const NO_ENTRIES: Value[] = [];

/** Its methods are raw: they ignore the metatable and `isReadOnly`. */
export class LuaTable {
  /** The values of the keys from 1 on. It may contain nil. The next key is never in `entries`. */
  readonly array: Value[];
  /** The other keys and their values by turns, oldest first. A deleted key stays for `next`. */
  entries: Value[] = NO_ENTRIES;
  metatable: LuaTable | undefined = undefined;
  isReadOnly = false;
  #positions: Map<Value, number> | undefined = undefined;
  #deleted = 0;

  /** The table takes `array` over. */
  constructor(array: Value[] = []) {
    allocate(96 + array.length * 16);
    this.array = array;
  }

  /** Makes a table of named values. JavaScript functions become Lua functions. */
  static of(fields: Readonly<Record<string, Value | Native>>): LuaTable {
    const table = new LuaTable();
    for (const [name, value] of Object.entries(fields)) {
      table.set(name, typeof value === 'function' ? new LuaFunction(value) : value);
    }
    return table;
  }

  get(key: Value): Value {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length) {
      return this.array[key - 1];
    }
    const at = this.#find(key);
    return at < 0 ? undefined : this.entries[at + 1];
  }

  /** `key` is neither nil nor NaN. */
  set(key: Value, value: Value): void {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length + 1) {
      if (key <= this.array.length) this.array[key - 1] = value;
      else if (value !== undefined) this.#append(value);
      return;
    }
    const at = this.#find(key);
    if (at >= 0) {
      if (this.entries[at + 1] === undefined) this.#deleted--;
      if (value === undefined) this.#deleted++;
      this.entries[at + 1] = value;
    } else if (value !== undefined) {
      this.#add(key, value);
    }
  }

  /** The operator `#`: a key with a value whose successor has none, or 0. */
  length(): number {
    const { array } = this;
    let absent = array.length;
    if (absent === 0 || array[absent - 1] !== undefined) return absent;
    let present = 0;
    while (absent - present > 1) {
      const middle = (present + absent) >>> 1;
      if (array[middle - 1] === undefined) absent = middle;
      else present = middle;
    }
    return present;
  }

  /** Returns the first position from `from` on that has a value, or -1. Positions begin at 0. */
  seek(from: number): number {
    const { array, entries } = this;
    let position = from;
    for (; position < array.length; position++) {
      work(4);
      if (array[position] !== undefined) return position;
    }
    for (let at = (position - array.length) * 2; at < entries.length; at += 2, position++) {
      work(4);
      if (entries[at + 1] !== undefined) return position;
    }
    return -1;
  }

  keyAt(position: number): Value {
    const { length } = this.array;
    return position < length ? position + 1 : this.entries[(position - length) * 2];
  }

  valueAt(position: number): Value {
    const { length } = this.array;
    return position < length ? this.array[position] : this.entries[(position - length) * 2 + 1];
  }

  /** Returns -1 for a key that the table has never had. */
  positionOf(key: Value): number {
    const { length } = this.array;
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= length) return key - 1;
    const at = this.#find(key);
    return at < 0 ? -1 : length + at / 2;
  }

  #find(key: Value): number {
    if (typeof key === 'string') scan(key);
    if (this.#positions !== undefined) {
      work(this.entries.length > CACHED_ENTRIES ? 200 : 20);
      return this.#positions.get(key) ?? -1;
    }
    const { entries } = this;
    for (let at = 0; at < entries.length; at += 2) if (entries[at] === key) return at;
    return -1;
  }

  #append(value: Value): void {
    const { array, entries } = this;
    allocate(array.length === 0 ? 144 : 24);
    array.push(value);
    while (entries.length > 0) {
      const at = this.#find(array.length + 1);
      if (at < 0 || entries[at + 1] === undefined) return;
      array.push(entries[at + 1]);
      entries[at + 1] = undefined;
      this.#deleted++;
    }
  }

  #add(key: Value, value: Value): void {
    allocate(96);
    if (this.entries === NO_ENTRIES) {
      this.entries = [key, value];
      return;
    }
    if (this.#deleted * 4 > this.entries.length) this.#dropDeleted();
    const { entries } = this;
    this.#positions?.set(key, entries.length);
    entries.push(key, value);
    if (this.#positions !== undefined || entries.length <= SEARCHED_ENTRIES) return;
    this.#positions = new Map();
    for (let at = 0; at < entries.length; at += 2) this.#positions.set(entries[at], at);
  }

  #dropDeleted(): void {
    const old = this.entries;
    work(old.length * 20);
    this.entries = [];
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== undefined) this.entries.push(old[at], old[at + 1]);
    }
    this.#positions = undefined;
    this.#deleted = 0;
  }
}

export function isTrue(value: Value): boolean {
  return value !== undefined && value !== false;
}

export function typeName(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  if (value instanceof LuaTable) return 'table';
  return value instanceof LuaFunction ? 'function' : 'userdata';
}
