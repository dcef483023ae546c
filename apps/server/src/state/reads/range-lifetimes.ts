import { compareBytes, MAX_VALUE_BYTES } from '@dle/common';
import { latin1, PackedEntries, type PackedPage, PackedReader } from '@dle/common/internal';
import { storedSize, summaryOf } from '@dle/redis/internal';
import type { LogStore, Snapshot, StoredValue } from '@dle/storage';
import { resultOf, type ScanTask } from '@dle/storage/internal';
import { isRecordOfLabel, LABEL_START } from '../records/labels.js';
import {
  collectionIn,
  decodeLifetime,
  isDue,
  keyIndexOf,
  type StoredPages,
  stringIn,
} from '../records/lifetime-records.js';
import { KEPT_BASE, readString, STRING_LABEL, valueOfString } from '../records/string-records.js';
import {
  type Deadline,
  keyInLifetime,
  lifetimeKey,
  type Moment,
  stringPageKey,
} from '../records/system-keys.js';

const LISTED_AT_ONCE = 1_024;

/** The state of a range. `snapshot` is undefined as long as that is the state of the store. */
export interface RangeState {
  readonly store: LogStore;
  readonly index: number;
  readonly snapshot: Snapshot | undefined;
}

/** Some entries of a range. A paged string is a page by itself, and must be assembled first. */
export interface RangePage extends PackedPage {
  /** Set if the values are links that must be followed first. */
  readonly hasLinks?: boolean;
  readonly paged?: {
    /** About the size of the assembled entry. */
    readonly bytes: number;
    assemble(): Promise<PackedPage>;
  };
}

/** What a range wants from the lifetime records of its keys. */
export interface LifetimeQuery {
  /** Keys that have expired by this time are left out. Undefined if the store has none. */
  readonly expiredAt?: Moment | undefined;
  /** Whether Redis collections and long strings are left out. */
  readonly omitsCollections?: boolean;
  /**
   * Whether the deadlines of the other keys are wanted, for a copy elsewhere. Keys of sessions are
   * then left out, because nothing would end their copies.
   */
  readonly hasDeadlines?: boolean;
  /** Whether a key may be a paged string. */
  readonly hasPagedStrings?: boolean;
  /** Whether a value may be a label. */
  readonly hasLabels?: boolean;
  readonly reverse?: boolean;
}

/** What the lifetime records say about the entries of an answer. */
export interface EntryFacts {
  /** One for each entry, if the query asks for them and any has one. */
  readonly deadlines?: readonly (Deadline | undefined)[] | undefined;
  /** The places of the entries whose value is a label, counted from 0. */
  readonly labels?: readonly number[] | undefined;
  /** For each of these, what `MEMORY USAGE` reports. */
  readonly labelledBytes?: readonly number[] | undefined;
}

const NO_FACTS: EntryFacts = {};

/** Tells from their lifetime records which keys of a range have expired, have a label, or have pages. */
export class RangeLifetimes {
  /** How many collections were left out so far. */
  collections = 0;
  readonly #state: RangeState;
  readonly #query: LifetimeQuery;
  /** The last collection that was counted. A range may read some keys twice. */
  #counted: string | undefined;
  /** For the keys that were read and not returned yet: a deadline, or the size behind a label. */
  #facts: Map<string, Deadline | number> | undefined;

  static isNeeded(query: LifetimeQuery): boolean {
    return needsAll(query) || query.hasLabels === true;
  }

  constructor(state: RangeState, query: LifetimeQuery) {
    this.#state = state;
    this.#query = query;
  }

  /** Returns the pages without the omitted keys, and with each paged string alone. None is empty. */
  *sort(pages: readonly PackedPage[]): ScanTask<RangePage[]> {
    const kept: RangePage[] = [];
    for (const page of pages) {
      const { buffer, byteOffset, length } = page.bytes;
      const looks =
        needsAll(this.#query) || Buffer.from(buffer, byteOffset, length).includes(LABEL_START);
      const records = looks ? yield* this.#recordsFor(page.bytes) : undefined;
      if (records === undefined || records.size === 0) kept.push(page);
      else this.#divide(page.bytes, records, kept);
    }
    return kept;
  }

  /** To be called with the entries of each answer. */
  takeFacts(entries: readonly Uint8Array[]): EntryFacts {
    const facts = this.#facts;
    if (facts === undefined || facts.size === 0) return NO_FACTS;
    const deadlines: (Deadline | undefined)[] = [];
    const [labels, labelledBytes]: [number[], number[]] = [[], []];
    for (const bytes of entries) {
      for (const reader = new PackedReader(bytes); reader.next();) {
        const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
        const fact = facts.get(key);
        facts.delete(key);
        if (typeof fact === 'number') {
          labels.push(deadlines.length);
          labelledBytes.push(fact);
        }
        deadlines.push(typeof fact === 'number' ? undefined : fact);
      }
    }
    return this.#query.hasDeadlines ? { deadlines } : { labels, labelledBytes };
  }

  /** Returns the lifetime records between the first and the last key, by key. */
  *#recordsFor(bytes: Uint8Array): ScanTask<Map<string, StoredValue>> {
    const { store, snapshot } = this.#state;
    const [gte, lte] = boundsOf(bytes);
    const lifetimes = store.entries({ gte, lte, snapshot });
    const records = new Map<string, StoredValue>();
    try {
      for (let isFull = true; isFull;) {
        const some = yield* resultOf(lifetimes.nextPacked(LISTED_AT_ONCE, Infinity));
        isFull = some.length > 0;
        for (const { bytes: packed } of some.pages) {
          for (const reader = new PackedReader(packed); reader.next();) {
            const { keyStart, valueStart, end, index } = reader;
            const record = { value: packed.subarray(valueStart, end), index };
            if (!this.#matters(record.value)) continue;
            records.set(latin1(keyInLifetime(packed.subarray(keyStart, valueStart))), record);
          }
        }
      }
      return records;
    } finally {
      lifetimes.end();
    }
  }

  #matters(record: Uint8Array): boolean {
    const { expiredAt, hasDeadlines } = this.#query;
    if (hasDeadlines || collectionIn(record) || stringIn(record)) return true;
    return expiredAt !== undefined && isDue(decodeLifetime(record), expiredAt);
  }

