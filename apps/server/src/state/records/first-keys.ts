import { compareBytes } from '@dle/common';
import type { KeyBounds } from '@dle/protocol';

/** Number of keys in one read of the store. It doubles each time a range has used them up. */
const FIRST_READ = 4;
const MAX_READ = 1_024;
/** The memory limit for all cached fronts of ranges. */
const MAX_BYTES: number = 8 * 1024 * 1024;
/** The estimated memory overhead of one cached key. */
const KEY_BYTES = 128;
/** A front is dropped if it is unused for this many reviews, or at most twice as many. */
const UNUSED_REVIEWS = 20;

export interface FirstKeysSource {
  /** Returns the first `limit` keys of a range in order, and perhaps keys that no longer exist. */
  readonly list: (range: KeyBounds, limit: number) => Uint8Array[];
  readonly exists: (key: Uint8Array) => boolean;
}

/** The cached first keys of a range. */
interface Front {
  readonly gte: Uint8Array;
  lt: Uint8Array | undefined;
  /** All existing keys between the bounds, in order, and perhaps some that were deleted. */
  readonly keys: Uint8Array[];
  /** Number of keys that were requested from the store. */
  readonly limit: number;
  /** Whether the front was used since unused fronts were last dropped. */
  isUsed: boolean;
}

/**
 * Caches the first keys of ranges that are used as queues, whose first key is taken again and
 * again. Without the cache, each read of the store would have to be merged with all writes that are
 * not applied yet.
 */
export class FirstKeys {
  readonly #source: FirstKeysSource;
  readonly #maxBytes: number;
  /** The fronts in key order. They do not overlap, so a key belongs to at most one front. */
  #fronts: Front[] = [];
  #bytes = 0;
  #reviews = 0;

  constructor(source: FirstKeysSource, maxBytes: number = MAX_BYTES) {
    this.#source = source;
    this.#maxBytes = maxBytes;
  }

  get isEmpty(): boolean {
    return this.#fronts.length === 0;
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the first key of `range` that exists. */
  find(range: KeyBounds): Uint8Array | undefined {
    const { gte, lt } = range;
    if (!isBelow(gte, lt)) return undefined;
    for (let front = this.#frontOf(gte) ?? this.#read(range, gte, FIRST_READ); ;) {
      front.isUsed = true;
      const key = this.#firstFrom(front, gte);
      if (key !== undefined) return isBelow(key, lt) ? key : undefined;
      if (front.lt === undefined || !isBelow(front.lt, lt)) return undefined;
      front = this.#read(range, front.lt, Math.min(2 * front.limit, MAX_READ));
    }
  }

  /** To be called for each put. */
  added(key: Uint8Array): void {
    const front = this.#frontOf(key);
    if (front === undefined) return;
    const { keys } = front;
    const place = placeOf(keys, key);
    if (place < keys.length && compareBytes(keys[place]!, key) === 0) return;
    keys.splice(place, 0, new Uint8Array(key));
    this.#bytes += bytesOfKey(key);
    if (keys.length > 2 * front.limit) {
      this.#bytes -= bytesOfKey(front.lt);
      front.lt = keys.pop();
    }
    this.#limitMemory();
  }

  /** To be called regularly. It forgets the fronts of queues that are idle or gone. */
  review(): void {
    if (++this.#reviews % UNUSED_REVIEWS !== 0) return;
    this.#fronts = this.#fronts.filter(({ isUsed }) => isUsed);
    this.#bytes = bytesOfFronts(this.#fronts);
    for (const front of this.#fronts) front.isUsed = false;
  }

  clear(): void {
    this.#fronts = [];
    this.#bytes = 0;
  }

  #frontOf(key: Uint8Array): Front | undefined {
    const front = this.#fronts[this.#firstBeyond(key)];
    return front !== undefined && compareBytes(front.gte, key) <= 0 ? front : undefined;
  }

  /** Binary search: returns the place of the first front that ends above `key`. */
  #firstBeyond(key: Uint8Array): number {
    const fronts = this.#fronts;
    let from = 0;
    let to = fronts.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if (isBelow(key, fronts[middle]!.lt)) to = middle;
      else from = middle + 1;
    }
    return from;
  }

  /** Returns the first key from `gte` on that exists, and forgets those before it. */
  #firstFrom({ keys }: Front, gte: Uint8Array): Uint8Array | undefined {
    const first = placeOf(keys, gte);
    let place = first;
    while (place < keys.length && !this.#source.exists(keys[place]!)) place++;
    if (place > first) this.#bytes -= bytesOfKeys(keys.splice(first, place - first));
    return keys[first];
  }

  /**
   * Reads and caches the front of a range that has no key below `from`. The new front replaces the
   * fronts that it overlaps.
   */
  #read({ gte, lt }: KeyBounds, from: Uint8Array, limit: number): Front {
    // Keys and bounds are copied, because they may be views that keep large buffers alive.
    const keys = this.#source.list({ gte: from, lt }, limit + 1).map((key) => new Uint8Array(key));
    const end = keys.length > limit ? keys.pop() : lt;
    const front = {
      gte: new Uint8Array(gte),
      lt: end && new Uint8Array(end),
      keys,
      limit,
      isUsed: true,
    };
    this.#limitMemory();
    const fronts = this.#fronts;
    const first = this.#firstBeyond(gte);
    let place = first;
    while (place < fronts.length && isBelow(fronts[place]!.gte, end)) place++;
    const replaced = fronts.splice(first, place - first, front);
    this.#bytes += bytesOfFronts([front]) - bytesOfFronts(replaced);
    return front;
  }

  /**
   * Drops every fourth front until the cache is within its limit. LRU eviction would never give a
   * hit when many queues are used in turn.
   */
  #limitMemory(): void {
    while (this.#bytes > this.#maxBytes) {
      this.#fronts = this.#fronts.filter((_, place) => place % 4 > 0);
      this.#bytes = bytesOfFronts(this.#fronts);
    }
  }
}

function isBelow(key: Uint8Array, lt: Uint8Array | undefined): boolean {
  return lt === undefined || compareBytes(key, lt) < 0;
}

/** Binary search: returns the place of the first key that is not below `key`. */
function placeOf(keys: readonly Uint8Array[], key: Uint8Array): number {
  // Most often, `key` is the lower bound of the front.
  if (keys.length === 0 || compareBytes(key, keys[0]!) <= 0) return 0;
  let [from, to] = [1, keys.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (compareBytes(keys[middle]!, key) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}

function bytesOfKey(key: Uint8Array | undefined): number {
  return KEY_BYTES + (key?.length ?? 0);
}

function bytesOfKeys(keys: readonly Uint8Array[]): number {
  return keys.reduce((sum, key) => sum + bytesOfKey(key), 0);
}

function bytesOfFronts(fronts: readonly Front[]): number {
  let bytes = 0;
  for (const { gte, lt, keys } of fronts) {
    bytes += KEY_BYTES + bytesOfKey(gte) + bytesOfKey(lt) + bytesOfKeys(keys);
  }
  return bytes;
}
