import { DleError } from '@dle/common';
import { EMPTY_BYTES, isLatin1Of, pooledBytes } from '@dle/common/internal';
import type { LuaTable, Value, Values } from '@dle/lua';
import type { Command, Protocol } from '../backend.js';
import { printDouble } from '../protocol/doubles.js';
import { refusal } from '../protocol/errors.js';
import { REPLIED, type Receiver, type Replied } from '../protocol/receiver.js';
import { MAX_REPLY_BYTES, replyAdvice } from '../protocol/replies.js';
import { ITEM_BYTES } from '../protocol/reply-limits.js';
import { engine } from './engine.js';
import { trimLineBreaks } from './to-lua.js';

/** A result that is nested more deeply than this is assumed to be cyclic. */
const MAX_DEPTH = 1_000;
const TOO_DEEP = refusal('reached lua stack limit');
/** The work of encoding one item, expressed in allocated bytes. */
const ITEM_WORK_BYTES = 128;
/** Up to this length, a loop copies a string faster than `Buffer.from`. */
const SHORT_WORD = 48;

/**
 * A cache of short words that scripts have used, indexed by a hash. Names of commands, keys and
 * fields repeat often, and creating a typed array takes longer than most commands. Sharing is safe,
 * because no command changes its words.
 */
const recentWords: Uint8Array[] = new Array(256).fill(EMPTY_BYTES);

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
  // The bytes count as memory of the script, because the keyspace may keep them until the step
  // ends.
  engine().allocate(64 + text.length);
  const { length } = text;
  if (length > SHORT_WORD) return Buffer.from(text, 'latin1');
  if (length === 0) return EMPTY_BYTES;
  const ends = text.charCodeAt(0) * 7 + text.charCodeAt(length - 1) * 31;
  const slot = (ends + text.charCodeAt(length >> 1) * 3 + length * 17) & 255;
  if (isLatin1Of(text, recentWords[slot]!)) return recentWords[slot]!;
  const bytes = pooledBytes(length);
  for (let at = 0; at < length; at++) bytes[at] = text.charCodeAt(at);
  recentWords[slot] = bytes;
  return bytes;
}

/**
 * Writes the result of a script as its reply. `scriptProtocol` is what the script has chosen with
 * `redis.setresp`.
 *
 * @throws Refusal if the result is nested too deeply, or DleError `DLE_LIMIT` if it is too large
 */
export function giveResult(to: Receiver, result: Value, scriptProtocol: Protocol): Replied {
  return new ResultGiver(to, scriptProtocol === 3).value(result, 0);
}

class ResultGiver {
  readonly #to: Receiver;
  readonly #hasBooleans: boolean;

  constructor(to: Receiver, hasBooleans: boolean) {
    this.#to = to;
    this.#hasBooleans = hasBooleans;
  }

  value(value: Value, depth: number): Replied {
    const to = this.#to;
    if (typeof value === 'string') return to.text(this.#paid(value));
    this.#payFor(0);
    if (typeof value === 'number') {
      return to.integer(Number.isSafeInteger(value) ? value : BigInt(engine().toInteger(value)));
    }
    if (value instanceof engine().LuaTable) {
      if (depth >= MAX_DEPTH) throw TOO_DEEP;
      const special = value.entries.length === 0 ? undefined : this.#special(value, depth);
      return special ?? this.#array(value, depth);
    }
    if (typeof value === 'boolean' && this.#hasBooleans) return to.boolean(value);
    return value === true ? to.integer(1) : to.null();
  }

  /** Charges the script for an item of the reply with a string of this length. */
  #payFor(length: number): void {
    const needed = this.#to.length + ITEM_BYTES + length;
    if (needed > MAX_REPLY_BYTES) {
      const message = `a reply can have at most ${MAX_REPLY_BYTES} bytes, and the script has changed nothing: return less${replyAdvice(needed)}`;
      throw new DleError('DLE_LIMIT', message);
    }
    engine().allocate(ITEM_WORK_BYTES + length);
  }

  #paid(text: string): string {
    this.#payFor(text.length);
    engine().touch(text);
    return text;
  }

  /** Returns a text with spaces in place of its line breaks. */
  #oneLine(text: string): string {
    const { SLICE, allocate, work } = engine();
    this.#paid(text);
    let line = '';
    for (let at = 0; at < text.length; at += SLICE) {
      const slice = text.slice(at, at + SLICE);
      allocate(slice.length);
      work(slice.length * 4);
      line += withoutLineBreaks(slice);
    }
    return line;
  }

  #array(table: LuaTable, depth: number): Replied {
    let length = 0;
    for (const { work } = engine(); table.get(length + 1) !== undefined; length++) work(10);
    this.#to.array(length);
    for (let key = 1; key <= length; key++) this.value(table.get(key), depth + 1);
    return REPLIED;
  }

  /**
   * Writes a table that stands for an error, a status or a RESP3 type. For a table that stands for
   * an array, it writes nothing and returns undefined.
   */
  #special(table: LuaTable, depth: number): Replied | undefined {
    const { LuaTable, joinStrings, untilZero } = engine();
    const to = this.#to;
    const error = table.get('err');
    if (typeof error === 'string') {
      this.#payFor(error.length);
      // The `-` keeps leading line breaks from being trimmed. They become spaces.
      return to.error(this.#oneLine(trimLineBreaks(joinStrings('-', untilZero(error))).slice(1)));
    }
    const status = table.get('ok');
    if (typeof status === 'string') return to.status(this.#oneLine(untilZero(status)));
    const double = table.get('double');
    if (typeof double === 'number') return to.double(printDouble(double));
    const big = table.get('big_number');
    if (typeof big === 'string') return to.bigNumber(this.#oneLine(big));
    const verbatim = table.get('verbatim_string');
    if (verbatim instanceof LuaTable) {
      const [format, text] = [verbatim.get('format'), verbatim.get('string')];
      if (typeof format === 'string' && typeof text === 'string') {
        return to.verbatim(this.#paid(text), untilZero(format).slice(0, 3).padEnd(3));
      }
    }
    const map = table.get('map');
    if (map instanceof LuaTable) return this.#members(map, 'map', depth + 1);
    const set = table.get('set');
    return set instanceof LuaTable ? this.#members(set, 'set', depth + 1) : undefined;
  }

  #members(table: LuaTable, kind: 'map' | 'set', depth: number): Replied {
    let count = 0;
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) count++;
    this.#to[kind](count);
    for (let at = table.seek(0); at >= 0; at = table.seek(at + 1)) {
      this.value(table.keyAt(at), depth);
      if (kind === 'map') this.value(table.valueAt(at), depth);
    }
    return REPLIED;
  }
}

/**
 * Replaces line breaks with spaces. `String.replace` would build a list of all matches in memory.
 */
function withoutLineBreaks(text: string): string {
  if (!/[\r\n]/.test(text)) return text;
  const bytes = Buffer.from(text, 'latin1');
  for (let at = 0; at < bytes.length; at++)
    if (bytes[at] === 10 || bytes[at] === 13) bytes[at] = 32;
  return bytes.toString('latin1');
}
