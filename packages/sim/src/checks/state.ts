import { crc32 } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { DleNode } from '@dle/server';

export type Store = DleNode['internals']['store'];

const ALL_BYTES = Number.MAX_SAFE_INTEGER;
/**
 * Every this many times everything is read, because compaction moves records without new entries.
 */
const TIMES_UNTIL_ALL = 32;

/** Returns all pairs of a store. */
export function contentOf(store: Store): Map<string, Uint8Array> {
  const snapshot = store.snapshotKeys();
  try {
    const content = new Map<string, Uint8Array>();
    for (const { key, value } of snapshot.next(ALL_BYTES)) content.set(latin1(key), value);
    return content;
  } finally {
    snapshot.close();
  }
}

/**
 * A hash of the whole content of a store. It reads only the keys of new entries, with the normal
 * reads of the store.
 */
export class StateHash {
  readonly #hashes = new Map<string, number>();
  #index = 0;
  #value = 0;
  #times = 0;

  /** Throws read errors, and starts over afterwards. */
  of(store: Store): number {
    const from = this.#index + 1;
    this.#index = 0;
    const isDue = this.#times++ % TIMES_UNTIL_ALL === 0;
    if (isDue || from === 1 || from < store.log.firstIndex) this.#readAll(store);
    else this.#readNew(store, from);
    this.#index = store.appliedIndex;
    return this.#value;
  }

  #readAll(store: Store): void {
    this.#hashes.clear();
    this.#value = 0;
    for (const [key, value] of contentOf(store)) this.#set(key, hashOf(key, value));
  }

  #readNew(store: Store, from: number): void {
    const keys = new Map<string, Uint8Array>();
    store.log.entries.visit(from, store.appliedIndex, (batch, first, last) => {
      batch.slice(first, last).forEachRecord(({ key }) => void keys.set(latin1(key), key));
    });
    for (const [key, bytes] of keys) {
      const value = store.getSync(bytes);
      this.#set(key, value === undefined ? 0 : hashOf(key, value));
    }
  }

  /** The sum does not depend on the order of the keys. */
  #set(key: string, hash: number): void {
    this.#value = (this.#value + hash - (this.#hashes.get(key) ?? 0)) >>> 0;
    this.#hashes.set(key, hash);
  }
}

/** Mixes key and value, so that the sum changes if two values are swapped. */
function hashOf(key: string, value: Uint8Array): number {
  const checksum = crc32(value, crc32(Buffer.from(key, 'latin1')));
  return Math.imul(checksum ^ (checksum >>> 15), 0x2c1b_3c6d) >>> 0;
}
