import type { DleError } from '@dle/common';
import { latin1, pooledCopy } from '@dle/common/internal';
import { thresholds } from '../thresholds.js';
import { damaged, type Reader, type Writer } from './encoding.js';
import { Page } from './page.js';
import { Patch } from './patch.js';

/** The work of reading or writing a page, without its bytes. See `Keyspace.spend`. */
const PAGE_WORK = 3_000;
const EXPECT_WORK = 500;

/** Lets a store whose pages may be on a disk read several of them at once. */
export interface ReadAhead {
  /**
   * Announces that a page or patch will be needed. Returns whether it is cold (only on the disk).
   */
  expect(number: number): boolean;
  /**
   * For a read in slices: gets a function that expects the next pages of `walk`. Without this
   * method, the command is a rehearsal. It leaves out what needs a missing page, and its results
   * and changes mean nothing.
   */
  walking?(walk: object, lookAhead: () => void): void;
}

/** What a collection needs of its store. */
export interface CollectionHost {
  /** Pages are split above this size. A single larger item has a page to itself. */
  readonly pageBytes: number;
  /** Whether the store frees `Collection.abandoned`. If not, a removal reads all that it frees. */
  readonly sweeps?: boolean;
  /** Whether a small change may write a patch. Its record has the negative number of its page. */
  readonly takesPatches?: boolean;
  readonly readAhead?: ReadAhead | undefined;
  /** Returns a stored page or patch. The bytes are not kept. @throws DleError */
  page(number: number): Uint8Array | undefined;
  /** See `Keyspace.spend`. */
  spend(work: number): void;
  /**
   * Called before each change, with the approximate bytes that the change adds to the write. If the
   * step fails afterwards, the store must discard this object of the collection.
   */
  changing(bytes: number): void;
}

