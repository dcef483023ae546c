import { assert } from '@dle/common/internal';
import { StoredRecord } from '../compression/stored-record.js';
import { RecordKind, recordBytes } from '../log/record.js';
import type { HintFileCounts } from './hint-file-format.js';
import { type KeyEntry, reusableEntry } from './key-block.js';
import { PACKED_BLOCK_BYTES } from './packed-block.js';
import { PackedBlockBuilder } from './packed-block-builder.js';

/**
 * The fences of a hint file: the first key of each block, in blocks of their own. Readers search
 * them to find the block of a key.
 */
export class FenceBlocks {
  readonly #segment: number;
  readonly #blockBytes: number;
  readonly #builders: PackedBlockBuilder[] = [];
  #blocks = 0;

  constructor(segment: number, blockBytes: number) {
    this.#blockBytes = blockBytes;
    this.#segment = segment;
  }

  /** Number of fence blocks. A hint file with a single block of keys needs none. */
  get count(): number {
    return this.#blocks < 2 ? 0 : this.#builders.length;
  }

  /** Adds the first key of the next block. */
  add({ bytes, keyStart, keyEnd }: Pick<KeyEntry, 'bytes' | 'keyStart' | 'keyEnd'>): void {
    // A fence is an entry that stores the number of the block in place of a record position.
    const recordOffset = this.#blocks++ * 8;
    const [kind, storedBytes] = [RecordKind.put, recordBytes(keyEnd - keyStart, 0)];
    const fence = { bytes, keyStart, keyEnd, recordOffset, valueLength: 0, kind, storedBytes };
    if (this.#builders.at(-1)?.add(fence, 0) === true) return;
    const next = new PackedBlockBuilder(this.#blockBytes);
    next.add(fence, 0);
    this.#builders.push(next);
  }

  /** Returns the fence blocks. They follow the blocks of keys. */
  *finish(): Generator<Uint8Array, void> {
    for (const [number, builder] of this.#builders.slice(0, this.count).entries()) {
      yield builder.seal(this.#segment, this.#blocks + number);
    }
  }
}

/**
 * Encodes the blocks of a hint file from keys in ascending order. The caller writes the header at
 * the end, because it contains the counts.
 */
export class HintFileEncoder {
  /** The highest log index so far; 0 if there are no keys. */
  highestIndex = 0;
  readonly #segment: number;
  readonly #firstIndex: number;
  readonly #blockBytes: number;
  #filling: PackedBlockBuilder;
  /** The block that was returned last. It is reused after the next one. */
  #full: PackedBlockBuilder;
  readonly #fences: FenceBlocks;
  #keys = 0;
  #tombstones = 0;
  #blocks = 0;

  /** No log index may be lower than `firstIndex`, which the header must repeat. */
  constructor(segment: number, firstIndex: number, blockBytes: number = PACKED_BLOCK_BYTES) {
    this.#segment = segment;
    this.#firstIndex = firstIndex;
    this.#blockBytes = blockBytes;
    this.#filling = new PackedBlockBuilder(blockBytes);
    this.#full = new PackedBlockBuilder(blockBytes);
    this.#fences = new FenceBlocks(segment, blockBytes);
  }

  /** The counts for the header, complete after `finish`. */
  get counts(): HintFileCounts {
    const [fences, blockBytes] = [this.#fences.count, this.#blockBytes];
    return {
      keys: this.#keys,
      tombstones: this.#tombstones,
      blocks: this.#blocks,
      fences,
      blockBytes,
    };
  }

  /**
   * Adds a key, which must be higher than all keys before. Returns the previous block if it is
   * full. That block is valid until the next one is returned.
   */
  add(entry: KeyEntry): Uint8Array | undefined {
    const relativeIndex = entry.index - this.#firstIndex;
    assert(relativeIndex >= 0, 'a record is older than the first index of its hint file');
    let full: Uint8Array | undefined;
    if (!this.#filling.add(entry, relativeIndex)) {
      full = this.#seal();
      assert(this.#filling.add(entry, relativeIndex), 'a key is longer than a block');
    }
    if (this.#filling.count === 1) this.#fences.add(entry);
    this.#keys++;
    if (entry.kind === RecordKind.delete) this.#tombstones++;
    if (entry.index > this.highestIndex) this.highestIndex = entry.index;
    return full;
  }

  /**
   * Adds the keys of whole records, which begin at `offset` of the segment. Returns the blocks that
   * are full. Each block is valid until the next one is returned.
   */
  *addRecords(records: Uint8Array, offset: number): Generator<Uint8Array, void> {
    const record = new StoredRecord(records);
    const entry = reusableEntry();
    entry.bytes = records;
    while (record.end < records.length) {
      record.moveTo(record.end);
      entry.keyStart = record.keyStart;
      entry.keyEnd = record.keyStart + record.keyLength;
      entry.recordOffset = offset + record.offset;
      entry.index = record.index;
      entry.valueLength = record.valueLength;
      entry.kind = record.kind;
      entry.storedBytes = record.end - record.offset;
      const block = this.add(entry);
      if (block !== undefined) yield block;
    }
  }

  /** Returns the last block of keys and the fence blocks. */
  *finish(): Generator<Uint8Array, void> {
    if (this.#filling.count > 0) yield this.#seal();
    yield* this.#fences.finish();
  }

  #seal(): Uint8Array {
    const full = this.#filling;
    this.#filling = this.#full;
    this.#full = full;
    this.#filling.clear();
    return full.seal(this.#segment, this.#blocks++);
  }
}
