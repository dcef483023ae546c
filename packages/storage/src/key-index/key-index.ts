import type { Random } from '@dle/common';
import { assert } from '@dle/common/internal';
import type { PageListener } from '../native/lookup.js';
import { type HashSeed, halfSipHash } from './half-sip-hash.js';
import {
  BUCKET_WORDS,
  FIRST_SLAB_PAGES,
  homeOf,
  type IndexMemory,
  insert,
  MAX_DISTANCE,
  PAGE_WORDS,
  positionIn,
  remove,
  SLAB_PAGES,
  setPosition,
  signatureIn,
  signatureOf,
  split,
  TAG_BITS,
  tagOf,
} from './index-page.js';
import { NO_POSITION, type Position } from './position.js';

/** Compares keys with the keys of records, because the index does not store keys. */
export interface RecordKeys {
  /** Whether the record at `position` has this key. False if the record is damaged. */
  holds(position: Position, key: Uint8Array): boolean;
}

export interface KeyIndexComponents {
  readonly keys: RecordKeys;
  readonly memory: IndexMemory;
  readonly seed: HashSeed;
  readonly native?: PageListener | undefined;
}

/** The state of an index apart from its seed and the content of its pages. */
export interface IndexShape {
  readonly size: number;
  readonly depths: readonly number[];
  readonly pageTable: readonly number[];
}

export function drawSeed(random: Random): HashSeed {
  return { low: random.nextUint32(), high: random.nextUint32() };
}

/**
 * Maps each key to the position of its newest record. The hash table is outside the JavaScript
 * heap. An entry takes 8 bytes, and the table takes 12 to 21 bytes per key (14 with ten million
 * keys). An entry contains 18 bits of the hash of its key. The record at the position shows whether
 * the key is the right one.
 *
 * The table uses extendible hashing (Fagin et al., 1979): a page table maps the first bits of a
 * hash to a page. A full page is split in two. That moves 7,000 entries in less than 0.1 ms, and no
 * other entry.
 */
export class KeyIndex {
  readonly #seed: HashSeed;
  readonly #native: PageListener | undefined;
  readonly #keys: RecordKeys;
  readonly #memory: IndexMemory;
  readonly #slabs: Uint32Array[] = [];
  #pageTable!: Uint32Array;
  /**
   * Number of hash bits that select an element of the page table. At least 1, because JavaScript
   * treats a shift by 32 as a shift by 0.
   */
  #depth = 1;
  /** Number of hash bits that all keys of a page share, for each page. */
  readonly #depths: number[] = [];
  #size = 0;
  // The current candidate, and the state of the search.
  #words: Uint32Array;
  #page = 0;
  #at = 0;
  #bucketEnd = 0;
  #distance = 0;
  #tag = 0;

