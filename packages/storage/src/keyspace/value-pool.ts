import { StoredBytes } from '@dle/common';
import { untransferable } from '@dle/common/internal';
import { allocate } from '../shared/bytes.js';

/** Size of a buffer. It fits into the first-level cache of a processor. */
const POOL_BYTES = 16 * 1024;
/** Longer values get their own memory, because only a few of them would fit into a buffer. */
export const MAX_POOLED_BYTES: number = 2 * 1024;

const poolMemory = (): Uint8Array => untransferable(allocate(POOL_BYTES));

/**
 * Memory for returned values. Small values share a buffer, which is twice as fast as separate
 * memory. As with Node's Buffers, a value keeps its whole buffer in memory, and it cannot be
 * transferred to another thread.
 */
export class ValuePool {
  /**
   * The current buffer, and the offset of the next value. There is always space for a small value.
   */
  bytes: Uint8Array = poolMemory();
  at = 0;
  /** Kept in a field, because reading `bytes.buffer` is a slow call into V8's runtime. */
  buffer: ArrayBufferLike = this.bytes.buffer;

  /** Returns the `length` bytes that the caller has written at `at`. */
  take(length: number): StoredBytes {
    if (length === 0) return new StoredBytes(0);
    const value = new StoredBytes(this.buffer, this.at, length);
    this.skip(length);
    return value;
  }

  /** Leaves the `length` bytes at `at` to the caller. */
  skip(length: number): void {
    this.at += (length + 7) & ~7;
    if (this.at + MAX_POOLED_BYTES > POOL_BYTES) this.#renew();
  }

  /** Returns a copy of `value`. */
  copy(value: Uint8Array): StoredBytes {
    if (value.length > MAX_POOLED_BYTES) return new StoredBytes(value);
    this.bytes.set(value, this.at);
    return this.take(value.length);
  }

  #renew(): void {
    this.bytes = poolMemory();
    this.buffer = this.bytes.buffer;
    this.at = 0;
  }
}

/** Returns a value in memory of its own, which the caller may transfer. */
export function unpooled(value: StoredBytes | undefined): StoredBytes | undefined {
  return value === undefined || value.length > POOL_BYTES ? value : new StoredBytes(value);
}
