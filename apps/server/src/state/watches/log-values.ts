import { latin1 } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { RecordPlace } from '@dle/storage/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import { type Reading, scanPuts } from './log-puts.js';

type Store = Pick<LogStore, 'log' | 'cold'>;

/**
 * Reads the bases of strings from applied entries. One entry can have thousands of them, so only
 * the first call reads all of it, and notes where the others are.
 */
export class LogValues {
  readonly #store: Store;
  /** The places of the records in the entry that was searched last, by key. */
  readonly #places = new Map<string, RecordPlace>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns the value that the entry `index` has put, or undefined if the log has purged it. */
  *read(index: number, key: Uint8Array): Reading<Uint8Array | undefined> {
    const { log, cold } = this.#store;
    if (index < log.firstIndex) return undefined;
    const place = this.#places.get(latin1(key));
    if (place?.index !== index) return yield* this.#search(index, key);
    yield cold.loadRecord(log.entries, place);
    return index < log.firstIndex ? undefined : log.entries.recordAt(place).value;
  }

  *#search(index: number, key: Uint8Array): Reading<Uint8Array | undefined> {
    this.#places.clear();
    let value: Uint8Array | undefined;
    yield* scanPuts(this.#store, index, index, (record) => {
      if (record.hasKey(key)) value = record.value;
      if (record.valueLength <= thresholds.rewrittenStringBytes) return true;
      const { offset, end } = record;
      this.#places.set(latin1(record.key), { index, offset, bytes: end - offset });
      return true;
    });
    return value;
  }
}
