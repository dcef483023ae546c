import { assert } from '@dle/common/internal';
import { OFFSET_BITS, type Position, SLOT_BITS } from './position.js';

/*
 * A page is a small hash table. It has buckets of eight entries, and a bucket is one cache line.
 *
 *   bucket   0        1        2              1023     1024    1030
 *          ├ ■■■■■■■■┼ ■■■□□□□□┼ ■■■■■□□□┤ … ┼ ■■■■■■■■┼ ■□… ┤ … ┼ □… ┤
 *
 * An entry is in its home bucket or, if that is full, in one of the next seven buckets. The page
 * therefore ends with seven extra buckets. An entry stores its distance from the home bucket, so
 * that it can be moved, and a page can be split, without reading keys. An entry has two words:
 *
 *   word 0   slot, low 5 bits │ offset / 8, 27 bits         0 if free: no record has the offset 0
 *   word 1   tag, 18 bits │ distance, 3 bits │ slot, high 11 bits
 *
 * The highest 18 bits of the hash are the tag, and the lowest 10 bits are the number of the home
 * bucket. `native/index.c` uses the same pages.
 */
export const TAG_BITS = 18;
const HOME_MASK = 1_023;
const BUCKETS = 1_024;
export const MAX_DISTANCE = 7;
/**
 * A page is split if this many buckets in a row are full, which happens when it is about 85 % full.
 * With eight, keys that come and go would in time split every page that is two thirds full.
 */
const FULL_RUN = 32;
const BUCKET_ENTRIES = 8;
export const BUCKET_WORDS: number = BUCKET_ENTRIES * 2;
const BUCKET_SHIFT = 4;
export const PAGE_WORDS: number = (BUCKETS + MAX_DISTANCE) * BUCKET_WORDS;

const LOW_SLOT_BITS = 32 - OFFSET_BITS;
const LOW_SLOT_MASK = (1 << LOW_SLOT_BITS) - 1;
const HIGH_SLOT_BITS = SLOT_BITS - LOW_SLOT_BITS;
const HIGH_SLOT_MASK = (1 << HIGH_SLOT_BITS) - 1;
const DISTANCE_BITS = 3;
const DISTANCE_MASK = 7;
const DISTANCE_FIELD = DISTANCE_MASK << HIGH_SLOT_BITS;
const OFFSETS = 2 ** OFFSET_BITS;

export function tagOf(hash: number): number {
  return hash >>> (32 - TAG_BITS);
}

export function homeOf(hash: number): number {
  return hash & HOME_MASK;
}

/** Returns the value of `signatureIn` for an entry with this tag and distance. */
export function signatureOf(tag: number, distance: number): number {
  return (tag << DISTANCE_BITS) | distance;
}

export function signatureIn(word1: number): number {
  return word1 >>> HIGH_SLOT_BITS;
}

export function distanceIn(word1: number): number {
  return (word1 >>> HIGH_SLOT_BITS) & DISTANCE_MASK;
}

export function positionIn(word0: number, word1: number): Position {
  const slot = ((word1 & HIGH_SLOT_MASK) << LOW_SLOT_BITS) | (word0 >>> OFFSET_BITS);
  return slot * OFFSETS + (word0 & (OFFSETS - 1));
}

/** Changes the position of the entry at `at`. */
export function setPosition(words: Uint32Array, at: number, position: Position): void {
  const slot = Math.floor(position / OFFSETS);
  words[at] = ((slot & LOW_SLOT_MASK) << OFFSET_BITS) | (position & (OFFSETS - 1));
  words[at + 1] = (words[at + 1]! & ~HIGH_SLOT_MASK) | (slot >>> LOW_SLOT_BITS);
}

