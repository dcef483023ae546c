import { EMPTY_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import type { LogStore } from '@dle/storage';
import type { RecordView } from '@dle/storage/internal';
import { thresholds } from '../shared/thresholds.js';
import { KEPT_BASE } from '../state/string-records.js';
import { stringPageIn } from '../state/system-keys.js';
import { type Reading, scanPuts } from './log-puts.js';

/** This limits the memory. A log of the default size has no room for more copies. */
const MAX_COPIES = 256 * 1024;

/** Thrown if a search would hold up other watches. The caller runs `catchUp`, and tries again. */
export const LONG_SEARCH: Error = new Error('the log has to be searched first');

type Store = Pick<LogStore, 'log' | 'cold' | 'appliedIndex'>;

/**
 * Finds the entry that has ended a paged string, and has copied its base. The store deletes the
 * copy after some minutes, but the log has it for as long as it has any revision of that string.
 * The log is searched only when a watch needs such a copy, and then once for all strings.
 */
export class BaseCopies {
  readonly #store: Store;
  /** The indexes of entries by the key of the copy, oldest first. */
  readonly #indexes = new Map<string, number>();
  #searched = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Returns the index of the entry that has written the copy `key`. @throws LONG_SEARCH */
  *indexOf(key: Uint8Array): Reading<number | undefined> {
    const name = latin1(key);
    if (!this.#indexes.has(name)) {
      if (this.#isFarBehind()) throw LONG_SEARCH;
      yield* this.#search();
    }
    return this.#indexes.get(name);
  }

  /** Searches the log almost to its end. */
  *catchUp(): Reading {
    while (this.#isFarBehind()) yield* this.#search();
  }

  get #next(): number {
    return Math.max(this.#searched + 1, this.#store.log.firstIndex);
  }

  #isFarBehind(): boolean {
    const { log, appliedIndex } = this.#store;
    if (this.#next > appliedIndex) return false;
    return log.bytesFrom(this.#next) - log.bytesFrom(appliedIndex) > thresholds.feedReadBytes;
  }

  *#search(): Reading {
    const { log, appliedIndex } = this.#store;
    for (const [name, index] of this.#indexes) {
      if (index >= log.firstIndex) break;
      this.#indexes.delete(name);
    }
    while (this.#searched < appliedIndex) {
      const isWhole = yield* scanPuts(this.#store, this.#next, appliedIndex, this.#note);
      if (isWhole) this.#searched = Math.max(this.#searched, appliedIndex);
    }
  }

  readonly #note = (record: RecordView): boolean => {
    const number = stringPageIn(record.bytes, record.keyStart, record.keyLength, EMPTY_BYTES);
    if (number === KEPT_BASE && this.#indexes.size < MAX_COPIES) {
      this.#indexes.set(latin1(record.key), record.index);
    }
    return true;
  };
}
