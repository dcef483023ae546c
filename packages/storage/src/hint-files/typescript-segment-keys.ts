import type { RecordKind, RecordView } from '../log/record.js';
import { allocate, copyInto } from '../shared/bytes.js';
import { HintFileEncoder } from './hint-file-encoder.js';
import type { HintFileCounts } from './hint-file-format.js';
import { type KeyEntry, reusableEntry } from './key-block.js';
import { blockBytesFor } from './packed-block.js';
import type { Pause, SegmentKeys } from './segment-keys.js';

const FIRST_CAPACITY = 1_024;
const FIRST_KEY_BYTES = 16 * 1_024;

/** Number of keys that are sorted without a pause, which takes one or two milliseconds. */
const RUN = 2_048;
/** Number of keys that are merged without a pause. */
const MERGED_AT_ONCE = 16_384;

/**
 * `SegmentKeys` in TypeScript. The fields of the records are in typed arrays and all keys are in
 * one buffer, so there is no object per key.
 */
export class TypescriptSegmentKeys implements SegmentKeys {
  #count = 0;
  #longestKey = 0;
  #offsets = new Uint32Array(FIRST_CAPACITY);
  #indexes = new Float64Array(FIRST_CAPACITY);
  #valueLengths = new Uint32Array(FIRST_CAPACITY);
  #kinds = new Uint8Array(FIRST_CAPACITY);
  #storedBytes = new Uint32Array(FIRST_CAPACITY);
  /** Offset of each key in `#keys`, and the end of the last one. */
  #starts = new Uint32Array(FIRST_CAPACITY + 1);
  #keys: Uint8Array = allocate(FIRST_KEY_BYTES);
  /** Length of the prefix that all keys share. Comparisons skip it. */
  #common = Number.POSITIVE_INFINITY;
  #order: Uint32Array = new Uint32Array(0);
  readonly #entry = reusableEntry();

  get size(): number {
    return this.#order.length;
  }

  /** Leaves all frames to the caller, which decodes them. */
  addFrame(): undefined {}

  add(record: RecordView, offset: number): void {
    const at = this.#count++;
    if (at === this.#offsets.length) this.#grow();
    const { key } = record;
    const start = this.#starts[at]!;
    const end = start + key.length;
    if (end > this.#keys.length) {
      this.#keys = copyInto(allocate(Math.max(end, this.#keys.length * 2)), this.#keys);
    }
    this.#keys.set(key, start);
    this.#longestKey = Math.max(this.#longestKey, key.length);
    this.#starts[at + 1] = end;
    this.#offsets[at] = offset / 8;
    this.#indexes[at] = record.index;
    this.#valueLengths[at] = record.valueLength;
    this.#kinds[at] = record.kind;
    this.#storedBytes[at] = record.end - record.offset;
    this.#common = Math.min(this.#common, this.#commonWithFirst(start, end));
  }

  async sort(pause: Pause): Promise<void> {
    const order = Uint32Array.from({ length: this.#count }, (_, at) => at);
    this.#keepNewest(await mergeSort(order, (a, b) => this.#compare(a, b) || a - b, pause));
  }

  /** As `sort`, without pauses. For small numbers of keys. */
  sortNow(): void {
    const order = Uint32Array.from({ length: this.#count }, (_, at) => at);
    this.#keepNewest(order.sort((a, b) => this.#compare(a, b) || a - b));
  }

  /** Returns the entry at `place` of the sorted keys, valid until the next call. */
  entryAt(place: number): KeyEntry {
    const at = this.#order[place]!;
    const entry = this.#entry;
    entry.bytes = this.#keys;
    entry.keyStart = this.#starts[at]!;
    entry.keyEnd = this.#starts[at + 1]!;
    entry.recordOffset = this.#offsets[at]! * 8;
    entry.index = this.#indexes[at]!;
    entry.valueLength = this.#valueLengths[at]!;
    entry.kind = this.#kinds[at] as RecordKind;
    entry.storedBytes = this.#storedBytes[at]!;
    return entry;
  }

  *blocks(segment: number, firstIndex: number): Generator<Uint8Array, HintFileCounts> {
    const encoder = new HintFileEncoder(segment, firstIndex, blockBytesFor(this.#longestKey));
    for (let place = 0; place < this.size; place++) {
      const bytes = encoder.add(this.entryAt(place));
      if (bytes !== undefined) yield bytes;
    }
    yield* encoder.finish();
    return encoder.counts;
  }

  release(): void {}

  #keepNewest(sorted: Uint32Array): void {
    let size = 0;
    for (let place = 0; place < sorted.length; place++) {
      const at = sorted[place]!;
      const isLast = place + 1 === sorted.length || this.#compare(at, sorted[place + 1]!) !== 0;
      if (isLast) sorted[size++] = at;
    }
    this.#order = sorted.subarray(0, size);
  }

  #compare(a: number, b: number): number {
    const keys = this.#keys;
    const startA = this.#starts[a]!;
    const startB = this.#starts[b]!;
    const lengthA = this.#starts[a + 1]! - startA;
    const lengthB = this.#starts[b + 1]! - startB;
    const shorter = Math.min(lengthA, lengthB);
    for (let at = this.#common; at < shorter; at++) {
      const difference = keys[startA + at]! - keys[startB + at]!;
      if (difference !== 0) return difference;
    }
    return lengthA - lengthB;
  }

  #commonWithFirst(start: number, end: number): number {
    const keys = this.#keys;
    const most = Math.min(this.#common, end - start, this.#starts[1]!);
    let length = 0;
    while (length < most && keys[start + length] === keys[length]) length++;
    return length;
  }

  #grow(): void {
    const capacity = this.#offsets.length * 2;
    this.#offsets = copyInto(new Uint32Array(capacity), this.#offsets);
    this.#indexes = copyInto(new Float64Array(capacity), this.#indexes);
    this.#valueLengths = copyInto(new Uint32Array(capacity), this.#valueLengths);
    this.#kinds = copyInto(new Uint8Array(capacity), this.#kinds);
    this.#storedBytes = copyInto(new Uint32Array(capacity), this.#storedBytes);
    this.#starts = copyInto(new Uint32Array(capacity + 1), this.#starts);
  }
}

/**
 * A merge sort with pauses. It may overwrite `items`, and returns them or another array of the same
 * length.
 */
async function mergeSort(
  items: Uint32Array,
  compare: (a: number, b: number) => number,
  pause: Pause,
): Promise<Uint32Array> {
  for (let start = 0; start < items.length; start += RUN) {
    items.subarray(start, start + RUN).sort(compare);
    await pause();
  }
  let from = items;
  let to: Uint32Array = new Uint32Array(items.length);
  for (let width = RUN; width < items.length; width *= 2) {
    let merged = 0;
    for (let start = 0; start < items.length; start += 2 * width) {
      const middle = Math.min(start + width, items.length);
      const end = Math.min(middle + width, items.length);
      let left = start;
      let right = middle;
      for (let at = start; at < end; at++) {
        const takesLeft =
          left < middle && (right === end || compare(from[left]!, from[right]!) <= 0);
        to[at] = takesLeft ? from[left++]! : from[right++]!;
        if (++merged % MERGED_AT_ONCE === 0) await pause();
      }
    }
    [from, to] = [to, from];
  }
  return from;
}
