import { DleError } from '@dle/common';
import { assert, failedAssertion } from '@dle/common/internal';
import type { DeadExtent } from './dead-extents.js';
import type { EntryBatch } from './entry-batch.js';

/**
 * Entries in one chunk. Memory is allocated and freed in pieces of 48 KiB, without copies and
 * without an object for each entry.
 */
const CHUNK_BITS = 12;
const CHUNK_ENTRIES = 1 << CHUNK_BITS;
const PLACE_MASK = CHUNK_ENTRIES - 1;
const FIELDS = 3;

/** Position, size and term of each entry in the log. */
export class EntryTable {
  readonly #terms = new EntryTerms();
  readonly #chunks: Uint32Array[] = [];
  /** Total size of the entries before each chunk, since the table was created. */
  readonly #bytesBefore: number[] = [];
  /** Total size of all entries since the table was created. */
  #bytes = 0;
  /** The index at which the first chunk in memory begins. */
  #start = 1;
  firstIndex = 1;
  lastIndex = 0;
  /** Indexes of the entries with an opaque record, in order. */
  opaqueIndexes: number[] = [];

  /**
   * Adds the entries from `from` to `to` of `batch`, which are adjacent in `segment` from `offset`
   * on.
   */
  place(batch: EntryBatch, from: number, to: number, segment: number, offset: number): void {
    if (from !== this.lastIndex + 1) throw failedAssertion(`entry ${from} after ${this.lastIndex}`);
    if (!(segment <= 0xffff_ffff)) throw failedAssertion(`segment ${segment}`);
    let at = offset;
    for (let index = from; index <= to; index++) {
      const bytes = batch.bytesAt(index);
      this.#put(index, segment, at, bytes);
      at += bytes;
    }
    // Terms never decrease, so the entries after the first one of the last term have that term.
    const last = batch.termAt(to);
    for (let index = from; this.#terms.last !== last; index++) {
      this.#terms.add(index, batch.termAt(index));
    }
    for (const index of batch.opaqueIndexes) {
      if (index >= from && index <= to) this.opaqueIndexes.push(index);
    }
    this.lastIndex = to;
  }

  /** Adds the next entry. */
  protected push(
    segment: number,
    offset: number,
    bytes: number,
    term: number,
    isOpaque: boolean,
  ): void {
    const index = ++this.lastIndex;
    this.#put(index, segment, offset, bytes);
    this.#terms.add(index, term);
    if (isOpaque) this.opaqueIndexes.push(index);
  }

  /**
   * Continues after the entry `index`, of which only the term is known. Requires an empty table.
   */
  resumeAfter(index: number, term: number): void {
    assert(this.firstIndex > this.lastIndex, 'the entry table is not empty');
    if (!(index >= this.lastIndex)) throw failedAssertion(`entry ${index} after ${this.lastIndex}`);
    this.lastIndex = index;
    this.firstIndex = index + 1;
    this.#start = index + 1;
    this.#chunks.length = 0;
    this.#bytesBefore.length = 0;
    this.opaqueIndexes = [];
    this.#terms.add(index, term);
  }

  /** Removes the entries from `index` on, because others replace them. */
  protected removeFrom(index: number): void {
    assert(index >= this.firstIndex && index <= this.lastIndex, `truncated at ${index}`);
    this.#terms.truncate(index);
    while (this.opaqueIndexes.length > 0 && this.opaqueIndexes.at(-1)! >= index)
      this.opaqueIndexes.pop();
    this.#bytes -= this.bytesFrom(index);
    this.lastIndex = index - 1;
    this.#chunks.length = Math.ceil((index - this.#start) / CHUNK_ENTRIES);
    this.#bytesBefore.length = this.#chunks.length;
  }

  /** Removes the entries below `index`. The term of the last of them stays known. */
  releaseBelow(index: number): void {
    if (index > this.lastIndex + 1) throw this.notInLog(index, index - 1);
    if (index <= this.firstIndex) return;
    this.firstIndex = index;
    this.#terms.releaseBelow(index - 1);
    const keep = this.opaqueIndexes.findIndex((opaque) => opaque >= index);
    if (this.opaqueIndexes.length > 0)
      this.opaqueIndexes = keep < 0 ? [] : this.opaqueIndexes.slice(keep);
    const chunks = (index - this.#start) >>> CHUNK_BITS;
    if (chunks === 0) return;
    this.#chunks.splice(0, chunks);
    this.#bytesBefore.splice(0, chunks);
    this.#start += chunks * CHUNK_ENTRIES;
  }

  /** Returns 0 for index 0. Requires `firstIndex - 1 <= index`. */
  termAt(index: number): number {
    if (!(index >= this.firstIndex - 1 && index <= this.lastIndex)) throw this.notInLog(index);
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
    if (!(index >= this.firstIndex && index <= this.lastIndex + 1)) throw this.notInLog(index);
    if (index > this.lastIndex) return 0;
    const number = (index - this.#start) >>> CHUNK_BITS;
    const chunk = this.#chunks[number]!;
    const end = ((index - this.#start) & PLACE_MASK) * FIELDS;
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

  protected notInLog(from: number, to: number = from): DleError {
    const held = `${this.firstIndex} to ${this.lastIndex}`;
    const message = `cannot read entries ${from} to ${to}: the log holds ${held}`;
    return new DleError('DLE_INVALID_ARGUMENT', message);
  }

  #field(index: number, field: number): number {
    if (!(index >= this.firstIndex && index <= this.lastIndex)) throw this.notInLog(index);
    const at = index - this.#start;
    return this.#chunks[at >>> CHUNK_BITS]![(at & PLACE_MASK) * FIELDS + field]!;
  }

  #put(index: number, segment: number, offset: number, bytes: number): void {
    const at = index - this.#start;
    const number = at >>> CHUNK_BITS;
    if (number === this.#chunks.length) {
      this.#chunks.push(new Uint32Array(CHUNK_ENTRIES * FIELDS));
      this.#bytesBefore.push(this.#bytes);
    }
    const chunk = this.#chunks[number]!;
    const place = (at & PLACE_MASK) * FIELDS;
    chunk[place] = segment;
    chunk[place + 1] = offset;
    chunk[place + 2] = bytes;
    this.#bytes += bytes;
  }
}

/** The terms of consecutive entries. Terms never decrease, so one index per term is enough. */
class EntryTerms {
  /** The term of the newest entry. */
  last: number | undefined;
  readonly #firstIndexes: number[] = [];
  readonly #terms: number[] = [];

  /** The entries from `index` on have `term`, until the next call. */
  add(index: number, term: number): void {
    if (this.last === term) return;
    this.last = term;
    this.#firstIndexes.push(index);
    this.#terms.push(term);
  }

  /** Forgets the terms from `index` on. */
  truncate(index: number): void {
    while (this.#firstIndexes.length > 0 && this.#firstIndexes.at(-1)! >= index) {
      this.#firstIndexes.pop();
      this.#terms.pop();
    }
    this.last = this.#terms.at(-1);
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
