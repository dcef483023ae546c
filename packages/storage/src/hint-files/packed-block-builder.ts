import { RecordKind, recordBytes } from '../log/record.js';
import {
  BLOCK_HEADER_BYTES,
  entryBytes,
  type KeyEntry,
  lengthAndKindOf,
  PLACE_BYTES,
} from './key-block.js';
import {
  MAX_COUNTED_BYTES,
  PACKED_BLOCK_BYTES,
  sealPackedBlock,
  Tag,
  UNCOUNTED_BYTES,
} from './packed-block.js';

/** Packs entries in ascending key order into a block. `native/pack.c` does the same. */
export class PackedBlockBuilder {
  readonly #bytes: Uint8Array;
  #end = BLOCK_HEADER_BYTES;
  #unpackedEnd = BLOCK_HEADER_BYTES;
  count = 0;
  /** The values that the next entry does not need to repeat. */
  #place = 0;
  #lengthAndKind = RecordKind.put * 2 ** 24;
  #key: Uint8Array = new Uint8Array(0);
  #keyLength = 0;

  constructor(blockBytes: number = PACKED_BLOCK_BYTES) {
    this.#bytes = new Uint8Array(blockBytes);
  }

  /** Adds an entry with its relative log index. Returns false if the block has no space for it. */
  add(entry: Omit<KeyEntry, 'index'>, index: number): boolean {
    const { bytes, keyStart, keyEnd } = entry;
    const keyLength = keyEnd - keyStart;
    const unpackedEnd = this.#unpackedEnd + entryBytes(keyLength) - UNCOUNTED_BYTES;
    if (unpackedEnd + (this.count + 1) * PLACE_BYTES > MAX_COUNTED_BYTES) return false;
    const shared = this.#sharedWith(bytes, keyStart, keyLength);
    const place = entry.recordOffset / 8;
    const lengthAndKind = lengthAndKindOf(entry);
    const placeBytes = place === this.#place ? 0 : place < 2 ** 24 ? 3 : 4;
    const indexBytes = index < 2 ** 24 ? 3 : index < 2 ** 32 ? 4 : index < 2 ** 40 ? 5 : 6;
    const says = lengthAndKind !== this.#lengthAndKind;
    const lengthBytes = keyLength < 256 ? 1 : 2;
    const size = entry.storedBytes / 8;
    const isUsual = entry.storedBytes === recordBytes(keyLength, lengthAndKind & 0xffffff);
    const sizeBytes = isUsual ? 0 : size < 256 ? 1 : size < 2 ** 21 ? 3 : 4;
    const head = 1 + placeBytes + indexBytes + (says ? 4 : 0) + sizeBytes + 2 * lengthBytes;
    if (this.#end + head + keyLength - shared > this.#bytes.length) return false;
    this.#put(
      Math.max(0, placeBytes - 2) +
        (indexBytes - 3) * Tag.index +
        (says ? Tag.lengthAndKind : 0) +
        (lengthBytes === 1 ? 0 : Tag.longKey) +
        (isUsual ? 0 : sizeBytes === 1 ? Tag.sizeOf1 : sizeBytes === 3 ? Tag.sizeOf3 : Tag.sizeOf4),
      1,
    );
    this.#put(place, placeBytes);
    this.#put(index, indexBytes);
    if (says) this.#put(lengthAndKind, 4);
    this.#put(size, sizeBytes);
    this.#put(shared, lengthBytes);
    this.#put(keyLength - shared, lengthBytes);
    const target = this.#bytes;
    let end = this.#end;
    for (let from = keyStart + shared; from < keyEnd; from++) target[end++] = bytes[from]!;
    this.#end = end;
    this.#unpackedEnd = unpackedEnd;
    this.count++;
    this.#place = place + size;
    this.#lengthAndKind = lengthAndKind;
    this.#remember(entry, keyLength, shared);
    return true;
  }

  /** Completes the block. The result is valid until `clear`. */
  seal(segment: number, number: number): Uint8Array {
    const length = this.#end - BLOCK_HEADER_BYTES;
    const unpackedLength = this.#unpackedEnd - BLOCK_HEADER_BYTES;
    const { count } = this;
    sealPackedBlock(this.#bytes, { segment, number, count, length, unpackedLength });
    return this.#bytes;
  }

  clear(): void {
    this.#bytes.fill(0);
    this.#end = this.#unpackedEnd = BLOCK_HEADER_BYTES;
    this.count = this.#place = this.#keyLength = 0;
    this.#lengthAndKind = RecordKind.put * 2 ** 24;
  }

  #put(value: number, bytes: number): void {
    const target = this.#bytes;
    let rest = value;
    for (let left = bytes; left > 0; left--) {
      target[this.#end++] = rest % 256;
      rest = Math.floor(rest / 256);
    }
  }

  /** Returns the length of the prefix that the key shares with the key before. */
  #sharedWith(bytes: Uint8Array, start: number, length: number): number {
    const key = this.#key;
    const most = Math.min(length, this.#keyLength);
    let shared = 0;
    while (shared < most && key[shared] === bytes[start + shared]) shared++;
    return shared;
  }

  #remember(
    { bytes, keyStart }: Pick<KeyEntry, 'bytes' | 'keyStart'>,
    length: number,
    shared: number,
  ): void {
    if (this.#key.length < length) {
      const longer = new Uint8Array(Math.max(64, length * 2));
      longer.set(this.#key.subarray(0, shared));
      this.#key = longer;
    }
    const key = this.#key;
    for (let at = shared; at < length; at++) key[at] = bytes[keyStart + at]!;
    this.#keyLength = length;
  }
}
