import { assert, failedAssertion } from '@dle/common/internal';
import type { DeadExtent } from './dead-extents.js';
import type { EntryBatch } from './entry-batch.js';

/**
 * Entries in one chunk. Memory is allocated and freed in pieces of 48 KiB, without copies and
 * without an object for each entry.
 */
const CHUNK_ENTRIES = 4_096;
const FIELDS = 3;

/** Position, size and term of each entry in the log. */
export class EntryTable {
  readonly #terms = new EntryTerms();
  readonly #chunks: Uint32Array[] = [];
  /** Total size of the entries before each chunk, since the table was created. */
  readonly #bytesBefore: number[] = [];
  /** Total size of all entries since the table was created. */
  #bytes = 0;
  /** Number of the first chunk in memory. Chunk n begins at the index n * CHUNK_ENTRIES. */
  #firstChunk = 0;
  firstIndex = 1;
  lastIndex = 0;
  #opaque: number[] = [];

  /** Indexes of the entries with an opaque record, in order. */
  get opaqueIndexes(): readonly number[] {
    return this.#opaque;
  }

  /**
   * Adds the entries from `from` to `to` of `batch`, which are adjacent in `segment` from `offset`
   * on.
   */
  add(batch: EntryBatch, from: number, to: number, segment: number, offset: number): void {
    if (from !== this.lastIndex + 1) throw failedAssertion(`entry ${from} after ${this.lastIndex}`);
    if (!(segment <= 0xffff_ffff)) throw failedAssertion(`segment ${segment}`);
    const begin = batch.offsetAt(from);
    let at = begin;
    for (let index = from; index <= to; index++) {
      const chunk = this.#chunkFor(index, at - begin);
      const place = placeOf(index);
      const next = batch.offsetAt(index + 1);
      chunk[place] = segment;
      chunk[place + 1] = offset + (at - begin);
      chunk[place + 2] = next - at;
      at = next;
    }
    this.#bytes += at - begin;
    this.#addTerms(batch, from, to);
    for (const index of batch.opaqueIndexes) {
      if (index >= from && index <= to) this.#opaque.push(index);
    }
    this.lastIndex = to;
  }

  /** Adds the next entry. */
  push(segment: number, offset: number, bytes: number, term: number, isOpaque: boolean): void {
    const index = ++this.lastIndex;
    const chunk = this.#chunkFor(index, 0);
    const place = placeOf(index);
    chunk[place] = segment;
    chunk[place + 1] = offset;
    chunk[place + 2] = bytes;
    this.#bytes += bytes;
    this.#terms.add(index, term);
    if (isOpaque) this.#opaque.push(index);
  }

  /**
   * Continues after the entry `index`, of which only the term is known. Requires an empty table.
   */
  resumeAfter(index: number, term: number): void {
    assert(this.firstIndex > this.lastIndex, 'the entry table is not empty');
    if (!(index >= this.lastIndex)) throw failedAssertion(`entry ${index} after ${this.lastIndex}`);
    this.lastIndex = index;
    this.firstIndex = index + 1;
    this.#firstChunk = chunkOf(index + 1);
    this.#chunks.length = 0;
    this.#bytesBefore.length = 0;
    this.#opaque = [];
    this.#terms.add(index, term);
  }

