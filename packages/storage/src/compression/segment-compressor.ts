import { EMPTY_BYTES } from '@dle/common';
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

  /** Whether enough records are held back for a dictionary. */
  get hasSample(): boolean {
    return this.heldBytes >= this.#sampledBytes;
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
  }

  /**
   * Passes on the records that are held back. A step handles about as many as one call of `add`.
   * No records may be added before the last step.
   */
  *flush(): Generator<void, void> {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    const dictionary = sampleOf(held);
    const copies = encodeDictionary(dictionary);
    this.#compressor.begin(dictionary);
    const compressed: Uint8Array[] = [];
    for (const records of held) {
      yield;
      compressed.push(copyOf(this.#compress(records)));
    }
    // The values that are in the dictionary shrink in any case, so only a larger gain counts.
    const bytesWith = compressed.reduce((sum, { length }) => sum + length, copies.length);
    const helps = bytesWith < this.#bytesWithout;
    if (!helps) this.#compressor.begin(EMPTY_BYTES);
    this.#output.dictionary(helps ? copies : EMPTY_BYTES);
    for (const [place, records] of held.entries()) {
      yield;
      this.heldBytes -= records.length;
      this.#output.records(helps ? compressed[place]! : this.#compress(records));
    }
  }

  #compress(records: Uint8Array): Uint8Array {
    if (this.#memory.length < records.length) {
      this.#memory = allocate(Math.max(records.length, 2 * this.#memory.length));
    }
    return this.#memory.subarray(0, this.#compressor.compress(records, this.#memory));
  }
}
