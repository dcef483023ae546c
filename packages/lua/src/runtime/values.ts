import { allocate, scan, work } from './budget.js';
import { hashOf } from './hash.js';
import type { Instruction, Site } from './instruction.js';

/** `undefined` is nil. Each character of a string is one byte. */
export type Value =
  (undefined | boolean | number | string) | (LuaTable | LuaFunction | Userdata | Coroutine);
export type Values = readonly Value[];
/** What a function returns: one value, or any number of them. */
export type Results = Value | Values;
export type Native = (args: Values) => Results;

export const NO_VALUES: Values = [];

export const isList = Array.isArray as (results: unknown) => results is Values;

export function first(results: Results): Value {
  return isList(results) ? results[0] : results;
}

/**
 * Returns an array of `length` nils. All such arrays have the same elements kind in V8, whatever
 * they hold later.
 */
export function nils(length: number): Value[] {
  const values: Value[] = new Array(length);
  if (length > 0) values[0] = undefined;
  return values;
}

/**
 * The next id for an object. Ids take the place of addresses, and each run begins with the same
 * one.
 */
export const ids = { next: 1 };

/** A value without content, such as `cjson.null`. */
export class Userdata {
  readonly isUserdata = true;
  readonly id = 0;
}

/** Holds a variable that a closure shares and that is assigned after its declaration. */
export class Box {
  value: Value;

  constructor(value: Value) {
    this.value = value;
  }
}

/** A compiled function. */
export interface Code {
  readonly start: Instruction;
  readonly constants: readonly Value[];
  /** The functions that it defines. */
  readonly inner: readonly Code[];
  readonly globals: LuaTable;
  readonly slots: number;
  readonly parameters: number;
  readonly isVararg: boolean;
  /** The work of one call, without its loops. */
  readonly cost: number;
  /**
   * The interpreter loop. It is passed here to avoid an import cycle: the loop imports the
   * operators, and they call functions.
   */
  readonly run: (frame: Frame, start: Instruction, results: Results) => Results;
}

/** One call of a function. Frames are on the heap, so Lua's recursion needs no stack of Node. */
export class Frame {
  /** Undefined for a function of a library, which gets a frame only while it calls others. */
  readonly callee: LuaFunction | undefined;
  /** The variables, some of them in boxes, and then the intermediate values. */
  readonly slots: Value[];
  readonly varargs: Values;
  readonly caller: Frame | undefined;
  /** The site of the call that has created this frame. */
  readonly site: Site;
  readonly depth: number;
  /** The call instruction that receives the results. If there is none, `execute` returns them. */
  returnsTo: Instruction | undefined = undefined;
  /** The number of frames that this one has replaced through tail calls. */
  tailCalls = 0;

  constructor(
    callee: LuaFunction | undefined,
    slots: Value[],
    varargs: Values,
    caller: Frame | undefined,
    site: Site,
  ) {
    this.callee = callee;
    this.slots = slots;
    this.varargs = varargs;
    this.caller = caller;
    this.site = site;
    this.depth = caller === undefined ? 0 : caller.depth + 1;
  }
}

/** A function: either a library function, with `native`, or a Lua function, with `code`. */
export class LuaFunction {
  readonly id: number = ids.next++;
  readonly native: Native | undefined;
  readonly code: Code | undefined;
  readonly upvalues: readonly (Value | Box)[];
  /** The globals of its code. */
  environment: LuaTable | undefined;

  constructor(
    native: Native | undefined,
    code?: Code,
    upvalues: readonly (Value | Box)[] = NO_VALUES,
    environment: LuaTable | undefined = code?.globals,
  ) {
    this.native = native;
    this.code = code;
    this.upvalues = upvalues;
    this.environment = environment;
  }
}

export class Coroutine {
  readonly id: number = ids.next++;
  readonly body: LuaFunction;
  status: 'suspended' | 'running' | 'normal' | 'dead' = 'suspended';
  /** The value of `calls.nested` while the coroutine's own code runs. */
  nested = 0;
  /** The call of `yield` that it waits in. */
  pause: { readonly frame: Frame; readonly at: Instruction; readonly values: Values } | undefined;

  constructor(body: LuaFunction) {
    this.body = body;
  }
}

/**
 * A node of the hash part takes four elements of `entries`. The key comes first, and these are the
 * offsets of the others.
 */
const VALUE = 1;
const NEXT = 2;
const HASH = 3;
const NODE = 4;
/** Up to this length, searching `entries` is faster than hashing a string. */
const SEARCHED_ENTRIES = 8 * NODE;
/** Integer keys above 2 to this power never go to the array part. */
const MAX_ARRAY_BITS = 26;
const NO_ENTRIES: Value[] = nils(0);
/** Scratch space for a rehash: for each n, the number of integer keys in (2^(n-1), 2^n]. */
const keysByBits = new Int32Array(MAX_ARRAY_BITS + 1);

/**
 * A table that is laid out as in Lua 5.1, because scripts can see the layout: in the order of
 * `next`, and in what `#` says if there are holes. Only a new key changes it.
 *
 * Its methods are raw: they ignore the metatable and `isReadOnly`.
 */
