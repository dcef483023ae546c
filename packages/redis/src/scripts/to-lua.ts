import { latin1 } from '@dle/common/internal';
import type { LuaTable, Value } from '@dle/lua';
import { engine } from './engine.js';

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

/** Turns the reply of a command, in either protocol, into what `redis.call` returns. */
export function replyToLua(reply: Uint8Array): Value {
  // Most replies are the integer 0 or 1.
  if (reply.length === 4 && reply[0] === 58) return reply[1]! - 48;
  engine().allocate(32 + reply.length);
  return new ReplyReader(latin1(reply)).value();
}

class ReplyReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  value(): Value {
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

  #line(): string {
    const start = this.#at;
    this.#at = this.#text.indexOf('\r', start) + 2;
    return this.#text.slice(start, this.#at - 2);
  }

  /** Returns -1 for a null. */
  #length(): number {
    const text = this.#text;
    if (text[this.#at] === '-') return Number(this.#line());
    let length = 0;
    for (; text[this.#at] !== '\r'; this.#at++) {
      length = length * 10 + text.charCodeAt(this.#at) - 48;
    }
    this.#at += 2;
    return length;
  }

  #bulk(): string | undefined {
    const length = this.#length();
    if (length < 0) return undefined;
    this.#at += length + 2;
    return this.#text.slice(this.#at - length - 2, this.#at - 2);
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
