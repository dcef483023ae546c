import { EMPTY_BYTES } from '@dle/common/internal';
import type { Protocol } from '../backend.js';
import { copyBetween, copyBytes } from '../copy-bytes.js';
import { thresholds } from '../thresholds.js';
import { REPLIED, type Receiver, type Replied } from './receiver.js';
import {
  digitsOf,
  integerReply,
  isQuickInteger,
  nullArrayReply,
  nullReply,
  OK,
  writeLine,
} from './replies.js';
import { checkReplyLength } from './reply-limits.js';

const CR = 13;
const LF = 10;
const DOLLAR = 36;
const PERCENT = 37;
const STAR = 42;
const COLON = 58;
const TILDE = 126;

/** The buffers of a long reply grow from the first of these sizes to the second. */
const FIRST_BUFFER_BYTES = 256;
const MAX_BUFFER_BYTES = 64 * 1024;
/** A longer string is copied only once, when the reply is taken. */
const LONG_BYTES = 8 * 1024;
/** Up to this length, a loop copies a text faster than a call of Node. */
const SHORT_TEXT = 48;
/** The sign, ten digits and the line break. */
const LINE_BYTES = 13;

const { latin1Write } = Buffer.prototype as unknown as {
  readonly latin1Write: (this: Uint8Array, text: string, offset: number, length: number) => number;
};

/** Returns the encoding of what `give` gives to a receiver. */
export function encodeReply(protocol: Protocol, give: (to: Receiver) => Replied): Uint8Array {
  const writer = new RespWriter(protocol);
  give(writer);
  return writer.take();
}

/** Encodes a reply for a client. */
export class RespWriter implements Receiver {
  readonly protocol: Protocol;
  count = 0;
  readonly #isSliced: boolean;
  /** The number of items that the open arrays and maps still lack. */
  #missing = 0;
  /** The bytes that the string from `beginText` still lacks. */
  #missingBytes = 0;
  /** The finished parts of the reply, which come before `#buffer`. */
  #parts: (Uint8Array | string)[] | undefined = undefined;
  #partBytes = 0;
  /** The buffer can be a shared constant reply, which is full, so that nothing is written to it. */
  #buffer: Uint8Array = EMPTY_BYTES;
  #end = 0;

  /** `isSliced`: the caller takes the reply in slices, so it can have any length. */
  constructor(protocol: Protocol, isSliced: boolean = false) {
    this.protocol = protocol;
    this.#isSliced = isSliced;
  }

  get length(): number {
    return this.#partBytes + this.#end;
  }

  isSliceFull(): boolean {
    return this.#isSliced && this.#partBytes + this.#end >= thresholds.sliceBytes;
  }

