import { concatBytes } from '@dle/common';
import { readUint64, writeUint64 } from '@dle/common/internal';
import {
  BLOCK_HEADER_BYTES,
  compareEntry,
  ENTRY_BYTES,
  entryBytes,
  KeyBlock,
  type KeyEntry,
  lengthAndKindOf,
  PLACE_BYTES,
  PLACE_STEP,
} from '../hint-files/key-block.js';
import type { Lookup } from '../native/lookup.js';
import { copyRange } from '../shared/bytes.js';
import { lastWhere } from './fences.js';
import { KeySource } from './key-source.js';
import type { ScanTask } from './task.js';

/** Size of all blocks of a run but the last. It has room for the longest key. */
export const RUN_BLOCK_BYTES = 36_864;

/** Fields of the block header. The other bytes are zero. */
const FIRST_INDEX_OFFSET = 8;
const COUNT_OFFSET = 20;
const LENGTH_OFFSET = 24;

/**
 * Sorted keys of one segment in memory, each with its newest record. Runs never change.
 * `native/run.h` describes the same bytes.
 *
 *   ├─ block, 36864 ─┼─ block, 36864 ─┼─ … ─┼─ shorter block ─┤
 */
export class MemoryRun extends KeySource {
  readonly count: number;
  readonly bytes: Uint8Array;
  readonly keys: number;
  /**
   * An upper bound for the log indexes of the records. The owner of the run lowers it when it knows
   * more.
   */
  lastIndex: number = Number.POSITIVE_INFINITY;
  readonly #blocks: KeyBlock[] = [];
  #table: ArrayBuffer | undefined;

  /** `slot` is the slot of the segment. */
  constructor(bytes: Uint8Array, slot: number) {
    super();
    const blocks = this.#blocks;
    for (let at = 0; at < bytes.length; at += RUN_BLOCK_BYTES) {
      const block = bytes.subarray(at, at + RUN_BLOCK_BYTES);
      const view = new DataView(block.buffer, block.byteOffset, block.byteLength);
      const count = view.getUint32(COUNT_OFFSET, true);
      const end = BLOCK_HEADER_BYTES + view.getUint32(LENGTH_OFFSET, true);
      const firstIndex = readUint64(view, FIRST_INDEX_OFFSET);
      blocks.push(new KeyBlock({ bytes: block, count, end }, slot, firstIndex));
    }
    this.count = blocks.length;
    this.bytes = bytes;
    this.keys = blocks.reduce((sum, { count }) => sum + count, 0);
  }

  // biome-ignore lint/correctness/useYield: the base class requires a generator
  *load(number: number): ScanTask<readonly KeyBlock[]> {
    return [this.#blocks[number]!];
  }

  cached(number: number): KeyBlock | undefined {
    return this.#blocks[number];
  }

  findCached(key: Uint8Array): number {
    return lastWhere(this.count, (number) => compareEntry(this.#blocks[number]!, 0, key) <= 0);
  }

  table(lookup: Lookup): ArrayBuffer {
    this.#table ??= lookup.tableOfRun(this.bytes, this.#blocks[0]!.slot);
    return this.#table;
  }
}

/** Builds a run from at least one entry, in ascending key order. */
export class RunBuilder {
  readonly #slot: number;
  readonly #firstIndex: number;
  readonly #blocks: Uint8Array[] = [];
  // The block that is being filled.
  readonly #bytes = new Uint8Array(RUN_BLOCK_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  readonly #places = new Uint16Array(Math.floor(RUN_BLOCK_BYTES / ENTRY_BYTES));
  #end = BLOCK_HEADER_BYTES;
  #count = 0;

  /** No log index may be lower than `firstIndex`. */
  constructor(slot: number, firstIndex: number) {
    this.#slot = slot;
    this.#firstIndex = firstIndex;
  }

  add(entry: Omit<KeyEntry, 'index'>, index: number): void {
    const { bytes, keyStart, keyEnd, recordOffset, storedBytes } = entry;
    const length = entryBytes(keyEnd - keyStart);
    const needed = length + (this.#count + 1) * PLACE_BYTES;
    if (this.#end + needed > RUN_BLOCK_BYTES) this.#seal(RUN_BLOCK_BYTES);
    const view = this.#view;
    const at = this.#end;
    const relativeIndex = index - this.#firstIndex;
    // The padding after the key is part of the last four bytes.
    view.setUint32(at + length - 4, 0);
    view.setUint32(at, recordOffset / 8, true);
    view.setUint32(at + 4, relativeIndex >>> 0, true);
    view.setUint16(at + 8, relativeIndex / 2 ** 32, true);
    view.setUint16(at + 10, keyEnd - keyStart, true);
    view.setUint32(at + 12, lengthAndKindOf(entry), true);
    view.setUint32(at + 16, storedBytes, true);
    copyRange(bytes, keyStart, keyEnd, this.#bytes, at + ENTRY_BYTES);
    this.#places[this.#count++] = at / PLACE_STEP;
    this.#end += length;
  }

  finish(): MemoryRun {
    this.#seal(this.#end + this.#count * PLACE_BYTES);
    return new MemoryRun(concatBytes(this.#blocks), this.#slot);
  }

  /** Completes the current block with a size of `size` bytes. */
  #seal(size: number): void {
    const block = new Uint8Array(size);
    block.set(this.#bytes.subarray(0, this.#end));
    const view = new DataView(block.buffer);
    writeUint64(view, FIRST_INDEX_OFFSET, this.#firstIndex);
    view.setUint32(COUNT_OFFSET, this.#count, true);
    view.setUint32(LENGTH_OFFSET, this.#end - BLOCK_HEADER_BYTES, true);
    const places = size - this.#count * PLACE_BYTES;
    for (let place = 0; place < this.#count; place++) {
      view.setUint16(places + place * PLACE_BYTES, this.#places[place]!, true);
    }
    this.#blocks.push(block);
    this.#end = BLOCK_HEADER_BYTES;
    this.#count = 0;
  }
}