export class LuaTable {
  readonly id: number = ids.next++;
  /** The values of the keys from 1 on. It may contain nil, also at its end. */
  array: Value[];
  /**
   * The hash part, for all other keys. Its number of nodes is a power of two. A deleted key keeps
   * its node, so that `next` can continue from it.
   */
  entries: Value[] = NO_ENTRIES;
  metatable: LuaTable | undefined = undefined;
  isReadOnly = false;
  /** No node from here on is free. */
  #free = 0;

  /** The table takes ownership of `array`, and has room for `otherKeys` keys in its hash part. */
  constructor(array: Value[] = NO_ENTRIES, otherKeys = 0) {
    allocate(96 + array.length * 8);
    this.array = array;
    if (otherKeys > 0) this.#makeNodes(otherKeys);
  }

  /** Makes a table of named values. JavaScript functions become Lua functions. */
  static of(fields: Readonly<Record<string, Value | Native>>): LuaTable {
    const table = new LuaTable();
    for (const [name, value] of Object.entries(fields)) {
      table.set(name, typeof value === 'function' ? new LuaFunction(value) : value);
    }
    return table;
  }

  /**
   * Creates a table with the capacity that it would have after `length` values were appended one by
   * one.
   */
  static forList(length: number): LuaTable {
    const table = new LuaTable();
    if (length > 0) table.#resizeArray(2 ** bitsOf(length));
    return table;
  }

