import type { DleError } from '@dle/common';
import { latin1, pooledBytes } from '@dle/common/internal';
import { damaged, Reader, Writer } from './encoding.js';
import { Page } from './page.js';

/** The work of reading or writing a page, without its bytes. See `Keyspace.spend`. */
const PAGE_WORK = 3_000;
/** About so many pages of a collection stay decoded. That takes five times their size. */
const DECODED_PAGES = 32_768;
/** A collection with more pages in use stays an object: see `Collection.park`. */
const MAX_PARKED_PAGES = 32;

/** What a collection needs of its store. */
export interface CollectionHost {
  /** Pages are split above this size. A single larger item has a page to itself. */
  readonly pageBytes: number;
  /** Whether the store frees `Collection.abandoned`. If not, a removal reads all that it frees. */
  readonly sweeps?: boolean;
  /** Returns a stored page. The bytes are not kept. @throws DleError */
  page(number: number): Uint8Array | undefined;
  /** See `Keyspace.spend`. */
  spend(work: number): void;
  /**
   * Called before each change, with about the bytes that it adds to what must be written. If the
   * step fails after that, the store must forget this object of the collection.
   */
  changing(bytes: number): void;
}

/** A page with all pages below it. A leaf has the height 0. */
export interface Subtree {
  readonly number: number;
  readonly height: number;
}

const writer = new Writer();

/** The pages of one collection that were read or changed since it was opened. */
export class Pages {
  readonly host: CollectionHost;
  /** The highest number so far. Numbers begin at 1, and are not used again. */
  last: number;
  /** How many pages there are, and the size of all items. Estimates after `abandon`. */
  count: number;
  bytes: number;
  /** The number of items in all trees. */
  items = 0;
  /** Whether an item was added or made longer. */
  hasGrown = false;
  /** What no tree refers to, and the store has to free. */
  abandoned: Subtree[] | undefined;
  #lastStored: number;
  /** The bytes of a changed page that is not in use. Undefined for a stored page that is freed. */
  #open: Map<number, Page | Uint8Array | undefined> | undefined;
  /** About the encoded size of the decoded pages. */
  #decodedBytes = 0;

  constructor(host: CollectionHost, last: number, count: number, bytes: number) {
    this.host = host;
    this.last = last;
    this.count = count;
    this.bytes = bytes;
    this.#lastStored = last;
  }

  /** @throws DleError `DLE_INTERNAL`: a missing page must not look like missing members */
  get(number: number, keeps: boolean): Page {
    const page = this.find(number, keeps);
    if (page === undefined) throw missing(number);
    return page;
  }

  /** `keeps`: whether the page stays decoded. A walk has no use for that. */
  find(number: number, keeps: boolean): Page | undefined {
    const found = this.#find(number);
    if (found === undefined || found instanceof Page) return found;
    this.host.spend(PAGE_WORK + found.length);
    const page = Page.read(new Reader(found));
    page.number = number;
    if (!keeps) return page;
    page.isDirty = this.#open!.has(number);
    this.#open!.set(number, page);
    this.#decodedBytes += found.length;
    return page;
  }

  /** Gives the page a number. */
  add(page: Page): Page {
    page.number = ++this.last;
    page.isDirty = false;
    this.count++;
    this.#decodedBytes += this.host.pageBytes;
    this.touch(page);
    return page;
  }

  /** Adds a page that is complete, and returns its number. The object is not kept. */
  addComplete(page: Page): number {
    this.#put(++this.last, encode(page));
    this.count++;
    return this.last;
  }

  /** Adds a page of another collection under the same number. It is not decoded. */
  addCopy(source: Pages, number: number): void {
    const found = source.#find(number);
    if (found === undefined) throw missing(number);
    this.#put(number, found instanceof Page ? encode(found) : copyOf(found));
    this.last = source.last;
    this.count++;
  }

  /** Notes that the page must be written. */
  touch(page: Page): void {
    if (page.isDirty || page.number === 0) return;
    page.isDirty = true;
    this.#open ??= new Map();
    this.#open.set(page.number, page);
    // The items of a new page are counted one by one.
    this.host.changing(page.number > this.#lastStored ? 0 : this.host.pageBytes);
    this.host.spend(PAGE_WORK);
  }

  /** Encodes a page if it has changed, and forgets the object. It must not change without `touch`. */
  close(page: Page): void {
    if (page.isDirty) this.#open!.set(page.number, encode(page));
    else this.#open!.delete(page.number);
    page.isDirty = false;
  }

  /** Closes all pages if they take much memory. Not in the middle of a change. */
  makeRoom(): void {
    if (this.#decodedBytes <= DECODED_PAGES * this.host.pageBytes) return;
    this.#decodedBytes = 0;
    for (const page of this.#open!.values()) if (page instanceof Page) this.close(page);
  }

  free(page: Page): void {
    if (page.number > this.#lastStored) this.#open!.delete(page.number);
    else this.#open!.set(page.number, undefined);
    page.number = 0;
    this.count--;
  }

  /** Leaves subtrees with so many items to the store. Nobody has read them, so sizes are scaled. */
  abandon(subtrees: readonly Subtree[], items: number): void {
    const share = 1 - items / this.items;
    this.abandoned = [...(this.abandoned ?? []), ...subtrees];
    this.items -= items;
    this.count = Math.round(this.count * share);
    this.bytes = Math.round(this.bytes * share);
  }

  /** Encodes each changed page once, however many commands have changed it. */
  write(store: (number: number, page: Uint8Array | undefined) => void): void {
    for (const [number, page] of this.#open ?? []) {
      if (!(page instanceof Page)) store(number, page);
      else if (page.isDirty) store(number, encode(page));
    }
  }

  /** Whether `park` writes little. */
  get canPark(): boolean {
    return this.abandoned === undefined && (this.#open?.size ?? 0) <= MAX_PARKED_PAGES;
  }

  /** Writes what the head does not tell: the changes since the collection was opened. */
  park(parked: Writer): void {
    parked.number(Number(this.hasGrown));
    parked.number(this.#lastStored);
    this.write((number, page) => {
      parked.number(number);
      parked.string(page === undefined ? '' : latin1(page));
    });
    parked.number(0);
  }

  unpark(parked: Reader): void {
    this.hasGrown = parked.number() === 1;
    this.#lastStored = parked.number();
    for (let number = parked.number(); number > 0; number = parked.number()) {
      const page = parked.string();
      this.#open ??= new Map();
      this.#open.set(number, page === '' ? undefined : Buffer.from(page, 'latin1'));
    }
  }

  #find(number: number): Page | Uint8Array | undefined {
    this.#open ??= new Map();
    const open = this.#open.get(number);
    if (open !== undefined || number > this.#lastStored || this.#open.has(number)) return open;
    return this.host.page(number);
  }

  #put(number: number, bytes: Uint8Array): void {
    this.host.changing(bytes.length);
    this.host.spend(PAGE_WORK + bytes.length);
    this.#open ??= new Map();
    this.#open.set(number, bytes);
  }
}

function encode(page: Page): Uint8Array {
  page.write(writer);
  return writer.finish();
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = pooledBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

function missing(number: number): DleError {
  return damaged(`page ${number} is missing`);
}
