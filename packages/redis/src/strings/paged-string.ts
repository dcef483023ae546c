import { DleError, MAX_VALUE_BYTES } from '@dle/common';
import { EMPTY_BYTES, isZero } from '@dle/common/internal';
import type { Content, Part, Ranges } from './content.js';
import type { StringHead } from './head.js';
import { Page } from './page.js';

/**
 * The directory is a bitmap that says which pages exist. One page of the directory covers this many
 * pages.
 */
const DIRECTORY_PAGES = 4_096;
const DIRECTORY_BYTES = DIRECTORY_PAGES / 8;
/** The work of reading or writing a page, without its bytes. See `Keyspace.spend`. */
const PAGE_WORK = 1_500;
const EXPECT_WORK = 500;
/** The overhead of a record, besides the content of its page. */
const RECORD_BYTES = 64;

/** What a paged string needs of its store. */
export interface StringHost {
  /** Returns a stored record of the string. It must stay valid. @throws DleError */
  record(number: number): Uint8Array | undefined;
  /** Set only during a rehearsal. Announces that a record will be needed. See `ReadAhead`. */
  readonly expect?: ((number: number) => void) | undefined;
  /**
   * The plain value that supplies the bytes where there is no page. The head says whether there is
   * one.
   */
  readonly base: Ranges;
  /** See `Keyspace.spend`. */
  spend(work: number): void;
  /**
   * Called before each change, with an estimate of the bytes that it adds to the write. If the step
   * fails after that, the store must discard this `PagedString`.
   */
  changing(bytes: number): void;
}

/**
 * Returns the number of the record that stores a page. The even numbers belong to the directory.
 */
export function recordOfPage(page: number): number {
  return 2 * page + 1;
}

/**
 * A large string that is stored in pages, so that a change writes only the pages that it touches.
 * Where no page exists, the string has the bytes of its base, which is the plain value that the key
 * had before, and past the base it has zeros. A page is not deleted before the string is. Steps
 * that are written together share one object.
 */
export class PagedString implements Content {
  length: number;
  baseBytes: number;
  readonly #host: StringHost;
  readonly #stored: StringHead;
  readonly #pageBytes: number;
  #pageCount: number;
  /**
   * The pages that have changed, or from which single bytes were read. Reads of ranges do not keep
   * their pages.
   */
  readonly #pages = new Map<number, Page>();
  readonly #directory = new Map<number, Page>();

  constructor(head: StringHead, host: StringHost) {
    this.length = head.length;
    this.baseBytes = head.baseBytes;
    this.#host = host;
    this.#stored = head;
    this.#pageBytes = head.pageBytes;
    this.#pageCount = head.pageCount;
  }

  /** Returns a new string with the content of its base. */
  static create(pageBytes: number, baseBytes: number, host: StringHost): PagedString {
    const empty = { pageCount: 0, contentBytes: 0, version: 0, hasHistory: false };
    return new PagedString({ length: baseBytes, baseBytes, pageBytes, ...empty }, host);
  }

  get pageCount(): number {
    return this.#pageCount;
  }

