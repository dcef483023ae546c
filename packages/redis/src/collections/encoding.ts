import { DleError } from '@dle/common';
import { latin1, pooledBytes } from '@dle/common/internal';

/*
 * Heads and pages consist of numbers and strings. A number has seven bits in each byte, the lowest
 * first, and the highest bit says that a byte follows. A string is its length and its bytes. In
 * memory, a string has one character for each byte, so that strings compare like their bytes.
 */

/** A longer string is copied by Node, and a shorter one faster in a loop. */
const LOOP_BYTES = 48;
const MAX_NUMBER_BYTES = 8;
const SCRATCH_BYTES = 16 * 1024;

/** Writes one record at a time. */
export class Writer {
  readonly #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  #bytes = this.#scratch;
  #at = 0;

  number(value: number): void {
    this.#reserve(MAX_NUMBER_BYTES);
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#bytes[this.#at++] = 128 + (rest % 128);
    this.#bytes[this.#at++] = rest;
  }

  string(text: string): void {
    this.number(text.length);
    this.#text(text);
  }

  #text(text: string): void {
    const { length } = text;
    this.#reserve(length);
    const bytes = this.#bytes;
    const start = this.#at;
    if (length > LOOP_BYTES) bytes.write(text, start, 'latin1');
    else for (let at = 0; at < length; at++) bytes[start + at] = text.charCodeAt(at);
    this.#at += length;
  }

  /** Writes keys and values by turns. Joined first, short strings are copied in one piece. */
  pairs(keys: readonly string[], values: readonly string[]): void {
    let joined = '';
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at]!;
      const value = values[at]!;
      if (key.length < 128 && value.length < 128) {
        joined +=
          String.fromCharCode(key.length) + key + (String.fromCharCode(value.length) + value);
        continue;
      }
      this.#text(joined);
      joined = '';
      this.string(key);
      this.string(value);
    }
    this.#text(joined);
  }

  /** Returns the record, and begins the next one. */
  finish(): Uint8Array {
    const record = pooledBytes(this.#at);
    this.#bytes.copy(record, 0, 0, this.#at);
    this.#bytes = this.#scratch;
    this.#at = 0;
    return record;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(this.#at + length + this.#bytes.length);
    this.#bytes.copy(larger, 0, 0, this.#at);
    this.#bytes = larger;
  }
}

/** Its methods throw `DLE_INTERNAL` at the end of the record. */
export class Reader {
  readonly #bytes: Uint8Array;
  /** Made for the first string. The others are slices of it. */
  #text: string | undefined;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.#at++];
      if (byte === undefined) throw damaged('a record is too short');
      if (byte < 128) return value + byte * scale;
      value += (byte - 128) * scale;
    }
  }

  string(): string {
    const length = this.number();
    if (length === 0) return '';
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw damaged('a record is too short');
    this.#text ??= latin1(this.#bytes);
    return this.#text.slice(start, this.#at);
  }
}

/** Not `DLE_CORRUPT`: the checksums were right, so a repair would copy the same records. */
export function damaged(reason: string): DleError {
  const message = `a Redis collection is damaged (${reason}): delete its key, or restore a backup`;
  return new DleError('DLE_INTERNAL', message);
}
