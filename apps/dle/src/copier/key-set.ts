import { randomInt } from 'node:crypto';

const SEED = randomInt(2 ** 31);

/**
 * A set of keys that stores only 53-bit hashes, so each key takes 8 bytes. Add all keys before the
 * first `has`.
 */
export class KeySet {
  #hashes = new Float64Array(1_024);
  #size = 0;
  #isSorted = false;

  add(database: number, key: string): void {
    if (this.#size === this.#hashes.length) {
      const larger = new Float64Array(2 * this.#size);
      larger.set(this.#hashes);
      this.#hashes = larger;
    }
    this.#hashes[this.#size++] = hashOf(database, key);
  }

  has(database: number, key: string): boolean {
    if (!this.#isSorted) this.#hashes.subarray(0, this.#size).sort();
    this.#isSorted = true;
    const hash = hashOf(database, key);
    let [low, high] = [0, this.#size];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#hashes[middle]! < hash) low = middle + 1;
      else high = middle;
    }
    return low < this.#size && this.#hashes[low] === hash;
  }
}

/**
 * A Bloom filter of keys with one hash, in 16 MiB. The more keys it has, the more often `mayHave`
 * gives a false positive.
 */
export class KeyFilter {
  readonly #bits = new Uint8Array(2 ** 24);

  add(key: string): void {
    const bit = hashOf(0, key) % 2 ** 27;
    this.#bits[bit >> 3]! |= 1 << (bit & 7);
  }

  mayHave(key: string): boolean {
    const bit = hashOf(0, key) % 2 ** 27;
    return (this.#bits[bit >> 3]! & (1 << (bit & 7))) !== 0;
  }
}

function hashOf(database: number, key: string): number {
  let [one, other] = [SEED, ~SEED];
  for (let at = -1; at < key.length; at++) {
    const byte = at < 0 ? database : key.charCodeAt(at);
    one = Math.imul(one ^ byte, 0x85eb_ca6b);
    one ^= one >>> 13;
    other = Math.imul(other + one, 0xc2b2_ae35);
    other ^= other >>> 16;
  }
  return (one >>> 11) * 2 ** 32 + (other >>> 0);
}
