import { EMPTY_BYTES } from '@dle/common';
import { latin1 } from '@dle/common/internal';
import { Collection, type CollectionHost, type CollectionType } from '@dle/redis';
import type { Batch, EntryDraft } from '../state/batch.js';
import { collectionId, droppedKey, pageKey, type StoredCollection } from '../state/system-keys.js';
import { abandonedKey, encodeSubtrees } from './abandoned-pages.js';

/** Smaller pages save bytes in the log, and cost more records. */
const PAGE_BYTES = 512;
/** The entry that deletes a collection deletes its pages too if it has never had more. */
const FEW_PAGES = 32;
/** An entry with so many records leaves all further pages to `PageSweeper`. */
const MANY_RECORDS = 10_000;

/** What collections need of the keys of a request. */
export interface CollectionsHost extends Pick<CollectionHost, 'spend' | 'changing'> {
  view(key: Uint8Array): Uint8Array | undefined;
  /** A leader of release 0.2.0 would misread the record of abandoned pages. */
  readonly keepsOldFormats: boolean;
}

/**
 * The Redis collections that one request has opened or created. The head of a collection is in the
 * lifetime record of its key, so it counts only if one entry has written both: no client can forge
 * a head, and a plain put ends the collection. Its pages are records under its id.
 */
export class Collections {
  readonly #host: CollectionsHost;
  /** By `latin1` the id. */
  readonly #open = new Map<string, Collection>();
  readonly #ids = new Map<Collection, Uint8Array>();
  readonly #written = new Set<Collection>();

  constructor(host: CollectionsHost) {
    this.#host = host;
  }

  create(type: CollectionType): Collection {
    return Collection.create(type, this.#hostOf(undefined));
  }

  /** Returns the same object each time. @throws DleError `DLE_INTERNAL` */
  open({ id, head }: StoredCollection): Collection {
    const name = latin1(id);
    let collection = this.#open.get(name);
    if (collection === undefined) {
      collection = Collection.open(head, this.#hostOf(id));
      this.#open.set(name, collection);
      this.#ids.set(collection, id);
    }
    return collection;
  }

  /** Adds the changed pages to `draft`, the next entry of `batch`. @throws DleError `DLE_LIMIT` */
  write(batch: Batch, draft: EntryDraft, collection: Collection): StoredCollection {
    const id = this.#ids.get(collection) ?? collectionId(batch.index, this.#written.size);
    this.#written.add(collection);
    collection.writePages((number, page) => {
      if (page === undefined) draft.delete(pageKey(id, number));
      else draft.putFreeing(pageKey(id, number), page);
    });
    const { abandoned } = collection;
    if (abandoned !== undefined) {
      draft.putFreeing(abandonedKey(id, batch.index), encodeSubtrees(abandoned));
    }
    return { id, head: collection.head() };
  }

  /** Whether the request has written a stored collection, under any key. */
  isWritten({ id }: StoredCollection): boolean {
    const collection = this.#open.get(latin1(id));
    return collection !== undefined && this.#written.has(collection);
  }

  #hostOf(id: Uint8Array | undefined): CollectionHost {
    const { view, spend, changing, keepsOldFormats } = this.#host;
    const page = (number: number): Uint8Array | undefined => id && view(pageKey(id, number));
    return { pageBytes: PAGE_BYTES, sweeps: !keepsOldFormats, page, spend, changing };
  }
}

/** Adds what frees the pages of a collection whose head the entry deletes. */
export function dropPages(batch: Batch, draft: EntryDraft, { id, head }: StoredCollection): void {
  const { lastPage, pageCount } = Collection.summaryOf(head);
  if (pageCount === 0) return;
  if (lastPage > FEW_PAGES || draft.records > MANY_RECORDS) {
    draft.putFreeing(droppedKey(id), EMPTY_BYTES);
    return;
  }
  for (let number = 1; number <= lastPage; number++) {
    const key = pageKey(id, number);
    if (batch.state.has(key)) draft.delete(key);
  }
}
