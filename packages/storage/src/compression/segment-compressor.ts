import { concatBytes, EMPTY_BYTES } from '@dle/common';
import { allocate, copyOf } from '../shared/bytes.js';
import { encodeDictionary, SAMPLED_BYTES, sampleOf } from './dictionary.js';
import { createRecordCompressor } from './record-compressor.js';

/** Gets the bytes of a compressed segment in order. They are valid during the call. */
export interface CompressedOutput {
  dictionary(copies: Uint8Array): void;
  records(records: Uint8Array): void;
}

/** Compresses the records of one segment. It holds the first ones back to take a dictionary. */
export class SegmentCompressor {
  /** The size of the records that are held back. */
  heldBytes = 0;
  readonly #output: CompressedOutput;
  readonly #sampledBytes: number;
  readonly #compressor = createRecordCompressor();
  /** Undefined once there is a dictionary. */
  #held: Uint8Array[] | undefined = [];
  /** The size that the held records have if they are compressed without a dictionary. */
  #bytesWithout = 0;
  #memory: Uint8Array = EMPTY_BYTES;

  constructor(output: CompressedOutput, segmentBytes: number) {
    this.#output = output;
    this.#sampledBytes = Math.min(SAMPLED_BYTES, segmentBytes / 2);
    this.#compressor.begin(EMPTY_BYTES);
  }

  /** Adds whole records of the log. */
  add(records: Uint8Array): void {
    if (this.#held === undefined) {
      this.#output.records(this.#compress(records));
      return;
    }
    this.#held.push(copyOf(records));
    this.heldBytes += records.length;
    this.#bytesWithout += this.#compress(records).length;
    if (this.heldBytes >= this.#sampledBytes) this.flush();
  }

  /** Passes on the records that are held back. */
  flush(): void {
    if (this.#held === undefined) return;
    const records = concatBytes(this.#held);
    this.#held = undefined;
    this.heldBytes = 0;
    const dictionary = sampleOf(records);
    let copies = encodeDictionary(dictionary);
    this.#compressor.begin(dictionary);
    let compressed = this.#compress(records);
    // The values that are in the dictionary shrink in any case, so only a larger gain counts.
    if (compressed.length + copies.length >= this.#bytesWithout) {
      copies = EMPTY_BYTES;
      this.#compressor.begin(EMPTY_BYTES);
      compressed = this.#compress(records);
    }
    this.#output.dictionary(copies);
    this.#output.records(compressed);
  }

  #compress(records: Uint8Array): Uint8Array {
    if (this.#memory.length < records.length) this.#memory = allocate(records.length);
    return this.#memory.subarray(0, this.#compressor.compress(records, this.#memory));
  }
}
