import { touch } from '../runtime/budget.js';
import { formatNumber } from '../runtime/numbers.js';
import { ascend, descend, fail } from '../runtime/stack.js';
import { byteSet, skip } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';
import { LuaTable, typeName, type Value } from '../runtime/values.js';
import { JSON_NULL, type JsonSettings } from './json-settings.js';

/** The characters that are written as they are. */
const PLAIN = byteSet(/[ !#-.0-[\]-~\x80-\xff]/);
const ESCAPES = Array.from({ length: 128 }, (_, code) => {
  const letter = '"\\/bfnrt'['"\\/\b\f\n\r\t'.indexOf(String.fromCharCode(code))];
  return `\\${letter ?? `u${code.toString(16).padStart(4, '0')}`}`;
});

export function encodeJson(value: Value, settings: JsonSettings): string {
  const encoder = new Encoder(settings);
  encoder.value(value, 1);
  return encoder.text.finish();
}

class Encoder {
  readonly text = new TextBuilder();
  readonly #settings: JsonSettings;

  constructor(settings: JsonSettings) {
    this.#settings = settings;
  }

  value(value: Value, depth: number): void {
    if (typeof value === 'string') this.#string(value);
    else if (typeof value === 'number') this.text.add(this.#number(value));
    else if (typeof value === 'boolean') this.text.add(`${value}`);
    else if (value === undefined || value === JSON_NULL) this.text.add('null');
    else if (value instanceof LuaTable) this.#table(value, depth);
    else refuse(value, 'type not supported');
  }

  #string(value: string): void {
    const { text } = this;
    touch(value);
    text.add('"');
    for (let from = 0; from < value.length;) {
      const at = skip(value, from, PLAIN);
      text.add(value.slice(from, at));
      if (at < value.length) text.add(ESCAPES[value.charCodeAt(at)]!);
      from = at + 1;
    }
    text.add('"');
  }

  #number(value: number): string {
    const { encodesInvalid, precision } = this.#settings;
    if (Number.isFinite(value)) return formatNumber(value, precision);
    if (encodesInvalid === 0) refuse(value, 'must not be NaN or Inf');
    if (encodesInvalid === 2) return 'null';
    return Number.isNaN(value) ? 'nan' : formatNumber(value);
  }

  #table(table: LuaTable, depth: number): void {
    const { text } = this;
    if (depth > this.#settings.encodeDepth) fail(`Cannot serialise, excessive nesting (${depth})`);
    descend();
    const length = this.#arrayLength(table);
    if (length > 0) {
      for (let key = 1; key <= length; key++) {
        text.add(key === 1 ? '[' : ',');
        this.value(table.get(key), depth + 1);
      }
      text.add(']');
    } else {
      text.add('{');
      for (let start = table.seek(0), at = start; at >= 0; at = table.seek(at + 1)) {
        const key = table.keyAt(at);
        if (at !== start) text.add(',');
        if (typeof key === 'string') this.#string(key);
        else if (typeof key === 'number') text.add(`"${this.#number(key)}"`);
        else refuse(key, 'table key must be a number or string');
        text.add(':');
        this.value(table.valueAt(at), depth + 1);
      }
      text.add('}');
    }
    ascend();
  }

  /**
   * Returns the length of a table that is encoded as an array, or 0 if it is encoded as an object.
   */
  #arrayLength(table: LuaTable): number {
    let highest = 0;
    let count = 0;
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1), count++) {
      const key = table.keyAt(at);
      // Redis keeps the length in 32 bits, so a table with timestamps in milliseconds as keys
      // becomes an object.
      if (typeof key !== 'number' || (key | 0) !== key || key < 1) return 0;
      highest = Math.max(highest, key);
    }
    const { convertsSparse, sparseRatio, sparseSafe } = this.#settings;
    if (sparseRatio === 0 || highest <= count * sparseRatio || highest <= sparseSafe)
      return highest;
    return convertsSparse === 1 ? 0 : refuse(table, 'excessively sparse array');
  }
}

function refuse(value: Value, reason: string): never {
  fail(`Cannot serialise ${typeName(value)}: ${reason}`);
}
