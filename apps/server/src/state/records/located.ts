import type { Ranges } from '@dle/redis/internal';
import type { LogStore } from '@dle/storage';
import { readersOf } from '@dle/storage/internal';
import { thresholds } from '../../base/shared/thresholds.js';

/**
 * A record whose value, if it is large, is copied out of the store only on demand. A node takes no
 * views of the store, because they would keep deleted files until a garbage collection.
 */
export interface Located {
  readonly value: Ranges;
  readonly index: number;
}

/** Finds and verifies the record of `key`. Its value can be read until the current task ends. */
export function locate(store: LogStore, key: Uint8Array): Located | undefined {
  return readersOf(store).reader.locate(key, thresholds.largeValueBytes);
}

export function locateAll(store: LogStore, keys: readonly Uint8Array[]): (Located | undefined)[] {
  return readersOf(store).many.locate(keys, thresholds.largeValueBytes);
}

/** Whether a located value is small, and so has been copied at once. */
export function isCopied(value: Ranges): value is Uint8Array {
  return value.length <= thresholds.largeValueBytes;
}

export function wholeOf(value: Ranges): Uint8Array {
  return isCopied(value) ? value : value.subarray(0, value.length);
}
