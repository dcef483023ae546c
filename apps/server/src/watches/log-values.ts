import { latin1, memoryScale } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { RecordPlace } from '@dle/storage/internal';
import { thresholds } from '../shared/thresholds.js';
import { type Reading, scanPuts } from './log-puts.js';

/** The memory for all places, and what one takes beside its key. */
const MAX_BYTES: number = memoryScale.ofHeap(32 * 1024 * 1024);
const PLACE_BYTES = 128;

type Store = Pick<LogStore, 'log' | 'cold'>;

/**
 * Reads the bases of strings from applied entries. One entry can have thousands of them, so only
 * the first call reads all of it, and notes where the others are.
 */
export class LogValues {
  readonly #store: Store;
  /** The places of records, by the index of their entry and their key. */
  readonly #places = new Map<string, RecordPlace>();
  #bytes = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns the value that the entry `index` has put, or undefined if the log has purged it. */
  *read(index: number, key: Uint8Array): Reading<Uint8Array | undefined> {
    const { log, cold } = this.#store;
    if (index < log.firstIndex) return undefined;
    const place = this.#places.get(nameOf(index, key));
    if (place === undefined) return yield* this.#search(index, key);
    yield cold.loadRecord(log.entries, place);
    return index < log.firstIndex ? undefined : log.entries.recordAt(place).value;
  }

  *#search(index: number, key: Uint8Array): Reading<Uint8Array | undefined> {
    if (this.#bytes > MAX_BYTES) {
      this.#places.clear();
      this.#bytes = 0;
    }
    let value: Uint8Array | undefined;
    yield* scanPuts(this.#store, index, index, (record) => {
      if (record.hasKey(key)) value = record.value;
      if (record.valueLength <= thresholds.rewrittenStringBytes) return true;
      const { offset, end } = record;
      this.#places.set(nameOf(index, record.key), { index, offset, bytes: end - offset });
      this.#bytes += PLACE_BYTES + record.keyLength;
      return true;
    });
    return value;
  }
}

function nameOf(index: number, key: Uint8Array): string {
  return `${index} ${latin1(key)}`;
}
