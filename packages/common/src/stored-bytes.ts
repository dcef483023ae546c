import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';
import { markAsUntransferable } from 'node:worker_threads';

type PlainBytes = ReturnType<Uint8Array['slice']>;

/** The encodings of Node's `Buffer`. */
export type TextEncoding =
  | 'utf8'
  | 'utf-8'
  | 'hex'
  | 'base64'
  | 'base64url'
  | 'latin1'
  | 'binary'
  | 'ascii'
  | 'utf16le'
  | 'utf-16le'
  | 'ucs2'
  | 'ucs-2';

/**
 * The `Uint8Array` that reads return, which `String()` decodes as UTF-8. `Number(value)` and a
 * template also treat it as its text.
 *
 * The bytes are in an `ArrayBuffer`, never in shared memory, so they can be the body of a
 * `Response` or part of a `Blob`. TypeScript before 5.7 makes no such distinction.
 */
export interface StoredBytes extends PlainBytes {
  /** Default: `utf8`, with U+FFFD in place of bytes that are not UTF-8. */
  toString(encoding?: TextEncoding): string;
  slice(start?: number, end?: number): StoredBytes;
  subarray(start?: number, end?: number): StoredBytes;
}

interface StoredBytesConstructor {
  new (length: number): StoredBytes;
  new (bytes: ArrayLike<number>): StoredBytes;
  new (buffer: ArrayBufferLike, byteOffset?: number, length?: number): StoredBytes;
}

export const StoredBytes: StoredBytesConstructor = class Bytes extends Uint8Array<ArrayBuffer> {
  static {
    // Earlier releases returned a `Buffer` from some calls, so its methods stay. In all other ways
    // the bytes look like a plain array, also to test runners, which compare the constructors.
    Object.setPrototypeOf(Bytes.prototype, Buffer.prototype);
    const hidden = { value: undefined };
    Object.defineProperties(Bytes.prototype, {
      constructor: { value: Uint8Array },
      toJSON: hidden,
      [inspect.custom]: hidden,
    });
  }

  // The default constructor would pass on an array of arguments, which takes longer.
  constructor(
    source: number | ArrayLike<number> | ArrayBufferLike,
    byteOffset?: number,
    length?: number,
  ) {
    super(source as ArrayBuffer, byteOffset, length);
  }

  override slice(start?: number, end?: number): StoredBytes {
    return new StoredBytes(super.subarray(start, end));
  }

  override subarray(start?: number, end?: number): StoredBytes {
    return storedView(super.subarray(start, end));
  }
};

/** Returns `bytes`, which are not in shared memory, as `StoredBytes` without copying them. */
export function storedView({ buffer, byteOffset, length }: Uint8Array): StoredBytes {
  return new StoredBytes(buffer, byteOffset, length);
}

/** The size of the memory that small arrays share, as for the small Buffers of Node. */
const POOL_BYTES = 8 * 1024;
let pool = new ArrayBuffer(0);
let poolFree = 0;

/**
 * Returns `length` zeros. Small arrays share memory, which takes a tenth of the time, but they
 * cannot be transferred to another thread.
 */
export function pooledBytes(length: number): StoredBytes {
  if (length === 0 || length >= POOL_BYTES / 2) return new StoredBytes(length);
  if (length > poolFree) {
    pool = new ArrayBuffer(POOL_BYTES);
    markAsUntransferable(pool);
    poolFree = POOL_BYTES;
  }
  const bytes = new StoredBytes(pool, POOL_BYTES - poolFree, length);
  // Each array is aligned, so that an application can view it as numbers.
  poolFree -= (length + 7) & ~7;
  return bytes;
}

/** Returns a copy in `pooledBytes`. */
export function pooledCopy(bytes: Uint8Array): StoredBytes {
  const copy = pooledBytes(bytes.length);
  copy.set(bytes);
  return copy;
}
