import type { Puts } from '@dle/protocol';
import { hashOf } from '../../base/shared/key-hash.js';
import { systemKeyAmong } from './put-entries.js';
import { isSystemKey } from './system-keys.js';

/** A record that is in the log, or is about to be appended, and may not be applied yet. */
export interface PendingWrite {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  readonly index: number;
}

interface Link extends PendingWrite {
  readonly hash: number;
  /** Whether a later write has the same key. The write is then in no bucket. */
  isReplaced: boolean;
  /** The pending write that this one has replaced. */
  earlier: Link | undefined;
  nextInBucket: Link | undefined;
}

/** A power of two. */
const FIRST_BUCKETS = 1_024;

/**
 * The newest write of each key among those that are not applied yet. It is a hash table of bytes,
 * because a `Map` would need a string for each lookup.
 */
export class PendingWrites {
  /** In log order, from `#first` on. */
  #writes: (Link | undefined)[] = [];
  #first = 0;
  #buckets: (Link | undefined)[] = emptyBuckets(FIRST_BUCKETS);
  #size = 0;
  /**
   * The plain puts behind `#writes`, none of which has a key of the cluster. They enter the table
   * only when another write needs it, so that a load of puts allocates nothing for each key.
   */
  readonly #puts: { readonly puts: Puts; readonly firstIndex: number }[] = [];

  get(key: Uint8Array): PendingWrite | undefined {
    if (this.#puts.length > 0 && !isSystemKey(key)) this.#enterPuts();
    return this.#size === 0 ? undefined : this.#find(key, hashOf(key));
  }

  /** To be called in log order. */
  add(key: Uint8Array, value: Uint8Array | undefined, index: number): void {
    if (this.#puts.length > 0) this.#enterPuts();
    const hash = hashOf(key);
    const earlier = this.#find(key, hash);
    if (earlier !== undefined) {
      earlier.isReplaced = true;
      this.#unlink(earlier);
    }
    if (this.#size === this.#buckets.length) this.#grow();
    const write = { key, value, index, hash, isReplaced: false, earlier, nextInBucket: undefined };
    this.#writes.push(write);
    this.#link(write);
  }

  /** Does the same as `add` for each put, with the indexes from `firstIndex` on. */
  addPuts(puts: Puts, firstIndex: number): void {
    this.#puts.push({ puts, firstIndex });
    if (systemKeyAmong(puts) !== undefined) this.#enterPuts();
  }

  /** Forgets the entries up to `index`. The puts of a request may stay until its last one goes. */
  removeUpTo(index: number): void {
    const all = this.#puts;
    while (all.length > 0 && all[0]!.firstIndex + all[0]!.puts.count - 1 <= index) all.shift();
    const writes = this.#writes;
    for (; this.#first < writes.length; this.#first++) {
      const write = writes[this.#first]!;
      if (write.index > index) break;
      writes[this.#first] = undefined;
      write.earlier = undefined;
      if (!write.isReplaced) this.#unlink(write);
    }
    if (this.#first * 2 <= writes.length) return;
    this.#writes = writes.slice(this.#first);
    this.#first = 0;
  }

  /** Takes back the entries from `index` on. The writes that they have replaced count again. */
  removeFrom(index: number): void {
    while ((this.#puts.at(-1)?.firstIndex ?? 0) >= index) this.#puts.pop();
    const writes = this.#writes;
    while ((writes.at(-1)?.index ?? 0) >= index) {
      const write = writes.pop()!;
      this.#unlink(write);
      const { earlier } = write;
      if (earlier === undefined || earlier.index < (writes[this.#first]?.index ?? Infinity))
        continue;
      earlier.isReplaced = false;
      this.#link(earlier);
    }
  }

  clear(): void {
    this.removeUpTo(Number.POSITIVE_INFINITY);
  }

  /** Returns the writes in log order. */
  values(): readonly PendingWrite[] {
    this.#enterPuts();
    return this.#newest();
  }

  #enterPuts(): void {
    for (const { puts, firstIndex } of this.#puts.splice(0)) {
      let index = firstIndex;
      for (const { key, value } of puts) this.add(key, value, index++);
    }
  }

  #newest(): Link[] {
    return this.#writes.filter((write): write is Link => write?.isReplaced === false);
  }

  #find(key: Uint8Array, hash: number): Link | undefined {
    let write = this.#buckets[hash & (this.#buckets.length - 1)];
    while (write !== undefined && !(write.hash === hash && isSame(write.key, key))) {
      write = write.nextInBucket;
    }
    return write;
  }

  #link(write: Link): void {
    const bucket = write.hash & (this.#buckets.length - 1);
    write.nextInBucket = this.#buckets[bucket];
    this.#buckets[bucket] = write;
    this.#size++;
  }

  #unlink(write: Link): void {
    const bucket = write.hash & (this.#buckets.length - 1);
    let before = this.#buckets[bucket]!;
    if (before === write) this.#buckets[bucket] = write.nextInBucket;
    else {
      while (before.nextInBucket !== write) before = before.nextInBucket!;
      before.nextInBucket = write.nextInBucket;
    }
    write.nextInBucket = undefined;
    this.#size--;
  }

  #grow(): void {
    this.#buckets = emptyBuckets(this.#buckets.length * 2);
    this.#size = 0;
    for (const write of this.#newest()) this.#link(write);
  }
}

function emptyBuckets(count: number): undefined[] {
  return new Array(count).fill(undefined);
}

/** For short keys, a loop is faster than the native comparison. */
function isSame(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false;
  return true;
}