  /** Returns what was written since the last call. */
  take(): Uint8Array {
    const last = this.#written();
    const parts = this.#parts;
    const length = this.#partBytes + this.#end;
    this.#parts = undefined;
    this.#buffer = EMPTY_BYTES;
    this.#partBytes = this.#end = 0;
    if (parts === undefined) return last;
    if (!this.#isSliced) checkReplyLength(length);
    const all = Buffer.allocUnsafe(length);
    let at = 0;
    for (const part of parts) {
      if (typeof part === 'string') writeText(all, at, part);
      else all.set(part, at);
      at += part.length;
    }
    copyBytes(last, all, at);
    return all;
  }

  ok(): Replied {
    return this.#encoded(OK);
  }

  status(text: string): Replied {
    return this.#line('+', text);
  }

  error(message: string): Replied {
    return this.#line('-', message);
  }

  integer(value: number | bigint): Replied {
    const isDirect = this.#end > 0 && isQuickInteger(value);
    if (!isDirect) return this.#encoded(integerReply(value));
    return this.#head(COLON, value, 0);
  }

  double(digits: string): Replied {
    return this.protocol === 2 ? this.text(digits) : this.#line(',', digits);
  }

  bigNumber(digits: string): Replied {
    return this.protocol === 2 ? this.text(digits) : this.#line('(', digits);
  }

  boolean(value: boolean): Replied {
    return this.protocol === 2 ? this.integer(Number(value)) : this.#line('#', value ? 't' : 'f');
  }

  text(text: string): Replied {
    this.#beginString(text.length);
    this.#add(text);
    return this.#endLine();
  }

  bytes(bytes: Uint8Array): Replied {
    this.#beginString(bytes.length);
    this.#add(bytes);
    return this.#endLine();
  }

  part(bytes: Uint8Array, start: number, end: number): Replied {
    const length = end - start;
    this.#countItem();
    this.#makeRoom(LINE_BYTES + length + 2);
    const buffer = this.#buffer;
    const at = writeLine(buffer, this.#end, DOLLAR, length);
    copyBetween(bytes, start, end, buffer, at);
    buffer[at + length] = CR;
    buffer[at + length + 1] = LF;
    this.#end = at + length + 2;
    return REPLIED;
  }

  /** Writes a string that the caller copies straight into the returned part of the reply. */
  roomForBytes(length: number): Uint8Array {
    const size = digitsOf(length) + length + 5;
    if (!this.#isSliced) checkReplyLength(this.length + size);
    this.#countItem();
    this.#makeRoom(size);
    const at = writeLine(this.#buffer, this.#end, DOLLAR, length);
    this.#end = at + length;
    this.#endLine();
    return this.#buffer.subarray(at, at + length);
  }

  verbatim(text: string, format: string): Replied {
    if (this.protocol === 2) return this.text(text);
    return this.#line(`=${text.length + 4}\r\n${format}:`, text);
  }

  null(): Replied {
    return this.#encoded(nullReply(this.protocol));
  }

  nullArray(): Replied {
    return this.#encoded(nullArrayReply(this.protocol));
  }

  array(count: number): Replied {
    return this.#head(STAR, count, count);
  }

  set(count: number): Replied {
    return this.#head(this.protocol === 2 ? STAR : TILDE, count, count);
  }

  map(count: number): Replied {
    return this.protocol === 2 ? this.array(2 * count) : this.#head(PERCENT, count, 2 * count);
  }

  beginText(length: number): void {
    this.#head(DOLLAR, length, 0);
    this.#missingBytes = length;
    if (length === 0) this.#endLine();
  }

  piece(text: string): void {
    this.#add(text);
    this.#missingBytes -= text.length;
    if (this.#missingBytes === 0) this.#endLine();
  }

  newList(): Receiver {
    return new RespWriter(this.protocol);
  }

  items(list: Receiver): Replied {
    const other = list as RespWriter;
    for (const part of other.#parts ?? []) this.#add(part);
    this.#add(other.#written());
    const inside = Math.min(this.#missing, other.count);
    this.#missing -= inside;
    this.count += other.count - inside;
    return REPLIED;
  }

  #countItem(): void {
    if (this.#missing > 0) this.#missing--;
    else this.count++;
  }

  #encoded(item: Uint8Array): Replied {
    this.#countItem();
    if (this.#buffer.length > 0) this.#add(item);
    else {
      this.#buffer = item;
      this.#end = item.length;
    }
    return REPLIED;
  }

  #line(start: string, text: string): Replied {
    this.#countItem();
    this.#add(start);
    this.#add(text);
    return this.#endLine();
  }

  /** Writes the first line of an item. `inner`: the number of items nested in it. */
  #head(sign: number, number: number, inner: number): Replied {
    this.#countItem();
    this.#missing += inner;
    this.#makeRoom(LINE_BYTES);
    this.#end = writeLine(this.#buffer, this.#end, sign, number);
    return REPLIED;
  }

  #beginString(length: number): void {
    this.#countItem();
    const size = digitsOf(length) + 5 + (length < LONG_BYTES ? length : 0);
    // Usually the string is the whole reply. A buffer of the exact size then saves a second view.
    if (this.#buffer.length === 0) this.#buffer = Buffer.allocUnsafe(size);
    else this.#makeRoom(size);
    this.#end = writeLine(this.#buffer, this.#end, DOLLAR, length);
  }

  #endLine(): Replied {
    this.#makeRoom(2);
    this.#buffer[this.#end++] = CR;
    this.#buffer[this.#end++] = LF;
    return REPLIED;
  }

  #add(part: Uint8Array | string): void {
    const { length } = part;
    if (length >= LONG_BYTES) {
      const rest = this.#buffer.subarray(this.#end);
      this.#endBuffer();
      this.#addPart(part);
      this.#buffer = rest;
      return;
    }
    this.#makeRoom(length);
    if (typeof part === 'string') writeText(this.#buffer, this.#end, part);
    else copyBytes(part, this.#buffer, this.#end);
    this.#end += length;
  }

  #makeRoom(length: number): void {
    if (this.#end + length > this.#buffer.length) this.#beginBuffer(length);
  }

  #beginBuffer(length: number): void {
    this.#endBuffer();
    const usual = Math.min(Math.max(4 * this.#partBytes, FIRST_BUFFER_BYTES), MAX_BUFFER_BYTES);
    this.#buffer = Buffer.allocUnsafe(Math.max(usual, length));
  }

  #endBuffer(): void {
    if (this.#end > 0) this.#addPart(this.#written());
    this.#end = 0;
  }

  #addPart(part: Uint8Array | string): void {
    this.#partBytes += part.length;
    if (!this.#isSliced) checkReplyLength(this.#partBytes);
    this.#parts ??= [];
    this.#parts.push(part);
  }

  #written(): Uint8Array {
    const buffer = this.#buffer;
    return this.#end === buffer.length ? buffer : buffer.subarray(0, this.#end);
  }
}

function writeText(target: Uint8Array, offset: number, text: string): void {
  const { length } = text;
  if (length > SHORT_TEXT) latin1Write.call(target, text, offset, length);
  else for (let at = 0; at < length; at++) target[offset + at] = text.charCodeAt(at);
}
