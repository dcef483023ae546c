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
import { type Chunk, oneByOne } from '../base/one-by-one.js';
import type { Calls } from '../transport/calls.js';
import { routeTo } from '../transport/route.js';
import { CursorKeeper, PAGE_BYTES, pagesOf } from './pages.js';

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
  return oneByOne(readPages(calls, range, options, extras));
}

/** Like `readRange`, with the entries of each answer together. */
export async function* readPages(
  calls: Calls,
  range: KeyRange,
  options: RangeOptions | undefined,
  extras: Extras | undefined,
): AsyncGenerator<Chunk<KeyEntry>, void, undefined> {
  checkOptions(options, OPTIONS, 'range');
  const { level = 'linearizable', reverse = false, keysOnly = false } = options ?? {};
  const limit = limitOf(options?.limit, 'range');
  const omitsLabels = options?.onOmitted === undefined ? undefined : true;
  const common = { range: boundsOf(range, 'range'), limit, reverse, keysOnly, level, omitsLabels };
  const signal = checkSignal(options?.signal);
  const keeper = new CursorKeeper(calls.components.clock);
  const pages = pagesOf(calls.components, {
    name: 'range',
    keeper,
    route: calls.route(level),
    timeoutMs: calls.timeout(options),
    signal,
    request: (cursor) => rangeRequest({ ...common, ...extras, cursor, maxBytes: PAGE_BYTES }),
    parse: ({ control, raw }) => parseRangePage(control, raw),
  });
  for await (const page of pages) {
    const entries = new RangeEntries(page);
    const next = (): KeyEntry | undefined => {
      keeper.noteEntry();
      const entry = entries.next();
      if (entry === undefined || signal?.aborted !== true) return entry;
      throw new DleError('DLE_ABORTED', 'the range was aborted', { cause: signal.reason });
    };
    yield { next };
    const { cursor, collections } = page;
    if (cursor === undefined && collections) options?.onOmitted?.({ collections, otherKeys: 0 });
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
    const keeper = new CursorKeeper(calls.components.clock);
    const pages = pagesOf(calls.components, {
      name: 'dump',
      keeper,
      route: acquired === undefined ? calls.route(level) : routeTo(acquired.connection),
      timeoutMs,
      signal,
      request: (cursor) => dumpRequest(PAGE_BYTES, level, cursor),
      parse: ({ control, raw }) => parseDumpPage(control, raw),
    });
    for await (const { count, pairs, omitted, expiry } of pages) {
      let place = 0;
      for (const { key, value } of readPairs(pairs)) {
        const pair = {
          key: pooledCopy(key),
          value: count === 1 ? storedView(value) : copyBytes(value),
        };
        keeper.noteEntry();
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
