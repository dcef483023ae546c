import { StoredBytes } from '@dle/common';

/** The memory that a queued chunk takes in addition to its bytes. */
const CHUNK_OVERHEAD = 256;
/** Small chunks are joined up to this size. */
const MIN_JOINED = 64 * 1024;
/**
 * A long word gets its memory when this share of it has arrived. A client that announces much and
 * sends little then uses little memory.
 */
const ARRIVED_SHARE = 1 / 16;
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
  /** The memory for a long word that is still arriving. `buffer` is its filled part. */
  #word: Buffer | undefined;

  /** Whether `push` copies the next chunk, so that the caller may reuse its memory. */
  get copiesChunk(): boolean {
    return this.#word !== undefined;
  }

  get length(): number {
    return this.buffer.length - this.at + this.#later;
  }

  /**
   * Returns the memory that the bytes from position `from` on occupy. `from` must not lie after the
   * start of `buffer`.
   */
  bytesFrom(from: number): number {
    const end = this.bufferFrom + (this.#word ?? this.buffer).length + this.#later;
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
    if (this.#word !== undefined) {
      this.#fill(this.#word, chunk);
    } else if (this.at === this.buffer.length && this.#later === 0) {
      this.#use(chunk);
    } else {
      this.#chunks.push(chunk);
      this.#later += chunk.length;
    }
  }

  /**
   * Announces that the next `count` bytes, which have not all arrived, will be taken together. If
   * they are many, further chunks go straight to their final place.
   */
  expect(count: number): void {
    if (this.#word !== undefined || count < MIN_JOINED) return;
    if (this.length < count * ARRIVED_SHARE) return;
    const word = Buffer.allocUnsafeSlow(count);
    let filled = this.buffer.copy(word, 0, this.at);
    for (const chunk of this.#chunks.splice(0)) filled += chunk.copy(word, filled);
    this.#later = 0;
    this.#use(word.subarray(0, filled));
    this.#word = word;
  }

  /** Whether the next `count` bytes have arrived. If so, they are in `buffer`. */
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
    this.#use(rest.length === 0 && taken === 1 ? chunks[0]! : join([rest, ...chunks], length));
    return true;
  }

  /** Drops the next `count` bytes. Returns how many of them have not arrived yet. */
  drop(count: number): number {
    this.#word = undefined;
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

  #fill(word: Buffer, chunk: Buffer): void {
    const taken = chunk.copy(word, this.buffer.length);
    this.buffer = word.subarray(0, this.buffer.length + taken);
    if (this.buffer.length === word.length) this.#word = undefined;
    if (taken === chunk.length) return;
    const rest = Buffer.allocUnsafeSlow(chunk.length - taken);
    chunk.copy(rest, 0, taken);
    this.push(rest);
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

/** `Buffer.concat` would take a slice of Node's pool, which keeps all 64 KiB of it in memory. */
function join(parts: readonly Buffer[], length: number): Buffer {
  const whole = Buffer.allocUnsafeSlow(length);
  let filled = 0;
  for (const part of parts) filled += part.copy(whole, filled);
  return whole;
}
