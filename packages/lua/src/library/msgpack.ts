import { badArgument, intAt, stringAt } from '../runtime/arguments.js';
import { allocate } from '../runtime/budget.js';
import { checkKey } from '../runtime/operations.js';
import { ascend, descend, fail } from '../runtime/stack.js';
import { TextBuilder } from '../runtime/text-builder.js';
import { LuaTable, type Native, type Value, type Values } from '../runtime/values.js';
import { MAX_RESULTS } from './base.js';
import { packFloat, packInteger, unpackFloat, unpackInteger } from './binary.js';

/** A table that is nested more deeply is packed as nil. */
const MAX_NESTING = 16;
const ALL = 2 ** 31 - 1;

const byte = (code: number) => String.fromCharCode(code);
const tagged = (tag: number, value: number, size: number) =>
  byte(tag) + packInteger(value, size, false);

function packNumber(value: number): string {
  if (!Number.isInteger(value) || value >= 2 ** 63 || value < -(2 ** 63)) {
    const isShort = Math.fround(value) === value;
    return byte(isShort ? 0xca : 0xcb) + packFloat(value, isShort ? 4 : 8, false);
  }
  if (value >= -32 && value < 128) return byte(value & 255);
  for (let step = 0; ; step++) {
    const range = 2 ** (8 << step);
    if (value > 0 && value < range) return tagged(0xcc + step, value, 1 << step);
    if (value < 0 && value >= -range / 2) return tagged(0xd0 + step, value, 1 << step);
  }
}

/**
 * Encodes a length with its tag. `wide` is the tag for a length of two bytes, and the next tag is
 * for four.
 */
function packLength(length: number, wide: number): string {
  return length < 2 ** 16 ? tagged(wide, length, 2) : tagged(wide + 1, length, 4);
}

function pack(result: TextBuilder, value: Value, depth: number): void {
  if (typeof value === 'string') {
    const { length } = value;
    if (length < 32) result.add(byte(0xa0 + length));
    else result.add(length < 256 ? tagged(0xd9, length, 1) : packLength(length, 0xda));
    result.add(value);
  } else if (value instanceof LuaTable && depth < MAX_NESTING) {
    packTable(result, value, depth + 1);
  } else if (typeof value === 'boolean') {
    result.add(byte(value ? 0xc3 : 0xc2));
  } else {
    result.add(typeof value === 'number' ? packNumber(value) : byte(0xc0));
  }
}

function packTable(result: TextBuilder, table: LuaTable, depth: number): void {
  let count = 0;
  let highest = 0;
  for (let at = table.seek(0); at >= 0; at = table.seek(at + 1), count++) {
    const key = table.keyAt(at);
    const isIndex = typeof key === 'number' && Number.isInteger(key) && key > 0;
    highest = Math.max(highest, isIndex ? key : Infinity);
  }
  if (highest === count) {
    result.add(count < 16 ? byte(0x90 + count) : packLength(count, 0xdc));
    for (let key = 1; key <= count; key++) pack(result, table.get(key), depth);
    return;
  }
  result.add(count < 16 ? byte(0x80 + count) : packLength(count, 0xde));
  for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
    pack(result, table.keyAt(at), depth);
    pack(result, table.valueAt(at), depth);
  }
}

class Unpacker {
  at: number;
  readonly #text: string;

  constructor(text: string, start: number) {
    this.#text = text;
    this.at = start;
  }

  value(): Value {
    allocate(32);
    const text = this.#text;
    const tag = text.charCodeAt(this.#skip(1));
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.#table(tag - 0x80, true);
    if (tag < 0xa0) return this.#table(tag - 0x90, false);
    if (tag < 0xc0) return this.#string(tag - 0xa0);
    if (tag >= 0xe0) return tag - 256;
    if (tag === 0xc0) return undefined;
    if (tag === 0xc2 || tag === 0xc3) return tag === 0xc3;
    if (tag === 0xca) return unpackFloat(text, this.#skip(4), 4, false);
    if (tag === 0xcb) return unpackFloat(text, this.#skip(8), 8, false);
    // Integers of eight bytes always have a sign, as in Redis.
    if (tag >= 0xcc && tag <= 0xd3) return this.#integer(1 << (tag & 3), tag >= 0xcf);
    if (tag >= 0xd9 && tag <= 0xdb) return this.#string(this.#integer(1 << (tag - 0xd9), false));
    if (tag >= 0xdc) return this.#table(this.#integer(2 << (tag & 1), false), tag >= 0xde);
    fail('Bad data format in input.');
  }

  /** Returns the start of the skipped bytes. */
  #skip(length: number): number {
    this.at += length;
    return this.at <= this.#text.length ? this.at - length : fail('Missing bytes in input.');
  }

  #integer(size: number, isSigned: boolean): number {
    return unpackInteger(this.#text, this.#skip(size), size, false, isSigned);
  }

  #string(length: number): string {
    return this.#text.slice(this.#skip(length), this.at);
  }

  #table(count: number, isMap: boolean): LuaTable {
    descend();
    const table = new LuaTable();
    for (let number = 1; number <= count; number++) {
      const key = isMap ? this.value() : number;
      const value = this.value();
      checkKey(key);
      table.set(key, value);
    }
    ascend();
    return table;
  }
}

/**
 * Unpacks values. Unless it unpacks all of them, the first result is the offset at which to
 * continue, or -1 at the end.
 */
function unpack(args: Values, limit: number, offset: number): Values {
  const text = stringAt(args, 0);
  if (offset < 0 || limit < 0) {
    fail(`Invalid request to unpack with offset of ${offset} and limit of ${text.length}.`);
  }
  if (offset > text.length)
    fail(`Start offset ${offset} greater than input length ${text.length}.`);
  const isAll = limit === 0 && offset === 0;
  const unpacker = new Unpacker(text, offset);
  const values: Value[] = [];
  while (unpacker.at < text.length && values.length < (isAll ? ALL : limit)) {
    if (values.length + 1 >= MAX_RESULTS) {
      fail(
        'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
      );
    }
    values.push(unpacker.value());
  }
  return isAll ? values : [unpacker.at === text.length ? -1 : unpacker.at, ...values];
}

/** `cmsgpack` */
export const MSGPACK_LIBRARY: Record<string, Value | Native> = {
  _NAME: 'cmsgpack',
  _VERSION: 'lua-cmsgpack 0.4.0',
  pack: (args) => {
    if (args.length === 0) badArgument(-1, 'MessagePack pack needs input.');
    const result = new TextBuilder();
    for (const value of args) pack(result, value, 0);
    return result.finish();
  },
  unpack: (args) => unpack(args, 0, 0),
  unpack_one: (args) => unpack(args, 1, intAt(args, 1, 0)),
  unpack_limit: (args) => unpack(args, intAt(args, 1), intAt(args, 2, 0)),
};
