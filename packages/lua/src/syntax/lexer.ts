import { allocate, settle, work } from '../runtime/budget.js';
import type { Chunk } from '../runtime/instruction.js';
import { isDigit, isSpace, parseNumber } from '../runtime/numbers.js';
import { LuaError } from '../runtime/stack.js';
import { untilZero } from '../runtime/text.js';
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
/**
 * A regular expression consumes at most this many characters at once, so that the work is reported
 * in between.
 */
const RUN = 1_024;
/*
 * A script is compiled once, mostly before V8 has optimized this file. A regular expression is
 * machine code from the start, and then takes a run of characters much faster than a loop.
 */
const runOf = (characters: string): RegExp => new RegExp(`[${characters}]{0,${RUN}}`, 'y');
const NAME = runOf('\\w');
const MANTISSA = runOf('\\d.');
const SPACES = runOf(' \t\v\f');
const REST_OF_LINE = runOf('^\r\n');
const EQUAL_SIGNS = runOf('=');
const PLAIN_TEXT = runOf('^\\\\\r\n\'"');
const PLAIN_LONG_TEXT = runOf('^\\]\r\n');
const EXPONENT = /(?:[eE][-+]?)?/y;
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
  /** The quote of a string, or the equal signs between its brackets. */
  #delimiter = '';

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
  failNear(message: string, shown: string = this.#shown()): never {
    this.fail(shown === '' ? message : `${message} near '${untilZero(settle(shown))}'`);
  }

  fail(message: string): never {
    throw new LuaError(`${this.#chunk.label}:${this.line}: ${message}`);
  }

  /** What messages show of the token. */
  #shown(): string {
    const { token, text } = this;
    const delimiter = this.#delimiter;
    if (token === '<name>' || token === '<number>') return text;
    if (token === '<string>') {
      const isQuote = delimiter === '"' || delimiter === "'";
      return isQuote ? delimiter + text + delimiter : `[${delimiter}[${text}]${delimiter}]`;
    }
    const code = token.charCodeAt(0);
    if (code === 0) return '';
    return code < 32 || code === 127 ? `char(${code})` : token;
  }

  #read(): string {
    const code = this.#skipBlanks();
    const source = this.#source;
    const start = this.#at;
    if (start >= source.length) return '<eof>';
    if (code === 95 || ((code | 32) >= 97 && (code | 32) <= 122)) {
      this.text = this.#take(NAME);
      return KEYWORDS.has(this.text) ? this.text : '<name>';
    }
    if (code === 34 || code === 39) return this.#quoted(source[this.#at++]!);
    if (code === 91) return this.#openingBracket();
    if (code >= 48 && code <= 57) return this.#number();
    let end = start + 1;
    if (code === 46) {
      if (isDigit(source.charCodeAt(end))) return this.#number();
      while (end < start + 3 && source[end] === '.') end++;
    } else if (((code >= 60 && code <= 62) || code === 126) && source[end] === '=') {
      end++;
    }
    this.#at = end;
    return source.slice(start, end);
  }

  #number(): string {
    const start = this.#at;
    this.#take(MANTISSA);
    this.#take(EXPONENT);
    this.#take(NAME);
    this.text = this.#source.slice(start, this.#at);
    if (parseNumber(this.text) === undefined) this.failNear('malformed number', this.text);
    return '<number>';
  }

  #openingBracket(): string {
    const level = this.#bracket();
    if (this.#source[this.#at] === '[') {
      this.text = this.#long(level, 'string');
      this.#delimiter = level;
      return '<string>';
    }
    if (level !== '') this.failNear('invalid long string delimiter', `[${level}`);
    return '[';
  }

  /**
   * Consumes a run of characters. `pattern` must come from `runOf`, so it always matches, if only
   * the empty string.
   */
  #take(pattern: RegExp): string {
    const start = this.#at;
    for (let length = RUN; length === RUN; this.#at += length) {
      pattern.lastIndex = this.#at;
      pattern.test(this.#source);
      length = pattern.lastIndex - this.#at;
      work(50 + 4 * length);
    }
    return this.#source.slice(start, this.#at);
  }

  /** Returns the code of the character behind the spaces and comments. */
  #skipBlanks(): number {
    for (const source = this.#source; ; work(10)) {
      const code = source.charCodeAt(this.#at);
      if (code > 45) return code;
      if (code === 10 || code === 13) {
        this.#skipLineBreak();
      } else if (code <= 32 && isSpace(code)) {
        if (source[++this.#at] === ' ') this.#take(SPACES);
      } else if (code === 45 && source[this.#at + 1] === '-') {
        this.#at += 2;
        const level = source[this.#at] === '[' ? this.#bracket() : undefined;
        if (level !== undefined && source[this.#at] === '[') this.#long(level, 'comment');
        else this.#take(REST_OF_LINE);
      } else {
        return code;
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
    for (const text = new TextBuilder(); ;) {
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
    for (const text = new TextBuilder(); ;) {
      text.add(this.#take(PLAIN_TEXT));
      const found = this.#source[this.#at++];
      if (found === undefined) this.failNear('unfinished string', '<eof>');
      if (found === '\n' || found === '\r')
        this.failNear('unfinished string', quote + text.finish());
      if (found === quote) {
        this.text = text.finish();
        this.#delimiter = quote;
        return '<string>';
      }
      text.add(found === '\\' ? this.#escape(quote, text) : found);
    }
  }

  #escape(quote: string, before: TextBuilder): string {
    const source = this.#source;
    if (this.#skipLineBreak()) return '\n';
    if (!isDigit(source.charCodeAt(this.#at))) {
      const found = source[this.#at] ?? '';
      this.#at += found.length;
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
