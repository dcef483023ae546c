import { EMPTY_BYTES } from '@dle/common/internal';
import { RecordView } from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import type { RecordCompressor } from '../native/native-binding.js';
import { allocate } from '../shared/bytes.js';
import { Lz4Encoder } from './lz4-encoder.js';
import { Form, writeShortRecord } from './short-record.js';

/** A shorter value cannot shrink by an eighth. */
const LEAST_COMPRESSED_BYTES = 16;
const MAX_SKIPPED_BYTES = 32 * 1024;

/** Creates a compressor, in the addon if that is loaded. Both write the same bytes. */
export function createRecordCompressor(): RecordCompressor {
  return nativeBinding()?.createRecordCompressor() ?? new TypescriptCompressor();
}

/**
 * A value that does not shrink by an eighth stays as it is. The longer such values follow each
 * other, the more of them are not even tried.
 */
export class TypescriptCompressor implements RecordCompressor {
  #encoder: Lz4Encoder | undefined;
  #memory: Uint8Array = EMPTY_BYTES;
  /** The size of the values that have not shrunk since the last one that has. */
  #failedBytes = 0;
  #skippedBytes = 0;

  begin(dictionary: Uint8Array): void {
    this.#encoder = new Lz4Encoder(dictionary);
    this.#failedBytes = this.#skippedBytes = 0;
  }

  compress(records: Uint8Array, target: Uint8Array): number {
    const record = new RecordView(records);
    let end = 0;
    while (record.end < records.length) {
      record.moveTo(record.end);
      const { value, kind } = record;
      const block = this.#blockOf(value);
      end = writeShortRecord(target, end, block ? Form.compressed : kind, record, block ?? value);
    }
    return end;
  }

  #blockOf(value: Uint8Array): Uint8Array | undefined {
    const { length } = value;
    if (length < LEAST_COMPRESSED_BYTES) return undefined;
    if (length <= this.#skippedBytes) {
      this.#skippedBytes -= length;
      return undefined;
    }
    if (this.#memory.length < length) this.#memory = allocate(2 * length);
    const size = this.#encoder!.encode(value, this.#memory.subarray(0, length - (length >> 3)));
    this.#failedBytes = size === 0 ? this.#failedBytes + length : 0;
    this.#skippedBytes = Math.min(Math.floor(this.#failedBytes / 8), MAX_SKIPPED_BYTES);
    return size === 0 ? undefined : this.#memory.subarray(0, size);
  }
}
