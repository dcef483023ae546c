import { concatBytes, MAX_VALUE_BYTES } from '@dle/common';
import { latin1, type PackedPage, PackedReader } from '@dle/common/internal';
import type { LogStore, Snapshot } from '@dle/storage';
import {
  collectionIn,
  decodeLifetime,
  isDue,
  keyIndexOf,
  stringIn,
} from '../state/lifetime-records.js';
import { keyInLifetime, lifetimeKey, type Moment } from '../state/system-keys.js';
import { boundsOf } from './range-strings.js';

const LISTED_AT_ONCE = 1_024;

export interface Omissions {
  /** Keys that have expired by this time are left out. Undefined if the store has none. */
  readonly expiredAt?: Moment | undefined;
  /** Whether Redis collections and long strings are left out. Only for a range in ascending order. */
  readonly omitsCollections?: boolean;
}

/** Takes keys out of a range by their lifetime records, in the state at its creation. */
export class OmittedKeys {
  /** How many collections were left out so far. */
  collections = 0;
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;
  readonly #omissions: Omissions;
  /** The last collection that was counted. A range may read some keys twice. */
  #counted: string | undefined;

  constructor(store: LogStore, omissions: Omissions) {
    this.#store = store;
    this.#snapshot = store.snapshot();
    this.#omissions = omissions;
  }

  /** Returns the pages without the omitted keys. None of them is empty. */
  async without(pages: readonly PackedPage[]): Promise<PackedPage[]> {
    const kept: PackedPage[] = [];
    for (const page of pages) {
      const omitted = await this.#omittedIn(page.bytes);
      const rest = omitted.size === 0 ? page : filter(page.bytes, omitted);
      if (rest.count > 0) kept.push(rest);
    }
    return kept;
  }

  close(): void {
    void this.#snapshot.close();
  }

  /** Returns the index of each omitted value between the first and the last key, by its key. */
  async #omittedIn(bytes: Uint8Array): Promise<Map<string, number>> {
    const [gte, lte] = boundsOf(bytes, lifetimeKey);
    const lifetimes = this.#store.entries({ gte, lte, snapshot: this.#snapshot });
    const omitted = new Map<string, number>();
    try {
      for (;;) {
        const some = await lifetimes.nextv(LISTED_AT_ONCE);
        if (some.length === 0) return omitted;
        for (const record of some) {
          if (!this.#omits(record.key, record.value)) continue;
          omitted.set(latin1(keyInLifetime(record.key)), keyIndexOf(record));
        }
      }
    } finally {
      await lifetimes.close();
    }
  }

  #omits(key: Uint8Array, record: Uint8Array): boolean {
    const { expiredAt, omitsCollections } = this.#omissions;
    if (expiredAt !== undefined && isDue(decodeLifetime(record), expiredAt)) return true;
    if (omitsCollections !== true) return false;
    const isLong = (stringIn(record)?.head.length ?? 0) > MAX_VALUE_BYTES;
    if (!isLong && collectionIn(record) === undefined) return false;
    if (this.#counted === undefined || latin1(key) > this.#counted) {
      this.#counted = latin1(key);
      this.collections++;
    }
    return true;
  }
}

function filter(bytes: Uint8Array, omitted: ReadonlyMap<string, number>): PackedPage {
  const kept: Uint8Array[] = [];
  for (const reader = new PackedReader(bytes); reader.next(); ) {
    const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
    if (omitted.get(key) !== reader.index) kept.push(bytes.subarray(reader.start, reader.end));
  }
  return { bytes: concatBytes(kept), count: kept.length };
}
