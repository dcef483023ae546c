import { DleError } from '@dle/common';
import { latin1Between, pooledBytes } from '@dle/common/internal';
import { copyBetween } from '../copy-bytes.js';

/*
 * Heads and pages consist of numbers and strings. A number has seven bits in each byte, the lowest
 * first, and the highest bit says that a byte follows. A string is its length and its bytes. In
 * memory, a string has one character for each byte, so that strings compare like their bytes.
 */

/** Up to this length, a loop copies faster than a call into Node. */
const LOOP_BYTES = 48;
const MAX_NUMBER_BYTES = 8;
const SCRATCH_BYTES = 16 * 1024;

/* Most numbers have one byte. The functions for those are short, so that V8 inlines them. */

export function numberBytes(value: number): number {
  return value < 128 ? 1 : longNumberBytes(value);
}

function longNumberBytes(value: number): number {
  let bytes = 2;
  for (let limit = 16_384; value >= limit; limit *= 128) bytes++;
  return bytes;
}

/** Returns NaN behind the end of `bytes`. */
export function numberAt(bytes: Uint8Array, start: number): number {
  const byte = bytes[start]!;
  return byte < 128 ? byte : longNumberAt(bytes, start);
}

function longNumberAt(bytes: Uint8Array, start: number): number {
  let value = 0;
  for (let at = start, scale = 1; ; scale *= 128) {
    const byte = bytes[at++]!;
    if (!(byte >= 128)) return value + byte * scale;
    value += (byte - 128) * scale;
  }
}

/** Returns where the number ends that is encoded at `start`. */
export function endOfNumber(bytes: Uint8Array, start: number): number {
  let at = start;
  while (bytes[at++]! >= 128);
  return at;
}

/** Returns where the string ends that is encoded at `start`. */
export function endOfString(bytes: Uint8Array, start: number): number {
  const length = numberAt(bytes, start);
  return start + numberBytes(length) + length;
}

/** Whether `text` is the string that is encoded at `start`. */
export function isString(bytes: Uint8Array, start: number, text: string): boolean {
  const { length } = text;
  if (numberAt(bytes, start) !== length) return false;
  const first = start + numberBytes(length);
  // Compares from the end, because neighbouring keys differ there.
  let left = length - 1;
  while (left >= 0 && bytes[first + left] === text.charCodeAt(left)) left--;
  return left < 0;
}

export function stringBytes({ length }: string): number {
  return numberBytes(length) + length;
}

/** Returns the position behind the number. */
export function putNumber(bytes: Uint8Array, start: number, value: number): number {
  if (value >= 128) return putLongNumber(bytes, start, value);
  bytes[start] = value;
  return start + 1;
}

function putLongNumber(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = rest | 128;
  bytes[at] = rest;
  return at + 1;
}

/** Returns the position behind the string. */
export function putString(bytes: Uint8Array, start: number, text: string): number {
  const { length } = text;
  const first = putNumber(bytes, start, length);
  if (length > LOOP_BYTES) Buffer.prototype.write.call(bytes, text, first, length, 'latin1');
  else for (let at = 0; at < length; at++) bytes[first + at] = text.charCodeAt(at);
  return first + length;
}

/** Writes one record at a time. */
export class Writer {
  readonly #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  #bytes = this.#scratch;
  #at = 0;

  number(value: number): void {
    this.#reserve(MAX_NUMBER_BYTES);
    this.#at = putNumber(this.#bytes, this.#at, value);
  }

  string(text: string): void {
    this.#reserve(MAX_NUMBER_BYTES + text.length);
    this.#at = putString(this.#bytes, this.#at, text);
  }

  /** Writes bytes without their length. */
  bytes(source: Uint8Array, from: number, to: number): void {
    this.#reserve(to - from);
    copyBetween(source, from, to, this.#bytes, this.#at);
    this.#at += to - from;
  }

  /** Returns the record, and begins the next one. */
  finish(): Uint8Array {
    const record = pooledBytes(this.#at);
    copyBetween(this.#bytes, 0, this.#at, record, 0);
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

/** Reads one record. Its methods throw `DLE_INTERNAL` beyond the end of the record. */
export class Reader {
  readonly bytes: Uint8Array;
  /** The position of the next byte. */
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.at === this.bytes.length;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.bytes[this.at++];
      if (byte === undefined) throw damaged('a record is too short');
      if (byte < 128) return value + byte * scale;
      value += (byte - 128) * scale;
    }
  }

  string(): string {
    const length = this.number();
    if (length === 0) return '';
    const start = this.at;
    this.at += length;
    if (this.at > this.bytes.length) throw damaged('a record is too short');
    if (length === 1) return String.fromCharCode(this.bytes[start]!);
    return latin1Between(this.bytes, start, this.at);
  }
}

/**
 * Returns the error for a damaged collection. It is not `DLE_CORRUPT`: the checksums were right, so
 * a repair would copy the same records.
 */
export function damaged(reason: string): DleError {
  const message = `a Redis collection is damaged (${reason}): delete its key, or restore a backup`;
  return new DleError('DLE_INTERNAL', message);
}