  get storedBytes(): number {
    const added = (this.#pageCount - this.#stored.pageCount) * this.#pageBytes;
    return this.baseBytes + this.#stored.contentBytes + added;
  }

  byteAt(offset: number): number {
    if (offset >= this.length) return 0;
    const page = this.#keptPage(Math.floor(offset / this.#pageBytes));
    if (page !== undefined) return page.byteAt(offset % this.#pageBytes);
    return offset < this.baseBytes ? this.#host.base.subarray(offset, offset + 1)[0]! : 0;
  }

  read(start: number, end: number): Uint8Array {
    let whole: Uint8Array | undefined;
    for (const part of this.parts(start, end)) {
      if (part.bytes.length === end - start) return part.bytes;
      whole ??= this.#zeros(end - start);
      whole.set(part.bytes, part.start - start);
    }
    return whole ?? this.#zeros(end - start);
  }

  *parts(start: number, end: number): Generator<Part> {
    const size = this.#pageBytes;
    const last = Math.ceil(end / size);
    if (this.#host.expect !== undefined) this.#expect(Math.floor(start / size), last);
    for (let at = start; at < end;) {
      const number = this.nextPage(Math.floor(at / size), last);
      const baseEnd = Math.min(number * size, end, this.baseBytes);
      if (at < baseEnd) yield { start: at, bytes: this.#host.base.subarray(at, baseEnd) };
      if (number === last) return;
      const page = this.#page(number)!;
      const first = number * size + page.start;
      const [from, to] = [Math.max(at, first), Math.min(end, first + page.bytes.length)];
      if (from < to) yield { start: from, bytes: page.bytes.subarray(from - first, to - first) };
      at = (number + 1) * size;
    }
  }

  /** Returns the first page from `from` on that exists, or `end` if there is none before it. */
  nextPage(from: number, end: number): number {
    if (this.#pageCount === 0) return end;
    for (let number = from; number < end;) {
      const first = number - (number % DIRECTORY_PAGES);
      const { start, bytes } = this.#directoryOf(number);
      const last = Math.min(end, first + 8 * (start + bytes.length));
      for (number = Math.max(number, first + 8 * start); number < last; number++) {
        const bits = bytes[((number - first) >> 3) - start]! >> (number & 7);
        if (bits & 1) return number;
        if (bits === 0) number |= 7;
      }
      number = first + DIRECTORY_PAGES;
    }
    return end;
  }

  /** Extends the string with zeros to `length`, if it is shorter. */
  grow(length: number): void {
    if (length <= this.length) return;
    this.#host.changing(0);
    this.length = length;
  }

  write(offset: number, bytes: Uint8Array): void {
    const size = this.#pageBytes;
    for (let at = 0; at < bytes.length;) {
      const number = Math.floor((offset + at) / size);
      const start = (offset + at) % size;
      const count = Math.min(size - start, bytes.length - at);
      const piece = count === bytes.length ? bytes : bytes.subarray(at, at + count);
      at += count;
      let page = this.#keptPage(number);
      if (page === undefined && number * size >= this.baseBytes && this.#isZero(piece)) continue;
      this.#change(page);
      page ??= this.#add(number);
      page.write(size, start, piece);
    }
  }

  /** Copies the base into pages, so that the string does not need its base any more. */
  absorbBase(): void {
    for (let number = 0; number * this.#pageBytes < this.baseBytes; number++) {
      if (this.#isListed(number) || this.#isZero(this.#baseOf(number))) continue;
      this.#change(undefined);
      this.#add(number);
    }
    this.baseBytes = 0;
  }

  /** Calls `store` for each record that has changed, and returns the new head. */
  save(store: (number: number, record: Uint8Array) => void): StringHead {
    const { version, hasHistory } = this.#stored;
    let { contentBytes } = this.#stored;
    for (const [number, page] of this.#pages) {
      if (!page.isChanged) continue;
      const record = page.record(hasHistory && number * this.#pageBytes < MAX_VALUE_BYTES);
      contentBytes += Page.contentBytes(record) - page.storedBytes;
      store(recordOfPage(number), record);
    }
    for (const [number, page] of this.#directory) {
      if (page.isChanged) store(2 * number, page.record(false));
    }
    return {
      length: this.length,
      baseBytes: this.baseBytes,
      pageBytes: this.#pageBytes,
      pageCount: this.#pageCount,
      contentBytes,
      version: (version + 1) >>> 0,
      hasHistory: hasHistory || this.length <= MAX_VALUE_BYTES,
    };
  }

  #expect(first: number, last: number): void {
    for (let at = first; at < last; at += DIRECTORY_PAGES) {
      this.#host.expect!(2 * Math.floor(at / DIRECTORY_PAGES));
    }
    for (let at = this.nextPage(first, last); at < last; at = this.nextPage(at + 1, last)) {
      this.#host.spend(EXPECT_WORK);
      this.#host.expect!(recordOfPage(at));
    }
  }

  #baseOf(number: number): Uint8Array {
    const start = number * this.#pageBytes;
    if (start >= this.baseBytes) return EMPTY_BYTES;
    return this.#host.base.subarray(start, start + this.#pageBytes);
  }

  /** Whether the bytes are all zeros, and so need no page. The check counts as work of the step. */
  #isZero(bytes: Uint8Array): boolean {
    this.#host.spend(bytes.length);
    return isZero(bytes);
  }

  #zeros(length: number): Uint8Array {
    this.#host.spend(length);
    return Buffer.alloc(length);
  }

  #change(page: Page | undefined): void {
    const isFirst = page?.isChanged !== true;
    this.#host.changing(isFirst ? RECORD_BYTES + this.#pageBytes : 0);
    this.#host.spend(this.#pageBytes + (isFirst ? PAGE_WORK : 0));
  }

  #add(number: number): Page {
    const page = Page.create();
    page.write(this.#pageBytes, 0, this.#baseOf(number));
    const directory = this.#directoryOf(number);
    const at = (number % DIRECTORY_PAGES) >> 3;
    const bits = directory.byteAt(at) | (1 << (number & 7));
    directory.write(DIRECTORY_BYTES, at, Uint8Array.of(bits));
    this.#pages.set(number, page);
    this.#pageCount++;
    return page;
  }

  #keptPage(number: number): Page | undefined {
    let page = this.#pages.get(number);
    if (page !== undefined) return page;
    page = this.#page(number);
    if (page !== undefined) this.#pages.set(number, page);
    return page;
  }

  /**
   * Returns a page, if it exists.
   *
   * @throws DleError `DLE_INTERNAL` if a listed page is missing, which must not be read as zeros
   */
  #page(number: number): Page | undefined {
    const page = this.#pages.get(number) ?? this.#load(recordOfPage(number));
    if (page !== undefined || !this.#isListed(number)) return page;
    const message = `a Redis string is damaged (page ${number} is missing): delete its key, or restore a backup`;
    throw new DleError('DLE_INTERNAL', message);
  }

  #isListed(number: number): boolean {
    const bits = this.#directoryOf(number).byteAt((number % DIRECTORY_PAGES) >> 3);
    return ((bits >> (number & 7)) & 1) === 1;
  }

  #directoryOf(page: number): Page {
    const number = Math.floor(page / DIRECTORY_PAGES);
    let directory = this.#directory.get(number);
    if (directory === undefined) {
      directory = this.#load(2 * number) ?? Page.create();
      this.#directory.set(number, directory);
    }
    return directory;
  }

  #load(number: number): Page | undefined {
    if (this.#stored.pageCount === 0) return undefined;
    const record = this.#host.record(number);
    this.#host.spend(PAGE_WORK + (record?.length ?? 0));
    return record && Page.read(record);
  }
}
