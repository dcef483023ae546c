import { TextEncoder } from 'node:util';
import { DleError } from '@dle/common';
import { bytesOf, checkWellFormed } from '@dle/common/internal';
import { offsetOf, type Position, positionOf, slotOf } from '../key-index/position.js';
import { ASK } from '../native/lookup.js';
import { allocate, copyInto } from '../shared/bytes.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import type { BytesLike } from '../shared/types.js';

/** Most keys in one table, and most bytes of them: their offsets have 31 bits. */
export const MAX_KEYS = 500_000;
const MAX_BYTES = 2 ** 31 - 1;

/** A longer key is cut to this length. No stored key has it, so the key is absent. */
const LONGEST = MAX_STORE_KEY_BYTES + 1;

// The fields of a row, which `native/read-many.c` shares. They are not exported, because V8 loads
// an exported constant from memory at each use.
const KEY_END = 0;
/** The length of a value that C has verified. Otherwise `ABSENT`, `ASK`, `CANDIDATE` or `READ`. */
const LENGTH = 1;
/** The position of the record. */
const SLOT = 2;
const OFFSET = 3;
/** The offset of a verified value in its segment, and the log index of its record. */
const VALUE_OFFSET = 4;
const INDEX_LOW = 5;
const INDEX_HIGH = 6;
/** Where `copyValues` puts the value. */
const TARGET_OFFSET = 7;
const ROW = 8;

/** The index has one candidate for the key. Its record is not verified yet. */
export const CANDIDATE = -3;
/** TypeScript has read the value. */
export const READ = -4;

const encoder = new TextEncoder();

/** The keys of one read, and a row for each with what is known about its value. */
export class KeyTable {
  /** The keys, one after the other. */
  bytes: Uint8Array = allocate(0);
  rows: Int32Array = new Int32Array(0);
  count = 0;

  /** Replaces the keys. Each row begins as `ASK`. Throws `DLE_INVALID_ARGUMENT`. */
  fill(keys: readonly BytesLike[]): this {
    const count = keys.length;
    if (count > MAX_KEYS) {
      const message = `${count} keys in one call; at most ${MAX_KEYS} are allowed, so split them`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    if (this.rows.length < count * ROW) this.rows = new Int32Array(count * ROW);
    const { rows } = this;
    let end = 0;
    for (let at = 0; at < count; at++) {
      const key = keys[at]!;
      end = typeof key === 'string' ? this.#addText(key, end) : this.#add(bytesOf(key, 'key'), end);
      rows[at * ROW + KEY_END] = end;
      rows[at * ROW + LENGTH] = ASK;
    }
    this.count = count;
    return this;
  }

  /** Size of the memory of the table. */
  get byteLength(): number {
    return this.bytes.length + this.rows.byteLength;
  }

  keyAt(at: number): Uint8Array {
    const start = at === 0 ? 0 : this.rows[(at - 1) * ROW + KEY_END]!;
    return this.bytes.subarray(start, this.rows[at * ROW + KEY_END]!);
  }

  lengthAt(at: number): number {
    return this.rows[at * ROW + LENGTH]!;
  }

  setLength(at: number, length: number): void {
    this.rows[at * ROW + LENGTH] = length;
  }

  slotAt(at: number): number {
    return this.rows[at * ROW + SLOT]!;
  }

  valueOffsetAt(at: number): number {
    return this.rows[at * ROW + VALUE_OFFSET]!;
  }

  indexAt(at: number): number {
    return (this.rows[at * ROW + INDEX_LOW]! >>> 0) + this.rows[at * ROW + INDEX_HIGH]! * 2 ** 32;
  }

  targetOffsetAt(at: number): number {
    return this.rows[at * ROW + TARGET_OFFSET]!;
  }

  setTargetOffset(at: number, offset: number): void {
    this.rows[at * ROW + TARGET_OFFSET] = offset;
  }

  positionAt(at: number): Position {
    return positionOf(this.slotAt(at), this.rows[at * ROW + OFFSET]!);
  }

  setCandidate(at: number, position: Position): void {
    this.setLength(at, CANDIDATE);
    this.rows[at * ROW + SLOT] = slotOf(position);
    this.rows[at * ROW + OFFSET] = offsetOf(position);
  }

  /** Returns the numbers of the rows that have `state` in place of a length. */
  where(state: number): number[] {
    const found: number[] = [];
    for (let at = 0; at < this.count; at++) if (this.lengthAt(at) === state) found.push(at);
    return found;
  }

  #add(key: Uint8Array, start: number): number {
    const part = key.length > LONGEST ? key.subarray(0, LONGEST) : key;
    this.#withRoom(start + part.length).set(part, start);
    return start + part.length;
  }

  /** Copies ASCII in a loop, which is faster than a call of the encoder. */
  #addText(key: string, start: number): number {
    const length = Math.min(key.length, LONGEST);
    const bytes = this.#withRoom(start + length);
    for (let at = 0; at < length; at++) {
      const code = key.charCodeAt(at);
      if (code >= 0x80) {
        checkWellFormed(key, 'key');
        return this.#add(encoder.encode(key.slice(0, LONGEST)), start);
      }
      bytes[start + at] = code;
    }
    return start + length;
  }

  #withRoom(end: number): Uint8Array {
    if (end <= this.bytes.length) return this.bytes;
    if (end > MAX_BYTES) {
      throw new DleError('DLE_INVALID_ARGUMENT', 'the keys of one call exceed 2 GiB: split them');
    }
    this.bytes = copyInto(allocate(Math.min(2 * end + 2_048, MAX_BYTES)), this.bytes);
    return this.bytes;
  }
}
