import { DleError } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { LuaTable, Value } from '@dle/lua';
import { engine } from './engine.js';

const COLON = 58;

/** Returns a table with one field, such as `{ ok = 'OK' }`. */
export function tableWith(field: string, value: Value): LuaTable {
  const table = new (engine().LuaTable)();
  table.set(field, value);
  return table;
}

/** Returns `{ err = message }`. A message of one word gets the code `ERR`. */
export function errorTable(message: string): LuaTable {
  const { find, joinStrings } = engine();
  const space = find(message, ' ', 0);
  const code = space < 0 ? 'ERR ' : message.slice(0, space + 1);
  return tableWith('err', joinStrings(code, trimLineBreaks(message.slice(space + 1))));
}

export function trimLineBreaks(text: string): string {
  const { work } = engine();
  const isBreak = (at: number) => {
    work(5);
    return text[at] === '\r' || text[at] === '\n';
  };
  let start = 0;
  let end = text.length;
  while (start < end && isBreak(start)) start++;
  while (start < end && isBreak(end - 1)) end--;
  return text.slice(start, end);
}

/**
 * Turns the reply of a command, in either protocol, into what `redis.call` returns.
 *
 * @throws LuaError for an error reply, if `raisesErrors`
 */
export function replyToLua(reply: Uint8Array | Iterable<string>, raisesErrors: boolean): Value {
  let reader: ReplyReader;
  if (reply instanceof Uint8Array) {
    // Most replies are the integer 0 or 1.
    if (reply.length === 4 && reply[0] === COLON) return reply[1]! - 48;
    engine().allocate(32 + reply.length);
    reader = new ReplyReader(latin1(reply), undefined);
  } else {
    reader = new ReplyReader('', reply[Symbol.iterator]());
  }
  if (raisesErrors && reader.isError()) throw new (engine().LuaError)(reader.value());
  return reader.value();
}

class ReplyReader {
  #text: string;
  #at = 0;
  readonly #rest: Iterator<string> | undefined;

  constructor(text: string, rest: Iterator<string> | undefined) {
    this.#text = text;
    this.#rest = rest;
  }

  isError(): boolean {
    this.#needs(1);
    return this.#text[this.#at] === '-';
  }

  value(): Value {
    this.#needs(1);
    const type = this.#text[this.#at++];
    switch (type) {
      case '$':
        return this.#bulk() ?? false;
      case ':':
        return Number(this.#line());
      case '*':
        return this.#list() ?? false;
      case '+':
        return tableWith('ok', this.#line());
      case '-': {
        const error = errorTable(this.#line());
        error.set('ignore_error_stats_update', true);
        return error;
      }
      case '%':
      case '~':
        return tableWith(type === '%' ? 'map' : 'set', this.#members(type === '%'));
      case ',':
        return tableWith('double', engine().toNumber(this.#line()));
      case '#':
        return this.#line() === 't';
      case '=': {
        const text = this.#bulk()!;
        const fields = tableWith('string', text.slice(4));
        fields.set('format', text.slice(0, 3));
        return tableWith('verbatim_string', fields);
      }
      default:
        // The null of RESP3.
        this.#line();
        return undefined;
    }
  }

  /** Takes further pieces until so many characters are there. */
  #needs(length: number): void {
    if (this.#at + length <= this.#text.length) return;
    let text = this.#text.slice(this.#at);
    while (text.length < length) {
      const piece = this.#rest?.next();
      if (piece?.done !== false) throw new DleError('DLE_INTERNAL', 'a reply ends too early');
      engine().allocate(64 + piece.value.length);
      text += piece.value;
    }
    this.#text = text;
    this.#at = 0;
  }

  /** Returns where the line ends. */
  #lineEnd(): number {
    for (let length = 0; ; length++) {
      this.#needs(length + 2);
      if (this.#text.charCodeAt(this.#at + length) === 13) return this.#at + length;
    }
  }

  #line(): string {
    return this.#take(this.#lineEnd() - this.#at);
  }

  /** Skips the line break after the characters too. */
  #take(length: number): string {
    this.#needs(length + 2);
    this.#at += length + 2;
    return this.#text.slice(this.#at - length - 2, this.#at - 2);
  }

  /** Returns -1 for a null. */
  #length(): number {
    const end = this.#lineEnd();
    const text = this.#text;
    const start = this.#at;
    this.#at = end + 2;
    if (text[start] === '-') return -1;
    let length = 0;
    for (let at = start; at < end; at++) length = length * 10 + text.charCodeAt(at) - 48;
    return length;
  }

  #bulk(): string | undefined {
    const length = this.#length();
    return length < 0 ? undefined : this.#take(length);
  }

  #list(): LuaTable | undefined {
    const { LuaTable, allocate } = engine();
    const count = this.#length();
    if (count < 0) return undefined;
    const table = LuaTable.forList(count);
    for (let key = 1; key <= count; key++) {
      allocate(64);
      table.set(key, this.value());
    }
    return table;
  }

  #members(isMap: boolean): LuaTable {
    const { LuaTable, allocate } = engine();
    const table = new LuaTable();
    for (let left = this.#length(); left > 0; left--) {
      allocate(128);
      table.set(this.value(), isMap ? this.value() : true);
    }
    return table;
  }
}
