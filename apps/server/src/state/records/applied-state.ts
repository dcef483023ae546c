import type { KeyBounds } from '@dle/protocol';
import type { LogStore, StoredValue } from '@dle/storage';
import { type AppliedCounts, firstKeysIn } from './latest-state.js';
import { type Located, locate } from './located.js';

/** The state that this node has applied. It is read in the same way as `LatestState`. */
export class AppliedState {
  readonly #store: LogStore;
  readonly #counts: AppliedCounts;

  constructor(store: LogStore, counts: AppliedCounts) {
    this.#store = store;
    this.#counts = counts;
  }

  keyCount(database: number): number {
    return this.#counts.keyCount(database);
  }

  get scriptCount(): number {
    return this.#counts.scripts;
  }

  get mayHaveLifetimes(): boolean {
    return this.#counts.mayHaveLifetimes;
  }

  read(key: Uint8Array): StoredValue | undefined {
    return this.#store.getEntry(key);
  }

  locate(key: Uint8Array): Located | undefined {
    return locate(this.#store, key);
  }

  view(key: Uint8Array): Uint8Array | undefined {
    return this.#store.getSync(key);
  }

  keysInOrder(range: KeyBounds, limit: number): Uint8Array[] {
    return firstKeysIn(this.#store, range, limit);
  }

  isDeleted(): boolean {
    return false;
  }
}
