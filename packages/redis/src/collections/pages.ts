import { damaged, Reader, type Writer } from './encoding.js';
import { Page } from './page.js';

/** The work of reading or writing a page, without its bytes. See `Keyspace.spend`. */
const PAGE_WORK = 3_000;

/** What a collection needs of its store. */
export interface CollectionHost {
  /** Pages are split above this size. A single larger item has a page to itself. */
  readonly pageBytes: number;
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

/** The pages of one collection that were read or changed since it was opened. */
export class Pages {
  readonly host: CollectionHost;
  /** The highest number so far. Numbers begin at 1, and are not used again. */
  last: number;
  /** How many pages there are. */
  count: number;
  /** The size of all items. */
  bytes: number;
  /** Whether an item was added or made longer. */
  hasGrown = false;
  readonly #lastStored: number;
  /** Undefined for a stored page that is freed. */
  #open: Map<number, Page | undefined> | undefined;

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
    if (page === undefined) throw damaged(`page ${number} is missing`);
    return page;
  }

  /** `keeps`: whether a stored page stays decoded. A walk would fill the memory with them. */
  find(number: number, keeps: boolean): Page | undefined {
    this.#open ??= new Map();
    const open = this.#open.get(number);
    if (open !== undefined || number > this.#lastStored || this.#open.has(number)) return open;
    const bytes = this.host.page(number);
    if (bytes === undefined) return undefined;
    this.host.spend(PAGE_WORK + bytes.length);
    const page = Page.read(new Reader(bytes));
    page.number = number;
    if (keeps) this.#open.set(number, page);
    return page;
  }

  /** Gives the page a number. */
  add(page: Page): Page {
    page.number = ++this.last;
    page.isDirty = false;
    this.count++;
    this.#open ??= new Map();
    this.touch(page);
    return page;
  }

  /** Notes that the page must be written. */
  touch(page: Page): void {
    if (page.isDirty || page.number === 0) return;
    page.isDirty = true;
    this.#open!.set(page.number, page);
    this.host.changing(this.host.pageBytes);
    this.host.spend(PAGE_WORK);
  }

  free(page: Page): void {
    if (page.number > this.#lastStored) this.#open!.delete(page.number);
    else this.#open!.set(page.number, undefined);
    page.number = 0;
    this.count--;
  }

  /** Encodes each changed page once, however many commands have changed it. */
  write(writer: Writer, store: (number: number, page: Uint8Array | undefined) => void): void {
    for (const [number, page] of this.#open ?? []) {
      if (page === undefined) store(number, undefined);
      else if (page.isDirty) {
        page.write(writer);
        store(number, writer.finish());
      }
    }
  }
}
