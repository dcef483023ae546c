import { DleError } from '@dle/common';
import { pooledBytes } from '@dle/common/internal';
import type { LuaTable, TextBuilder, Value, Values } from '@dle/lua';
import type { Command, Protocol } from '../backend.js';
import { printDouble } from '../protocol/doubles.js';
import { errorMessage, integerReply, MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { engine } from './engine.js';
import { trimLineBreaks } from './to-lua.js';

/** A reply that is nested more deeply is taken to contain itself. */
const MAX_DEPTH = 1_000;
const TOO_DEEP = errorMessage('ERR reached lua stack limit');
/** Up to this length, a loop copies faster than a call of Node. */
const SHORT_WORD = 48;

/** Turns the arguments of `redis.call` into words. Returns undefined if one has a wrong type. */
export function wordsFromLua(args: Values): Command | undefined {
  const words: Uint8Array[] = new Array(args.length);
  for (let at = 0; at < args.length; at++) {
    const value = args[at];
    if (typeof value === 'string') words[at] = bytesOf(value);
    else if (typeof value === 'number') words[at] = bytesOf(digitsOf(value));
    else return undefined;
  }
  return words;
}

function digitsOf(value: number): string {
  if (Number.isSafeInteger(value)) return `${value}`;
  return Number.isNaN(value) ? engine().formatNumber(value, 1) : printDouble(value);
}

function bytesOf(text: string): Uint8Array {
  // The keyspace may keep the bytes until the step ends.
  engine().allocate(64 + text.length);
  if (text.length > SHORT_WORD) return Buffer.from(text, 'latin1');
  const bytes = pooledBytes(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/**
 * Turns the result of a script into the reply for a client with `protocol`. `scriptProtocol` is
 * what the script has chosen with `redis.setresp`.
 *
 * @throws DleError `DLE_LIMIT` if the reply is too large
 */
export function replyFromLua(
  value: Value,
  protocol: Protocol,
  scriptProtocol: Protocol,
): Uint8Array {
  if (Number.isSafeInteger(value)) return integerReply((value as number) + 0);
  const writer = new ReplyWriter(protocol, scriptProtocol);
  return writer.value(value, 0) ? writer.text.finishAsBytes() : TOO_DEEP;
}

/** Its methods return false if the value is nested too deeply. */
class ReplyWriter {
  readonly text: TextBuilder = new (engine().TextBuilder)();
  readonly #isResp3: boolean;
  readonly #hasBooleans: boolean;

  constructor(protocol: Protocol, scriptProtocol: Protocol) {
    this.#isResp3 = protocol === 3;
    this.#hasBooleans = scriptProtocol === 3;
  }

  value(value: Value, depth: number): boolean {
    if (typeof value === 'string') return this.#bulk(value);
    if (typeof value === 'number') {
      return this.#line(
        `:${Number.isSafeInteger(value) ? value : BigInt(engine().toInteger(value))}`,
      );
    }
    if (value instanceof engine().LuaTable) return depth < MAX_DEPTH && this.#table(value, depth);
    if (typeof value === 'boolean' && this.#hasBooleans) {
      return this.#line(this.#isResp3 ? `#${value ? 't' : 'f'}` : `:${+value}`);
    }
    if (value === true) return this.#line(':1');
    return this.#line(this.#isResp3 ? '_' : '$-1');
  }

  /** `line` is short. */
  #line(line: string): true {
    this.#needs(line.length + 2);
    this.text.add(`${line}\r\n`);
    return true;
  }

  #needs(length: number): void {
    if (this.text.length + length <= MAX_REPLY_BYTES) return;
    const message = `a reply can have at most ${MAX_REPLY_BYTES} bytes, and the script has changed nothing: return less${replyAdvice(this.text.length + length)}`;
    throw new DleError('DLE_LIMIT', message);
  }

  #bulk(text: string, head = `$${text.length}\r\n`): true {
    this.#needs(head.length + text.length + 2);
    this.text.add(head);
    this.text.add(text);
    this.text.add('\r\n');
    return true;
  }

  /** Writes a text with spaces in place of its line breaks. */
  #oneLine(head: string, text: string): true {
    const { SLICE, allocate, touch, work } = engine();
    this.#needs(head.length + text.length + 2);
    touch(text);
    this.text.add(head);
    for (let at = 0; at < text.length; at += SLICE) {
      const slice = text.slice(at, at + SLICE);
      allocate(slice.length);
      work(slice.length * 4);
      this.text.add(withoutLineBreaks(slice));
    }
    return this.#line('');
  }

  #table(table: LuaTable, depth: number): boolean {
    const special = table.entries.length === 0 ? undefined : this.#special(table, depth);
    if (special !== undefined) return special;
    let length = 0;
    for (const { work } = engine(); table.get(length + 1) !== undefined; length++) work(10);
    this.#line(`*${length}`);
    for (let key = 1; key <= length; key++)
      if (!this.value(table.get(key), depth + 1)) return false;
    return true;
  }

  /** Returns undefined for a table that stands for an array. */
  #special(table: LuaTable, depth: number): boolean | undefined {
    const { LuaTable, untilZero } = engine();
    const error = table.get('err');
    if (typeof error === 'string') {
      this.#needs(error.length);
      return this.#oneLine('', trimLineBreaks(engine().joinStrings('-', untilZero(error))));
    }
    const status = table.get('ok');
    if (typeof status === 'string') return this.#oneLine('+', untilZero(status));
    const double = table.get('double');
    if (typeof double === 'number') return this.#typed(',', printDouble(double));
    const big = table.get('big_number');
    if (typeof big === 'string') return this.#typed('(', big);
    const verbatim = table.get('verbatim_string');
    if (verbatim instanceof LuaTable) {
      const [format, text] = [verbatim.get('format'), verbatim.get('string')];
      if (typeof format === 'string' && typeof text === 'string') {
        if (!this.#isResp3) return this.#bulk(text);
        const name = untilZero(format).slice(0, 3).padEnd(3);
        return this.#bulk(text, `=${text.length + 4}\r\n${name}:`);
      }
    }
    const map = table.get('map');
    if (map instanceof LuaTable) return this.#members(map, true, depth + 1);
    const set = table.get('set');
    return set instanceof LuaTable ? this.#members(set, false, depth + 1) : undefined;
  }

  /** RESP2 has only strings for these types. */
  #typed(type: string, text: string): true {
    return this.#oneLine(this.#isResp3 ? type : `$${text.length}\r\n`, text);
  }

  #members(table: LuaTable, isMap: boolean, depth: number): boolean {
    let count = 0;
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) count++;
    if (this.#isResp3) this.#line(`${isMap ? '%' : '~'}${count}`);
    else this.#line(`*${isMap ? count * 2 : count}`);
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
      if (!this.value(table.keyAt(at), depth)) return false;
      if (isMap && !this.value(table.valueAt(at), depth)) return false;
    }
    return true;
  }
}

/** A `replace` makes a list of all its matches. */
function withoutLineBreaks(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  for (let at = 0; at < bytes.length; at++)
    if (bytes[at] === 10 || bytes[at] === 13) bytes[at] = 32;
  return bytes.toString('latin1');
}
