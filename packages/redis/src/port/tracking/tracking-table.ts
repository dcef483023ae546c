import {
  inTurns,
  latin1,
  memoryScale,
  type Sliced,
  type TurnComponents,
} from '@dle/common/internal';
import type { Backend, ChangedKey, Following } from '../../backend.js';
import { OrderedMap } from '../ordered-map.js';

/** The memory limit of the table, and the overhead of each pair of a key and a client. */
const MAX_BYTES = memoryScale.ofHeap(64 * 1024 * 1024);
const KEY_OVERHEAD = 128;
/** A message for a prefix names at most this many keys. */
const KEYS_AT_ONCE = 1_000;
/** The table yields to the event loop after this many lookups. */
const SLICE_LOOKUPS = 2_000;

/** A client that caches keys. Keys are Latin-1 text. */
export interface Cache {
  /** How many keys the table has added for this client in total. */
  addedKeys: number;
  /** Invalidates `keys`, or all keys if undefined. `database` is set if they have changed there. */
  invalidate(keys?: readonly string[], database?: number): void;
}

/**
 * Records which clients of this port must be told when a key changes. As in Redis, a key stands for
 * its name in all databases, and is forgotten once it has changed. The table follows the changes of
 * the backend while any client tracks keys.
 */
export class TrackingTable {
  /** `tracking-table-max-keys`. With 0, only the memory is limited. */
  maxKeys = 1_000_000;
  /** The number of pairs of a key and a client. */
  itemCount = 0;
  readonly caches: Set<Cache> = new Set();
  /** Listeners that are told of every changed key while a call is in flight: see `Tracker`. */
  readonly witnesses: Set<(key: string) => void> = new Set();
  readonly #backend: Backend;
  readonly #time: TurnComponents;
  #following: Following | undefined;
  #keys = new OrderedMap<string, Set<Cache>>();
  #bytes = 0;
  /** An upper bound for the pairs of clients that have left since the last sweep began. */
  #orphans = 0;
  readonly #prefixes = new Map<string, Set<Cache>>();
  /** How many prefixes have each length. */
  readonly #lengths = new Map<number, number>();

  constructor(backend: Backend, time: TurnComponents) {
    this.#backend = backend;
    this.#time = time;
  }

  get keyCount(): number {
    return this.#keys.size;
  }

  get prefixCount(): number {
    return this.#prefixes.size;
  }

  add(cache: Cache): void {
    this.caches.add(cache);
    this.#following ??= this.#backend.follow((keys) => inTurns(this.#time, this.#changed(keys)));
  }

  /**
   * Removes a client. Its keys stay until such orphans may be half of the table, which amortizes
   * the cost of a sweep.
   */
  remove(cache: Cache, prefixes: Iterable<string>): void {
    for (const prefix of prefixes) {
      const caches = this.#prefixes.get(prefix)!;
      caches.delete(cache);
      if (caches.size === 0) this.#prefixes.delete(prefix);
      this.#countLength(prefix, -1);
    }
    this.caches.delete(cache);
    this.#orphans += cache.addedKeys;
    if (this.caches.size === 0) {
      this.#following?.close();
      this.#following = undefined;
      this.#forgetAll();
    } else if (2 * this.#orphans > this.itemCount) void inTurns(this.#time, this.#sweep());
  }

  addPrefix(prefix: string, cache: Cache): void {
    this.#prefixes.set(prefix, (this.#prefixes.get(prefix) ?? new Set<Cache>()).add(cache));
    this.#countLength(prefix, 1);
  }

  addKey(key: string, cache: Cache): void {
    const caches = this.#keys.get(key) ?? new Set<Cache>();
    if (caches.has(cache)) return;
    this.#keys.set(key, caches.add(cache));
    cache.addedKeys++;
    this.itemCount++;
    this.#bytes += KEY_OVERHEAD + key.length;
    // Evicting two keys for each new key shrinks the table gradually after its limit was lowered.
    this.evict(2);
  }

  /**
   * Invalidates the oldest keys while the table is too large. For the limit `maxKeys`, it evicts at
   * most `most` keys.
   */
  evict(most: number): void {
    const isOver = (): boolean => this.maxKeys > 0 && this.#keys.size > this.maxKeys;
    for (let left = most; this.#bytes > MAX_BYTES || (left > 0 && isOver()); left--) {
      const key = this.#keys.oldestKey();
      for (const cache of this.#take(key)) cache.invalidate([key]);
    }
  }

  /** Resolves when the clients have heard of all writes that were acknowledged before the call. */
  async caughtUp(): Promise<void> {
    await this.#following?.caughtUp();
  }

  /** Invalidates the caches of all clients, for when any key may have changed. */
  invalidateAll(): void {
    void inTurns(this.#time, this.#changed([undefined]));
  }

  *#changed(keys: Iterable<ChangedKey | undefined>): Sliced {
    /** The changed keys by prefix. The first character of each map key is the database number. */
    const byPrefix = new Map<string, Set<string>>();
    let lookups = 0;
    for (const change of keys) {
      if (change === undefined) {
        this.#forgetAll();
        byPrefix.clear();
        yield* tell(this.caches);
        continue;
      }
      const key = latin1(change.key);
      const { database } = change;
      for (const witness of this.witnesses) witness(key);
      for (const length of this.#lengths.keys()) {
        const prefix = length <= key.length ? key.slice(0, length) : undefined;
        if (prefix === undefined || !this.#prefixes.has(prefix)) continue;
        const name = String.fromCharCode(database) + prefix;
        byPrefix.set(name, (byPrefix.get(name) ?? new Set<string>()).add(key));
      }
      if (this.#keys.has(key)) yield* tell(this.#take(key), [key], database);
      lookups += 1 + this.witnesses.size + this.#lengths.size;
      if (lookups < SLICE_LOOKUPS) continue;
      lookups = 0;
      yield;
    }
    for (const [name, changed] of byPrefix) {
      const caches = this.#prefixes.get(name.slice(1)) ?? [];
      const all = [...changed];
      for (let at = 0; at < all.length; at += KEYS_AT_ONCE) {
        yield* tell(caches, all.slice(at, at + KEYS_AT_ONCE), name.charCodeAt(0));
      }
    }
  }

  /** Removes the keys of the clients that have left. */
  *#sweep(): Sliced {
    const keys = this.#keys;
    let lookups = 0;
    this.#orphans = 0;
    for (const [key, caches] of keys) {
      lookups += caches.size;
      for (const cache of caches) {
        if (this.caches.has(cache)) continue;
        caches.delete(cache);
        this.itemCount--;
        this.#bytes -= KEY_OVERHEAD + key.length;
      }
      if (caches.size === 0) keys.delete(key);
      if (lookups < SLICE_LOOKUPS) continue;
      lookups = 0;
      yield;
      if (keys !== this.#keys) return;
    }
  }

  #take(key: string): Set<Cache> {
    const caches = this.#keys.get(key)!;
    this.#keys.delete(key);
    this.itemCount -= caches.size;
    this.#bytes -= caches.size * (KEY_OVERHEAD + key.length);
    return caches;
  }

  #forgetAll(): void {
    this.#keys = new OrderedMap();
    this.itemCount = 0;
    this.#orphans = 0;
    this.#bytes = 0;
  }

  #countLength({ length }: string, by: number): void {
    const count = (this.#lengths.get(length) ?? 0) + by;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}

function* tell(caches: Iterable<Cache>, keys?: readonly string[], database?: number): Sliced {
  for (const cache of caches) {
    cache.invalidate(keys, database);
    yield;
  }
}
