import type { DleError } from '@dle/common';
import { type PackedPage, PackedReader } from '@dle/common/internal';
import type { KeyBounds, RangeRequest } from '@dle/protocol';
import type { LogStore, Snapshot, StoredKey, StoreIterator } from '@dle/storage';
import { longReadsOf, resultOf, run, type ScanTask } from '@dle/storage/internal';
import { databaseRanges } from '../records/system-keys.js';
import {
  type EntryFacts,
  type LifetimeQuery,
  RangeLifetimes,
  type RangePage,
  type RangeState,
} from './range-lifetimes.js';
import { checkGuard, RangeLinks } from './range-links.js';

export interface RangeQuery extends LifetimeQuery {
  readonly range: KeyBounds;
  /** The parts of `range` to read, in this order. Default: all of it. */
  readonly parts?: readonly KeyBounds[] | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly links?: RangeRequest['links'];
  /** Maximum number of entries in all pages together. */
  readonly limit: number;
  /** The Redis database of the range. The entries have stored keys. Default: 0. */
  readonly database?: number | undefined;
}

export interface ReadEntries extends EntryFacts {
  /** Log index of the state that all pages of the range show. */
  readonly index: number;
  /** Packed entries, in order. */
  readonly entries: readonly Uint8Array[];
  readonly hasMore: boolean;
  /** How many Redis collections were left out so far. */
  readonly collections: number;
}

/** Maximum number of entries in one read of the store. */
const MAX_ENTRIES_PER_READ = 65_536;
/** The same for links, whose entries grow when they are followed. */
const MAX_LINKS_PER_READ = 512;
/** The deadlines of a page of this size fit into the control part of an answer. */
const MAX_DEADLINE_PAGE: number = 1024 * 1024;
/** Up to this size in bytes, entries that do not fit into a page are kept for the next. */
const MAX_KEPT_BYTES: number = 64 * 1024;

/**
 * Reads the entries of clients in a range, in key order, as they were at its creation. The first
 * call of `next` must follow at once. A range whose data is in memory is read on one stack.
 */
export class RangeReader implements RangeState {
  readonly store: LogStore;
  /** The log index of the state that this reader shows. */
  readonly index: number;
  snapshot: Snapshot | undefined;
  /** Iterators over the remaining parts of the range, in order. All show the same state. */
  readonly #parts: StoreIterator<StoredKey>[];
  /** Number of entries that may still be returned. */
  #limit: number;
  /** Entries that were read and not returned yet. */
  #read: RangePage[] = [];
  readonly #lifetimes: RangeLifetimes | undefined;
  readonly #links: RangeLinks | undefined;
  /** Whether a page may be empty. Otherwise the reader continues until it finds a key to return. */
  readonly #mayBeEmpty: boolean;
  readonly #hasDeadlines: boolean;
  #pinsFiles: (() => boolean) | undefined;
  #leave: (() => void) | undefined;
  #isReading = false;
  /** Set when a full disk has ended the range. A page that is being read is finished first. */
  #failure: DleError | undefined;

