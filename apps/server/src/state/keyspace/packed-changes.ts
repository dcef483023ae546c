import { StoredBytes } from '@dle/common';
import { copyBytes } from '@dle/redis/internal';
import { hashOf } from '../../base/shared/key-hash.js';
import type { Deadline } from '../records/system-keys.js';

/** A put, or a delete without a value. */
export interface PlainChange {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly lifetime: Deadline | undefined;
  readonly isStored: boolean;
  /** Whether the value is a parked collection. */
  readonly isParked: boolean;
}

/** A change with a larger value is not packed, and stays an object. */
export const MAX_PACKED_VALUE_BYTES = 4_096;

const CHUNK_BITS = 20;
const CHUNK_BYTES: number = 2 ** CHUNK_BITS;

/* flags (u8), keyLength (u16), valueLength (u16), [due (f64), expiresAt (f64)], key, value */
const HEADER_BYTES = 5;
const DEADLINE_BYTES = 16;
const IS_PUT = 1;
const IS_STORED = 2;
const HAS_DEADLINE = 4;
const IS_REAL = 8;
const IS_REMOVED = 16;
const IS_PARKED = 32;

interface Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  used: number;
}

/**
 * Stores changes of keys as bytes, outside the JavaScript heap. As objects, a million changes would
 * take several times their size, and garbage collection would take most of the step's time.
 */
export class PackedChanges {
  size = 0;
  /** The size of the stored changes, and of the removed changes that still take space. */
  liveBytes = 0;
  removedBytes = 0;
  readonly #chunks: (Chunk | undefined)[] = [];
  /** A hash table with open addressing: pairs of hash and position. Position 0 is a free slot. */
  #table = new Uint32Array(2 * 16_384);
  #usedSlots = 0;

  /** Adds a change. No change of the same key may be stored already. */
  add({ key, value, lifetime, isStored, isParked }: PlainChange): void {
    const start = HEADER_BYTES + (lifetime === undefined ? 0 : DEADLINE_BYTES);
    const length = start + key.length + (value?.length ?? 0);
    const chunk = this.#chunkWith(length);
    const { bytes, view, used: at } = chunk;
    let flags = (value === undefined ? 0 : IS_PUT) | (isStored ? IS_STORED : 0);
    if (isParked) flags |= IS_PARKED;
    if (lifetime !== undefined) {
      flags |= HAS_DEADLINE | (lifetime.clock === 'real' ? IS_REAL : 0);
      view.setFloat64(at + HEADER_BYTES, lifetime.due);
      view.setFloat64(at + HEADER_BYTES + 8, lifetime.expiresAt ?? Number.NaN);
    }
    bytes[at] = flags;
    view.setUint16(at + 1, key.length);
    view.setUint16(at + 3, value?.length ?? 0);
    copyBytes(key, bytes, at + start);
    if (value !== undefined) copyBytes(value, bytes, at + start + key.length);
    chunk.used += length;
    this.size++;
    this.liveBytes += length;
    if (4 * ++this.#usedSlots > this.#table.length) this.#grow();
    this.#link(hashOf(key) >>> 0, (this.#chunks.length - 1) * CHUNK_BYTES + at + 1);
  }

  get(key: Uint8Array): PlainChange | undefined {
    const position = this.#find(key);
    return position < 0 ? undefined : this.#read(position);
  }

  /** Removes and returns the change of `key`. */
  remove(key: Uint8Array): PlainChange | undefined {
    const position = this.#find(key);
    if (position < 0) return undefined;
    const chunk = this.#chunks[position >>> CHUNK_BITS]!;
    const at = position % CHUNK_BYTES;
    chunk.bytes[at]! |= IS_REMOVED;
    const length = endOf(chunk, at) - at;
    this.size--;
    this.liveBytes -= length;
    this.removedBytes += length;
    return this.#read(position);
  }

  /** Returns all changes. With `isLast`, it frees the memory, and no other call may follow. */
  *values(isLast: boolean): Generator<PlainChange> {
    for (const [number, chunk] of this.#chunks.entries()) {
      for (let at = 0; at < chunk!.used; at = endOf(chunk!, at)) {
        if ((chunk!.bytes[at]! & IS_REMOVED) === 0) yield this.#read(number * CHUNK_BYTES + at);
      }
      if (isLast) this.#chunks[number] = undefined;
    }
  }

  #chunkWith(length: number): Chunk {
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.used + length <= CHUNK_BYTES) return last;
    const bytes = new Uint8Array(CHUNK_BYTES);
    const chunk = { bytes, view: new DataView(bytes.buffer), used: 0 };
    this.#chunks.push(chunk);
    return chunk;
  }

  #read(position: number): PlainChange {
    const chunk = this.#chunks[position >>> CHUNK_BITS]!;
    const { bytes, view } = chunk;
    const at = position % CHUNK_BYTES;
    const [flags, start, keyLength] = [bytes[at]!, keyStartOf(chunk, at), view.getUint16(at + 1)];
    const key = new StoredBytes(bytes.buffer, start, keyLength);
    const value =
      flags & IS_PUT
        ? new StoredBytes(bytes.buffer, start + keyLength, view.getUint16(at + 3))
        : undefined;
    let lifetime: Deadline | undefined;
    if (flags & HAS_DEADLINE) {
      const expiresAt = view.getFloat64(at + HEADER_BYTES + 8);
      lifetime = {
        clock: flags & IS_REAL ? 'real' : 'slow',
        due: view.getFloat64(at + HEADER_BYTES),
        expiresAt: Number.isNaN(expiresAt) ? undefined : expiresAt,
      };
    }
    const isStored = (flags & IS_STORED) !== 0;
    return { key, value, lifetime, isStored, isParked: (flags & IS_PARKED) !== 0 };
  }

  /** Returns the position of the change of `key`, or -1. */
  #find(key: Uint8Array): number {
    const table = this.#table;
    const hash = hashOf(key) >>> 0;
    const mask = table.length - 1;
    for (let slot = (hash << 1) & mask; table[slot + 1] !== 0; slot = (slot + 2) & mask) {
      if (table[slot] !== hash) continue;
      const position = table[slot + 1]! - 1;
      if (hasKey(this.#chunks[position >>> CHUNK_BITS]!, position % CHUNK_BYTES, key)) {
        return position;
      }
    }
    return -1;
  }

  #link(hash: number, link: number): void {
    const table = this.#table;
    const mask = table.length - 1;
    let slot = (hash << 1) & mask;
    while (table[slot + 1] !== 0) slot = (slot + 2) & mask;
    table[slot] = hash;
    table[slot + 1] = link;
  }

  #grow(): void {
    const old = this.#table;
    this.#table = new Uint32Array(2 * old.length);
    for (let slot = 0; slot < old.length; slot += 2) {
      if (old[slot + 1] !== 0) this.#link(old[slot]!, old[slot + 1]!);
    }
  }
}

function keyStartOf({ bytes }: Chunk, at: number): number {
  return at + HEADER_BYTES + (bytes[at]! & HAS_DEADLINE ? DEADLINE_BYTES : 0);
}

function endOf(chunk: Chunk, at: number): number {
  return keyStartOf(chunk, at) + chunk.view.getUint16(at + 1) + chunk.view.getUint16(at + 3);
}

function hasKey(chunk: Chunk, at: number, key: Uint8Array): boolean {
  const { bytes, view } = chunk;
  if (bytes[at]! & IS_REMOVED || view.getUint16(at + 1) !== key.length) return false;
  const start = keyStartOf(chunk, at);
  for (let place = 0; place < key.length; place++) {
    if (bytes[start + place] !== key[place]) return false;
  }
  return true;
}
