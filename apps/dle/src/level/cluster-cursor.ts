import type { Client } from '@dle/client';
import { isDleError, MAX_KEY_BYTES } from '@dle/common';
import { prefixEnd, transientBytesOf } from '@dle/common/internal';
import type { BytesLike } from '@dle/storage';
import type { CallOptions, Cursor, Found, Shape } from './backend.js';

/** `nextv` stops after about this many bytes. */
const MAX_BYTES = 4 * 1024 * 1024;
const ZERO = new Uint8Array(1);

/** The whole keys from `gte` up to but not including `lt`. */
export interface Span {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/**
 * Reads a range of a cluster. Each call is a range of its own, which begins after the last key of
 * the call before. No node keeps anything in between, so any node may fail, and the program may
 * pause for any time.
 */
export class ClusterCursor implements Cursor {
  readonly #client: Client;
  readonly #prefix: Uint8Array;
  readonly #shape: Shape;
  readonly #options: CallOptions;
  readonly #whole: Span;
  /** What is left to read. Undefined at the end. */
  #rest: Span | undefined;

  constructor(client: Client, prefix: Uint8Array, shape: Shape, options: CallOptions) {
    this.#client = client;
    this.#prefix = prefix;
    this.#shape = shape;
    this.#options = options;
    this.#whole = spanOf(prefix, options);
    this.#rest = this.#whole;
  }

  async nextv(count: number): Promise<Found[]> {
    const found: Found[] = [];
    while (found.length === 0 && this.#rest && Buffer.compare(this.#rest.gte, this.#rest.lt) < 0) {
      this.#rest = await this.#read(this.#rest, count, found);
    }
    return found;
  }

  seek(target: BytesLike): void {
    const key = wholeKey(this.#prefix, target);
    const { gte, lt } = this.#whole;
    if (Buffer.compare(key, gte) < 0 || Buffer.compare(key, lt) >= 0) this.#rest = undefined;
    else this.#rest = this.#options.reverse ? { gte, lt: above(key) } : { gte: atLeast(key), lt };
  }

  async close(): Promise<void> {}

  /** Adds up to `limit` results to `found`, and returns the part of `span` that is left. */
  async #read(span: Span, limit: number, found: Found[]): Promise<Span | undefined> {
    const shape = this.#shape;
    const { reverse, signal } = this.#options;
    const options = { limit, reverse, keysOnly: shape === 'keys', ...(signal && { signal }) };
    let last: Uint8Array | undefined;
    let bytes = 0;
    try {
      for await (const { key, value } of this.#client.range(span, options)) {
        const own = key.subarray(this.#prefix.length);
        found.push(shape === 'iterator' ? [own, value!] : shape === 'keys' ? own : value!);
        last = key;
        bytes += key.length + (value?.length ?? 0);
        if (bytes >= MAX_BYTES) break;
      }
      if (found.length < limit && bytes < MAX_BYTES) return undefined;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_CURSOR_LOST')) throw thrown;
    }
    if (last === undefined) return span;
    // The program gets the bytes of the last key, and may change them.
    return reverse ? { gte: span.gte, lt: Buffer.from(last) } : { gte: above(last), lt: span.lt };
  }
}

export function wholeKey(prefix: Uint8Array, key: BytesLike): Buffer {
  return Buffer.concat([prefix, transientBytesOf(key, 'key')]);
}

/** Returns the keys that the bounds of a call select. They all begin with `prefix`. */
export function spanOf(prefix: Uint8Array, { gt, gte, lt, lte }: CallOptions): Span {
  const bound = (key: BytesLike | undefined, from: typeof above) =>
    key === undefined ? undefined : from(wholeKey(prefix, key));
  return {
    gte: bound(gte, atLeast) ?? bound(gt, above) ?? prefix,
    lt: bound(lte, above) ?? bound(lt, atLeast) ?? prefixEnd(prefix)!,
  };
}

/** Returns the lowest possible key above `key`. There is one, because a prefix is UTF-8. */
function above(key: Uint8Array): Uint8Array {
  if (key.length < MAX_KEY_BYTES) return Buffer.concat([key, ZERO]);
  return prefixEnd(key.subarray(0, MAX_KEY_BYTES))!;
}

/** A bound of Level may be longer than any key, and one of the client may not. */
function atLeast(key: Uint8Array): Uint8Array {
  return key.length <= MAX_KEY_BYTES ? key : above(key);
}
