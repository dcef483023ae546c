import type { DleError } from '@dle/common';
import { type PackedPage, PackedReader } from '@dle/common/internal';
import type { KeyBounds, RangeRequest } from '@dle/protocol';
import type { LogStore, StoredKey, StoreIterator } from '@dle/storage';
import { longReadsOf } from '@dle/storage/internal';
import { type Deadline, databaseRanges } from '../records/system-keys.js';
import { type Omissions, OmittedKeys } from './omitted-keys.js';
import { RangeLabels } from './range-labels.js';
import { checkGuard, RangeLinks } from './range-links.js';
import { type RangePage, RangeStrings } from './range-strings.js';

export interface RangeQuery extends Omissions {
  readonly range: KeyBounds;
  /** The parts of `range` to read, in this order. Default: all of it. */
  readonly parts?: readonly KeyBounds[] | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly links?: RangeRequest['links'];
  /** Maximum number of entries in all pages together. */
  readonly limit: number;
  /** Whether a key may be a paged string. */
  readonly hasPagedStrings?: boolean;
  /** Whether a value may be a label. */
  readonly hasLabels?: boolean;
  /** The Redis database of the range. The entries have stored keys. Default: 0. */
  readonly database?: number | undefined;
}

export interface ReadEntries {
  /** Packed entries, in order. */
  readonly entries: readonly Uint8Array[];
  readonly hasMore: boolean;
  /** One for each entry, if the query asks for them and any has one. */
  readonly deadlines?: readonly (Deadline | undefined)[] | undefined;
  /** The places of the entries whose value is a label. */
  readonly labels?: readonly number[] | undefined;
}

/** Maximum number of entries in one read of the store. */
const MAX_ENTRIES_PER_READ = 65_536;
/** The same for links, whose entries grow when they are followed. */
const MAX_LINKS_PER_READ = 512;
/** The deadlines of a page of this size fit into the control part of an answer. */
const MAX_DEADLINE_PAGE: number = 1024 * 1024;
/** Up to this size in bytes, entries that do not fit into a page are kept for the next. */
const MAX_KEPT_BYTES: number = 64 * 1024;

/** Reads the entries of clients in a range, in key order, as they were at its creation. */
export class RangeReader {
  /** The log index of the state that this reader shows. */
  readonly index: number;
  /** Iterators over the remaining parts of the range, in order. All show the same state. */
  readonly #parts: StoreIterator<StoredKey>[];
  /** Number of entries that may still be returned. */
  #limit: number;
  /** Entries that were read and not returned yet. */
  #read: RangePage[] = [];
  readonly #strings: RangeStrings | undefined;
  readonly #labels: RangeLabels | undefined;
  readonly #links: RangeLinks | undefined;
  readonly #omitted: OmittedKeys | undefined;
  /** Whether a page may be empty. Otherwise the reader continues until it finds a key to return. */
  readonly #mayBeEmpty: boolean;
  readonly #hasDeadlines: boolean;
  readonly #store: LogStore;
  readonly #pinsFiles: () => boolean;
  #leave: (() => void) | undefined;
  #isReading = false;
  /** Set when a full disk has ended the range. A page that is being read is finished first. */
  #failure: DleError | undefined;

