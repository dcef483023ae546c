import { crc32, MAX_VALUE_BYTES } from '@dle/common';
import { crc32Between, EMPTY_BYTES } from '@dle/common/internal';
import {
  Namespace,
  RECORD_HEADER_BYTES,
  RecordKind,
  RecordView,
  recordBytes,
  sealRecord,
  writeRecord,
} from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import { decodeBlock } from './lz4-decode.js';
import {
  Form,
  formOf,
  INDEX_BITS,
  isShort,
  shortHeaderBytes,
  shortHeaderChecksum,
  WIDE,
} from './short-record.js';

export const NO_DICTIONARY: readonly Uint8Array[] = [EMPTY_BYTES];

/**
 * Reads the records of any segment: those of the log, and short ones. A dictionary looks like an
 * opaque record. The value of a compressed record is valid from `verifyPayload` to the next read.
 */
export class StoredRecord extends RecordView {
  /** Returns the copies of the file's dictionary that are worth a try. */
  dictionaries: () => readonly Uint8Array[] = () => NO_DICTIONARY;
  isShort = false;
  isCompressed = false;
  #headerBytes = RECORD_HEADER_BYTES;
  #decoded: Uint8Array = EMPTY_BYTES;
  #memory: Uint8Array = EMPTY_BYTES;

  override get keyStart(): number {
    return this.offset + this.#headerBytes;
  }

  override get value(): Uint8Array {
    return this.isCompressed ? this.#decoded : super.value;
  }

  get isDictionary(): boolean {
    return this.isShort && this.kind === RecordKind.opaque;
  }

  override readHeader(offset: number): void {
    if (!this.#begin(offset)) {
      super.readHeader(offset);
      return;
    }
    const { keyStart } = this;
    if (keyStart > this.bytes.length) throw this.#damaged('unexpected end of file');
    if (shortHeaderChecksum(this.bytes, offset, keyStart) !== this.#number(keyStart - 2, 2)) {
      throw this.#damaged('wrong header checksum');
    }
    this.#readShort();
    const { keyLength, valueLength, index } = this;
    const isPossible =
      keyLength <= MAX_STORE_KEY_BYTES &&
      valueLength <= (this.kind === RecordKind.delete ? 0 : MAX_VALUE_BYTES) &&
      keyStart + keyLength <= this.end &&
      (this.isDictionary ? index + keyLength === 0 : index > 0 && Number.isSafeInteger(index));
    if (!isPossible) throw this.#damaged('impossible header');
  }

  override moveTo(offset: number): void {
    if (this.#begin(offset)) this.#readShort();
    else super.moveTo(offset);
  }

  override verifyPayload(): void {
    if (!this.isCompressed) {
      super.verifyPayload();
      return;
    }
    const { bytes, keyStart, keyLength, valueLength, end } = this;
    if (end > bytes.length) throw this.#damaged('the record is truncated');
    if (this.#memory.length < valueLength) this.#memory = allocate(valueLength);
    this.#decoded = this.#memory.subarray(0, valueLength);
    const block = bytes.subarray(keyStart + keyLength, end);
    const ofKey = crc32Between(bytes, keyStart, keyStart + keyLength);
    const decode = nativeBinding()?.decodeBlock ?? decodeBlock;
    for (const dictionary of this.dictionaries()) {
      let used = decode(block, dictionary, this.#decoded);
      if (used === 0 || block.length - used >= 8) continue;
      while (used < block.length && block[used] === 0) used++;
      if (used === block.length && crc32(this.#decoded, ofKey) === this.payloadChecksum) return;
    }
    throw this.#damaged('wrong payload checksum');
  }

  /** Returns a verified put or delete as a record of the log. A short one gets the term 0. */
  expanded(): Uint8Array {
    if (!this.isShort) return this.bytes.subarray(this.offset, this.end);
    const bytes = Buffer.allocUnsafe(recordBytes(this.keyLength, this.valueLength));
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    bytes.fill(0, bytes.length - 8);
    writeRecord(view, 0, this);
    sealRecord(bytes, view, 0, 1);
    bytes.set(this.key, RECORD_HEADER_BYTES);
    bytes.set(this.value, RECORD_HEADER_BYTES + this.keyLength);
    return bytes;
  }

  /** Returns whether the record at `offset` is short. */
  #begin(offset: number): boolean {
    const tag = this.bytes[offset];
    this.offset = offset;
    this.isShort = isShort(tag);
    this.isCompressed = this.isShort && formOf(tag!) === Form.compressed;
    this.#headerBytes = this.isShort ? shortHeaderBytes(tag!) : RECORD_HEADER_BYTES;
    return this.isShort;
  }

  #readShort(): void {
    const { offset, keyStart } = this;
    const tag = this.bytes[offset]!;
    const form = this.isCompressed ? Form.put : formOf(tag);
    const wide = tag & WIDE ? 1 : 0;
    this.kind = form === Form.dictionary ? RecordKind.opaque : (form as RecordKind);
    this.namespace = Namespace.user;
    this.lastOfEntry = true;
    this.term = 0;
    this.keyLength = this.#number(offset + 1, 1 + wide);
    this.valueLength = this.#number(offset + 2 + wide, 2 + wide);
    this.index = this.#number(keyStart - 6 - (tag & INDEX_BITS), tag & INDEX_BITS);
    this.payloadChecksum = this.#number(keyStart - 6, 4);
    const bytes = this.isCompressed
      ? 8 * this.#number(offset + 4 + 2 * wide, 1 + 2 * wide)
      : (this.#headerBytes + this.keyLength + this.valueLength + 7) & ~7;
    this.end = offset + bytes;
  }

  #number(at: number, length: number): number {
    let value = 0;
    for (let byte = length - 1; byte >= 0; byte--) value = value * 256 + this.bytes[at + byte]!;
    return value;
  }

  #damaged(what: string): Error {
    return corrupt(this.origin, this.offset, what);
  }
}
