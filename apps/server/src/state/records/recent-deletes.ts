import { hashOf } from '../../base/shared/key-hash.js';

/** The number of deletes that the ring remembers. Each takes 16 bytes. */
export const RECENT_DELETES = 250_000;
/** The ring starts small, because each new leader creates a ring, and most never fill it. */
const FIRST_PLACES = 4_096;
/** A power of two. */
const BUCKETS = 16_384;
const SECOND_SEED = 0x2545_f491;

/**
 * Remembers the most recent deletes of the log in a ring buffer, for `WATCH`. A key is identified
 * by two hashes. The first selects a bucket, in which each delete links to the previous one.
 */
export class RecentDeletes {
  /** Deletes are numbered from 1. */
  #count = 0;
  /** The number of the last delete in each bucket. */
  readonly #last = new Float64Array(BUCKETS);
  #distances = new Uint32Array(FIRST_PLACES);
  #hashes = new Int32Array(FIRST_PLACES);
  #indexes = new Float64Array(FIRST_PLACES);
  /** The index of the last delete that has left the ring. */
  #forgotten = 0;

  /** The index of the newest delete. */
  get lastIndex(): number {
    return this.#indexes[this.#count % RECENT_DELETES]!;
  }

  /** To be called in log order. */
  add(key: Uint8Array, index: number): void {
    const place = ++this.#count % RECENT_DELETES;
    if (place === this.#indexes.length) this.#grow();
    const bucket = hashOf(key) & (BUCKETS - 1);
    this.#forgotten = this.#indexes[place]!;
    this.#indexes[place] = index;
    this.#hashes[place] = hashOf(key, SECOND_SEED);
    this.#distances[place] = Math.min(this.#count - this.#last[bucket]!, RECENT_DELETES);
    this.#last[bucket] = this.#count;
  }

  /** Whether `key` may have been deleted after the entry `index`. */
  mayInclude(key: Uint8Array, index: number): boolean {
    if (index < this.#forgotten) return true;
    const hash = hashOf(key, SECOND_SEED);
    const end = Math.max(this.#count - RECENT_DELETES, 0);
    for (let number = this.#last[hashOf(key) & (BUCKETS - 1)]!; number > end;) {
      const place = number % RECENT_DELETES;
      if (this.#indexes[place]! <= index) break;
      if (this.#hashes[place] === hash) return true;
      number -= this.#distances[place]!;
    }
    return false;
  }

  #grow(): void {
    const places = Math.min(2 * this.#indexes.length, RECENT_DELETES);
    const [distances, hashes, indexes] = [this.#distances, this.#hashes, this.#indexes];
    this.#distances = new Uint32Array(places);
    this.#distances.set(distances);
    this.#hashes = new Int32Array(places);
    this.#hashes.set(hashes);
    this.#indexes = new Float64Array(places);
    this.#indexes.set(indexes);
  }
}