/** Adds an entry to the page at `page`. Returns false if there is no space. */
export function insert(
  words: Uint32Array,
  page: number,
  home: number,
  tag: number,
  position: Position,
): boolean {
  const bucket = page + home * BUCKET_WORDS;
  const end = Math.min(bucket + FULL_RUN * BUCKET_WORDS, page + PAGE_WORDS);
  let at = bucket;
  while (at < end && words[at] !== 0) at += 2;
  if (at === end) return false;
  if ((at - bucket) >>> BUCKET_SHIFT > MAX_DISTANCE) {
    if (bringGapCloser(words, bucket, at, false) < 0) return false;
    at = bringGapCloser(words, bucket, at, true);
  }
  words[at + 1] = signatureOf(tag, (at - bucket) >>> BUCKET_SHIFT) << HIGH_SLOT_BITS;
  setPosition(words, at, position);
  return true;
}

/**
 * Moves entries away from their home buckets, until the free entry at `free` is within reach of
 * `bucket` (hopscotch hashing: Herlihy et al., 2008). All buckets in between are full. Returns the
 * gap, which the caller must fill, or -1. Without `moves`, it only finds out whether that works.
 */
function bringGapCloser(words: Uint32Array, bucket: number, free: number, moves: boolean): number {
  let gap = free;
  for (let last = (gap - bucket) >>> BUCKET_SHIFT; last > MAX_DISTANCE;) {
    const end = bucket + last * BUCKET_WORDS;
    let at = end - MAX_DISTANCE * BUCKET_WORDS;
    for (; at < end; at += 2) {
      if (distanceIn(words[at + 1]!) + last - ((at - bucket) >>> BUCKET_SHIFT) <= MAX_DISTANCE)
        break;
    }
    if (at === end) return -1;
    const from = (at - bucket) >>> BUCKET_SHIFT;
    if (moves) {
      words[gap] = words[at]!;
      words[gap + 1] = words[at + 1]! + ((last - from) << HIGH_SLOT_BITS);
    }
    gap = at;
    last = from;
  }
  return gap;
}

/**
 * Removes the entry at `at`. If its bucket was full, an entry from a later bucket may move back.
 * This keeps the invariant that a search can stop at the first bucket that is not full.
 */
export function remove(words: Uint32Array, page: number, at: number): void {
  let bucket = at - ((at - page) % BUCKET_WORDS);
  let gap = at;
  for (;;) {
    const wasFull = words[bucket + BUCKET_WORDS - 2] !== 0;
    gap = closeGap(words, bucket, gap);
    if (!wasFull) return;
    const entry = entryToMoveBack(words, page, bucket);
    if (entry < 0) return;
    const distance = Math.floor((entry - bucket) / BUCKET_WORDS);
    words[gap] = words[entry]!;
    words[gap + 1] = words[entry + 1]! - (distance << HIGH_SLOT_BITS);
    bucket += distance * BUCKET_WORDS;
    gap = entry;
  }
}

/** Moves the last entry of `bucket` into the gap at `gap`. Returns the new gap. */
function closeGap(words: Uint32Array, bucket: number, gap: number): number {
  let last = gap;
  while (last + 2 < bucket + BUCKET_WORDS && words[last + 2] !== 0) last += 2;
  words[gap] = words[last]!;
  words[gap + 1] = words[last + 1]!;
  words[last] = 0;
  words[last + 1] = 0;
  return last;
}

/** Returns an entry after `bucket` that can move back to it, or -1. */
function entryToMoveBack(words: Uint32Array, page: number, bucket: number): number {
  const end = page + PAGE_WORDS;
  for (let distance = 1; distance <= MAX_DISTANCE; distance++) {
    const start = bucket + distance * BUCKET_WORDS;
    if (start >= end) return -1;
    for (let at = start; at < start + BUCKET_WORDS && words[at] !== 0; at += 2) {
      if (distanceIn(words[at + 1]!) >= distance) return at;
    }
  }
  return -1;
}

/** During a split: both new pages, and the used words of each of their buckets. */
const HALVES = new Int32Array(2 * PAGE_WORDS);
const USED = new Uint8Array(2 * (BUCKETS + MAX_DISTANCE));
/** During a split: the offsets of the entries that are not in their home bucket. */
const DISPLACED = new Uint16Array(PAGE_WORDS / 2);