/** A page with all pages below it. A leaf has the height 0. */
export interface Subtree {
  readonly number: number;
  readonly height: number;
}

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
  /** Subtrees that no tree refers to any more, and that the store has to free. */
  abandoned: Subtree[] | undefined;
  /** False if no page has a patch. */
  mayHavePatches = false;
  #lastStored: number;
  #decoded: Map<number, Page> | undefined;
  /** The records to write, without the changes of decoded pages. Undefined for one to delete. */
  #records: Map<number, Uint8Array | undefined> | undefined;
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
  get(number: number, keeps: boolean, hasRanks: boolean = true): Page {
    const page = this.find(number, keeps, hasRanks);
    if (page === undefined) throw missing(number);
    return page;
  }

  /**
   * Returns a page, or undefined if it is missing. `keeps`: whether the page stays decoded, which a
   * walk does not need. `hasRanks`: false if the tree is known to have no ranks. The inner pages of
   * such a tree rarely change, so they have no patches to look for.
   */
  find(number: number, keeps: boolean, hasRanks: boolean = true): Page | undefined {
    const decoded = this.#decoded?.get(number);
    if (decoded !== undefined) return decoded;
    const page = this.#read(number, hasRanks);
    if (page === undefined) return undefined;
    this.host.spend(PAGE_WORK + page.bytes);
    if (!keeps) return page;
    this.#keep(page);
    this.#decodedBytes += page.bytes;
    return page;
  }

  get isRehearsal(): boolean {
    const { readAhead } = this.host;
    return readAhead !== undefined && readAhead.walking === undefined;
  }

  /** Announces that a page will be needed. Returns whether it or its patch is only on the disk. */
  expect(number: number): boolean {
    const { readAhead } = this.host;
    if (readAhead === undefined || this.#decoded?.has(number) || number > this.#lastStored) {
      return false;
    }
    this.host.spend(EXPECT_WORK);
    const isPatchCold = this.mayHavePatches && readAhead.expect(-number);
    return readAhead.expect(number) || isPatchCold;
  }

  #read(number: number, hasRanks: boolean): Page | undefined {
    if (this.host.readAhead !== undefined && this.isRehearsal) this.expect(number);
    const record = this.#record(number);
    if (record === undefined) return undefined;
    const isPatchable = hasRanks || record[0]! % 2 === 0;
    const patch = isPatchable ? this.#patchOf(number) : undefined;
    const page = Page.read(record, patch);
    page.number = number;
    const { takesPatches, pageBytes } = this.host;
    const isSmall = record.length <= thresholds.patchedPages * pageBytes + 2;
    const isStored = !this.#records?.has(number);
    if (takesPatches && isPatchable && isSmall && isStored) page.patch ??= new Patch(page.bytes);
    else page.patch = undefined;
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
    this.#put(++this.last, page.encode());
    this.count++;
    return this.last;
  }

  /** Adds a page of another collection under the same number. Most need not be decoded. */
  addCopy(source: Pages, number: number): void {
    const isPlain = !source.#decoded?.has(number) && source.#patchOf(number) === undefined;
    const record = isPlain ? source.#record(number) : undefined;
    this.#put(number, record ? pooledCopy(record) : source.get(number, false).encode());
    this.last = source.last;
    this.count++;
  }

  /** Notes that the page must be written. */
  touch(page: Page): void {
    const { number } = page;
    if (page.isDirty || number === 0) return;
    page.isDirty = true;
    this.mayHavePatches ||= page.patch !== undefined;
    this.#keep(page);
    // The items of a new page are counted one by one.
    const isCounted =
      number > this.#lastStored || this.#records?.has(number) || this.#records?.has(-number);
    this.host.changing(isCounted ? 0 : this.host.pageBytes);
    this.host.spend(PAGE_WORK);
  }

  /** Encodes a page if it has changed, and forgets the object. It must not change without `touch`. */
  close(page: Page): void {
    this.#decoded?.delete(page.number);
    if (page.isDirty) this.#encode(page);
  }

  /** Closes all pages if they take much memory. Not in the middle of a change. */
  makeRoom(): void {
    if (this.#decodedBytes <= thresholds.decodedPages * this.host.pageBytes) return;
    this.#decodedBytes = 0;
    for (const page of this.#decoded!.values()) this.close(page);
  }

  free(page: Page): void {
    this.#decoded?.delete(page.number);
    this.#dropPatch(page);
    if (page.number > this.#lastStored) this.#records?.delete(page.number);
    else this.#set(page.number, undefined);
    page.number = 0;
    this.count--;
  }

  /**
   * Leaves subtrees with `items` items for the store to free. They were not read, so the number of
   * pages and the size are estimated by scaling.
   */
  abandon(subtrees: readonly Subtree[], items: number): void {
    const share = 1 - items / this.items;
    this.abandoned = [...(this.abandoned ?? []), ...subtrees];
    this.items -= items;
    this.count = Math.round(this.count * share);
    this.bytes = Math.round(this.bytes * share);
  }

  /** Encodes each changed page once, however many commands have changed it. */
  write(store: (number: number, page: Uint8Array | undefined) => void): void {
    this.#decoded?.forEach((page) => {
      if (page.isDirty) this.#encode(page);
    });
    this.#records?.forEach((record, number) => {
      store(number, record);
    });
  }

  /** Whether `park` writes little. */
  get canPark(): boolean {
    const inUse = (this.#decoded?.size ?? 0) + (this.#records?.size ?? 0);
    return this.abandoned === undefined && inUse <= thresholds.parkedPages;
  }

  /** Writes what the head does not contain: the changes since the collection was opened. */
  park(parked: Writer): void {
    parked.number(Number(this.hasGrown));
    parked.number(this.#lastStored);
    this.write((number, record) => {
      parked.number(number < 0 ? 1 - 2 * number : 2 * number);
      parked.string(record === undefined ? '' : latin1(record));
    });
    parked.number(0);
  }

  unpark(parked: Reader): void {
    this.hasGrown = parked.number() === 1;
    this.#lastStored = parked.number();
    for (let code = parked.number(); code > 0; code = parked.number()) {
      const record = parked.string();
      const number = code % 2 === 0 ? code / 2 : (1 - code) / 2;
      this.#set(number, record === '' ? undefined : Buffer.from(record, 'latin1'));
    }
  }

  #record(number: number): Uint8Array | undefined {
    if (this.#records?.has(number)) return this.#records.get(number);
    return Math.abs(number) > this.#lastStored ? undefined : this.host.page(number);
  }

  #patchOf(number: number): Uint8Array | undefined {
    return this.mayHavePatches ? this.#record(-number) : undefined;
  }

  #keep(page: Page): void {
    this.#decoded ??= new Map();
    this.#decoded.set(page.number, page);
  }

  #encode(page: Page): void {
    page.isDirty = false;
    const patch = page.encodePatch();
    if (patch !== undefined) {
      page.isPatched = true;
      this.#set(-page.number, patch);
      return;
    }
    this.#dropPatch(page);
    this.#set(page.number, page.encode());
  }

  #dropPatch(page: Page): void {
    page.patch = undefined;
    if (!page.isPatched) return;
    page.isPatched = false;
    const number = -page.number;
    const isNew = this.#records?.has(number) && this.host.page(number) === undefined;
    if (isNew) this.#records!.delete(number);
    else this.#set(number, undefined);
  }

  #put(number: number, bytes: Uint8Array): void {
    this.host.changing(bytes.length);
    this.host.spend(PAGE_WORK + bytes.length);
    this.#set(number, bytes);
  }

  #set(number: number, record: Uint8Array | undefined): void {
    this.#records ??= new Map();
    this.#records.set(number, record);
  }
}

function missing(number: number): DleError {
  return damaged(`page ${number} is missing`);
}
