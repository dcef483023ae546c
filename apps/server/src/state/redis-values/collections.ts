import { equalBytes } from '@dle/common';
import { EMPTY_BYTES, latin1 } from '@dle/common/internal';
import { Collection, type CollectionHost, type CollectionType } from '@dle/redis';
import type { ReadAhead } from '@dle/redis/internal';
import { thresholds } from '../../base/shared/thresholds.js';
import type { Batch, EntryDraft } from '../records/batch.js';
import type { StoredCollection } from '../records/lifetime-records.js';
import { collectionId, droppedKey, ID_BYTES, lookupKey, pageKey } from '../records/system-keys.js';
import { abandonedKey, encodeSubtrees } from './abandoned-pages.js';

const NO_ID = new Uint8Array(ID_BYTES);

/** A state whose pages may be cold. See `KeyState`. */
export interface ExpectingState extends Pick<ReadAhead, 'walking'> {
  expect?(key: Uint8Array, isWhole: boolean): boolean;
}

/** What collections need of the keys of a request. */
export interface CollectionsHost extends Pick<CollectionHost, 'spend' | 'changing'> {
  view(key: Uint8Array): Uint8Array | undefined;
  readonly state: ExpectingState;
  /** Whether the disk is full. Whole pages are then written, because a patch frees no space. */
  readonly isDiskFull: boolean;
}

/**
 * The Redis collections that one request has opened or created. The head of a collection is in the
 * lifetime record of its key, so it counts only if one entry has written both: no client can forge
 * a head, and a plain put ends the collection. Its pages are records under its id.
 */
export class Collections {
  readonly #host: CollectionsHost;
  /** The open collections, keyed by their id as Latin-1 text. */
  readonly #open = new Map<string, Collection>();
  #moved: Set<string> | undefined;
  #writes = 0;

  constructor(host: CollectionsHost) {
    this.#host = host;
  }

  create(type: CollectionType): Collection {
    return Collection.create(type, new PagesHost(this.#host, undefined));
  }

  /** Returns the same object each time, until `forget`. @throws DleError `DLE_INTERNAL` */
  open({ id, head }: StoredCollection): Collection {
    const name = latin1(id);
    let collection = this.#open.get(name);
    if (collection === undefined) {
      collection = Collection.open(head, new PagesHost(this.#host, id));
      this.#open.set(name, collection);
    }
    return collection;
  }

  /** Releases the opened collections. Changed collections stay alive in the request's changes. */
  forget(): void {
    this.#open.clear();
  }

  /** Returns a changed collection as bytes, which end with its id. See `Collection.park`. */
  park(collection: Collection): Uint8Array | undefined {
    const parked = collection.park();
    return parked && Buffer.concat([parked, idOf(collection) ?? NO_ID]);
  }

  unpark(parked: Uint8Array): Collection {
    const id = parked.subarray(-ID_BYTES);
    const host = new PagesHost(this.#host, equalBytes(id, NO_ID) ? undefined : id);
    return Collection.unpark(parked, host);
  }

  /** Adds the changed pages to `draft`, the next entry of `batch`. @throws DleError `DLE_LIMIT` */
  write(batch: Batch, draft: EntryDraft, collection: Collection): StoredCollection {
    const id = idOf(collection) ?? collectionId(batch.index, this.#writes);
    this.#writes++;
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

  /** Notes that the request has written a collection under another key than before. */
  noteMoved(collection: Collection): void {
    const id = idOf(collection);
    if (id === undefined) return;
    this.#moved ??= new Set();
    this.#moved.add(latin1(id));
  }

  isMoved({ id }: StoredCollection): boolean {
    return this.#moved?.has(latin1(id)) === true;
  }
}

/** Finds the pages of one collection. */
class PagesHost implements CollectionHost {
  readonly pageBytes = thresholds.collectionPageBytes;
  readonly sweeps = true;
  readonly takesPatches: boolean;
  readonly spend: CollectionHost['spend'];
  readonly changing: CollectionHost['changing'];
  /** Undefined until the collection is stored. */
  readonly id: Uint8Array | undefined;
  readonly readAhead: ReadAhead | undefined;
  readonly #view: CollectionsHost['view'];

  constructor(host: CollectionsHost, id: Uint8Array | undefined) {
    this.takesPatches = !host.isDiskFull;
    this.spend = host.spend;
    this.changing = host.changing;
    this.id = id;
    this.#view = host.view;
    this.readAhead = id && host.state.expect && readAheadOf(host.state, id);
  }

  page(number: number): Uint8Array | undefined {
    return this.id && this.#view(pageKey(this.id, number, lookupKey));
  }
}

function readAheadOf(state: ExpectingState, id: Uint8Array): ReadAhead {
  const expect = (number: number): boolean => state.expect!(pageKey(id, number, lookupKey), true);
  return state.walking ? { expect, walking: state.walking.bind(state) } : { expect };
}

function idOf({ host }: Collection): Uint8Array | undefined {
  return (host as PagesHost).id;
}

/**
 * Whether two objects stand for the same collection. A command that opens very many collections can
 * get a second object for one of them.
 */
export function isSameCollection(one: Collection, other: Collection): boolean {
  if (one === other) return true;
  const [id, otherId] = [idOf(one), idOf(other)];
  return id !== undefined && otherId !== undefined && equalBytes(id, otherId);
}

/**
 * Adds the records that free the pages of a collection whose head the entry deletes. Returns about
 * how many bytes are left for `PageSweeper` to free.
 */
export function dropPages(batch: Batch, draft: EntryDraft, { id, head }: StoredCollection): number {
  const { lastPage, pageCount, mayHavePatches } = Collection.summaryOf(head);
  if (pageCount === 0) return 0;
  const first = mayHavePatches ? -lastPage : 1;
  const isMany = lastPage > thresholds.fewPages || draft.records > thresholds.manyRecords;
  if (isMany || hasColdPage(batch, id, first, lastPage)) {
    draft.putFreeing(droppedKey(id), EMPTY_BYTES);
    return (pageCount * thresholds.collectionPageBytes) / 2;
  }
  for (let number = first; number <= lastPage; number++) {
    const key = pageKey(id, number);
    if (batch.state.has(key)) draft.delete(key);
  }
  return 0;
}

function hasColdPage({ state }: Batch, id: Uint8Array, first: number, last: number): boolean {
  for (let number = first; number <= last; number++) {
    if (state.isCold(pageKey(id, number, lookupKey))) return true;
  }
  return false;
}