/**
 * Splits the page at `page`. Entries whose tag has the bit number `bit`, counted from the highest,
 * move to the page at `twin`. Both pages have enough space: entries in their home bucket stay
 * there, and the others are added in order, so no entry gets a greater distance than before.
 */
export function split(
  words: Uint32Array,
  page: number,
  twinWords: Uint32Array,
  twin: number,
  bit: number,
): void {
  const entries = words.subarray(page, page + PAGE_WORDS);
  HALVES.fill(0);
  const displaced = splitAtHome(entries, 31 - bit);
  for (let next = 0; next < displaced; next++) {
    const at = DISPLACED[next]!;
    const word1 = entries[at + 1]!;
    const half = (word1 >>> (31 - bit)) & 1;
    const home = half * (BUCKETS + MAX_DISTANCE) + (at >>> BUCKET_SHIFT) - distanceIn(word1);
    let bucket = home;
    while (USED[bucket] === BUCKET_WORDS) bucket++;
    assert(bucket - home <= MAX_DISTANCE, 'a split page has no space for an entry');
    const free = bucket * BUCKET_WORDS + USED[bucket]!;
    USED[bucket]! += 2;
    HALVES[free] = entries[at]!;
    HALVES[free + 1] = (word1 & ~DISTANCE_FIELD) | ((bucket - home) << HIGH_SLOT_BITS);
  }
  entries.set(HALVES.subarray(0, PAGE_WORDS));
  twinWords.set(HALVES.subarray(PAGE_WORDS), twin);
}

/**
 * Copies the entries that are in their home bucket to `HALVES`, and lists the others in
 * `DISPLACED`. Returns their number. The bit `shift` of word 1 chooses the half. No branch depends
 * on an entry, because the processor could not predict it.
 */
function splitAtHome(entries: Uint32Array, shift: number): number {
  const pageWords = entries.length;
  let displaced = 0;
  for (let bucket = 0; bucket < pageWords; bucket += 1 << BUCKET_SHIFT) {
    let stay = 0;
    let move = 0;
    for (let at = bucket; at < bucket + (1 << BUCKET_SHIFT); at += 2) {
      const word0 = entries[at]! | 0;
      const word1 = entries[at + 1]! | 0;
      // Masks of 32 equal bits.
      const isAway = (0 - (word1 & DISTANCE_FIELD)) >> 31;
      const isHome = ((word0 | (0 - word0)) >> 31) & ~isAway;
      const moves = (0 - ((word1 >> shift) & 1)) | 0;
      const free = bucket + ((stay & ~moves) | ((pageWords + move) & moves));
      HALVES[free] = word0 & isHome;
      HALVES[free + 1] = word1 & isHome;
      stay += 2 & isHome & ~moves;
      move += 2 & isHome & moves;
      DISPLACED[displaced] = at;
      displaced -= isAway;
    }
    USED[bucket >>> BUCKET_SHIFT] = stay;
    USED[(pageWords + bucket) >>> BUCKET_SHIFT] = move;
  }
  return displaced;
}

/** Size of a slab, the unit of allocation. A slab holds 63 pages. */
const SLAB_BYTES: number = 4 * 1024 * 1024;
export const SLAB_PAGES: number = Math.floor(SLAB_BYTES / (PAGE_WORDS * 4));

/** Number of pages in the first slab, which grows in these steps because most stores are small. */
export const FIRST_SLAB_PAGES: readonly number[] = [1, 4, 16, SLAB_PAGES];

/** Allocates memory for the index outside the JavaScript heap. */
export interface IndexMemory {
  /** Returns `SLAB_BYTES` zeroed bytes. */
  slab(): Uint32Array;
}

/** The system provides the memory of a slab page by page, when it is first used. */
export const plainMemory: IndexMemory = {
  slab: () => new Uint32Array(SLAB_BYTES / 4),
};
