import { StoredBytes } from '@dle/common';
import { readUint64 } from '@dle/common/internal';
import type { InvalidMessage } from './field-reader.js';

/**
 * Reads the format of `ByteWriter` from untrusted input, and checks every length. Returned bytes
 * are views of the input.
 */
export class ByteReader {
  /** Creates the error for invalid input. */
  readonly invalid: InvalidMessage;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** Cached from `#bytes`: reading them each time takes as long as creating a view. */
  readonly #memory: ArrayBufferLike;
  readonly #start: number;
  #at: number;

  constructor(bytes: Uint8Array, invalid: InvalidMessage, at: number = 0) {
    this.#at = at;
    this.invalid = invalid;
    this.#bytes = bytes;
    this.#memory = bytes.buffer;
    this.#start = bytes.byteOffset;
    this.#view = new DataView(this.#memory, this.#start, bytes.length);
  }

  /** Number of bytes read so far. */
  get at(): number {
    return this.#at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  uint8(): number {
    return this.#view.getUint8(this.#take(1));
  }

  uint16(): number {
    return this.#view.getUint16(this.#take(2), true);
  }

  uint32(): number {
    return this.#view.getUint32(this.#take(4), true);
  }

  uint64(): number {
    const value = readUint64(this.#view, this.#take(8));
    if (Number.isNaN(value)) throw this.invalid('a number is above 2^53 - 1');
    return value;
  }

  float64(): number {
    return this.#view.getFloat64(this.#take(8), true);
  }

  bytes(length: number): StoredBytes {
    const at = this.#take(length);
    return new StoredBytes(this.#memory, this.#start + at, length);
  }

  key(): StoredBytes {
    return this.bytes(this.uint16());
  }

  value(): StoredBytes {
    return this.bytes(this.uint32());
  }

  /** Returns the offset of the next `count` bytes. */
  #take(count: number): number {
    const at = this.#at;
    this.#at += count;
    if (this.#at > this.#bytes.length) throw this.invalid('the message is truncated');
    return at;
  }
}
