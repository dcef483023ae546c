import type { BytesLike, StoredBytes } from '@dle/storage';
import { AbstractIterator, AbstractKeyIterator, AbstractValueIterator } from 'abstract-level';
import type { Backend, CallOptions, Cursor, Found, Shape } from './backend.js';
import { abortError, rethrow } from './errors.js';
import { inFormat } from './formats.js';

/** The read-ahead grows from the first to the second number: many programs need only a few keys. */
const FIRST_AHEAD = 8;
const MAX_AHEAD = 1_000;
const NOTHING: Found[] = [];

type Convert = (found: Found, options: CallOptions) => unknown;
type Base = new (db: object, options: CallOptions) => { count: number; limit: number };
type LevelIterator = new (db: object, backend: Backend, options: CallOptions) => object;

/** The three kinds of iterators have no common base class that abstract-level exports. */
function iteratorClass(base: unknown, shape: Shape, convert: Convert): LevelIterator {
  return class DleIterator extends (base as Base) {
    #cursor: Cursor;
    readonly #options: CallOptions;
    #ahead = NOTHING;
    #taken = 0;
    #aheadSize = FIRST_AHEAD;

    constructor(db: object, backend: Backend, options: CallOptions) {
      super(db, options);
      this.#options = options;
      try {
        this.#cursor = backend.cursor(shape, options);
      } catch (thrown) {
        this.#cursor = refusing(thrown);
      }
    }

    async _next(): Promise<unknown> {
      if (this.#taken === this.#ahead.length) await this.#readAhead(1);
      const found = this.#ahead[this.#taken];
      if (found === undefined) return undefined;
      this.#taken++;
      return convert(found, this.#options);
    }

    async _nextv(size: number): Promise<unknown[]> {
      if (this.#taken === this.#ahead.length) await this.#readAhead(size);
      const some = new Array(Math.min(size, this.#ahead.length - this.#taken));
      for (let at = 0; at < some.length; at++) {
        some[at] = convert(this.#ahead[this.#taken++]!, this.#options);
      }
      return some;
    }

    _seek(target: BytesLike): void {
      try {
        this.#cursor.seek(target);
      } catch (thrown) {
        this.#cursor = refusing(thrown, this.#cursor);
      }
      this.#ahead = NOTHING;
      this.#taken = 0;
      // A program that seeks often takes one result, and its neighbors may be large.
      this.#aheadSize = 1;
    }

    _close(): Promise<void> {
      this.#ahead = NOTHING;
      return this.#cursor.close();
    }

    async #readAhead(wanted: number): Promise<void> {
      const count = Math.max(wanted, Math.min(this.#aheadSize, this.limit - this.count));
      this.#aheadSize = Math.min(8 * this.#aheadSize, MAX_AHEAD);
      try {
        this.#ahead = await this.#cursor.nextv(count);
        this.#taken = 0;
      } catch (thrown) {
        const { signal } = this.#options;
        if (signal?.aborted) throw abortError(signal);
        rethrow(thrown);
      }
    }
  };
}

/**
 * Returns a cursor whose reads fail. The constructor and `_seek` must not throw: abstract-level
 * defers them while the database opens, and would drop all calls that wait behind them.
 */
function refusing(refusal: unknown, replaced?: Cursor): Cursor {
  return {
    nextv: () => Promise.reject(refusal),
    seek: () => {},
    close: async () => replaced?.close(),
  };
}

const toKey: Convert = (key, { keyEncoding }) => inFormat(key as StoredBytes, keyEncoding);
const toValue: Convert = (value, options) => inFormat(value as StoredBytes, options.valueEncoding);

export const KeyIterator: LevelIterator = iteratorClass(AbstractKeyIterator, 'keys', toKey);
export const ValueIterator: LevelIterator = iteratorClass(AbstractValueIterator, 'values', toValue);

export const EntryIterator: LevelIterator = iteratorClass(
  AbstractIterator,
  'iterator',
  (pair, options) => [toKey(pair[0] as Found, options), toValue(pair[1] as Found, options)],
);

/** For `iterator({ values: false })`, which reads no value. */
export const KeyEntryIterator: LevelIterator = iteratorClass(
  AbstractIterator,
  'keys',
  (key, options) => [toKey(key, options), undefined],
);