  #divide(bytes: Uint8Array, records: ReadonlyMap<string, StoredValue>, into: RangePage[]): void {
    let [start, count] = [0, 0];
    for (const reader = new PackedReader(bytes); reader.next();) {
      const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
      const found = records.get(key);
      const record = found && keyIndexOf(found) === reader.index ? found : undefined;
      const isOmitted = record !== undefined && !this.#keeps(key, record.value, reader);
      const paged = record && this.#query.hasPagedStrings ? stringIn(record.value) : undefined;
      if (!isOmitted && paged === undefined) {
        count++;
        continue;
      }
      if (count > 0) into.push({ bytes: bytes.subarray(start, reader.start), count });
      if (!isOmitted) into.push(this.#pageOf(bytes, reader, paged!, record!.index));
      [start, count] = [reader.end, 0];
    }
    if (count > 0) into.push({ bytes: bytes.subarray(start), count });
  }

  /** Whether the range has the key with this lifetime record. If so, its facts are noted. */
  #keeps(key: string, record: Uint8Array, { keyStart, end }: PackedReader): boolean {
    const { expiredAt, omitsCollections, hasDeadlines, hasLabels } = this.#query;
    const lifetime = decodeLifetime(record);
    if (expiredAt !== undefined && isDue(lifetime, expiredAt)) return false;
    if (hasDeadlines && lifetime !== undefined && 'session' in lifetime) return false;
    const isLabel = isRecordOfLabel(record);
    if (isLabel && omitsCollections) {
      this.#count(key);
      return false;
    }
    this.#facts ??= new Map();
    if (isLabel && hasLabels) this.#facts.set(key, sizeBehind(record, key.length, end - keyStart));
    else if (hasDeadlines && lifetime !== undefined) this.#facts.set(key, lifetime as Deadline);
    return true;
  }

  #count(key: string): void {
    const counted = this.#counted;
    if (counted !== undefined && (this.#query.reverse ? key >= counted : key <= counted)) return;
    this.#counted = key;
    this.collections++;
  }

  /** The string is not assembled yet, to save memory. `index` is its revision. */
  #pageOf(bytes: Uint8Array, reader: PackedReader, stored: StoredPages, index: number): RangePage {
    const key = bytes.subarray(reader.keyStart, reader.valueStart);
    const base = reader.hasValue ? bytes.subarray(reader.valueStart, reader.end) : undefined;
    const assemble = async (): Promise<PackedPage> => {
      const value = base && (await this.#valueOf(stored, base));
      const entries = new PackedEntries();
      entries.push({ key, value, index });
      const [page] = entries.pages as [PackedPage];
      // A small entry is copied, so that it does not keep the memory of a whole page.
      return page.bytes.length < 1_024 ? { bytes: page.bytes.slice(), count: 1 } : page;
    };
    const { length } = stored.head;
    const size = key.length + (base === undefined || length > MAX_VALUE_BYTES ? 0 : length);
    const own = bytes.subarray(reader.start, reader.end);
    return { bytes: own, count: 1, paged: { bytes: size, assemble } };
  }

  /** Assembles a paged string with one range scan, which loads cold pages without blocking. */
  async #valueOf(stored: StoredPages, base: Uint8Array): Promise<Uint8Array> {
    const { id, head } = stored;
    const { store, snapshot } = this.#state;
    if (head.length > MAX_VALUE_BYTES) return STRING_LABEL;
    if (head.pageCount === 0 && head.length === head.baseBytes)
      return base.subarray(0, head.length);
    const range = { gte: stringPageKey(id, 0), lt: stringPageKey(id, KEPT_BASE), snapshot };
    const pairs = await store.iterator(range).all();
    const pages = new Map(pairs.map(([key, page]) => [latin1(key), page]));
    return valueOfString(readString(stored, base, (key) => pages.get(latin1(key))));
  }
}

/** Whether the records of all keys are needed, and not only those of values that look like labels. */
function needsAll({ expiredAt, omitsCollections, hasPagedStrings }: LifetimeQuery): boolean {
  return expiredAt !== undefined || omitsCollections === true || hasPagedStrings === true;
}

/** `entryBytes` is the size of the key with its own value. */
function sizeBehind(record: Uint8Array, keyBytes: number, entryBytes: number): number {
  const { head } = stringIn(record) ?? {};
  if (head !== undefined)
    return storedSize(keyBytes + head.baseBytes + head.contentBytes, head.pageCount);
  const { bytes, pageCount } = summaryOf(collectionIn(record)!.head);
  return storedSize(entryBytes + bytes, pageCount);
}

/** Returns the keys of the lifetime records of the lowest and the highest of some packed entries. */
function boundsOf(bytes: Uint8Array): [Uint8Array, Uint8Array] {
  const reader = new PackedReader(bytes);
  const keyNow = (): Uint8Array => lifetimeKey(bytes.subarray(reader.keyStart, reader.valueStart));
  reader.next();
  const first = keyNow();
  while (reader.next());
  return [first, keyNow()].sort(compareBytes) as [Uint8Array, Uint8Array];
}
