import { latin1Between } from '@dle/common/internal';
import type { LuaTable, Value } from '@dle/lua';
import type { Protocol } from '../backend.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { engine } from './engine.js';

/** The memory of an item in a Lua table, without the bytes of a string. */
const ITEM_BYTES = 64;
/** From this length on, V8 represents a substring as a reference to the whole string. */
const SHARED_LENGTH = 13;
/** The approximate overhead of an item in an encoded reply. */
const ENCODED_BYTES = 7;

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

/** Returns what a script gets for the error of a command. */
export function commandError(message: string): LuaTable {
  const error = errorTable(message);
  error.set('ignore_error_stats_update', true);
  return error;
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

/** A table of the reply that is still being filled. */
interface OpenTable {
  readonly kind: 'array' | 'set' | 'map';
  readonly table: LuaTable;
  readonly size: number;
  readonly outer: OpenTable | undefined;
  given: number;
  /** The key of a map whose value comes next. */
  key: Value;
}

/** Turns the reply of a command into what `redis.call` returns. */
export class LuaReceiver implements Receiver {
  readonly protocol: Protocol;
  count = 0;
  length = 0;
  /** The reply, once it is complete. */
  value: Value = undefined;
  /** The items of a receiver from `newList`. */
  readonly #list: Value[] | undefined;
  #open: OpenTable | undefined = undefined;
  /** The string from `beginText` so far, and its full length. */
  #text = '';
  #textLength = 0;

  constructor(protocol: Protocol, list?: Value[]) {
    this.protocol = protocol;
    this.#list = list;
  }

  isSliceFull(): boolean {
    return false;
  }

  ok(): Replied {
    return this.status('OK');
  }

  status(text: string): Replied {
    return this.#put(tableWith('ok', text));
  }

  error(message: string): Replied {
    return this.#put(commandError(message));
  }

  integer(value: number | bigint): Replied {
    // Adding 0 turns -0 into 0.
    return this.#put(Number(value) + 0);
  }

  double(digits: string): Replied {
    if (this.protocol === 2) return this.text(digits);
    return this.#put(tableWith('double', engine().toNumber(digits)));
  }

  bigNumber(digits: string): Replied {
    return this.protocol === 2 ? this.text(digits) : this.#put(tableWith('big_number', digits));
  }

  boolean(value: boolean): Replied {
    return this.#put(this.protocol === 2 ? Number(value) : value);
  }

  text(text: string): Replied {
    this.#payFor(text.length);
    // A member can be a slice of the text of its page. It is copied, so that the script does not
    // keep the whole page in memory.
    return this.#put(text.length < SHARED_LENGTH ? text : ` ${text}`.slice(1));
  }

  bytes(bytes: Uint8Array): Replied {
    return this.part(bytes, 0, bytes.length);
  }

  part(bytes: Uint8Array, start: number, end: number): Replied {
    this.#payFor(end - start);
    return this.#put(latin1Between(bytes, start, end));
  }

  verbatim(text: string, format: string): Replied {
    if (this.protocol === 2) return this.text(text);
    this.#payFor(text.length);
    const fields = tableWith('string', text);
    fields.set('format', format);
    return this.#put(tableWith('verbatim_string', fields));
  }

  null(): Replied {
    return this.#put(this.protocol === 2 ? false : undefined);
  }

  nullArray(): Replied {
    return this.null();
  }

  array(count: number): Replied {
    const table = engine().LuaTable.forList(count);
    this.#put(table);
    return this.#begin('array', table, count);
  }

  set(count: number): Replied {
    return this.protocol === 2 ? this.array(count) : this.#beginMembers('set', count);
  }

  map(count: number): Replied {
    return this.protocol === 2 ? this.array(2 * count) : this.#beginMembers('map', 2 * count);
  }

  beginText(length: number): void {
    this.#textLength = length;
    if (length === 0) this.#put('');
  }

  piece(text: string): void {
    this.#payFor(text.length);
    this.#text += text;
    if (this.#text.length < this.#textLength) return;
    this.#put(engine().joinStrings('', this.#text));
    this.#text = '';
  }

  newList(): Receiver {
    return new LuaReceiver(this.protocol, []);
  }

  items(list: Receiver): Replied {
    const length = this.length + list.length;
    for (const value of (list as LuaReceiver).#list!) this.#put(value);
    this.length = length;
    return REPLIED;
  }

  #payFor(length: number): void {
    this.length += length;
    engine().allocate(32 + length);
  }

  #beginMembers(kind: 'set' | 'map', size: number): Replied {
    const table = new (engine().LuaTable)();
    this.#put(tableWith(kind, table));
    return this.#begin(kind, table, size);
  }

  #begin(kind: OpenTable['kind'], table: LuaTable, size: number): Replied {
    if (size > 0) this.#open = { kind, table, size, outer: this.#open, given: 0, key: undefined };
    return REPLIED;
  }

  #put(value: Value): Replied {
    this.length += ENCODED_BYTES;
    const open = this.#open;
    if (open === undefined && this.#list === undefined) {
      this.value = value;
      return REPLIED;
    }
    engine().allocate(ITEM_BYTES);
    if (open === undefined) {
      this.count = this.#list!.push(value);
      return REPLIED;
    }
    const at = ++open.given;
    if (open.kind === 'array') open.table.set(at, value);
    else if (open.kind === 'set') open.table.set(value, true);
    else if (at % 2 === 1) open.key = value;
    else open.table.set(open.key, value);
    if (at === open.size) this.#open = open.outer;
    return REPLIED;
  }
}
