import { badArgument, integerAt, numberAt, stringAt } from '../runtime/arguments.js';
import { allocate, work } from '../runtime/budget.js';
import { isDigit, toInteger, toNumber } from '../runtime/numbers.js';
import { fail } from '../runtime/stack.js';
import { find } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';
import type { Native, Value, Values } from '../runtime/values.js';
import { MAX_RESULTS } from './base.js';
import { packFloat, packInteger, unpackFloat, unpackInteger } from './binary.js';

const MAX_INTEGER_SIZE = 32;
const SIZES = new Map(
  Object.entries({ b: 1, B: 1, h: 2, H: 2, l: 8, L: 8, T: 8, f: 4, d: 8, x: 1, s: 0 }),
);

/** A parser for the format of `struct`. Its fields describe the current data option. */
class Layout {
  option = '';
  size = 0;
  isLittle = true;
  readonly #format: string;
  #at = 0;
  #alignment = 1;

  constructor(format: string) {
    this.#format = format;
  }

  next(): boolean {
    for (;;) {
      work(40);
      const option = this.#format[this.#at++] ?? '\0';
      if (option === '\0') return false;
      if (option === '<' || option === '>') {
        this.isLittle = option === '<';
      } else if (option === '!') {
        const bytes = this.#number(8);
        if (bytes === 0 || bytes & (bytes - 1)) fail(`alignment ${bytes} is not a power of 2`);
        this.#alignment = bytes;
      } else if (option !== ' ') {
        this.option = option;
        this.size = SIZES.get(option) ?? this.#writtenSize(option);
        return true;
      }
    }
  }

  /** The bytes that align the option at `position`. */
  padding(position: number): number {
    if (this.size === 0 || this.option === 'c') return 0;
    const size = Math.min(this.size, this.#alignment);
    return (size - (position & (size - 1))) & (size - 1);
  }

  #writtenSize(option: string): number {
    if (option === 'c') return this.#number(1);
    if (option !== 'i' && option !== 'I') badArgument(0, `invalid format option '${option}'`);
    const size = this.#number(4);
    if (size <= MAX_INTEGER_SIZE) return size;
    fail(`integral size ${size} is larger than limit of ${MAX_INTEGER_SIZE}`);
  }

  #number(absent: number): number {
    if (!isDigit(this.#format.charCodeAt(this.#at))) return absent;
    let value = 0;
    while (isDigit(this.#format.charCodeAt(this.#at))) {
      work(5);
      value = value * 10 + this.#format.charCodeAt(this.#at++) - 48;
      if (value >= 2 ** 31) fail('integral size overflow');
    }
    return value;
  }
}

function pack(given: Values): string {
  const layout = new Layout(stringAt(given, 0));
  // The first missing argument counts as nil.
  const args = [...given, undefined];
  const result = new TextBuilder();
  for (let at = 1; layout.next();) {
    const bytes = layout.option === 'x' ? '\0' : packOne(layout, args, at++);
    result.add('\0'.repeat(layout.padding(result.length)));
    result.add(bytes);
    if (layout.option === 's') result.add('\0');
  }
  return result.finish();
}

function packOne({ option, size, isLittle }: Layout, args: Values, at: number): string {
  if (option === 'c' || option === 's') {
    const text = stringAt(args, at);
    if (text.length < size) badArgument(at + 1, 'string too short');
    return size === 0 ? text : text.slice(0, size);
  }
  const value = numberAt(args, at);
  if (option === 'f' || option === 'd') return packFloat(value, size, isLittle);
  if (value >= 2 ** 63) return packInteger(value < 2 ** 64 ? value : 0, size, isLittle);
  return packInteger(toInteger(value), size, isLittle);
}

function unpack(args: Values): Values {
  const layout = new Layout(stringAt(args, 0));
  const text = stringAt(args, 1);
  let at = integerAt(args, 2, 1) - 1;
  if (at === -1) badArgument(2, 'offset must be 1 or greater');
  const values: Value[] = [];
  const need = (size: number) => {
    if (at < 0 || size < 0 || at + size > text.length) badArgument(1, 'data string too short');
  };
  while (layout.next()) {
    const { option, isLittle } = layout;
    let { size } = layout;
    at += layout.padding(at);
    need(size);
    allocate(32);
    if (values.length + 2 + args.length > MAX_RESULTS) fail('stack overflow (too many results)');
    if (option === 'c') {
      if (size === 0) {
        size = toInteger(toNumber(values.pop()) ?? fail("format 'c0' needs a previous size"));
        need(size);
      }
      values.push(text.slice(at, at + size));
    } else if (option === 's') {
      size = find(text, '\0', at) + 1 - at;
      if (size <= 0) fail('unfinished string in data');
      values.push(text.slice(at, at + size - 1));
    } else if (option === 'f' || option === 'd') {
      values.push(unpackFloat(text, at, size, isLittle));
    } else if (option !== 'x') {
      values.push(size === 0 ? 0 : unpackInteger(text, at, size, isLittle, option >= 'a'));
    }
    at += size;
  }
  return [...values, at + 1];
}

function sizeOf(args: Values): number {
  const layout = new Layout(stringAt(args, 0));
  let length = 0;
  while (layout.next()) {
    const { option, size } = layout;
    if (option === 's') badArgument(0, "option 's' has no fixed size");
    if (option === 'c' && size === 0) badArgument(0, "option 'c0' has no fixed size");
    length += layout.padding(length) + size;
  }
  return length;
}

export const STRUCT_LIBRARY: Record<string, Native> = { pack, unpack, size: sizeOf };
