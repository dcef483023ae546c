/**
 * A map that finds its oldest key in amortized constant time.
 *
 * A new iterator has to skip all deleted entries again, so the map reuses one iterator. But an idle
 * iterator keeps alive every hash table that the map has outgrown, with all its values. So the map
 * drops the iterator after as many deletions as it has keys, which amortizes the cost of creating
 * the next iterator.
 */
export class OrderedMap<Key, Value> extends Map<Key, Value> {
  #rest: Iterator<Key, undefined> | undefined;
  #deletionsLeft = 0;

  /** The map must not be empty, and the caller must delete the key before the next call. */
  oldestKey(): Key {
    this.#rest ??= this.keys();
    this.#deletionsLeft = this.size;
    return this.#rest.next().value!;
  }

  override delete(key: Key): boolean {
    if (this.#rest !== undefined && --this.#deletionsLeft <= 0) this.#rest = undefined;
    return super.delete(key);
  }
}
