import { EMPTY_BYTES } from '@dle/common/internal';
import type { RecordCompressor } from '../native/native-binding.js';
import { allocate } from '../shared/bytes.js';
import { BLOCK_BYTES } from '../vfs/vfs.js';
import { createRecordCompressor } from './record-compressor.js';
import { sampleOf } from './sample.js';

/** Compresses the records of one sorted table after the other, and chooses their dictionaries. */
export class SegmentCompressor {
  readonly #current = createRecordCompressor();
  readonly #other = createRecordCompressor();
  readonly #leastBytes: number;
  #memory: Uint8Array = EMPTY_BYTES;

  constructor(segmentBytes: number) {
    // One block of the disk could hold the same bytes of both copies of a smaller dictionary. That
    // is no matter only if the whole file is hardly larger.
    this.#leastBytes = segmentBytes > 2 * BLOCK_BYTES ? BLOCK_BYTES : 0;
  }

  /** Begins a segment with these records of the log, and returns its dictionary. */
  begin(records: Uint8Array): Uint8Array {
    this.#current.begin(EMPTY_BYTES);
    // The values in a dictionary shrink to nothing, which pays for one of its two copies.
    const dictionary = this.#dictionaryThatSaves(records, (bytes) => bytes) ?? EMPTY_BYTES;
    this.#current.begin(dictionary);
    return dictionary;
  }

  /** Whether these records take less space in this segment than in a new one of `fileBytes`. */
  suits(records: Uint8Array, fileBytes: number): boolean {
    return this.#dictionaryThatSaves(records, (bytes) => 2 * bytes + fileBytes) === undefined;
  }

  /** Returns the short records, which are valid until the next call. */
  compress(records: Uint8Array): Uint8Array {
    return this.#compress(this.#current, records);
  }

  /** Returns a dictionary from `records` if it saves more than it costs. */
  #dictionaryThatSaves(
    records: Uint8Array,
    costOf: (bytes: number) => number,
  ): Uint8Array | undefined {
    const sample = sampleOf(records, this.#leastBytes);
    if (sample === undefined) return undefined;
    const { dictionary, trial, weight } = sample;
    this.#other.begin(dictionary);
    const saved = this.compress(trial).length - this.#compress(this.#other, trial).length;
    return saved * weight > costOf(dictionary.length) ? dictionary : undefined;
  }

  #compress(compressor: RecordCompressor, records: Uint8Array): Uint8Array {
    if (this.#memory.length < records.length) {
      this.#memory = allocate(Math.max(records.length, 2 * this.#memory.length));
    }
    return this.#memory.subarray(0, compressor.compress(records, this.#memory));
  }
}
