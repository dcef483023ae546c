import type { DleError } from '@dle/common';
import type { LogStore, Snapshot, StoredValue } from '@dle/storage';
import { longReadsOf, MappedValue } from '@dle/storage/internal';
import { AppliedState } from './applied-state.js';
import type { AppliedCounts } from './latest-state.js';
import { type Located, locate, wholeOf } from './located.js';

/** A snapshot of the applied state, for a read that takes many turns of the event loop. */
export class PinnedState extends AppliedState {
  /** Set when a full disk has closed the snapshot. */
  failure: DleError | undefined;
  readonly #leave: () => void;
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;
  readonly #mayHaveLifetimes: boolean;
  /** The walks through collections that have moved since the last `takeWalks`. */
  #walks = new Map<object, () => void>();

  /** @throws DleError `DLE_CLOSED` */
  constructor(store: LogStore, counts: AppliedCounts) {
    super(store, counts);
    this.#store = store;
    this.#snapshot = store.snapshot();
    this.#leave = longReadsOf(store).add({
      kind: 'large Redis reply',
      end: (error) => {
        this.failure = error;
        this.close();
      },
    });
    this.#mayHaveLifetimes = counts.mayHaveLifetimes;
  }

  override get mayHaveLifetimes(): boolean {
    return this.#mayHaveLifetimes;
  }

  /**
   * Tries the key index first: it is much faster than the snapshot, and most records are unchanged.
   */
  #locateNow(key: Uint8Array): Located | undefined {
    const store = this.#store;
    const snapshot = this.#snapshot;
    const found = locate(store, key);
    if ((found?.index ?? store.appliedIndex) <= snapshot.index) return found;
    // The key is copied, because it may be in the reused memory of `lookupKey`.
    const bound = Uint8Array.from(key);
    const entries = store.entries({ gte: bound, lte: bound, snapshot });
    try {
      return entries.nextvSync(1)[0];
    } finally {
      void entries.close();
    }
  }

  override read(key: Uint8Array): StoredValue | undefined {
    const found = this.#locateNow(key);
    return found && { value: wholeOf(found.value), index: found.index };
  }

  /** The value stays readable in later turns: if compaction has moved it, it is found again. */
  override locate(key: Uint8Array): Located | undefined {
    const found = this.#locateNow(key);
    if (!(found?.value instanceof MappedValue)) return found;
    const ownKey = Uint8Array.from(key);
    let value: Located['value'] = found.value;
    const subarray = (start: number, end: number): Uint8Array => {
      if (value instanceof MappedValue && !value.isMapped) value = this.#locateNow(ownKey)!.value;
      return value.subarray(start, end);
    };
    return { value: { length: value.length, subarray }, index: found.index };
  }

  override view(key: Uint8Array): Uint8Array | undefined {
    return this.read(key)?.value;
  }

  expect(key: Uint8Array, isWhole: boolean): boolean {
    return this.#store.cold.expect(key, isWhole);
  }

  walking(walk: object, lookAhead: () => void): void {
    this.#walks.set(walk, lookAhead);
  }

  /** Returns, for each walk through a collection, a function that prefetches its next pages. */
  takeWalks(): (() => void)[] {
    const walks = [...this.#walks.values()];
    this.#walks = new Map();
    return walks;
  }

  /** Lets the store sort its newest keys in time slices, so that the first read does not block. */
  async prepare(): Promise<void> {
    await this.#store.keys({ limit: 1, snapshot: this.#snapshot }).all();
  }

  close(): void {
    this.#snapshot.close();
    this.#leave();
  }
}
