import { assert } from '@dle/common/internal';
import { nativeBinding } from '../native/native.js';
import {
  type NativeBinding,
  type RecordPacker,
  HintFileResult as Result,
} from '../native/native-binding.js';
import { FenceBlocks, HintFileEncoder } from './hint-file-encoder.js';
import type { HintFileCounts } from './hint-file-format.js';
import { PACKED_BLOCK_BYTES, sealPackedBlock } from './packed-block.js';

/** Encodes the hint file of records that are written in key order. */
export type RecordKeyEncoder = Pick<
  HintFileEncoder,
  'addRecords' | 'finish' | 'counts' | 'highestIndex'
>;

/**
 * Creates an encoder, in the addon if that is loaded. No log index may be lower than `firstIndex`,
 * which the header must repeat.
 */
export function createHintFileEncoder(
  segment: number,
  firstIndex: number,
  blockBytes: number = PACKED_BLOCK_BYTES,
): RecordKeyEncoder {
  const binding = nativeBinding();
  if (binding === undefined) return new HintFileEncoder(segment, firstIndex, blockBytes);
  return new NativeHintFileEncoder(binding, segment, firstIndex, blockBytes);
}

/** Completes the blocks of a hint file that C packs. */
export class NativeBlocks {
  /** The current block, which C fills. */
  readonly bytes: Uint8Array;
  readonly #segment: number;
  readonly #results: Float64Array;
  readonly #fences: FenceBlocks;
  #keys = 0;
  #tombstones = 0;
  #blocks = 0;

  /** `results` is the array in which C describes the current block. */
  constructor(segment: number, results: Float64Array, blockBytes: number) {
    this.bytes = new Uint8Array(blockBytes);
    this.#segment = segment;
    this.#results = results;
    this.#fences = new FenceBlocks(segment, blockBytes);
  }

  get counts(): HintFileCounts {
    const [fences, blockBytes] = [this.#fences.count, this.bytes.length];
    return {
      keys: this.#keys,
      tombstones: this.#tombstones,
      blocks: this.#blocks,
      fences,
      blockBytes,
    };
  }

  /** Completes the current block. The result is valid until C fills the next one. */
  seal(): Uint8Array {
    const { bytes } = this;
    const results = this.#results;
    const count = results[Result.keys]!;
    this.#fences.add({
      bytes,
      keyStart: results[Result.keyStart]!,
      keyEnd: results[Result.keyEnd]!,
    });
    const [length, unpackedLength] = [results[Result.length]!, results[Result.unpackedLength]!];
    const [segment, number] = [this.#segment, this.#blocks++];
    sealPackedBlock(bytes, { segment, number, count, length, unpackedLength });
    this.#keys += count;
    this.#tombstones += results[Result.tombstones]!;
    return bytes;
  }

  /** Returns the fence blocks. */
  finish(): Generator<Uint8Array, void> {
    return this.#fences.finish();
  }
}

/**
 * The encoder in C. Compaction uses it because V8 compiles the TypeScript encoder in other threads
 * during the first job, which delays the main thread.
 */
class NativeHintFileEncoder implements RecordKeyEncoder {
  readonly #firstIndex: number;
  readonly #results = new Float64Array(Result.count);
  readonly #packer: RecordPacker;
  readonly #blocks: NativeBlocks;
  #isEmpty = true;

  constructor(binding: NativeBinding, segment: number, firstIndex: number, blockBytes: number) {
    this.#firstIndex = firstIndex;
    this.#packer = binding.createRecordPacker(this.#results);
    this.#blocks = new NativeBlocks(segment, this.#results, blockBytes);
  }

  get counts(): HintFileCounts {
    return this.#blocks.counts;
  }

  get highestIndex(): number {
    return this.#results[Result.highestIndex]!;
  }

  *addRecords(records: Uint8Array, offset: number): Generator<Uint8Array, void> {
    const { bytes } = this.#blocks;
    for (let from = 0; from < records.length;) {
      const next = this.#packer.add(bytes, records, from, offset, this.#firstIndex);
      assert(next > from || !this.#isEmpty, 'the record is invalid, or its index is too low');
      this.#isEmpty = false;
      if (next < records.length) yield this.#seal();
      from = next;
    }
  }

  *finish(): Generator<Uint8Array, void> {
    if (!this.#isEmpty) yield this.#seal();
    yield* this.#blocks.finish();
  }

  #seal(): Uint8Array {
    this.#packer.next();
    this.#isEmpty = true;
    return this.#blocks.seal();
  }
}