  get(key: Value): Value {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length) {
      return this.array[key - 1];
    }
    const at = this.#find(key);
    return at < 0 ? undefined : this.entries[at + VALUE];
  }

  /** Does the same as `get`, for a short string whose hash is known. */
  field(name: string, hash: number): Value {
    const { entries } = this;
    if (entries.length === 0) return undefined;
    let at = (hash << 2) & (entries.length - 1);
    while (entries[at + HASH] !== hash || entries[at] !== name) {
      const next = entries[at + NEXT];
      if (next === undefined) return undefined;
      work(5);
      at = next as number;
    }
    return entries[at + VALUE];
  }

  /** `key` is neither nil nor NaN. As in Lua, a new key takes a node even if its value is nil. */
  set(key: Value, value: Value): void {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length) {
      this.array[key - 1] = value;
    } else {
      this.setHashed(key, hashOf(key), value);
    }
  }

  /** Does the same as `set`, for a key that is not in the array and whose hash is known. */
  setHashed(key: Value, hash: number, value: Value): void {
    const at = this.#findHashed(key, hash);
    if (at >= 0) this.entries[at + VALUE] = value;
    else this.#add(key, hash, value);
  }

  /** The operator `#`: a key with a value whose successor has none, or 0. */
  length(): number {
    const { array } = this;
    let absent = array.length;
    if (absent === 0 || array[absent - 1] !== undefined) {
      return this.entries.length === 0 ? absent : this.#lengthBeyond(absent);
    }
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
    for (let at = (position - array.length) * NODE; at < entries.length; at += NODE, position++) {
      work(4);
      if (entries[at + VALUE] !== undefined) return position;
    }
    return -1;
  }

  keyAt(position: number): Value {
    const { length } = this.array;
    return position < length ? position + 1 : this.entries[(position - length) * NODE];
  }

  valueAt(position: number): Value {
    const { array } = this;
    if (position < array.length) return array[position];
    return this.entries[(position - array.length) * NODE + VALUE];
  }

  /** Returns -1 for a key that the table does not know. */
  positionOf(key: Value): number {
    const { length } = this.array;
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= length) return key - 1;
    const at = this.#find(key);
    return at < 0 ? -1 : length + at / NODE;
  }

  /** Resizes the array part to `length`, and rebuilds the hash part for `otherKeys` keys. */
  resize(length: number, otherKeys: number = this.entries.length / NODE): void {
    const { array, entries } = this;
    if (length !== array.length) this.#resizeArray(length);
    this.#makeNodes(otherKeys);
    for (let at = length; at < array.length; at++) {
      if (array[at] !== undefined) this.set(at + 1, array[at]);
    }
    for (let at = entries.length - NODE; at >= 0; at -= NODE) {
      const value = entries[at + VALUE];
      if (value !== undefined) this.#place(entries[at], entries[at + HASH] as number, value);
    }
  }

  #resizeArray(length: number): void {
    const old = this.array;
    allocate(32 + length * 8);
    const array = nils(length);
    for (let at = Math.min(length, old.length) - 1; at >= 0; at--) array[at] = old[at];
    this.array = array;
  }

  #makeNodes(keys: number): void {
    const length = keys === 0 ? 0 : NODE << bitsOf(keys);
    allocate(length * 8);
    this.entries = length === 0 ? NO_ENTRIES : nils(length);
    this.#free = length;
  }

  #lengthBeyond(start: number): number {
    let present = start;
    let absent = start + 1;
    for (; this.get(absent) !== undefined; absent *= 2) {
      present = absent;
      if (absent < 2 ** 30) continue;
      for (present = 0; this.get(present + 1) !== undefined; present++) work(10);
      return present;
    }
    while (absent - present > 1) {
      const middle = (present + absent) >>> 1;
      if (this.get(middle) === undefined) absent = middle;
      else present = middle;
    }
    return present;
  }

  #find(key: Value): number {
    const { entries } = this;
    if (key === undefined || entries.length === 0) return -1;
    if (entries.length > SEARCHED_ENTRIES) return this.#findHashed(key, hashOf(key));
    if (typeof key === 'string') scan(key);
    for (let at = 0; at < entries.length; at += NODE) if (entries[at] === key) return at;
    return -1;
  }

  #findHashed(key: Value, hash: number): number {
    const { entries } = this;
    if (entries.length === 0) return -1;
    for (let at: Value = this.#home(key, hash); at !== undefined;) {
      const node = at as number;
      work(20);
      if (entries[node + HASH] === hash) {
        if (typeof key === 'string') scan(key);
        if (entries[node] === key) return node;
      }
      at = entries[node + NEXT];
    }
    return -1;
  }

  /** The node at which the chain of a key begins. */
  #home(key: Value, hash: number): number {
    const mask = (this.entries.length >> 2) - 1;
    const isMixed = typeof key === 'string' || typeof key === 'boolean';
    return (isMixed ? hash & mask : ((hash >>> 0) % (mask | 1)) | 0) << 2;
  }

  /** Stores a key that the table does not have. */
  #place(key: Value, hash: number, value: Value): void {
    if (typeof key === 'number' && (key | 0) === key && key > 0 && key <= this.array.length) {
      this.array[key - 1] = value;
    } else {
      this.#add(key, hash, value);
    }
  }

  #add(key: Value, hash: number, value: Value): void {
    // The key and the value may be numbers that V8 has to box.
    allocate(32);
    const at = this.entries.length === 0 ? -1 : this.#claim(this.#home(key, hash));
    if (at < 0) {
      this.#rehash(key);
      this.#place(key, hash, value);
      return;
    }
    const { entries } = this;
    entries[at] = key;
    entries[at + VALUE] = value;
    entries[at + HASH] = hash;
  }

  /** Returns a node in the chain that begins at `home`, or -1 if there is no room. */
  #claim(home: number): number {
    const { entries } = this;
    if (entries[home + VALUE] === undefined) return home;
    let free = this.#free - NODE;
    while (free >= 0 && entries[free] !== undefined) free -= NODE;
    if (free < 0) return -1;
    this.#free = free;
    let before = this.#home(entries[home], entries[home + HASH] as number);
    if (before === home) {
      entries[free + NEXT] = entries[home + NEXT];
      entries[home + NEXT] = free;
      return free;
    }
    // The key in the home node belongs to another chain, so it moves to the free node.
    for (; entries[before + NEXT] !== home; before = entries[before + NEXT] as number) work(20);
    entries[before + NEXT] = free;
    for (let part = 0; part < NODE; part++) entries[free + part] = entries[home + part];
    entries[home + NEXT] = undefined;
    return home;
  }

  /** Makes room for `key`. The array becomes the longest one that is more than half full. */
  #rehash(key: Value): void {
    const { array, entries } = this;
    work(50 + array.length * 2 + entries.length * 2);
    let indexes = 0;
    for (let bits = 0, at = 0; at < array.length; bits++) {
      const before = indexes;
      for (const end = Math.min(1 << bits, array.length); at < end; at++) {
        if (array[at] !== undefined) indexes++;
      }
      keysByBits[bits] = indexes - before;
    }
    let keys = indexes + 1;
    indexes += countIndex(key);
    for (let at = 0; at < entries.length; at += NODE) {
      if (entries[at + VALUE] === undefined) continue;
      keys++;
      indexes += countIndex(entries[at]);
    }
    let length = 0;
    let inArray = 0;
    for (let bits = 0, seen = 0; seen < indexes; bits++) {
      const count = keysByBits[bits]!;
      keysByBits[bits] = 0;
      seen += count;
      if (count === 0 || seen <= (1 << bits) >> 1) continue;
      length = 1 << bits;
      inArray = seen;
    }
    this.resize(length, keys - inArray);
  }
}

/** The logarithm to the base 2, rounded up. */
function bitsOf(count: number): number {
  return 32 - Math.clz32(count - 1);
}

/**
 * If the key could be in the array part, counts it in `keysByBits` and returns 1. Otherwise returns
 * 0.
 */
function countIndex(key: Value): number {
  if (typeof key !== 'number' || (key | 0) !== key || key < 1 || key > 1 << MAX_ARRAY_BITS)
    return 0;
  keysByBits[bitsOf(key)]!++;
  return 1;
}

export function isTrue(value: Value): boolean {
  return value !== undefined && value !== false;
}

export function typeName(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  if (value instanceof LuaTable) return 'table';
  if (value instanceof LuaFunction) return 'function';
  return value instanceof Coroutine ? 'thread' : 'userdata';
}
