import { compareBytes } from '@dle/common';
import type { KeyBounds } from '@dle/protocol';

/** Number of keys that are read from the store at a time. */
const READ_AHEAD = 1_000;
/** Maximum number of ranges to remember. */
const MAX_RANGES = 32;

export interface FirstKeysSource {
  /** Returns the first `limit` keys of a range in order, and perhaps keys that no longer exist. */
  readonly list: (range: KeyBounds, limit: number) => Uint8Array[];
  readonly exists: (key: Uint8Array) => boolean;
}

/** The first keys of a range. */
interface Front {
  readonly range: KeyBounds;
  /** In order. All keys of the range below `end` that exist, and perhaps some that do not. */
  readonly keys: Uint8Array[];
  /** Place of the first key that may still exist. */
  at: number;
  /** Undefined if `keys` has all keys of the range. */
  end: Uint8Array | undefined;
}

/**
 * Remembers the first keys of ranges that are used as queues: their first key is taken again and
 * again. The store would have to pass over all deleted keys each time.
 */
export class FirstKeys {
  readonly #source: FirstKeysSource;
  /** By their lower bound. The range that was used last comes last. */
  readonly #fronts = new Map<string, Front>();

  constructor(source: FirstKeysSource) {
    this.#source = source;
  }

  get isEmpty(): boolean {
    return this.#fronts.size === 0;
  }

  /** Returns the first key of `range` that exists. `name`: the same for the same range. */
  find(name: string, range: KeyBounds): Uint8Array | undefined {
    let front = this.#fronts.get(name) ?? this.#read(range, range.gte);
    this.#fronts.delete(name);
    for (;;) {
      for (; front.at < front.keys.length; front.at++) {
        const key = front.keys[front.at]!;
        if (!this.#source.exists(key)) continue;
        if (front.at > READ_AHEAD) front.keys.splice(0, front.at);
        if (front.keys[0] === key) front.at = 0;
        this.#keep(name, front);
        return key;
      }
      if (front.end === undefined) break;
      front = this.#read(range, front.end);
    }
    this.#keep(name, front);
    return undefined;
  }

  /** To be called for each put. */
  added(key: Uint8Array): void {
    if (this.isEmpty) return;
    for (const front of this.#fronts.values()) {
      const { range, keys, at, end } = front;
      if (compareBytes(key, range.gte) < 0) continue;
      const upper = end ?? range.lt;
      if (upper !== undefined && compareBytes(key, upper) >= 0) continue;
      const place = placeOf(keys, at, key);
      const isKnown = place < keys.length && compareBytes(keys[place]!, key) === 0;
      if (!isKnown) keys.splice(place, 0, new Uint8Array(key));
      if (keys.length - at > 2 * READ_AHEAD) front.end = keys.pop();
    }
  }

  clear(): void {
    this.#fronts.clear();
  }

  #keep(name: string, front: Front): void {
    if (this.#fronts.size >= MAX_RANGES) {
      for (const oldest of this.#fronts.keys()) {
        this.#fronts.delete(oldest);
        break;
      }
    }
    this.#fronts.set(name, front);
  }

  #read(range: KeyBounds, gte: Uint8Array): Front {
    const keys = this.#source.list({ gte, lt: range.lt }, READ_AHEAD + 1);
    const end = keys.length > READ_AHEAD ? keys.pop() : undefined;
    return { range, keys, at: 0, end };
  }
}

/** Binary search: returns the place of the first key from `at` on that is not below `key`. */
function placeOf(keys: readonly Uint8Array[], at: number, key: Uint8Array): number {
  let [from, to] = [at, keys.length];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (compareBytes(keys[middle]!, key) < 0) from = middle + 1;
    else to = middle;
  }
  return from;
}
