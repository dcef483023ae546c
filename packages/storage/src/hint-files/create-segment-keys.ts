import type { RecordView } from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import {
  type KeyCollector,
  type NativeBinding,
  HintFileResult as Result,
  UNSORTED,
} from '../native/native-binding.js';
import { NativeBlocks } from './create-hint-file-encoder.js';
import type { HintFileCounts } from './hint-file-format.js';
import { blockBytesFor } from './packed-block.js';
import type { FrameEntries, Pause, SegmentKeys } from './segment-keys.js';
import { TypescriptSegmentKeys } from './typescript-segment-keys.js';

/** Creates an empty collection of keys, in the addon if that is loaded. */
export function createSegmentKeys(): SegmentKeys {
  const binding = nativeBinding();
  return binding === undefined ? new TypescriptSegmentKeys() : new NativeSegmentKeys(binding);
}

/**
 * `SegmentKeys` in C. A segment of 64 MiB with 360,000 records takes 130 ms, and 680 ms in
 * TypeScript. Compaction needs the hint file of a segment first, so a slower build would let the
 * garbage of an overwritten store grow.
 */
class NativeSegmentKeys implements SegmentKeys {
  readonly #results = new Float64Array(Result.count);
  readonly #collector: KeyCollector;
  #size = 0;
  /** C leaves each frame with a key that needs wide blocks to `add`. */
  #longestKey = 0;

  constructor(binding: NativeBinding) {
    this.#collector = binding.collectKeys(this.#results);
  }

  get size(): number {
    return this.#size;
  }

  addFrame(bytes: Uint8Array, offset: number): FrameEntries | undefined {
    const records = this.#collector.addFrame(bytes, offset);
    if (records === 0) return undefined;
    const results = this.#results;
    const [firstIndex, lastIndex] = [results[Result.firstIndex]!, results[Result.lastIndex]!];
    return { firstIndex, lastIndex, lastTerm: results[Result.lastTerm]!, records };
  }

  add({ key, index, valueLength, kind }: RecordView, offset: number): void {
    this.#longestKey = Math.max(this.#longestKey, key.length);
    this.#collector.add(key, offset, index, valueLength, kind);
  }

  async sort(pause: Pause): Promise<void> {
    this.#collector.beginSort();
    let size = this.#collector.stepSort();
    while (size === UNSORTED) {
      await pause();
      size = this.#collector.stepSort();
    }
    this.#size = size;
  }

  *blocks(segment: number, firstIndex: number): Generator<Uint8Array, HintFileCounts> {
    const blocks = new NativeBlocks(segment, this.#results, blockBytesFor(this.#longestKey));
    while (blocks.counts.keys < this.#size) {
      this.#collector.fillBlock(blocks.bytes, blocks.counts.keys, firstIndex);
      yield blocks.seal();
    }
    yield* blocks.finish();
    return blocks.counts;
  }

  release(): void {
    this.#collector.release();
    this.#size = 0;
  }
}