  constructor({ keys, memory, seed, native }: KeyIndexComponents) {
    this.#keys = keys;
    this.#memory = memory;
    this.#seed = seed;
    this.#native = native;
    this.clear();
    this.#words = this.#slabs[0]!;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Size of the used pages and the page table. The last slab may contain 4 MiB of reserved memory
   * that the system provides on first use.
   */
  get bytes(): number {
    const pages = this.#depths.length * PAGE_WORDS * 4;
    return pages + this.#pageTable.byteLength + this.#depths.length * 8;
  }

  /** Returns the position of the newest record of `key`, or `NO_POSITION`. */
  find(key: Uint8Array): Position {
    let position = this.firstCandidate(key);
    while (position !== NO_POSITION && !this.#keys.holds(position, key)) {
      position = this.nextCandidate();
    }
    return position;
  }

  /** Sets the position of `key`. Returns the previous position. */
  set(key: Uint8Array, position: Position): Position {
    const hash = halfSipHash(key, this.#seed);
    let previous = this.#first(hash);
    while (previous !== NO_POSITION && !this.#keys.holds(previous, key)) {
      previous = this.nextCandidate();
    }
    if (previous === NO_POSITION) this.#add(hash, position);
    else setPosition(this.#words, this.#at, position);
    return previous;
  }

  /** Adds a key that must not exist yet. */
  add(key: Uint8Array, position: Position): void {
    this.#add(halfSipHash(key, this.#seed), position);
  }

  /** Splits the page for `hash`, because C cannot do it. */
  splitFor(hash: number): void {
    this.#split(hash);
  }

  /** Removes all keys and frees their memory. */
  clear(): void {
    const used = this.#slabs.length;
    this.#slabs.length = 0;
    this.#depths.length = 0;
    this.#pageTable = new Uint32Array(2);
    this.#depth = 1;
    this.#size = 0;
    this.#addPage(0);
    // The addon keeps a slab in memory until it gets another one.
    for (let slab = 1; slab < used; slab++) this.#native?.setSlab(slab, this.#slabs[0]!);
    this.#native?.setPageTable(this.#pageTable, this.#depth);
  }

  get shape(): IndexShape {
    return { size: this.#size, depths: this.#depths, pageTable: Array.from(this.#pageTable) };
  }

  /** The memory of all pages, in order. It is not a copy. */
  get pages(): Uint8Array[] {
    return this.#slabs.map(({ buffer, byteOffset }, slab) => {
      const pages = Math.min(SLAB_PAGES, this.#depths.length - slab * SLAB_PAGES);
      return new Uint8Array(buffer, byteOffset, pages * PAGE_WORDS * 4);
    });
  }

  /** Gives a new index the shape of a saved one. The caller must fill `pages`, or call `clear`. */
  reshape({ size, depths, pageTable }: IndexShape): void {
    this.#depths.length = 0;
    for (const depth of depths) this.#addPage(depth);
    this.#size = size;
    this.#pageTable = Uint32Array.from(pageTable);
    this.#depth = 31 - Math.clz32(pageTable.length);
    this.#native?.setPageTable(this.#pageTable, this.#depth);
  }

  /** The seed of the key hashes, for callers that pass hashes. */
  get seed(): HashSeed {
    return this.#seed;
  }

  /**
   * Whether the key with this hash has its newest record at `position`. The keys need not be
   * compared, because only one record is at the position.
   */
  leadsTo(hash: number, position: Position): boolean {
    let candidate = this.#first(hash);
    while (candidate !== NO_POSITION && candidate !== position) candidate = this.nextCandidate();
    return candidate !== NO_POSITION;
  }

  /**
   * Changes the position of a key from `from` to `to`. Returns false if the key has another
   * position.
   */
  move(hash: number, from: Position, to: Position): boolean {
    if (!this.leadsTo(hash, from)) return false;
    setPosition(this.#words, this.#at, to);
    return true;
  }

  /** Removes `key`. Returns its previous position. */
  delete(key: Uint8Array): Position {
    const previous = this.find(key);
    if (previous !== NO_POSITION) this.#removeFound();
    return previous;
  }

  /** Removes the key with this hash if it has this position. Returns whether it has. */
  removeAt(hash: number, position: Position): boolean {
    const isThere = this.leadsTo(hash, position);
    if (isThere) this.#removeFound();
    return isThere;
  }

  #removeFound(): void {
    remove(this.#words, this.#page, this.#at);
    this.#size--;
  }

  /**
   * Returns the first position that may belong to `key`. `nextCandidate` returns the others, and
   * `NO_POSITION` at the end. Most keys have only one candidate.
   */
  firstCandidate(key: Uint8Array): Position {
    return this.#first(halfSipHash(key, this.#seed));
  }

  /** Valid until the index changes or searches for another key. */
  nextCandidate(): Position {
    this.#at += 2;
    return this.#scan();
  }

  /**
   * Whether the index cannot distinguish the two keys. If it can, but finds the record of one key
   * at the position of the other, that record is wrong.
   */
  mayCollide(one: Uint8Array, other: Uint8Array): boolean {
    const [a, b] = [halfSipHash(one, this.#seed), halfSipHash(other, this.#seed)];
    return tagOf(a) === tagOf(b) && homeOf(a) === homeOf(b);
  }

  /** Call it when C has added keys to the pages, or removed some. */
  grewBy(keys: number): void {
    this.#size += keys;
  }

  /** Returns all positions in no particular order. */
  positions(): Float64Array {
    const found = new Float64Array(this.#size);
    let count = 0;
    for (let page = 0; page < this.#depths.length; page++) {
      const words = this.#slabOf(page);
      const start = startOf(page);
      for (let at = start; at < start + PAGE_WORDS; at += 2) {
        if (words[at] !== 0) found[count++] = positionIn(words[at]!, words[at + 1]!);
      }
    }
    assert(count === this.#size, `${count} entries of ${this.#size} keys`);
    return found;
  }

  #first(hash: number): Position {
    const page = this.#pageOf(hash);
    this.#words = this.#slabOf(page);
    this.#page = startOf(page);
    this.#tag = tagOf(hash);
    this.#distance = 0;
    this.#at = this.#page + homeOf(hash) * BUCKET_WORDS;
    this.#bucketEnd = this.#at + BUCKET_WORDS;
    return this.#scan();
  }

  #scan(): Position {
    const words = this.#words;
    for (;;) {
      const signature = signatureOf(this.#tag, this.#distance);
      const end = this.#bucketEnd;
      for (let at = this.#at; at < end; at += 2) {
        const word0 = words[at]!;
        // The bucket is not full, so no later bucket has an entry of this key.
        if (word0 === 0) return NO_POSITION;
        const word1 = words[at + 1]!;
        if (signatureIn(word1) !== signature) continue;
        this.#at = at;
        return positionIn(word0, word1);
      }
      if (this.#distance === MAX_DISTANCE) return NO_POSITION;
      this.#distance++;
      this.#at = end;
      this.#bucketEnd = end + BUCKET_WORDS;
    }
  }

  #add(hash: number, position: Position): void {
    for (;;) {
      const page = this.#pageOf(hash);
      const words = this.#slabOf(page);
      if (insert(words, startOf(page), homeOf(hash), tagOf(hash), position)) break;
      this.#split(hash);
    }
    this.#size++;
  }

  /** Splits the page for `hash`. */
  #split(hash: number): void {
    const page = this.#pageOf(hash);
    const depth = this.#depths[page]!;
    assert(depth < TAG_BITS, 'the index has reached its maximum size');
    if (depth === this.#depth) this.#doublePageTable();
    const twin = this.#addPage(depth + 1);
    this.#depths[page] = depth + 1;
    split(this.#slabOf(page), startOf(page), this.#slabOf(twin), startOf(twin), depth);
    // The elements of the page table that refer to this page are adjacent. The second half gets the
    // new page.
    const places = 2 ** (this.#depth - depth);
    const place = hash >>> (32 - this.#depth);
    const first = place - (place % places);
    this.#pageTable.fill(twin, first + places / 2, first + places);
  }

  #doublePageTable(): void {
    const larger = new Uint32Array(this.#pageTable.length * 2);
    for (let place = 0; place < larger.length; place++) {
      larger[place] = this.#pageTable[place >>> 1]!;
    }
    this.#pageTable = larger;
    this.#depth++;
    this.#native?.setPageTable(larger, this.#depth);
  }

  #addPage(depth: number): number {
    const page = this.#depths.length;
    if (page < SLAB_PAGES) this.#growFirstSlab(page);
    else if (page % SLAB_PAGES === 0) this.#setSlab(page / SLAB_PAGES, this.#memory.slab());
    this.#depths.push(depth);
    return page;
  }

  /** Replaces the first slab by a larger one if it has no space for `page`. */
  #growFirstSlab(page: number): void {
    const place = FIRST_SLAB_PAGES.indexOf(page) + 1;
    if (page > 0 && place === 0) return;
    const pages = FIRST_SLAB_PAGES[place]!;
    const whole = pages === SLAB_PAGES;
    const larger = whole ? this.#memory.slab() : new Uint32Array(pages * PAGE_WORDS);
    if (page > 0) larger.set(this.#slabs[0]!);
    this.#setSlab(0, larger);
  }

  #setSlab(number: number, slab: Uint32Array): void {
    this.#slabs[number] = slab;
    this.#native?.setSlab(number, slab);
  }

  #pageOf(hash: number): number {
    return this.#pageTable[hash >>> (32 - this.#depth)]!;
  }

  #slabOf(page: number): Uint32Array {
    return this.#slabs[Math.floor(page / SLAB_PAGES)]!;
  }
}

/** Returns the offset of `page` in its slab. */
function startOf(page: number): number {
  return (page % SLAB_PAGES) * PAGE_WORDS;
}
