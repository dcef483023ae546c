import { type InnerPages, MAX_INNER_PAGES } from '@dle/redis/internal';

/**
 * The decoded inner pages of the collections that the leader has written last. A write takes them
 * out, and puts them back with its entry. So a write that fails leaves nothing of its changes.
 */
export class InnerPageCache {
  /** By `latin1` the id, the oldest first. `index`: of the entry that has written the head. */
  readonly #collections = new Map<string, { readonly index: number; readonly pages: InnerPages }>();
  #size = 0;

  /** Returns the pages that belong to the head from the entry `index`. */
  take(id: string, index: number): InnerPages | undefined {
    const found = this.#collections.get(id);
    if (found === undefined) return undefined;
    this.#collections.delete(id);
    this.#size -= found.pages.size;
    return found.index === index ? found.pages : undefined;
  }

  put(id: string, index: number, pages: InnerPages): void {
    this.take(id, index);
    this.#collections.set(id, { index, pages });
    this.#size += pages.size;
    while (this.#size > MAX_INNER_PAGES) this.take(this.#collections.keys().next().value!, 0);
  }

  clear(): void {
    this.#collections.clear();
    this.#size = 0;
  }
}
