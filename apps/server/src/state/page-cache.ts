import { memoryScale } from '@dle/common/internal';
import { type KeptPages, PageImages } from '@dle/redis/internal';
import { thresholds } from '../shared/thresholds.js';

/** The cache holds pages of at most this many collections. */
const MAX_COLLECTIONS = 1_024;
/** The cache is cleared after this many reviews without a write. */
const IDLE_REVIEWS = 30;

/**
 * Caches the decoded pages of the collections that the leader has written most recently. The cache
 * changes only once later writes can see an entry, so a failed write leaves nothing here. Cached
 * pages are valid only with the head that this entry wrote, so any other change of the collection
 * or its key invalidates them.
 */
export class PageCache {
  /**
   * The cached collections by id (as Latin-1 text), oldest first. `index` is the entry that wrote
   * the head.
   */
  readonly #collections = new Map<string, { readonly index: number; readonly pages: KeptPages }>();
  #images: PageImages | undefined;
  #idleReviews = 0;

  /** Returns the pages that belong to the head from the entry `index`. */
  get(id: string, index: number): KeptPages | undefined {
    const found = this.#collections.get(id);
    return found?.index === index ? found.pages : undefined;
  }

  /**
   * Notes that the entry `index` has replaced the head from the entry `before`. The caller must
   * bring the returned pages up to date at once.
   */
  advance(id: string, before: number, index: number): KeptPages {
    const collections = this.#collections;
    this.#images ??= new PageImages(memoryScale.ofBuffers(thresholds.pageCacheBytes));
    const pages = this.get(id, before) ?? this.#images.newOwner();
    collections.delete(id);
    if (collections.size === MAX_COLLECTIONS) collections.delete(collections.keys().next().value!);
    collections.set(id, { index, pages });
    this.#idleReviews = 0;
    return pages;
  }

  /** To be called regularly. */
  review(): void {
    if (++this.#idleReviews === IDLE_REVIEWS) this.clear();
  }

  clear(): void {
    this.#collections.clear();
    this.#images = undefined;
  }
}
