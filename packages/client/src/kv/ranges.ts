import { checkOptions, DleError, type OptionNames } from '@dle/common';
import { pooledCopy, storedView } from '@dle/common/internal';
import {
  dumpRequest,
  type KeyEntry,
  type Omitted,
  type Pair,
  parseDumpPage,
  parseRangePage,
  RangeEntries,
  type RangePage,
  type RangeRequest,
  rangeRequest,
  readPairs,
} from '@dle/protocol';
import { copyBytes } from '../base/bytes.js';
import {
  checkSignal,
  DUMP_OPTIONS,
  type DumpOptions,
  READ_OPTIONS,
  type ReadOptions,
} from '../base/client-options.js';
import { boundsOf, type KeyRange } from '../base/key-range.js';
import { type Chunk, itemsOf, OneByOne, type Source } from '../base/one-by-one.js';
import type { Calls } from '../transport/calls.js';
import { routeTo } from '../transport/route.js';
import { PAGE_BYTES, Pages } from './pages.js';

/** Options of `range`. */
export interface RangeOptions extends ReadOptions {
  /** Returns at most this number of entries, the first in the chosen order. Default `Infinity`. */
  readonly limit?: number | undefined;
  /** Returns the entries from the highest key to the lowest. Default `false`. */
  readonly reverse?: boolean | undefined;
  /** Leaves out the values: `value` is `undefined`. Default `false`. */
  readonly keysOnly?: boolean | undefined;
  /** Leaves out Redis collections, as a dump does. Called at the end if there were any. */
  readonly onOmitted?: DumpOptions['onOmitted'] | undefined;
}

type Extras = Pick<RangeRequest, 'prefixes' | 'links'>;

const OPTIONS: OptionNames<RangeOptions> = {
  limit: true,
  reverse: true,
  keysOnly: true,
  onOmitted: true,
  ...READ_OPTIONS,
};

/**
 * Returns the entries of a range in key order, all read at one revision.
 */
export function readRange(
  calls: Calls,
  range: KeyRange,
  options: RangeOptions | undefined,
  extras?: Extras,
): AsyncGenerator<KeyEntry, void, undefined> {
  return new OneByOne(new RangeChunks(calls, range, options, extras));
}

/** Like `readRange`, with the entries of each answer together. */
export function readPages(
  calls: Calls,
  range: KeyRange,
  options: RangeOptions | undefined,
  extras: Extras | undefined,
): AsyncGenerator<Chunk<KeyEntry>, void, undefined> {
  return itemsOf(new RangeChunks(calls, range, options, extras));
}

/** The pages of a range. It is also the chunk of the current page. The first `take` begins it. */
class RangeChunks implements Source<Chunk<KeyEntry>>, Chunk<KeyEntry> {
  readonly #calls: Calls;
  readonly #range: KeyRange;
  readonly #options: RangeOptions | undefined;
  readonly #extras: Extras | undefined;
  #pages: Pages<RangePage> | undefined;
  #entries: RangeEntries | undefined;
  #collections: number | undefined;

  constructor(
    calls: Calls,
    range: KeyRange,
    options: RangeOptions | undefined,
    extras: Extras | undefined,
  ) {
    this.#calls = calls;
    this.#range = range;
    this.#options = options;
    this.#extras = extras;
  }

  take(): this | undefined | Promise<this | undefined> {
    this.#pages ??= this.#begin();
    const page = this.#pages.take();
    return page instanceof Promise ? page.then((read) => this.#show(read)) : this.#show(page);
  }

  next(): KeyEntry | undefined {
    const signal = this.#options?.signal;
    this.#pages!.noteEntry();
    const entry = this.#entries!.next();
    if (entry === undefined || signal?.aborted !== true) return entry;
    throw new DleError('DLE_ABORTED', 'the range was aborted', { cause: signal.reason });
  }

  close(): void {
    this.#pages?.close();
  }

  #show(page: RangePage | undefined): this | undefined {
    if (page === undefined) {
      const collections = this.#collections;
      if (collections) this.#options?.onOmitted?.({ collections, otherKeys: 0 });
      return undefined;
    }
    this.#entries = new RangeEntries(page);
    this.#collections = page.collections;
    return this;
  }

