import { StoredBytes } from '@dle/common';

/** The memory that a queued chunk takes in addition to its bytes. */
const CHUNK_OVERHEAD = 256;
/** Small chunks are joined up to this size. */
const MIN_JOINED = 64 * 1024;
const EMPTY = Buffer.alloc(0);
const NO_MEMORY = EMPTY.buffer;

/**
 * The bytes of a client that were received and not used yet. Readers look at `buffer` from `at` on,
 * and move `at`.
 */
export class ByteQueue {
  buffer: Buffer = EMPTY;
  at = 0;
  /** The position of `buffer` among all bytes of the client. */
  bufferFrom = 0;
  /**
   * Cached from `buffer`: reading its properties each time takes longer than the rest of `take`.
   */
  #memory: ArrayBufferLike = NO_MEMORY;
  #start = 0;
  #chunks: Buffer[] = [];
  /** The total length of `#chunks`. */
  #later = 0;

  get length(): number {
    return this.buffer.length - this.at + this.#later;
  }

  /**
   * Returns the memory that the bytes from position `from` on occupy. `from` must not lie after the
   * start of `buffer`.
   */
  bytesFrom(from: number): number {
    const end = this.bufferFrom + this.buffer.length + this.#later;
    return end - from + this.#chunks.length * CHUNK_OVERHEAD;
  }

  /** Lets go of `buffer` if all of it is used, so that an idle connection keeps no memory. */
  trim(): void {
    if (this.at < this.buffer.length) return;
    this.bufferFrom += this.at;
    this.buffer = EMPTY;
    this.at = 0;
    this.#memory = NO_MEMORY;
  }

  push(chunk: Buffer): void {
    if (this.at === this.buffer.length && this.#later === 0) {
      this.#use(chunk);
    } else {
      this.#chunks.push(chunk);
      this.#later += chunk.length;
    }
  }

  /**
   * Whether the next `count` bytes have arrived. If so, they are in `buffer`. Chunks are copied only
   * then, so a long word that arrives in many chunks is copied once.
   */
  has(count: number): boolean {
    if (this.buffer.length - this.at >= count) return true;
    if (this.length < count) return false;
    const rest = this.buffer.subarray(this.at);
    const wanted = Math.min(Math.max(count, MIN_JOINED), this.length);
    let length = rest.length;
    let taken = 0;
    while (length < wanted) length += this.#chunks[taken++]!.length;
    const chunks = this.#chunks.splice(0, taken);
    this.#later -= length - rest.length;
    this.#use(
      rest.length === 0 && taken === 1 ? chunks[0]! : Buffer.concat([rest, ...chunks], length),
    );
    return true;
  }

  /** Drops the next `count` bytes. Returns how many of them have not arrived yet. */
  drop(count: number): number {
    let rest = count;
    for (;;) {
      const dropped = Math.min(rest, this.buffer.length - this.at);
      this.at += dropped;
      rest -= dropped;
      const next = rest === 0 ? undefined : this.#chunks.shift();
      if (next === undefined) return rest;
      this.#later -= next.length;
      this.#use(next);
    }
  }

  /** Returns a view of the next `count` bytes, which have arrived. */
  take(count: number): Uint8Array {
    const view = new StoredBytes(this.#memory, this.#start + this.at, count);
    this.at += count;
    return view;
  }

  /** Switches to `buffer`, which begins with the next unread byte. */
  #use(buffer: Buffer): void {
    this.bufferFrom += this.at;
    this.buffer = buffer;
    this.at = 0;
    this.#memory = buffer.buffer;
    this.#start = buffer.byteOffset;
  }
}
