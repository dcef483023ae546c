import { concatBytes } from '@dle/common';
import { latin1, type PackedPage, PackedReader } from '@dle/common/internal';
import type { LogStore, Snapshot } from '@dle/storage';
import { isRecordOfLabel } from '../records/labels.js';
import { decodeLifetime, isDue, keyIndexOf } from '../records/lifetime-records.js';
import { type Deadline, keyInLifetime, lifetimeKey, type Moment } from '../records/system-keys.js';
import { boundsOf } from './range-strings.js';

const LISTED_AT_ONCE = 1_024;

export interface Omissions {
  /** Keys that have expired by this time are left out. Undefined if the store has none. */
  readonly expiredAt?: Moment | undefined;
  /** Whether Redis collections and long strings are left out. */
  readonly omitsCollections?: boolean;
  /**
   * Whether the deadlines of the other keys are wanted, for a copy elsewhere. Keys of sessions are
   * then left out, because nothing would end their copies.
   */
  readonly hasDeadlines?: boolean;
  readonly reverse?: boolean;
}

/** What a lifetime record says about the value with this index. */
interface Finding {
  readonly index: number;
  readonly fate: 'expired' | 'session' | 'collection' | Deadline;
}

/**
 * Filters keys out of a range by their lifetime records, on a snapshot from the start of the range.
 */
export class OmittedKeys {
  /** How many collections were left out so far. */
  collections = 0;
  readonly #store: LogStore;
  readonly #snapshot: Snapshot;
  readonly #omissions: Omissions;
  /** The last collection that was counted. A range may read some keys twice. */
  #counted: string | undefined;
  /** The deadlines of the keys that were read and not returned yet. */
  readonly #deadlines = new Map<string, Deadline>();

  constructor(store: LogStore, omissions: Omissions) {
    this.#store = store;
    this.#snapshot = store.snapshot();
    this.#omissions = omissions;
  }

  /** Returns the pages without the omitted keys. None of them is empty. */
  async without(pages: readonly PackedPage[]): Promise<PackedPage[]> {
    const kept: PackedPage[] = [];
    for (const page of pages) {
      const lifetimes = await this.#lifetimesIn(page.bytes);
      const rest = lifetimes.size === 0 ? page : this.#filter(page.bytes, lifetimes);
      if (rest.count > 0) kept.push(rest);
    }
    return kept;
  }

  /** Returns the deadline of each entry. Undefined if none has one. */
  takeDeadlines(entries: readonly Uint8Array[]): (Deadline | undefined)[] | undefined {
    if (this.#deadlines.size === 0) return undefined;
    const deadlines: (Deadline | undefined)[] = [];
    for (const bytes of entries) {
      for (const reader = new PackedReader(bytes); reader.next();) {
        const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
        deadlines.push(this.#deadlines.get(key));
        this.#deadlines.delete(key);
      }
    }
    return deadlines;
  }

  close(): void {
    void this.#snapshot.close();
  }

  /** Returns what the lifetimes between the first and the last key say, by key. */
  async #lifetimesIn(bytes: Uint8Array): Promise<Map<string, Finding>> {
    const [gte, lte] = boundsOf(bytes, lifetimeKey);
    const lifetimes = this.#store.entries({ gte, lte, snapshot: this.#snapshot });
    const found = new Map<string, Finding>();
    try {
      for (;;) {
        const some = await lifetimes.nextv(LISTED_AT_ONCE);
        if (some.length === 0) return found;
        for (const record of some) {
          const fate = this.#fateOf(record.value);
          if (fate === undefined) continue;
          found.set(latin1(keyInLifetime(record.key)), { index: keyIndexOf(record), fate });
        }
      }
    } finally {
      await lifetimes.close();
    }
  }

  #fateOf(record: Uint8Array): Finding['fate'] | undefined {
    const { expiredAt, omitsCollections, hasDeadlines } = this.#omissions;
    const lifetime = decodeLifetime(record);
    if (expiredAt !== undefined && isDue(lifetime, expiredAt)) return 'expired';
    if (hasDeadlines && lifetime !== undefined && 'session' in lifetime) return 'session';
    if (omitsCollections && isRecordOfLabel(record)) return 'collection';
    return hasDeadlines && lifetime !== undefined && 'due' in lifetime ? lifetime : undefined;
  }

  #filter(bytes: Uint8Array, lifetimes: ReadonlyMap<string, Finding>): PackedPage {
    const kept: Uint8Array[] = [];
    for (const reader = new PackedReader(bytes); reader.next();) {
      const key = latin1(bytes.subarray(reader.keyStart, reader.valueStart));
      const found = lifetimes.get(key);
      const fate = found?.index === reader.index ? found.fate : undefined;
      if (fate === 'collection') this.#count(key);
      if (typeof fate === 'string') continue;
      if (fate !== undefined) this.#deadlines.set(key, fate);
      kept.push(bytes.subarray(reader.start, reader.end));
    }
    return { bytes: concatBytes(kept), count: kept.length };
  }

  #count(key: string): void {
    const counted = this.#counted;
    if (counted !== undefined && (this.#omissions.reverse ? key >= counted : key <= counted))
      return;
    this.#counted = key;
    this.collections++;
  }
}
