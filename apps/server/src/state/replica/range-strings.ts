import { compareBytes, MAX_VALUE_BYTES } from '@dle/common';
import { latin1, PackedEntries, type PackedPage, PackedReader } from '@dle/common/internal';
import type { LogStore, Snapshot, StoredValue } from '@dle/storage';
import { keyIndexOf, type StoredPages, stringIn } from '../records/lifetime-records.js';
import { KEPT_BASE, readString, STRING_LABEL, valueOfString } from '../records/string-records.js';
import { keyInLifetime, lifetimeKey, pagedKey, stringPageKey } from '../records/system-keys.js';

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

/** Gives the paged strings of a range their values and revisions, in the state at its creation. */
export class RangeStrings {
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;

  constructor(store: LogStore) {
    this.#store = store;
    this.#snapshot = store.snapshot();
  }

  /** Splits the pages so that each paged string is alone. None is assembled yet, to save memory. */
  async separate(pages: readonly PackedPage[]): Promise<RangePage[]> {
    const parts: RangePage[] = [];
    for (const page of pages) {
      const { bytes } = page;
      const records = await this.#recordsIn(bytes);
      let [start, count] = [0, records.size === 0 ? page.count : 0];
      for (const reader = new PackedReader(bytes); records.size > 0 && reader.next();) {
        const record = records.get(latin1(bytes.subarray(reader.keyStart, reader.valueStart)));
        if (record === undefined || keyIndexOf(record) !== reader.index) {
          count++;
          continue;
        }
        if (count > 0) parts.push({ bytes: bytes.subarray(start, reader.start), count });
        parts.push(this.#pageOf(bytes, reader, record));
        [start, count] = [reader.end, 0];
      }
      if (count > 0) parts.push({ bytes: bytes.subarray(start), count });
    }
    return parts;
  }

  close(): void {
    void this.#snapshot.close();
  }

  #pageOf(bytes: Uint8Array, reader: PackedReader, record: StoredValue): RangePage {
    const key = bytes.subarray(reader.keyStart, reader.valueStart);
    const base = reader.hasValue ? bytes.subarray(reader.valueStart, reader.end) : undefined;
    const stored = stringIn(record.value)!;
    const assemble = async (): Promise<PackedPage> => {
      const value = base && (await this.#valueOf(stored, base));
      const entries = new PackedEntries();
      entries.push({ key, value, index: record.index });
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
    if (head.length > MAX_VALUE_BYTES) return STRING_LABEL;
    if (head.pageCount === 0 && head.length === head.baseBytes)
      return base.subarray(0, head.length);
    const range = { gte: stringPageKey(id, 0), lt: stringPageKey(id, KEPT_BASE) };
    const pairs = await this.#store.iterator({ ...range, snapshot: this.#snapshot }).all();
    const pages = new Map(pairs.map(([key, page]) => [latin1(key), page]));
    return valueOfString(readString(stored, base, (key) => pages.get(latin1(key))));
  }

  /** Returns the lifetime records of the paged strings between the first and the last key. */
  async #recordsIn(bytes: Uint8Array): Promise<Map<string, StoredValue>> {
    const snapshot = this.#snapshot;
    const [gte, lte] = boundsOf(bytes, pagedKey);
    const records = new Map<string, StoredValue>();
    const marks = await this.#store.keys({ gte, lte, snapshot }).all();
    if (marks.length === 0) return records;
    const recordKeyAt = (at: number): Uint8Array => lifetimeKey(keyInLifetime(marks.at(at)!));
    const range = { gte: recordKeyAt(0), lte: recordKeyAt(-1), snapshot };
    for await (const record of this.#store.entries(range)) {
      if (stringIn(record.value)) records.set(latin1(keyInLifetime(record.key)), record);
    }
    return records;
  }
}

/** Returns the lowest and the highest key of some packed entries, each mapped by `keyOf`. */
export function boundsOf(
  bytes: Uint8Array,
  keyOf: (key: Uint8Array) => Uint8Array,
): [Uint8Array, Uint8Array] {
  const reader = new PackedReader(bytes);
  const keyNow = (): Uint8Array => keyOf(bytes.subarray(reader.keyStart, reader.valueStart));
  reader.next();
  const first = keyNow();
  while (reader.next());
  return [first, keyNow()].sort(compareBytes) as [Uint8Array, Uint8Array];
}
