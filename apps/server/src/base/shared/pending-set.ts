/**
 * The requests that wait for an answer, oldest first. The discarded hash tables of a plain `Set`
 * would keep the answered ones alive until the next full garbage collection.
 */
export class PendingSet<Item extends object> {
  readonly #holders = new Set<{ item: Item | undefined }>();

  get size(): number {
    return this.#holders.size;
  }

  /** Returns a function that removes the item. */
  add(item: Item): () => void {
    const holder: { item: Item | undefined } = { item };
    this.#holders.add(holder);
    return () => {
      holder.item = undefined;
      this.#holders.delete(holder);
    };
  }

  *[Symbol.iterator](): Iterator<Item> {
    for (const { item } of this.#holders) yield item!;
  }
}
