import { allocate, settle, work } from '../runtime/budget.js';
import type { Chunk } from '../runtime/instruction.js';
import { isDigit, isSpace, parseNumber } from '../runtime/numbers.js';
import { LuaError } from '../runtime/stack.js';
import { type ByteSet, byteSet, skip, untilZero } from '../runtime/text.js';
import { TextBuilder } from '../runtime/text-builder.js';

const KEYWORDS = new Set(
  (
    'and break do else elseif end false for function if in local nil not or repeat return then ' +
    'true until while'
  ).split(' '),
);
const ESCAPES = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }),
);
const NAME = byteSet(/\w/);
const MANTISSA = byteSet(/[\d.]/);
const EXPONENT = /[eE][-+]?/y;
const SYMBOL = /\.\.\.?|[=<>~]=|./sy;
const REST_OF_LINE = byteSet(/[^\r\n]/);
const EQUAL_SIGNS = byteSet(/=/);
const PLAIN_TEXT = byteSet(/[^\\\r\n'"]/);
const PLAIN_LONG_TEXT = byteSet(/[^\]\r\n]/);
/** The memory of a token in the tree. */
const TOKEN_BYTES = 100;

/** Splits source into tokens. Its fields describe the current one. */
export class Lexer {
  /** A keyword or symbol itself, or `<name>`, `<number>`, `<string>` or `<eof>`. */
  token = '';
  /** The name, the digits or the content of the string. */
  text = '';
  line = 1;
  /** The line on which the previous token ends. */
  lastLine = 1;
  readonly #source: string;
  readonly #chunk: Chunk;
  #at = 0;
  /** What messages show of the token. */
  #shown = '';

  constructor(source: string, chunk: Chunk) {
    allocate(source.length);
    this.#source = source;
    this.#chunk = chunk;
    this.next();
  }

  next(): void {
    allocate(TOKEN_BYTES);
    work(400);
    this.lastLine = this.line;
    this.token = this.#read();
  }

  /** Whether the token after the current one is `=`. */
  isBeforeAssignment(): boolean {
    const { line } = this;
    const at = this.#at;
    this.#skipBlanks();
    const found = this.#source[this.#at] === '=' && this.#source[this.#at + 1] !== '=';
    this.#at = at;
    this.line = line;
    return found;
  }

  /** Fails with a message that names the current token. */
  failNear(message: string, shown: string = this.#shown): never {
    this.fail(shown === '' ? message : `${message} near '${untilZero(settle(shown))}'`);
  }

  fail(message: string): never {
    throw new LuaError(`${this.#chunk.label}:${this.line}: ${message}`);
  }

  #read(): string {
    this.#skipBlanks();
    const source = this.#source;
    if (this.#at >= source.length) return this.#symbol('<eof>');
    const code = source.charCodeAt(this.#at);
    if (isDigit(code) || (code === 46 && isDigit(source.charCodeAt(this.#at + 1)))) {
      const start = this.#at;
      this.#take(MANTISSA);
      this.#match(EXPONENT);
      this.#take(NAME);
      this.text = this.#shown = source.slice(start, this.#at);
      if (parseNumber(this.text) === undefined) this.failNear('malformed number');
      return '<number>';
    }
    if (code === 95 || ((code | 32) >= 97 && (code | 32) <= 122)) {
      this.text = this.#shown = this.#take(NAME);
      return KEYWORDS.has(this.text) ? this.text : '<name>';
    }
    if (code === 34 || code === 39) return this.#quoted(source[this.#at++]!);
    if (code !== 91) return this.#symbol(this.#match(SYMBOL));
    const level = this.#bracket();
    if (source[this.#at] === '[') {
      this.text = this.#long(level, 'string');
      this.#shown = `[${level}[${this.text}]${level}]`;
      return '<string>';
    }
    if (level !== '') this.failNear('invalid long string delimiter', `[${level}`);
    return this.#symbol('[');
  }

  #symbol(symbol: string): string {
    const code = symbol.charCodeAt(0);
    if (code === 0) this.#shown = '';
    else this.#shown = code < 32 || code === 127 ? `char(${code})` : symbol;
    return symbol;
  }

  #take(set: ByteSet): string {
    const start = this.#at;
    work(50);
    this.#at = skip(this.#source, start, set);
    return this.#source.slice(start, this.#at);
  }

  /** `pattern` matches only a few characters. */
  #match(pattern: RegExp): string {
    const start = this.#at;
    pattern.lastIndex = start;
    if (pattern.test(this.#source)) this.#at = pattern.lastIndex;
    return this.#source.slice(start, this.#at);
  }

  #skipBlanks(): void {
    const source = this.#source;
    while (this.#at < source.length) {
      work(10);
      if (this.#skipLineBreak()) continue;
      if (isSpace(source.charCodeAt(this.#at))) {
        this.#at++;
      } else if (source.startsWith('--', this.#at)) {
        this.#at += 2;
        const level = source[this.#at] === '[' ? this.#bracket() : undefined;
        if (level !== undefined && source[this.#at] === '[') this.#long(level, 'comment');
        else this.#take(REST_OF_LINE);
      } else {
        return;
      }
    }
  }

  #skipLineBreak(): boolean {
    const found = this.#source[this.#at];
    if (found !== '\n' && found !== '\r') return false;
    this.#at += this.#source[this.#at + 1] === (found === '\n' ? '\r' : '\n') ? 2 : 1;
    this.line++;
    return true;
  }

  /** Skips a bracket, and returns the equal signs after it. */
  #bracket(): string {
    this.#at++;
    return this.#take(EQUAL_SIGNS);
  }

  #long(level: string, what: string): string {
    this.#at++;
    this.#skipLineBreak();
    for (const text = new TextBuilder(); ; ) {
      text.add(this.#take(PLAIN_LONG_TEXT));
      const found = this.#source[this.#at];
      if (found === undefined) this.failNear(`unfinished long ${what}`, '<eof>');
      if (this.#skipLineBreak()) {
        text.add('\n');
        continue;
      }
      const signs = this.#bracket();
      if (signs === level && this.#source[this.#at] === ']') {
        this.#at++;
        return text.finish();
      }
      text.add(found);
      text.add(signs);
    }
  }

  #quoted(quote: string): string {
    for (const text = new TextBuilder(); ; ) {
      text.add(this.#take(PLAIN_TEXT));
      const found = this.#source[this.#at++];
      if (found === undefined) this.failNear('unfinished string', '<eof>');
      if (found === '\n' || found === '\r')
        this.failNear('unfinished string', quote + text.finish());
      if (found === quote) {
        this.text = text.finish();
        this.#shown = quote + this.text + quote;
        return '<string>';
      }
      text.add(found === '\\' ? this.#escape(quote, text) : found);
    }
  }

  #escape(quote: string, before: TextBuilder): string {
    const source = this.#source;
    if (this.#skipLineBreak()) return '\n';
    if (!isDigit(source.charCodeAt(this.#at))) {
      const found = source[this.#at++] ?? '';
      return ESCAPES.get(found) ?? found;
    }
    let code = 0;
    for (let digits = 0; digits < 3 && isDigit(source.charCodeAt(this.#at)); digits++) {
      code = code * 10 + source.charCodeAt(this.#at++) - 48;
    }
    if (code > 255) this.failNear('escape sequence too large', quote + before.finish());
    return String.fromCharCode(code);
  }
}
