import { isLarge, releaseLarge } from '@dle/common/internal';
import { EntryBatch } from './entry-batch.js';

/**
 * The cache keeps this many batches of applied entries. Such entries are read again within a few
 * round trips, or much later. Batches that stayed longer would reach V8's old generation, and take
 * memory until a full garbage collection.
 */
const RECENT_BATCHES = 16;
/**
 * Beyond this size, it keeps fewer, unless their memory is reused. A node allocates its whole young
 * generation while it makes 16 batches of 30 KB.
 */
const RECENT_BYTES = 128 * 1024;
const FEW_BATCHES = 4;

/**
 * A batch is copied if its buffer is more than this many times larger. Network buffers are large.
 */
const MAX_WASTE = 2;
/**
 * Entries that are not applied yet may exceed the limit by this factor. A few large values would
 * otherwise push each other out, and be read and verified again a moment later.
 */
const UNAPPLIED_FACTOR = 8;

/**
 * The newest entries of the log, consecutive up to the last one. Limited in bytes, except for
 * entries that are not written to the files yet.
 */
export class TailCache {
  /** See `LogEntries.reuseMemory`. */
  reusesMemory = false;
  readonly #maxBytes: number;
  /**
   * The batches in order. Only those from `#first` on are valid, so that dropping the oldest rarely
   * moves the others.
   */
  #batches: (EntryBatch | undefined)[] = [];
  #first = 0;
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The lowest index in the cache; infinite if it is empty. */
  get firstIndex(): number {
    return this.#batches[this.#first]?.firstIndex ?? Number.POSITIVE_INFINITY;
  }

  add(batch: EntryBatch): void {
    this.#batches.push(batch);
    this.#bytes += batch.bytes.length;
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    while (this.#batches.length > this.#first && this.#batches.at(-1)!.lastIndex >= index) {
      const batch = this.#batches.pop()!;
      this.#bytes -= batch.bytes.length;
      if (batch.firstIndex < index) this.add(batch.slice(batch.firstIndex, index - 1));
    }
  }

  /**
   * Drops the oldest batches above the limit. Requires that all entries are written to the files.
   */
  trim(appliedIndex: number): void {
    while (this.#bytes > this.#maxBytes) {
      const isApplied = this.#batches[this.#first]!.lastIndex <= appliedIndex;
      if (!isApplied && this.#bytes <= this.#maxBytes * UNAPPLIED_FACTOR) return;
      this.#dropWritten();
    }
  }

  /** Removes the batches that end below `index`. */
  releaseBelow(index: number): void {
    while ((this.#batches[this.#first]?.lastIndex ?? index) < index) this.#dropOldest();
  }

  /**
   * Drops the oldest batches up to `index` that are not recent. Requires that all entries are
   * written to the files.
   */
  dropOld(index: number): void {
    while (this.#hasOld() && this.#batches[this.#first]!.lastIndex <= index) this.#dropWritten();
  }

  /** Returns the batch that contains `index`. */
  batchOf(index: number): EntryBatch | undefined {
    return this.#batches[this.#placeOf(index)];
  }

  /** Returns the entries from `from` to `to`. The cache must contain all of them. */
  read(from: number, to: number): EntryBatch {
    const parts: EntryBatch[] = [];
    for (let place = this.#placeOf(from); ; place++) {
      const batch = this.#batches[place]!;
      const part = batch.slice(Math.max(from, batch.firstIndex), Math.min(to, batch.lastIndex));
      if (part.firstIndex === from && part.lastIndex === to) return part;
      parts.push(part);
      if (part.lastIndex === to) return EntryBatch.join(parts);
    }
  }

  #hasOld(): boolean {
    const count = this.#batches.length - this.#first;
    if (count > RECENT_BATCHES) return true;
    if (count <= FEW_BATCHES || this.#bytes <= RECENT_BYTES) return false;
    return !isLarge(this.#batches[this.#first]!.bytes);
  }

  #dropWritten(): void {
    const { bytes, opaqueIndexes } = this.#batches[this.#first]!;
    // Raft may keep parts of its own records.
    if (this.reusesMemory && opaqueIndexes.length === 0) releaseLarge(bytes);
    this.#dropOldest();
  }

  #dropOldest(): void {
    this.#bytes -= this.#batches[this.#first]!.bytes.length;
    this.#batches[this.#first++] = undefined;
    if (this.#first * 2 <= this.#batches.length) return;
    this.#batches.splice(0, this.#first);
    this.#first = 0;
  }

  #placeOf(index: number): number {
    let low = this.#first;
    let high = this.#batches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#batches[middle]!.firstIndex <= index) low = middle + 1;
      else high = middle;
    }
    return low - 1 < this.#first ? -1 : low - 1;
  }
}

/** Returns the batch, or a copy if it would keep a much larger buffer alive. */
export function withoutWaste(batch: EntryBatch): EntryBatch {
  if (batch.bytes.buffer.byteLength <= batch.bytes.length * MAX_WASTE) return batch;
  return batch.copy();
}