  constructor(store: LogStore, query: RangeQuery) {
    const { range, reverse, keysOnly, limit, expiredAt, links, database = 0 } = query;
    if (links !== undefined) checkGuard(store, links);
    const parts = (query.parts ?? [range]).flatMap((part) => databaseRanges(database, part));
    if (reverse) parts.reverse();
    this.#parts = parts.map(({ gte, lt }) => {
      const options = { gte, lt, reverse };
      return keysOnly ? store.keyEntries(options) : store.entries(options);
    });
    this.index = store.appliedIndex;
    this.#limit = limit;
    this.#hasDeadlines = query.hasDeadlines === true;
    this.#mayBeEmpty = query.omitsCollections === true;
    if (expiredAt !== undefined || this.#mayBeEmpty) this.#omitted = new OmittedKeys(store, query);
    if (links !== undefined) this.#links = new RangeLinks(store, links);
    else {
      if (query.hasPagedStrings === true) this.#strings = new RangeStrings(store);
      if (query.hasLabels === true) this.#labels = new RangeLabels(store);
    }
    this.#store = store;
    this.#pinsFiles = longReadsOf(store).watchPins();
  }

  /**
   * Lets a full disk end the range. Only one with several pages lasts as long as a client wants.
   */
  #beginLongRead(): () => void {
    const end = (error: DleError): void => {
      this.#failure = error;
      if (!this.#isReading) this.close();
    };
    return longReadsOf(this.#store).add({ kind: 'range or dump', end }, this.#pinsFiles);
  }

  /** How many collections were left out so far. */
  get collections(): number {
    return this.#omitted?.collections ?? 0;
  }

  /** Returns the next entries, up to `maxBytes` in total, or a single larger entry. */
  async next(maxBytes: number): Promise<ReadEntries> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#isReading = true;
    try {
      const { entries, hasMore } = await this.#next(
        this.#hasDeadlines ? Math.min(maxBytes, MAX_DEADLINE_PAGE) : maxBytes,
      );
      const mayHaveLabels = this.#labels !== undefined && RangeLabels.mayBeIn(entries);
      const labels = mayHaveLabels ? await this.#labels.placesIn(entries) : undefined;
      if (hasMore) this.#leave ??= this.#beginLongRead();
      return { entries, hasMore, labels, deadlines: this.#omitted?.takeDeadlines(entries) };
    } finally {
      this.#isReading = false;
      if (this.#failure !== undefined) this.close();
    }
  }

  async #next(maxBytes: number): Promise<ReadEntries> {
    const entries: Uint8Array[] = [];
    let remainingBytes = maxBytes;
    while (this.#limit > 0) {
      if (this.#read.length === 0) await this.#readMore(remainingBytes);
      const [page] = this.#read;
      if (page === undefined) return { entries, hasMore: this.#parts.length > 0 };
      if (page.hasLinks === true) {
        this.#read.splice(0, 1, ...(await this.#links!.follow(page, remainingBytes)));
        continue;
      }
      if (page.paged !== undefined) {
        if (entries.length > 0 && page.paged.bytes > remainingBytes) {
          this.#dropLarge();
          return { entries, hasMore: true };
        }
        this.#read[0] = await page.paged.assemble();
        continue;
      }
      if (page.bytes.length > remainingBytes) {
        const { fitting, rest } = split(page, remainingBytes, entries.length === 0);
        if (fitting.count > 0) entries.push(fitting.bytes);
        this.#limit -= fitting.count;
        this.#read[0] = rest;
        if (rest.count > 0) {
          this.#dropLarge();
          return { entries, hasMore: true };
        }
        remainingBytes = 0;
      } else {
        entries.push(page.bytes);
        remainingBytes -= page.bytes.length;
        this.#limit -= page.count;
      }
      this.#read.shift();
    }
    return { entries, hasMore: false };
  }

  close(): void {
    for (const part of this.#parts) void part.close();
    this.#omitted?.close();
    this.#strings?.close();
    this.#labels?.close();
    this.#links?.close();
    this.#leave?.();
  }

  /** Reads about `maxBytes` of entries into `#read`. At the end, no part is left. */
  async #readMore(maxBytes: number): Promise<void> {
    for (let part = this.#parts[0]; part !== undefined; part = this.#parts[0]) {
      const most = this.#links === undefined ? MAX_ENTRIES_PER_READ : MAX_LINKS_PER_READ;
      const maxEntries = Math.min(this.#limit, most);
      const { pages } = await part.nextPacked(maxEntries, Math.max(maxBytes, 1));
      this.#read = this.#omitted === undefined ? [...pages] : await this.#omitted.without(pages);
      if (this.#strings !== undefined) this.#read = await this.#strings.separate(this.#read);
      if (this.#links !== undefined)
        this.#read = this.#read.map(({ bytes, count }) => ({ bytes, count, hasLinks: true }));
      if (this.#read.length > 0 || (pages.length > 0 && this.#mayBeEmpty)) return;
      if (pages.length > 0) continue;
      void part.close();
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