  #begin(): Pages<RangePage> {
    const [calls, options] = [this.#calls, this.#options];
    checkOptions(options, OPTIONS, 'range');
    const { level = 'linearizable', reverse = false, keysOnly = false } = options ?? {};
    const { prefixes, links } = this.#extras ?? {};
    const limit = limitOf(options?.limit, 'range');
    const omitsLabels = options?.onOmitted === undefined ? undefined : true;
    const range = boundsOf(this.#range, 'range');
    const signal = checkSignal(options?.signal);
    const maxBytes = PAGE_BYTES;
    return new Pages(calls.components, {
      name: 'range',
      files: calls.files(level, signal),
      lookups: links ? (limit ?? Number.POSITIVE_INFINITY) : prefixes?.length,
      route: calls.route(level),
      timeoutMs: calls.timeout(options),
      signal,
      request: (cursor) =>
        rangeRequest({
          range,
          cursor,
          maxBytes,
          limit,
          reverse,
          keysOnly,
          level,
          omitsLabels,
          prefixes,
          links,
        }),
      parse: ({ control, raw }) => parseRangePage(control, raw),
    });
  }
}

/** A key of a dump, with its value and expiry. */
export interface DumpedPair extends Pair {
  /** When the key expires, in milliseconds since 1970. Absent if it has no time to live. */
  readonly expiresAt?: number | undefined;
}

/** Returns all pairs as they were at one log index, page by page from one node. */
export async function* readDump(
  calls: Calls,
  options: DumpOptions | undefined,
): AsyncGenerator<DumpedPair, void, undefined> {
  checkOptions(options, DUMP_OPTIONS, 'dump');
  const { level = 'linearizable', endpoint, onOmitted = refuseOmission } = options ?? {};
  if (typeof onOmitted !== 'function') {
    throw new DleError('DLE_INVALID_ARGUMENT', 'onOmitted must be a function');
  }
  const { pool } = calls.components;
  const timeoutMs = calls.timeout(options);
  const signal = checkSignal(options?.signal);
  const acquired = endpoint === undefined ? undefined : pool.acquire(endpoint, false);
  try {
    const pages = new Pages(calls.components, {
      name: 'dump',
      files: acquired === undefined ? calls.files(level, signal) : undefined,
      route: acquired === undefined ? calls.route(level) : routeTo(acquired.connection),
      timeoutMs,
      signal,
      request: (cursor) => dumpRequest(PAGE_BYTES, level, cursor),
      parse: ({ control, raw }) => parseDumpPage(control, raw),
    });
    for await (const { count, pairs, omitted, expiry } of itemsOf(pages)) {
      let place = 0;
      for (const { key, value } of readPairs(pairs)) {
        const pair = {
          key: pooledCopy(key),
          value: count === 1 ? storedView(value) : copyBytes(value),
        };
        pages.noteEntry();
        const expiresAt = expiry?.[place++];
        yield expiresAt ? { ...pair, expiresAt } : pair;
      }
      if (omitted !== undefined) onOmitted(omitted);
    }
  } finally {
    await acquired?.release();
  }
}

function refuseOmission({ collections, otherKeys }: Omitted): never {
  const message =
    `the dump lacks ${collections} Redis collections and ${otherKeys} keys of other Redis ` +
    'databases: make a backup to get all data, or pass onOmitted to leave these out';
  throw new DleError('DLE_WRONG_TYPE', message);
}

/** Returns `undefined` for no limit. @throws DleError `DLE_INVALID_ARGUMENT` */
export function limitOf(limit: number | undefined, call: string): number | undefined {
  if (limit === undefined || limit === Number.POSITIVE_INFINITY) return undefined;
  if (Number.isSafeInteger(limit) && limit >= 0) return limit;
  const message = `${call}: limit must be a whole number from 0, or Infinity, not ${String(limit)}`;
  throw new DleError('DLE_INVALID_ARGUMENT', message);
}
