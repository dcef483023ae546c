import { EMPTY_BYTES } from '@dle/common/internal';
import { compareRanges, entryAt, type KeyBlock, KeyEntryView } from './key-block.js';

/** All sources are at their end. */
export const DONE = -1;
/** The merge has reached the next key. */
export const FOUND = -2;

/** The current entry of a source. */
interface Cursor {
  readonly source: number;
  readonly block: KeyBlock;
  readonly entry: KeyEntryView;
  place: number;
}

/**
 * Merges sorted sources of keys, in ascending or descending order. It returns each key once, with
 * its newest record, which is the one with the highest log index. If two sources hold the same
 * record, the first source wins. The merge holds one block of each source at a time.
 * `native/key-merge.c` does the same.
 */
export class KeyMerge {
  readonly #reverse: boolean;
  /** A binary heap of the sources that have a block. */
  readonly #heap: Cursor[] = [];
  /** The last returned key. The merge skips older records of this key. */
  #lastBytes: Uint8Array = EMPTY_BYTES;
  #lastStart = 0;
  #lastEnd = -1;
  /** Whether `next` has already returned the entry at the top of the heap. */
  #isReturned = false;

  constructor(reverse = false) {
    this.#reverse = reverse;
  }

  /** The entry that `next` has found, valid until the next call. */
  get entry(): KeyEntryView {
    return this.#heap[0]!.entry;
  }

  /** The block of `entry`. */
  get block(): KeyBlock {
    return this.#heap[0]!.block;
  }

  /** The number of `entry` in its block. */
  get place(): number {
    return this.#heap[0]!.place;
  }

  /** The log index of `entry`. */
  get index(): number {
    const { block, entry } = this.#heap[0]!;
    return block.firstIndex + entry.relativeIndex;
  }

  /** Continues `source` at the entry number `place` of `block`. */
  fill(source: number, block: KeyBlock, place: number): void {
    const entry = new KeyEntryView(block.bytes);
    entry.moveTo(entryAt(block, place));
    this.#heap.push({ source, block, entry, place });
    this.#rise(this.#heap.length - 1);
  }

  /**
   * Moves to the next key and returns `FOUND`. Returns the number of a source first if that needs
   * its next block. A source at its end is not filled again. Returns `DONE` at the end of all
   * sources.
   */
  next(): number {
    for (;;) {
      const top = this.#heap[0];
      if (top === undefined) return DONE;
      if (this.#isReturned || this.#isLastKey(top.entry)) {
        this.#isReturned = false;
        if (!this.#advance(top)) {
          this.#remove();
          return top.source;
        }
        this.#sink();
        continue;
      }
      const { bytes, keyStart, keyEnd } = top.entry;
      this.#lastBytes = bytes;
      this.#lastStart = keyStart;
      this.#lastEnd = keyEnd;
      this.#isReturned = true;
      return FOUND;
    }
  }

  #isLastKey({ bytes, keyStart, keyEnd }: KeyEntryView): boolean {
    const length = this.#lastEnd - this.#lastStart;
    if (length !== keyEnd - keyStart) return false;
    return compareRanges(bytes, keyStart, length, this.#lastBytes, this.#lastStart, length) === 0;
  }

  /** Returns false if the block has no further entry. */
  #advance(cursor: Cursor): boolean {
    const { entry, block } = cursor;
    if (this.#reverse) {
      if (cursor.place === 0) return false;
      entry.moveTo(entryAt(block, --cursor.place));
    } else {
      if (++cursor.place === block.count) return false;
      entry.moveTo(entry.end);
    }
    return true;
  }

  #remove(): void {
    const last = this.#heap.pop()!;
    if (this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#sink();
  }

  #rise(at: number): void {
    const heap = this.#heap;
    for (let child = at; child > 0;) {
      const parent = (child - 1) >>> 1;
      if (!this.#precedes(heap[child]!, heap[parent]!)) return;
      [heap[parent], heap[child]] = [heap[child]!, heap[parent]!];
      child = parent;
    }
  }

  #sink(): void {
    const heap = this.#heap;
    const cursor = heap[0]!;
    const { length } = heap;
    let parent = 0;
    for (;;) {
      let child = 2 * parent + 1;
      if (child >= length) break;
      if (child + 1 < length && this.#precedes(heap[child + 1]!, heap[child]!)) child++;
      if (!this.#precedes(heap[child]!, cursor)) break;
      heap[parent] = heap[child]!;
      parent = child;
    }
    heap[parent] = cursor;
  }

  /** Orders by key, then the newest record first, then by source. */
  #precedes(a: Cursor, b: Cursor): boolean {
    const order = a.entry.compareKey(b.entry);
    if (order !== 0) return order < 0 !== this.#reverse;
    const newer =
      a.block.firstIndex + a.entry.relativeIndex - b.block.firstIndex - b.entry.relativeIndex;
    return newer === 0 ? a.source < b.source : newer > 0;
  }
}

/** A merge that handles each key itself, in TypeScript or in the addon. */
export interface HintFileMerge {
  /** Continues `source` with `block`. */
  fill(source: number, block: KeyBlock): void;
  /** Runs until a source needs its next block and returns the number of that source, or `DONE`. */
  run(): number;
  /** Releases the blocks. */
  close(): void;
}

/** Calls `onNewest` with the newest record of each key. */
export class TypescriptMerge implements HintFileMerge {
  readonly #merge = new KeyMerge();
  readonly #onNewest: (merge: KeyMerge) => void;

  constructor(onNewest: (merge: KeyMerge) => void) {
    this.#onNewest = onNewest;
  }

  fill(source: number, block: KeyBlock): void {
    this.#merge.fill(source, block, 0);
  }

  run(): number {
    for (;;) {
      const outcome = this.#merge.next();
      if (outcome !== FOUND) return outcome;
      this.#onNewest(this.#merge);
    }
  }

  close(): void {}
}