  constructor(store: LogStore, query: RangeQuery) {
    const { range, reverse, keysOnly, limit, links, database = 0 } = query;
    if (links !== undefined) checkGuard(store, links);
    const parts =
      query.parts?.flatMap((part) => databaseRanges(database, part)) ??
      databaseRanges(database, range);
    if (reverse) parts.reverse();
    this.#parts = parts.map(({ gte, lt }) => {
      const options = { gte, lt, reverse };
      return keysOnly ? store.keyEntries(options) : store.entries(options);
    });
    this.store = store;
    this.index = store.appliedIndex;
    this.#limit = limit;
    this.#hasDeadlines = query.hasDeadlines === true;
    this.#mayBeEmpty = query.omitsCollections === true;
    if (RangeLifetimes.isNeeded(query)) this.#lifetimes = new RangeLifetimes(this, query);
    if (links !== undefined) this.#links = new RangeLinks(this, links);
  }

  /**
   * Returns the next entries, up to `maxBytes` in total, or a single larger entry. It returns a
   * promise only if it has to wait. The reader closes itself after the last entry or an error.
   */
  next(maxBytes: number): ReadEntries | Promise<ReadEntries> {
    if (this.#failure !== undefined) throw this.#failure;
    const page = run(
      this.#page(this.#hasDeadlines ? Math.min(maxBytes, MAX_DEADLINE_PAGE) : maxBytes),
    );
    if (page instanceof Promise) this.#keepState();
    return page;
  }

  /** The store may change from now on. */
  #keepState(): void {
    this.#pinsFiles ??= longReadsOf(this.store).watchPins();
    if (this.#lifetimes || this.#links) this.snapshot ??= this.store.snapshot();
  }

  *#page(maxBytes: number): ScanTask<ReadEntries> {
    let goesOn = false;
    this.#isReading = true;
    try {
      const entries: Uint8Array[] = [];
      const hasMore = yield* this.#fill(entries, maxBytes);
      if (hasMore) this.#leave ??= this.#beginLongRead();
      goesOn = hasMore && this.#failure === undefined;
      const { deadlines, labels, labelledBytes } = this.#lifetimes?.takeFacts(entries) ?? {};
      const collections = this.#lifetimes?.collections ?? 0;
      return { index: this.index, entries, hasMore, collections, deadlines, labels, labelledBytes };
    } finally {
      this.#isReading = false;
      if (!goesOn) this.close();
    }
  }

  /**
   * Lets a full disk end the range. Only one with several pages lasts as long as a client wants.
   */
  #beginLongRead(): () => void {
    const end = (error: DleError): void => {
      this.#failure = error;
      if (!this.#isReading) this.close();
    };
    this.#keepState();
    return longReadsOf(this.store).add({ kind: 'range or dump', end }, this.#pinsFiles!);
  }

  /** Adds up to `maxBytes` to `entries`, and returns whether more may follow. */
  *#fill(entries: Uint8Array[], maxBytes: number): ScanTask<boolean> {
    let remainingBytes = maxBytes;
    while (this.#limit > 0) {
      if (this.#read.length === 0) yield* this.#readMore(remainingBytes);
      const [page] = this.#read;
      if (page === undefined) return this.#parts.length > 0;
      if (page.hasLinks === true) {
        this.#read.splice(0, 1, ...(yield* this.#links!.follow(page, remainingBytes)));
        continue;
      }
      if (page.paged !== undefined) {
        if (entries.length > 0 && page.paged.bytes > remainingBytes) {
          this.#dropLarge();
          return true;
        }
        this.#read[0] = yield* resultOf(page.paged.assemble());
        continue;
      }
      if (page.bytes.length > remainingBytes) {
        const { fitting, rest } = split(page, remainingBytes, entries.length === 0);
        if (fitting.count > 0) entries.push(fitting.bytes);
        this.#limit -= fitting.count;
        this.#read[0] = rest;
        if (rest.count > 0) {
          this.#dropLarge();
          return true;
        }
        remainingBytes = 0;
      } else {
        entries.push(page.bytes);
        remainingBytes -= page.bytes.length;
        this.#limit -= page.count;
      }
      this.#read.shift();
    }
    return false;
  }

  close(): void {
    for (const part of this.#parts) part.end();
    this.snapshot?.close();
    this.#leave?.();
  }

  /** Reads about `maxBytes` of entries into `#read`. At the end, no part is left. */
  *#readMore(maxBytes: number): ScanTask<void> {
    for (let part = this.#parts[0]; part !== undefined; part = this.#parts[0]) {
      const most = this.#links === undefined ? MAX_ENTRIES_PER_READ : MAX_LINKS_PER_READ;
      const maxEntries = Math.min(this.#limit, most);
      const { pages } = yield* resultOf(part.nextPacked(maxEntries, Math.max(maxBytes, 1)));
      this.#read = this.#lifetimes === undefined ? [...pages] : yield* this.#lifetimes.sort(pages);
      if (this.#links !== undefined)
        this.#read = this.#read.map(({ bytes, count }) => ({ bytes, count, hasLinks: true }));
      if (this.#read.length > 0 || (pages.length > 0 && this.#mayBeEmpty)) return;
      if (pages.length > 0) continue;
      part.end();
      this.#parts.shift();
    }
  }

  /**
   * Drops the remaining entries if they are large, and reads them again for the next page. A range
   * that waits for its client therefore takes little memory.
   */
  #dropLarge(): void {
    let bytes = 0;
    for (const page of this.#read) bytes += page.bytes.length;
    if (bytes <= MAX_KEPT_BYTES) return;
    const [first] = this.#read as [PackedPage];
    const reader = new PackedReader(first.bytes);
    reader.next();
    this.#parts[0]!.seek(first.bytes.subarray(reader.keyStart, reader.valueStart));
    this.#read = [];
  }
}

/** Splits `page` after the entries that fit. With `takesOne`, the first one always fits. */
function split(
  { bytes, count }: PackedPage,
  maxBytes: number,
  takesOne: boolean,
): { readonly fitting: PackedPage; readonly rest: PackedPage } {
  const reader = new PackedReader(bytes);
  let [end, fitting] = [0, 0];
  while (reader.next() && (reader.end <= maxBytes || (takesOne && fitting === 0))) {
    end = reader.end;
    fitting++;
  }
  return {
    fitting: { bytes: bytes.subarray(0, end), count: fitting },
    rest: { bytes: bytes.subarray(end), count: count - fitting },
  };
}
