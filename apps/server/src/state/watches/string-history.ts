import { MAX_VALUE_BYTES } from '@dle/common';
import { latin1, memoryScale } from '@dle/common/internal';
import { recordOfPage, StringPage } from '@dle/redis/internal';
import type { LogStore } from '@dle/storage';
import { NOT_IN_MEMORY, type RecordView } from '@dle/storage/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { StoredPages } from '../records/lifetime-records.js';
import { isOnlyBase, KEPT_BASE, readString, STRING_LABEL } from '../records/string-records.js';
import { stringPageIn, stringPageKey } from '../records/system-keys.js';
import { type Reading, scanPuts } from './log-puts.js';
import { LogValues } from './log-values.js';

/** The size of the cache of recently rebuilt string values. */
const KEPT_BYTES: number = memoryScale.ofBuffers(32 * 1024 * 1024);
/** Rebuilding a value can yield after this many pages. */
const STEP_PAGES = 256;

export type HistoryStore = Pick<LogStore, 'log' | 'getEntry' | 'getSync' | 'cold'>;

/** One revision of a paged string. */
export interface StringChange {
  readonly key: Uint8Array;
  readonly revision: number;
  readonly stored: StoredPages;
}

/**
 * Rebuilds the value that a paged string had at an applied revision, even if it has changed since.
 * A page that has not changed since that revision is read from the store. For any other page, the
 * first later record in the log contains the bytes that it replaced.
 */
export class StringHistory {
  readonly #store: HistoryStore;
  readonly #logValues: LogValues;
  /**
   * Cached values by string id and version, oldest first. The next version of a cached value is
   * built by applying only the pages that its entries have written.
   */
  readonly #values = new Map<string, Uint8Array>();
  #bytes = 0;

  constructor(store: HistoryStore) {
    this.#store = store;
    this.#logValues = new LogValues(store);
  }

  /** Returns undefined if the history is gone. The value is valid until the next call. */
  *valueAt(change: StringChange): Reading<Uint8Array | undefined> {
    const { id, head } = change.stored;
    if (head.length > MAX_VALUE_BYTES) return STRING_LABEL;
    if (isOnlyBase(change.stored)) return yield* this.#read(() => this.#presentBase(change));
    const nameOf = (version: number): string => latin1(id) + (version >>> 0);
    const value =
      this.#take(nameOf(head.version)) ??
      (yield* this.#advance(change, this.#take(nameOf(head.version - 1)))) ??
      (yield* this.#rebuild(change));
    if (value === undefined) return undefined;
    this.#values.set(nameOf(head.version), value);
    this.#bytes += value.length;
    for (const name of this.#values.keys()) {
      if (this.#bytes <= KEPT_BYTES) break;
      this.#take(name);
    }
    return value;
  }

  #take(name: string): Uint8Array | undefined {
    const value = this.#values.get(name);
    if (this.#values.delete(name)) this.#bytes -= value!.length;
    return value;
  }

  *#advance(
    { revision, stored }: StringChange,
    before: Uint8Array | undefined,
  ): Reading<Uint8Array | undefined> {
    if (before === undefined) return undefined;
    const { length, pageBytes } = stored.head;
    const value = before.length === length ? before : withLength(before, length);
    const isRead = yield* scanPuts(this.#store, stored.firstIndex, revision, (record) => {
      const number = pageIn(record, stored);
      if (number >= 0) lay(value, number * pageBytes, pageBytes, StringPage.read(record.value));
      return true;
    });
    return isRead ? value : undefined;
  }

  *#rebuild(change: StringChange): Reading<Uint8Array | undefined> {
    const { revision, stored } = change;
    const { length, pageBytes, pageCount } = stored.head;
    const store = this.#store;
    const base = yield* this.#baseOf(change);
    if (base === undefined) return undefined;
    const value = withLength(base, length);
    // The page directory only grows, so the current one lists all pages of the old revision.
    const string = readString(stored, base, (key) => store.getSync(key));
    const end = Math.ceil(length / pageBytes);
    const newer = new Set<number>();
    let [found, last] = [0, revision];
    for (let from = 0; from < end;) {
      const pages = yield* this.#read(() => {
        const numbers: number[] = [];
        for (let at = string.nextPage(from, end); at < end; at = string.nextPage(at + 1, end)) {
          if (numbers.push(at) === STEP_PAGES) break;
        }
        const keys = numbers.map((at) => stringPageKey(stored.id, recordOfPage(at)));
        for (const key of keys) store.cold.expect(key, true);
        return keys.map((key, place) => [numbers[place]!, store.getEntry(key)] as const);
      });
      for (const [at, record] of pages) {
        if (record === undefined) return undefined;
        last = Math.max(last, record.index);
        if (record.index > revision) newer.add(at);
        else {
          lay(value, at * pageBytes, pageBytes, StringPage.read(record.value));
          found++;
        }
      }
      from = pages.length < STEP_PAGES ? end : pages.at(-1)![0] + 1;
      if (from < end) yield;
    }
    yield* scanPuts(store, revision + 1, last, (record) => {
      const number = pageIn(record, stored);
      const page = newer.delete(number) ? StringPage.before(record.value, pageBytes) : undefined;
      if (page !== undefined) {
        lay(value, number * pageBytes, pageBytes, page);
        found++;
      }
      return newer.size > 0;
    });
    // If pages are missing, the string was deleted and its pages have been swept.
    return found === pageCount ? value : undefined;
  }

  *#baseOf(change: StringChange): Reading<Uint8Array | undefined> {
    const { id, baseIndex } = change.stored;
    if (baseIndex === 0) return new Uint8Array(0);
    const copy = stringPageKey(id, KEPT_BASE);
    const base = yield* this.#read(() => this.#presentBase(change) ?? this.#store.getSync(copy));
    return base ?? (yield* this.#logValues.read(baseIndex, change.key));
  }

  /** Returns the base, unless a later revision has replaced or deleted the record of its key. */
  #presentBase({ key, stored }: StringChange): Uint8Array | undefined {
    const present = this.#store.getEntry(key);
    return present?.index === stored.baseIndex ? present.value : undefined;
  }

  /** Returns the result of `read`, which runs again when the disk has loaded its cold records. */
  *#read<T>(read: () => T): Reading<T> {
    const { cold } = this.#store;
    for (let round = 0; ; round++) {
      let loaded: Promise<void>;
      cold.refuses = round < thresholds.diskRounds;
      try {
        return read();
      } catch (thrown) {
        if (thrown !== NOT_IN_MEMORY) throw thrown;
      } finally {
        cold.refuses = false;
        loaded = cold.load(cold.takeMissing());
      }
      yield loaded;
    }
  }
}

/** Returns the number of the page in a record, or -1 if it is no page of the string. */
function pageIn({ bytes, keyStart, keyLength }: RecordView, { id }: StoredPages): number {
  const number = stringPageIn(bytes, keyStart, keyLength, id);
  return number % 2 === 1 && number !== KEPT_BASE ? (number - 1) / 2 : -1;
}

function withLength(bytes: Uint8Array, length: number): Uint8Array {
  const value = new Uint8Array(length);
  value.set(bytes);
  return value;
}

function lay(value: Uint8Array, offset: number, size: number, page: StringPage): void {
  value.fill(0, offset, offset + size);
  const room = value.length - offset - page.start;
  if (room > 0) value.set(page.bytes.subarray(0, room), offset + page.start);
}
