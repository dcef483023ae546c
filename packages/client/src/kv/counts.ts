import { checkOptions, isDleError, type OptionNames } from '@dle/common';
import { type CountPage, countRequest, parseCountPage } from '@dle/protocol/internal';
import { type Bytes, keyOf } from '../base/bytes.js';
import { checkSignal, READ_OPTIONS, type ReadOptions } from '../base/client-options.js';
import { boundsOf, type KeyRange } from '../base/key-range.js';
import { itemsOf } from '../base/one-by-one.js';
import type { Calls } from '../transport/calls.js';
import { Pages } from './pages.js';
import { limitOf, readRange } from './ranges.js';

/** Options of `count`. */
export interface CountOptions extends ReadOptions {
  /** Stops counting at this number of keys. Default `Infinity`. */
  readonly limit?: number | undefined;
}

/** The number of keys in a range, and the size of these keys and their values. */
export interface RangeSize extends Pick<CountPage, 'keys' | 'bytes'> {
  /** The revision at which the keys were counted. */
  readonly asOf: number;
  /** The last key that was counted. Undefined if there is none. */
  readonly last: Uint8Array | undefined;
}

export interface MeasureOptions extends CountOptions {
  /** Leaves out the values, which the node then need not read. */
  readonly keysOnly?: boolean;
  /** Is asked after each page but the last, and ends the count early by returning true. */
  readonly isEnough?: () => boolean;
}

const COUNT_OPTIONS: OptionNames<CountOptions> = { limit: true, ...READ_OPTIONS };

/** The node reads this much of a range for one request, and serves other clients in between. */
const COUNTED_BYTES: number = 256 * 1024;
/** How often a count begins, if it loses its node halfway. */
const ATTEMPTS = 3;

export async function hasKey(
  calls: Calls,
  key: Bytes,
  options: ReadOptions | undefined,
): Promise<boolean> {
  checkOptions(options, READ_OPTIONS, 'has');
  const range = { key: keyOf(key) };
  for await (const _ of readRange(calls, range, { ...options, keysOnly: true, limit: 1 }))
    return true;
  return false;
}

export async function countKeys(
  calls: Calls,
  range: KeyRange,
  options: CountOptions | undefined,
): Promise<number> {
  checkOptions(options, COUNT_OPTIONS, 'count');
  return (await measureRange(calls, range, { ...options, keysOnly: true })).keys;
}

/** Lets one node count a range at one revision. */
export async function measureRange(
  calls: Calls,
  range: KeyRange,
  options: MeasureOptions,
): Promise<RangeSize> {
  const { level = 'linearizable', keysOnly = false, isEnough } = options;
  const limit = limitOf(options.limit, 'count');
  const common = { range: boundsOf(range, 'count'), limit, keysOnly, level };
  const signal = checkSignal(options.signal);
  for (let attempt = 1; ; attempt++) {
    const pages = new Pages(calls.components, {
      name: 'count',
      files: calls.files(level, signal),
      route: calls.route(level),
      timeoutMs: calls.timeout(options),
      signal,
      request: (cursor) => countRequest({ ...common, cursor, maxBytes: COUNTED_BYTES }),
      parse: ({ control, raw }) => parseCountPage(control, raw),
    });
    try {
      return await sumOf(itemsOf(pages), isEnough);
    } catch (thrown) {
      if (attempt === ATTEMPTS || !isDleError(thrown, 'DLE_CURSOR_LOST')) throw thrown;
    }
  }
}

async function sumOf(
  pages: AsyncIterable<CountPage>,
  isEnough: MeasureOptions['isEnough'],
): Promise<RangeSize> {
  const size = { keys: 0, bytes: 0, asOf: 0, last: undefined as Uint8Array | undefined };
  for await (const { keys, bytes, last, cursor, index } of pages) {
    size.asOf = index;
    size.keys += keys;
    size.bytes += bytes;
    if (keys > 0) size.last = last;
    if (cursor !== undefined && isEnough?.()) break;
  }
  return size;
}
