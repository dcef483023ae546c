import { Reader, Writer } from './encoding.js';
import { Page } from './page.js';
import { type CollectionHost, Pages, type Subtree } from './pages.js';
import {
  COLLECTION_TYPES,
  type CollectionType,
  type HeadSummary,
  PATCHED,
  readSummary,
  summaryOf,
} from './summary.js';
import { Tree } from './tree.js';

export type { CollectionType, HeadSummary };

/** Whether `items` and `index` have ranks. A type with one entry has no index. */
const RANKS: Readonly<Record<CollectionType, readonly boolean[]>> = {
  hash: [false],
  list: [true],
  set: [false],
  zset: [true, false],
  stream: [true, true],
};

/** The values of the keys themselves. Clients of dle see them in place of the members. */
const LABELS: Readonly<Record<CollectionType, Uint8Array>> = {
  hash: Buffer.from('(Redis hash)'),
  list: Buffer.from('(Redis list)'),
  set: Buffer.from('(Redis set)'),
  zset: Buffer.from('(Redis sorted set)'),
  stream: Buffer.from('(Redis stream)'),
};

const writer = new Writer();

/**
 * A hash, list, set, sorted set or stream. A store keeps its head beside its key, and its pages
 * under their numbers. One object serves the steps that are written together.
 */
export class Collection {
  readonly type: CollectionType;
  /** Hash and set: by field. List: by rank. Sorted set: by score and member. Stream: by id. */
  readonly items: Tree;
  readonly #index: Tree | undefined;
  readonly #pages: Pages;
  #facts = '';

  private constructor(type: CollectionType, pages: Pages, reader?: Reader) {
    const [hasRanks, hasIndexRanks] = RANKS[type];
    this.type = type;
    this.#pages = pages;
    if (reader !== undefined) this.#facts = reader.string();
    this.items = new Tree(pages, hasRanks!, reader);
    this.#index = hasIndexRanks === undefined ? undefined : new Tree(pages, hasIndexRanks, reader);
  }

  static create(type: CollectionType, host: CollectionHost): Collection {
    return new Collection(type, new Pages(host, 0, 0, 0));
  }

  /** Bytes behind the end of the head are ignored. @throws DleError `DLE_INTERNAL` */
  static open(head: Uint8Array, host: CollectionHost): Collection {
    return Collection.#read(new Reader(head), host);
  }

  /** Returns the collection from `park`, with its changes. */
  static unpark(parked: Uint8Array, host: CollectionHost): Collection {
    const reader = new Reader(parked);
    const collection = Collection.#read(reader, host);
    collection.#pages.unpark(reader);
    return collection;
  }

  static labelOf(head: Uint8Array): Uint8Array {
    return LABELS[COLLECTION_TYPES[head[0]! % PATCHED]!];
  }

  /** The labels of all types. @internal */
  static get labels(): readonly Uint8Array[] {
    return Object.values(LABELS);
  }

  static #read(reader: Reader, host: CollectionHost): Collection {
    const { type, lastPage, pageCount, bytes, mayHavePatches } = readSummary(reader);
    const pages = new Pages(host, lastPage, pageCount, bytes);
    pages.mayHavePatches = mayHavePatches === true;
    return new Collection(type, pages, reader);
  }

  /** @throws DleError `DLE_INTERNAL` */
  static summaryOf(head: Uint8Array): HeadSummary {
    return summaryOf(head);
  }

  /** Returns the subtrees below a stored page of this height. @throws DleError `DLE_INTERNAL` */
  static subtreesOf(page: Uint8Array, height: number, patch?: Uint8Array): Subtree[] {
    const { children } = Page.read(page, patch);
    return children.map((number) => ({ number, height: height - 1 }));
  }

  /** The second tree. Sorted set: the scores by member. Stream: its consumer groups. */
  get index(): Tree {
    return this.#index!;
  }

  /** A few bytes in the head for data outside the trees: the last id of a stream, or an order. */
  get facts(): string {
    return this.#facts;
  }

  set facts(facts: string) {
    this.#pages.host.changing(facts.length);
    this.#facts = facts;
  }

  /** The value of the key. */
  get label(): Uint8Array {
    return LABELS[this.type];
  }

  /** An estimate after a large removal, but 0 only without pages. */
  get pageCount(): number {
    return this.items.hasPages || this.#index?.hasPages ? Math.max(this.#pages.count, 1) : 0;
  }

  /** The size of all items in its trees. An estimate after a large removal. */
  get bytes(): number {
    return Math.max(this.#pages.bytes, 0);
  }

  /**
   * The subtrees that large removals have cut off. The store frees their pages after it has written
   * the other pages.
   */
  get abandoned(): readonly Subtree[] | undefined {
    return this.#pages.abandoned;
  }

  /** Whether a member was added or made longer. A full disk still accepts other changes. */
  get hasGrown(): boolean {
    return this.#pages.hasGrown;
  }

  get host(): CollectionHost {
    return this.#pages.host;
  }

  head(): Uint8Array {
    this.#writeHead();
    return writer.finish();
  }

  /**
   * Returns the head and the changed pages as bytes, which take a tenth of the memory of a small
   * collection as an object. Undefined if many pages are in use.
   */
  park(): Uint8Array | undefined {
    if (!this.#pages.canPark) return undefined;
    this.#writeHead();
    this.#pages.park(writer);
    return writer.finish();
  }

  #writeHead(): void {
    writer.number(COLLECTION_TYPES.indexOf(this.type) + (this.#pages.mayHavePatches ? PATCHED : 0));
    writer.number(this.#pages.last);
    writer.number(this.pageCount);
    writer.number(this.bytes);
    writer.string(this.#facts);
    this.items.write(writer);
    this.#index?.write(writer);
  }

  /** Calls `store` for each page or patch that has changed, and with undefined for each freed one. */
  writePages(store: (number: number, page: Uint8Array | undefined) => void): void {
    this.#pages.write(store);
  }

  /** Adds everything to `empty`, a new collection of the same type. */
  copyTo(empty: Collection): void {
    empty.facts = this.#facts;
    empty.#pages.bytes = this.bytes;
    empty.items.copy(this.items);
    if (this.#index !== undefined) empty.index.copy(this.#index);
  }
}
