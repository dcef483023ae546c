import { constants } from 'node:buffer';
import { MAX_STRING_BYTES } from '../strings/content.js';
import { badData, type RdbError } from './format.js';

/** A parser that yields when its input has run out. Call `Input.feed`, and then resume it. */
export type Reading<T = void> = Generator<undefined, T>;

/**
 * The type `Buffer`, if it exists. The published types of `dle` include this file, and must compile
 * without the types of Node.
 */
type NodeBuffer = typeof globalThis extends {
  Buffer: { isBuffer(value: unknown): value is infer Type };
}
  ? Type
  : Uint8Array;

/** Three bytes of LZF expand to at most 264. */
const MAX_LZF_RATIO = 88;
/**
 * The first byte of a string that is encoded as an 8-bit integer. The next three codes mean 16
 * bits, 32 bits and LZF.
 */
const INT8 = 0xc0;
const LZF = 0xc3;

/** Reads bytes in order. Each method checks that they are there before it uses them. */
export class Bytes {
  at = 0;
  protected buffer: NodeBuffer;
  readonly #name: string;

  /** `name` says in error messages what the bytes are. */
  constructor(buffer: NodeBuffer, name: string) {
    this.buffer = buffer;
    this.#name = name;
  }

  get left(): number {
    return this.buffer.length - this.at;
  }

  /** Skips `length` bytes, and returns the offset of the first one. */
  skip(length: number): number {
    if (length > this.left) throw this.tooShort();
    this.at += length;
    return this.at - length;
  }

  byte(): number {
    return this.buffer[this.skip(1)]!;
  }

  bytes(length: number): NodeBuffer {
    return this.buffer.subarray(this.skip(length), this.at);
  }

  text(length: number): string {
    const start = this.skip(length);
    if (length > constants.MAX_STRING_LENGTH) throw badData('a member is too long');
    return this.buffer.toString('latin1', start, this.at);
  }

  /** Reads an unsigned little-endian integer of up to six bytes. */
  unsigned(size: number): number {
    return this.buffer.readUIntLE(this.skip(size), size);
  }

  /** Reads a signed little-endian integer of up to six bytes, or of eight. */
  signed(size: number): number | bigint {
    const at = this.skip(size);
    return size === 8 ? this.buffer.readBigInt64LE(at) : this.buffer.readIntLE(at, size);
  }

  /** Reads an unsigned big-endian integer of up to six bytes. */
  bigEndian(size: number): number {
    return this.buffer.readUIntBE(this.skip(size), size);
  }

  double(): number {
    return this.buffer.readDoubleLE(this.skip(8));
  }

  protected tooShort(): RdbError {
    return badData(`${this.#name} ends too early`);
  }
}

const RUN_OUT = badData('the value ends too early');

/**
 * Reads the lengths and strings of RDB from bytes that arrive in pieces. It keeps only the unread
 * bytes, so a file of any size needs memory only for one piece and for its longest string.
 */
export class Input extends Bytes {
  /** Called with the work of decompressing a string. It may throw. See `Keyspace.spend`. */
  readonly spend: (work: number) => void;
  #isComplete = false;

  constructor(spend: (work: number) => void = () => {}) {
    super(Buffer.alloc(0), 'the value');
    this.spend = spend;
  }

  /**
   * Appends a piece. After the last one, a `Reading` that runs out of input throws instead of
   * yielding.
   */
  feed(piece: Uint8Array, isLast: boolean): void {
    const added = Buffer.from(piece.buffer, piece.byteOffset, piece.length);
    this.buffer = this.left === 0 ? added : Buffer.concat([this.bytes(this.left), added]);
    this.at = 0;
    this.#isComplete = isLast;
  }

  /**
   * Calls `read` `count` times. A call that runs out of input is repeated from its start after the
   * next `feed`, so `read` must read all its bytes before it has any effect.
   */
  *repeat(count: number, read: () => void): Reading {
    for (let left = count; left > 0;) {
      const start = this.at;
      try {
        read();
        left--;
      } catch (thrown) {
        if (thrown !== RUN_OUT || this.#isComplete) throw thrown;
        this.at = start;
        yield;
      }
    }
  }

  /** Calls `read` once, as `repeat` does, and returns its result. */
  *take<T>(read: () => T): Reading<T> {
    let result: T | undefined;
    yield* this.repeat(1, () => {
      result = read();
    });
    return result!;
  }

  /** Reads a count, and calls `read` that many times. */
  *each(read: () => void): Reading {
    yield* this.repeat(yield* this.take(() => this.length()), read);
  }

  /** Reads a length. A value beyond 2^53 is rounded. */
  length(): number {
    return Number(this.exactLength());
  }

  exactLength(): number | bigint {
    const first = this.byte();
    if (first < 0x40) return first;
    if (first < 0x80) return (first - 0x40) * 256 + this.byte();
    if (first === 0x80) return this.bigEndian(4);
    if (first === 0x81) return this.buffer.readBigUInt64BE(this.skip(8));
    throw badData('a length is invalid');
  }

  /** Reads a string as bytes. The result may share its memory with a piece of the input. */
  blob(): NodeBuffer {
    const first = this.byte();
    if (first >= INT8 && first < LZF) return Buffer.from(`${this.signed(1 << (first - INT8))}`);
    if (first !== LZF) {
      this.at--;
      return this.bytes(this.#stringLength());
    }
    const packed = this.#stringLength();
    const length = this.#stringLength();
    if (length > packed * MAX_LZF_RATIO) throw badData('a compressed string has a wrong length');
    const bytes = this.bytes(packed);
    this.spend(2 * length);
    return expand(bytes, length);
  }

  string(): string {
    if (!(this.buffer[this.at]! >= INT8)) return this.text(this.#stringLength());
    const blob = this.blob();
    return new Bytes(blob, 'a string').text(blob.length);
  }

  protected override tooShort(): RdbError {
    return RUN_OUT;
  }

  #stringLength(): number {
    const length = this.length();
    if (length > MAX_STRING_BYTES) throw badData('a string has more than 512 MiB');
    return length;
  }
}

/** Decompresses LZF, which consists of literal bytes and of references to earlier output. */
function expand(packed: Buffer, length: number): Buffer {
  const result = Buffer.allocUnsafe(length);
  let at = 0;
  let end = 0;
  while (at < packed.length) {
    const first = packed[at++]!;
    if (first < 32) {
      if (at + first >= packed.length || end + first >= length) break;
      for (let left = first; left >= 0; left--) result[end++] = packed[at++]!;
    } else {
      const size = 2 + (first >> 5) + (first >> 5 === 7 ? (packed[at++] ?? 0) : 0);
      let from = end - 1 - (((first & 31) << 8) | (packed[at++] ?? 0));
      if (from < 0 || end + size > length) break;
      for (let left = size; left > 0; left--) result[end++] = result[from++]!;
    }
    if (at === packed.length && end === length) return result;
  }
  throw badData('a compressed string is damaged');
}
