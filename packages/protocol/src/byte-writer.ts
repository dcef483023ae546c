import { pooledBytes, writeUint64 } from '@dle/common/internal';

const INITIAL_BYTES = 256;

/** Writes little-endian numbers and length-prefixed bytes into a growing buffer. */
export class ByteWriter {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  constructor(capacity: number = INITIAL_BYTES) {
    this.#bytes = pooledBytes(capacity);
    this.#view = new DataView(this.#bytes.buffer, this.#bytes.byteOffset, capacity);
  }

  /** Starts again at the beginning of the buffer. */
  restart(): void {
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  uint8(value: number): void {
    const at = this.#take(1);
    this.#view.setUint8(at, value);
  }

  uint16(value: number): void {
    const at = this.#take(2);
    this.#view.setUint16(at, value, true);
  }

  uint32(value: number): void {
    const at = this.#take(4);
    this.#view.setUint32(at, value, true);
  }

  /** Writes an integer, `0 <= value < 2^53`. */
  uint64(value: number): void {
    const at = this.#take(8);
    writeUint64(this.#view, at, value);
  }

  float64(value: number): void {
    const at = this.#take(8);
    this.#view.setFloat64(at, value, true);
  }

  /** Writes bytes without a length. */
  bytes(value: Uint8Array): void {
    const at = this.#take(value.length);
    this.#bytes.set(value, at);
  }

  /** Writes bytes after their length as u16. Used for keys. */
  key(value: Uint8Array): void {
    this.uint16(value.length);
    this.bytes(value);
  }

  /** Writes bytes after their length as u32. */
  value(value: Uint8Array): void {
    this.uint32(value.length);
    this.bytes(value);
  }

  /** Returns the written bytes. The view is valid until the next write. */
  finish(): Uint8Array {
    return new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset, this.#length);
  }

  /** Returns the offset for the next `count` bytes. */
  #take(count: number): number {
    const at = this.#length;
    this.#length += count;
    if (this.#length > this.#bytes.length) this.#grow();
    return at;
  }

  #grow(): void {
    const larger = pooledBytes(Math.max(this.#length, 2 * this.#bytes.length));
    larger.set(this.#bytes);
    this.#bytes = larger;
    this.#view = new DataView(larger.buffer, larger.byteOffset, larger.length);
  }
}
