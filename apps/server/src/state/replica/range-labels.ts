import { latin1, PackedReader } from '@dle/common/internal';
import type { LogStore, Snapshot } from '@dle/storage';
import { isRecordOfLabel, LABEL_START, mayBeLabel } from '../records/labels.js';
import { keyInLifetime, lifetimeKey } from '../records/system-keys.js';
import { boundsOf } from './range-strings.js';

/** Finds the entries of a range whose value is a label, in the state at its creation. */
export class RangeLabels {
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;

  constructor(store: LogStore) {
    this.#store = store;
    this.#snapshot = store.snapshot();
  }

  /** Whether some packed entries may have a label. This is much faster than `placesIn`. */
  static mayBeIn(entries: readonly Uint8Array[]): boolean {
    return entries.some(({ buffer, byteOffset, length }) =>
      Buffer.from(buffer, byteOffset, length).includes(LABEL_START),
    );
  }

  /** Returns the places of the entries with a label, counted from 0. */
  async placesIn(entries: readonly Uint8Array[]): Promise<number[]> {
    const places: number[] = [];
    let place = 0;
    for (const bytes of entries) {
      let revisions: Map<string, number> | undefined;
      for (const reader = new PackedReader(bytes); reader.next(); place++) {
        const { keyStart, valueStart, end, index } = reader;
        if (!mayBeLabel(bytes.subarray(valueStart, end))) continue;
        revisions ??= await this.#labelledBetween(bytes);
        const key = latin1(bytes.subarray(keyStart, valueStart));
        if (revisions.get(key) === index) places.push(place);
      }
    }
    return places;
  }

  close(): void {
    void this.#snapshot.close();
  }

  /** Returns the revisions of the keys with a label between the first and the last key. */
  async #labelledBetween(bytes: Uint8Array): Promise<Map<string, number>> {
    const [gte, lte] = boundsOf(bytes, lifetimeKey);
    const revisions = new Map<string, number>();
    for await (const record of this.#store.entries({ gte, lte, snapshot: this.#snapshot })) {
      if (isRecordOfLabel(record.value))
        revisions.set(latin1(keyInLifetime(record.key)), record.index);
    }
    return revisions;
  }
}
