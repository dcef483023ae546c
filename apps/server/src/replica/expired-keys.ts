import { compareBytes, concatBytes } from '@dle/common';
import { latin1, type PackedPage, PackedReader } from '@dle/common/internal';
import type { LogStore, Snapshot } from '@dle/storage';
import {
  decodeLifetime,
  isDue,
  keyInLifetime,
  lifetimeKey,
  type Moment,
} from '../state/system-keys.js';

const LISTED_AT_ONCE = 1_024;

/** Finds the keys that have expired and are not deleted yet, in the state at its creation. */
export class ExpiredKeys {
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;
  readonly #time: Moment;

  constructor(store: LogStore, time: Moment) {
    this.#store = store;
    this.#snapshot = store.snapshot();
    this.#time = time;
  }

  /** Returns the pages without expired keys. None of them is empty. */
  async without(pages: readonly PackedPage[]): Promise<PackedPage[]> {
    const kept: PackedPage[] = [];
    for (const page of pages) {
      const expired = await this.#expiredIn(page.bytes);
      const rest = expired.size === 0 ? page : filter(page.bytes, expired);
      if (rest.count > 0) kept.push(rest);
    }
    return kept;
  }

  close(): void {
    void this.#snapshot.close();
  }

  /** Returns the index of each expired value between the first and the last key, by its key. */
  async #expiredIn(bytes: Uint8Array): Promise<Map<string, number>> {
    const reader = new PackedReader(bytes);
    const keyNow = (): Uint8Array =>
      lifetimeKey(bytes.subarray(reader.keyStart, reader.valueStart));
    reader.next();
    const first = keyNow();
    while (reader.next());
    const [gte, lte] = [first, keyNow()].sort(compareBytes) as [Uint8Array, Uint8Array];
    const lifetimes = this.#store.entries({ gte, lte, snapshot: this.#snapshot });
    const expired = new Map<string, number>();
    try {
      for (;;) {
        const some = await lifetimes.nextv(LISTED_AT_ONCE);
        if (some.length === 0) return expired;
        for (const { key, value, index } of some) {
          if (isDue(decodeLifetime(value), this.#time))
            expired.set(latin1(keyInLifetime(key)), index);
        }
      }
    } finally {
      await lifetimes.close();
    }
  }
}

function filter(bytes: Uint8Array, expired: ReadonlyMap<string, number>): PackedPage {
  const kept: Uint8Array[] = [];
  for (const reader = new PackedReader(bytes); reader.next(); ) {
    const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
    if (expired.get(key) !== reader.index) kept.push(bytes.subarray(reader.start, reader.end));
  }
  return { bytes: concatBytes(kept), count: kept.length };
}
