import { allocate, work } from '../runtime/budget.js';
import { isDigit, readNumber } from '../runtime/numbers.js';
import { ascend, descend, fail } from '../runtime/stack.js';
import { byteSet, skip } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';
import { LuaTable, type Value } from '../runtime/values.js';
import { JSON_NULL, type JsonSettings } from './json-settings.js';

/** The tokens of one character, with the names that the error messages of cjson use for them. */
const SYMBOLS = new Map([
  ['{', 'T_OBJ_BEGIN'],
  ['}', 'T_OBJ_END'],
  ['[', 'T_ARR_BEGIN'],
  [']', 'T_ARR_END'],
  [',', 'T_COMMA'],
  [':', 'T_COLON'],
  ['\0', 'T_END'],
]);
const WORDS = [
  ['true', 'T_BOOLEAN', true],
  ['false', 'T_BOOLEAN', false],
  ['null', 'T_NULL', JSON_NULL],
] as const;
const SCALARS = new Set(['T_STRING', 'T_NUMBER', 'T_BOOLEAN', 'T_NULL']);
const ESCAPES = new Map([...'"\\/bfnrt'].map((letter, at) => [letter, '"\\/\b\f\n\r\t'[at]!]));
const PLAIN = byteSet(/[^"\\\0]/);
/** A character of the basic plane, or a pair of surrogates. */
const UNICODE =
  /\\u(?![dD][89a-fA-F])([\da-fA-F]{4})|\\u([dD][89abAB][\da-fA-F]{2})\\u([dD][c-fC-F][\da-fA-F]{2})/y;
/** Matches the start of a number that `strtod` accepts and JSON does not. */
const NOT_JSON = /\+|-?(?:0[x\d]|inf|nan)/iy;

export function decodeJson(text: string, settings: JsonSettings): Value {
  if (text.length >= 2 && (text[0] === '\0' || text[1] === '\0')) {
    fail('JSON parser does not support UTF-16 or UTF-32');
  }
  return new Decoder(text, settings).document();
}

class Decoder {
  readonly #text: string;
  readonly #settings: JsonSettings;
  #at = 0;
  /** The current token, or what is wrong with it. */
  #token = '';
  #start = 0;
  #scalar: Value;

  constructor(text: string, settings: JsonSettings) {
    this.#text = text;
    this.#settings = settings;
  }

  document(): Value {
    this.#next();
    const value = this.#value(1);
    if (this.#next() !== 'T_END') this.#expected('the end');
    return value;
  }

  #expected(what: string): never {
    fail(`Expected ${what} but found ${this.#token} at character ${this.#start + 1}`);
  }

  #value(depth: number): Value {
    const token = this.#token;
    if (SCALARS.has(token)) return this.#scalar;
    if (token !== 'T_OBJ_BEGIN' && token !== 'T_ARR_BEGIN') this.#expected('value');
    if (depth > this.#settings.decodeDepth) {
      fail(`Found too many nested data structures (${depth}) at character ${this.#at}`);
    }
    descend();
    const table = token === 'T_OBJ_BEGIN' ? this.#object(depth) : this.#array(depth);
    ascend();
    return table;
  }

  #array(depth: number): LuaTable {
    const table = new LuaTable();
    if (this.#next() === 'T_ARR_END') return table;
    for (let key = 1; ; key++, this.#next()) {
      table.set(key, this.#value(depth + 1));
      if (this.#next() === 'T_ARR_END') return table;
      if (this.#token !== 'T_COMMA') this.#expected('comma or array end');
    }
  }

  #object(depth: number): LuaTable {
    const table = new LuaTable();
    if (this.#next() === 'T_OBJ_END') return table;
    for (; ; this.#next()) {
      if (this.#token !== 'T_STRING') this.#expected('object key string');
      const key = this.#scalar;
      if (this.#next() !== 'T_COLON') this.#expected('colon');
      this.#next();
      table.set(key, this.#value(depth + 1));
      const after = this.#next();
      if (after === 'T_OBJ_END') return table;
      if (after !== 'T_COMMA') this.#expected('comma or object end');
    }
  }

  #next(): string {
    const text = this.#text;
    let found = text[this.#at] ?? '\0';
    while (found === ' ' || found === '\n' || found === '\t' || found === '\r') {
      work(5);
      found = text[++this.#at] ?? '\0';
    }
    work(50);
    this.#start = this.#at;
    const symbol = SYMBOLS.get(found);
    if (symbol !== undefined) this.#at++;
    this.#token = symbol ?? (found === '"' ? this.#string() : this.#wordOrNumber(found));
    return this.#token;
  }

  #wordOrNumber(found: string): string {
    const text = this.#text;
    for (const [word, token, value] of WORDS) {
      if (found !== word[0] || !text.startsWith(word, this.#at)) continue;
      this.#at += word.length;
      this.#scalar = value;
      return token;
    }
    NOT_JSON.lastIndex = this.#at;
    const isUsual = found === '-' || isDigit(found.charCodeAt(0));
    const isAllowed = NOT_JSON.test(text) ? this.#settings.decodesInvalid === 1 : isUsual;
    if (!isAllowed) return isUsual ? 'invalid number' : 'invalid token';
    const number = readNumber(text, this.#at);
    if (number === undefined) return 'invalid number';
    [this.#scalar, this.#at] = number;
    return 'T_NUMBER';
  }

  #string(): string {
    const text = this.#text;
    let built: TextBuilder | undefined;
    for (this.#at++; ;) {
      const end = skip(text, this.#at, PLAIN);
      allocate(32);
      const plain = text.slice(this.#at, end);
      this.#at = end;
      if (text[this.#at] === '"') {
        built?.add(plain);
        this.#scalar = built?.finish() ?? plain;
        this.#at++;
        return 'T_STRING';
      }
      if (text[this.#at] !== '\\') return this.#invalid('unexpected end of string');
      const letter = text[this.#at + 1] ?? '';
      const escaped = letter === 'u' ? this.#unicode() : ESCAPES.get(letter);
      if (escaped === undefined) {
        return this.#invalid(`invalid ${letter === 'u' ? 'unicode ' : ''}escape code`);
      }
      if (letter !== 'u') this.#at += 2;
      built ??= new TextBuilder();
      built.add(plain);
      built.add(escaped);
    }
  }

  /** Reads a `\u` escape, and returns its character as UTF-8 bytes. */
  #unicode(): string | undefined {
    work(500);
    UNICODE.lastIndex = this.#at;
    const units = UNICODE.exec(this.#text)?.slice(1);
    if (units === undefined) return undefined;
    this.#at = UNICODE.lastIndex;
    const codes = units.filter(Boolean).map((unit) => Number.parseInt(unit, 16));
    return Buffer.from(String.fromCharCode(...codes)).toString('latin1');
  }

  #invalid(problem: string): string {
    this.#start = this.#at;
    return problem;
  }
}
