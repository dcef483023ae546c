import { Collection, type CollectionType } from '../collections/collection.js';
import type { CollectionHost, Subtree } from '../collections/pages.js';

/** The records of a collection. */
export interface StoredCollection {
  head: Uint8Array | undefined;
  /** The pages by number. The patch of a page has the negated number. */
  readonly pages: Map<number, Uint8Array>;
  patches: number;
  /** Whether the number of pages in the head may be only an estimate. */
  isEstimated?: boolean;
}

/**
 * Keeps collections as records, as a store on disk does: each step decodes and encodes them. It
 * also checks that no page is left behind.
 */
export class MemoryCollections {
  readonly #pageBytes: number;
  readonly #spend: (work: number) => void;
  /** The collections that the current step has opened. */
  #open = new Map<StoredCollection, Collection>();
  #records = new Map<Collection, StoredCollection>();

  constructor(pageBytes: number, spend: (work: number) => void) {
    this.#pageBytes = pageBytes;
    this.#spend = spend;
  }

  create(type: CollectionType): Collection {
    const stored = { head: undefined, pages: new Map(), patches: 0 };
    return this.#add(stored, Collection.create(type, this.#hostOf(stored)));
  }

  open(stored: StoredCollection): Collection {
    const open = this.#open.get(stored);
    return open ?? this.#add(stored, Collection.open(stored.head!, this.#hostOf(stored)));
  }

  saved(collection: Collection): StoredCollection {
    return this.#records.get(collection)!;
  }

  /** Encodes the collections of the keys that the step has put. */
  write(changed: readonly (StoredCollection | undefined)[]): void {
    for (const stored of new Set(changed)) {
      if (stored === undefined) continue;
      const collection = this.open(stored);
      stored.head = collection.head();
      collection.writePages((number, page) => {
        const { size } = stored.pages;
        if (page === undefined) stored.pages.delete(number);
        else stored.pages.set(number, page);
        if (number < 0) stored.patches += stored.pages.size - size;
      });
      if (collection.pageCount === 0 && stored.patches > 0 && !collection.abandoned) {
        throw new Error('a patch was left behind');
      }
      for (const subtree of collection.abandoned ?? []) sweep(stored, subtree);
      const isExact = stored.isEstimated !== true || collection.pageCount === 0;
      if (isExact && stored.pages.size - stored.patches !== collection.pageCount) {
        throw new Error('a page was left behind');
      }
    }
  }

  /** Ends a step. */
  close(): void {
    if (this.#open.size === 0) return;
    this.#open = new Map();
    this.#records = new Map();
  }

  #add(stored: StoredCollection, collection: Collection): Collection {
    this.#open.set(stored, collection);
    this.#records.set(collection, stored);
    return collection;
  }

  #hostOf(stored: StoredCollection): CollectionHost {
    const { pages } = stored;
    const page = (number: number): Uint8Array | undefined => pages.get(number);
    return {
      pageBytes: this.#pageBytes,
      sweeps: true,
      takesPatches: true,
      page,
      spend: this.#spend,
      changing: () => {},
    };
  }
}

function sweep(stored: StoredCollection, { number, height }: Subtree): void {
  stored.isEstimated = true;
  const { pages } = stored;
  const below =
    height === 0 ? [] : Collection.subtreesOf(pages.get(number)!, height, pages.get(-number));
  for (const subtree of below) sweep(stored, subtree);
  pages.delete(number);
  if (pages.delete(-number)) stored.patches--;
}