  /** Removes the entries from `index` on, because others replace them. */
  truncate(index: number): void {
    assert(index >= this.firstIndex && index <= this.lastIndex, `truncated at ${index}`);
    this.#terms.truncate(index);
    while (this.#opaque.length > 0 && this.#opaque.at(-1)! >= index) this.#opaque.pop();
    this.#bytes -= this.bytesFrom(index);
    this.lastIndex = index - 1;
    this.#chunks.length = Math.max(0, chunkOf(this.lastIndex) - this.#firstChunk + 1);
    this.#bytesBefore.length = this.#chunks.length;
  }

  /** Removes the entries below `index`. The term of the last of them stays known. */
  releaseBelow(index: number): void {
    assert(index <= this.lastIndex + 1, `released below ${index}`);
    if (index <= this.firstIndex) return;
    this.firstIndex = index;
    this.#terms.releaseBelow(index - 1);
    const keep = this.#opaque.findIndex((opaque) => opaque >= index);
    if (this.#opaque.length > 0) this.#opaque = keep < 0 ? [] : this.#opaque.slice(keep);
    const chunk = chunkOf(index);
    if (chunk === this.#firstChunk) return;
    this.#chunks.splice(0, chunk - this.#firstChunk);
    this.#bytesBefore.splice(0, chunk - this.#firstChunk);
    this.#firstChunk = chunk;
  }

  /** Returns 0 for index 0. Requires `firstIndex - 1 <= index`. */
  termAt(index: number): number {
    if (!(index >= this.firstIndex - 1 && index <= this.lastIndex))
      throw failedAssertion('the entry is not in the log');
    return this.#terms.termAt(index);
  }

  segmentAt(index: number): number {
    return this.#field(index, 0);
  }

  offsetAt(index: number): number {
    return this.#field(index, 1);
  }

  bytesAt(index: number): number {
    return this.#field(index, 2);
  }

  /** Returns the total size of the entries from `index` on. */
  bytesFrom(index: number): number {
    if (!(index >= this.firstIndex && index <= this.lastIndex + 1))
      throw failedAssertion('the entry is not in the log');
    if (index > this.lastIndex) return 0;
    const number = chunkOf(index) - this.#firstChunk;
    const chunk = this.#chunks[number]!;
    const end = placeOf(index);
    // Most calls are about the last few entries, so it is shorter to add up from the end.
    const last = end + (this.lastIndex - index) * FIELDS;
    if (last < Math.min(2 * end, chunk.length)) {
      let bytes = 0;
      for (let place = last; place >= end; place -= FIELDS) {
        bytes += chunk[place + 2]!;
      }
      return bytes;
    }
    let before = this.#bytesBefore[number]!;
    // If the first entry of the table lies in the middle of a chunk, the sizes before it are zero.
    for (let place = 2; place < end; place += FIELDS) before += chunk[place]!;
    return this.#bytes - before;
  }

  /** Returns the range of bytes in each segment that the entries from `index` on take. */
  extentsFrom(index: number): DeadExtent[] {
    const extents: { segment: number; from: number; to: number }[] = [];
    for (let at = index; at <= this.lastIndex; at++) {
      const segment = this.segmentAt(at);
      const from = this.offsetAt(at);
      const to = from + this.bytesAt(at);
      const last = extents.at(-1);
      if (last?.segment === segment) last.to = to;
      else extents.push({ segment, from, to });
    }
    return extents;
  }

  #field(index: number, field: number): number {
    if (!(index >= this.firstIndex && index <= this.lastIndex))
      throw failedAssertion('the entry is not in the log');
    return this.#chunks[chunkOf(index) - this.#firstChunk]![placeOf(index) + field]!;
  }

  #addTerms(batch: EntryBatch, from: number, to: number): void {
    const last = batch.termAt(to);
    // Terms never decrease. So all entries have the same term if the first and the last have.
    for (let index = from; ; index++) {
      const term = batch.termAt(index);
      this.#terms.add(index, term);
      if (term === last) return;
    }
  }

  /**
   * Returns the chunk for `index`, and creates it if needed. `before` is the size of the entries
   * that the current `add` has placed before `index`.
   */
  #chunkFor(index: number, before: number): Uint32Array {
    const place = chunkOf(index) - this.#firstChunk;
    let chunk = this.#chunks[place];
    if (chunk === undefined) {
      chunk = new Uint32Array(CHUNK_ENTRIES * FIELDS);
      this.#chunks[place] = chunk;
      this.#bytesBefore[place] = this.#bytes + before;
    }
    return chunk;
  }
}

function chunkOf(index: number): number {
  return Math.floor(index / CHUNK_ENTRIES);
}

/**
 * Returns the position of an entry's first field in its chunk. `%` is slow for indexes that are
 * floats.
 */
function placeOf(index: number): number {
  return (index & (CHUNK_ENTRIES - 1)) * FIELDS;
}

/** The terms of consecutive entries. Terms never decrease, so one index per term is enough. */
class EntryTerms {
  readonly #firstIndexes: number[] = [];
  readonly #terms: number[] = [];

  /** The entries from `index` on have `term`, until the next call. */
  add(index: number, term: number): void {
    if (this.#terms.at(-1) === term) return;
    this.#firstIndexes.push(index);
    this.#terms.push(term);
  }

  /** Forgets the terms from `index` on. */
  truncate(index: number): void {
    while (this.#firstIndexes.length > 0 && this.#firstIndexes.at(-1)! >= index) {
      this.#firstIndexes.pop();
      this.#terms.pop();
    }
  }

  /** Forgets the terms that end before `index`. */
  releaseBelow(index: number): void {
    const keep = this.#runOf(index);
    if (keep <= 0) return;
    this.#firstIndexes.splice(0, keep);
    this.#terms.splice(0, keep);
  }

  /** Returns 0 before the first known term. */
  termAt(index: number): number {
    return this.#terms[this.#runOf(index)] ?? 0;
  }

  /** Returns the last run that begins at or before `index`; -1 if there is none. */
  #runOf(index: number): number {
    let low = 0;
    let high = this.#firstIndexes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#firstIndexes[middle]! <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
