import { crc32, MAX_KEY_BYTES } from '@dle/common';
import { readUint64, writeUint64 } from '@dle/common/internal';
import { headerChecksum, isIntact } from '../log/header.js';
import { RecordKind, recordBytes } from '../log/record.js';
import { nativeBinding } from '../native/native.js';
import { allocate } from '../shared/bytes.js';
import { corrupt, type Origin, unknownFormat } from '../shared/errors.js';
import { MAX_STORE_KEY_BYTES } from '../shared/limits.js';
import {
  BLOCK_HEADER_BYTES,
  type Block,
  ENTRY_BYTES,
  entryBytes,
  PLACE_BYTES,
  PLACE_STEP,
} from './key-block.js';

/*
 * A block of a hint file on disk. Each entry stores only what differs from the entry before. An
 * entry with a key of 16 bytes takes 7 to 10 bytes, and 38 in an unpacked block. Each reader
 * unpacks a block once.
 *
 *   ├─ header, 40 ─┼ entry ┼ entry ┼ entry ┼ … zeros … ┤ 8192
 *   entry ├ tag, 1 ┼ place, 0 3 4 ┼ index, 3 to 6 ┼ valueLength, 3, and kind, 1, or neither ┼ …
 *     … ┼ storedBytes / 8, 0 1 3 4 ┼ shared, 1 2 ┼ rest, 1 2 ┼ the rest of the key ┤
 */
export const PACKED_BLOCK_BYTES = 8_192;
/** The blocks of a hint file that has a key which is too long for a node. */
export const WIDE_BLOCK_BYTES = 36_864;

export function blockBytesFor(keyLength: number): number {
  return keyLength > MAX_KEY_BYTES ? WIDE_BLOCK_BYTES : PACKED_BLOCK_BYTES;
}

/** The unpacked length in the header of a block leaves out this many bytes of each entry. */
export const UNCOUNTED_BYTES = 4;
/**
 * Largest size of an unpacked block without those bytes, and with them. The limit matters for long
 * keys with a common prefix, which pack very well.
 */
export const MAX_COUNTED_BYTES: number = 64 * 1_024;
export const MAX_UNPACKED_BYTES: number = 80 * 1_024;
const VERSION = 2;
const MAGIC = 0x42454c44;

/** The first byte of an entry says which fields follow and how many bytes they take. */
export const Tag = {
  /** Size of the place. Without a place, the record follows the record of the entry before. */
  placeOf3: 1,
  placeOf4: 2,
  places: 3,
  /** Multiplied by the size of the index minus three. */
  index: 4,
  indexes: 12,
  /** Value length and kind follow. Without them, they are as in the entry before. */
  lengthAndKind: 16,
  longKey: 32,
  /** Size of `storedBytes`. Without it, the record has the size of one in the log. */
  sizeOf1: 64,
  sizeOf3: 128,
  sizeOf4: 192,
} as const;
const MIN_INDEX_BYTES = 3;

/** Writes the header and the checksums of a block. */
export function sealPackedBlock(
  bytes: Uint8Array,
  block: {
    readonly segment: number;
    readonly number: number;
    readonly count: number;
    /** Length of the entries, packed and unpacked. */
    readonly length: number;
    readonly unpackedLength: number;
  },
): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  view.setUint32(0, MAGIC, true);
  view.setUint8(4, VERSION);
  view.setUint8(5, 0);
  view.setUint16(6, BLOCK_HEADER_BYTES, true);
  writeUint64(view, 8, block.segment);
  view.setUint32(16, block.number, true);
  view.setUint32(20, block.count, true);
  view.setUint32(24, block.length, true);
  view.setUint32(28, crc32(bytes.subarray(BLOCK_HEADER_BYTES)), true);
  view.setUint32(32, block.unpackedLength, true);
  view.setUint32(36, headerChecksum(bytes, 0, BLOCK_HEADER_BYTES), true);
}

/** Verifies a block without unpacking it, and returns a view of it. Throws as `readPackedBlock`. */
export function verifyPackedBlock(
  bytes: Uint8Array,
  segment: number,
  number: number,
  origin: Origin,
): DataView {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < PACKED_BLOCK_BYTES)
    throw corrupt(origin, bytes.length, 'unexpected end of file');
  if (view.getUint32(0, true) !== MAGIC || !isIntact(bytes, view, 0, view.getUint16(6, true))) {
    throw corrupt(origin, 0, 'the block header is damaged');
  }
  const version = view.getUint8(4);
  if (version !== VERSION || view.getUint16(6, true) !== BLOCK_HEADER_BYTES) {
    throw unknownFormat(origin, 0, `block version ${version}`);
  }
  if (readUint64(view, 8) !== segment || view.getUint32(16, true) !== number) {
    throw corrupt(origin, 0, 'the block belongs to another file or position');
  }
  if (crc32(bytes.subarray(BLOCK_HEADER_BYTES)) !== view.getUint32(28, true)) {
    throw corrupt(origin, 0, 'the block has a wrong checksum');
  }
  return view;
}

/**
 * Verifies and unpacks the block `number` of the hint file of `segment`. The result is in memory
 * from `memoryFor`. Throws `DLE_CORRUPT`, `DLE_FORMAT`.
 */
export function readPackedBlock(
  bytes: Uint8Array,
  segment: number,
  number: number,
  origin: Origin,
  memoryFor: (bytes: number) => Uint8Array = allocate,
): Block {
  const view = verifyPackedBlock(bytes, segment, number, origin);
  const count = view.getUint32(20, true);
  const packedEnd = BLOCK_HEADER_BYTES + view.getUint32(24, true);
  const end = BLOCK_HEADER_BYTES + view.getUint32(32, true) + count * UNCOUNTED_BYTES;
  const size = end + count * PLACE_BYTES;
  if (packedEnd > bytes.length || size > MAX_UNPACKED_BYTES) {
    throw corrupt(origin, 20, `a block of ${packedEnd} bytes, unpacked ${end}, is too large`);
  }
  const unpacked = memoryFor(size);
  const packed = bytes.subarray(0, packedEnd);
  const isUnpacked = nativeBinding()?.unpackBlock(packed, unpacked, count) === true;
  if (!isUnpacked) unpack(packed, unpacked, count, origin);
  return { bytes: unpacked, count, end };
}

/** Unpacks a block as `native/pack.c` does, and reports what is wrong with a damaged one. */
function unpack(packed: Uint8Array, target: Uint8Array, count: number, origin: Origin): void {
  const view = new DataView(target.buffer, target.byteOffset, target.byteLength);
  const places = target.length - count * PLACE_BYTES;
  let [at, end] = [BLOCK_HEADER_BYTES, BLOCK_HEADER_BYTES];
  let place = 0;
  let lengthAndKind: number = RecordKind.put * 2 ** 24;
  let [lastKey, lastLength] = [0, 0];
  const take = (bytes: number): number => {
    if (at + bytes > packed.length) throw corrupt(origin, at, 'an entry is longer than the block');
    let value = 0;
    for (let byte = bytes - 1; byte >= 0; byte--) value = value * 256 + packed[at + byte]!;
    at += bytes;
    return value;
  };
  for (let entry = 0; entry < count; entry++) {
    const tag = take(1);
    const placeBytes = tag & Tag.places;
    if (placeBytes === Tag.places) throw unknownFormat(origin, at - 1, `tag ${tag}`);
    if (placeBytes !== 0) place = take(placeBytes + 2);
    const index = take(MIN_INDEX_BYTES + (tag & Tag.indexes) / Tag.index);
    if ((tag & Tag.lengthAndKind) !== 0) lengthAndKind = take(4);
    const kind = lengthAndKind >>> 24;
    if (kind !== RecordKind.put && kind !== RecordKind.delete) {
      throw unknownFormat(origin, at, `an entry of kind ${kind}`);
    }
    const sizeBytes = tag >= Tag.sizeOf4 ? 4 : tag >= Tag.sizeOf3 ? 3 : tag >= Tag.sizeOf1 ? 1 : 0;
    const size = take(sizeBytes);
    const lengthBytes = (tag & Tag.longKey) === 0 ? 1 : 2;
    const shared = take(lengthBytes);
    const keyLength = shared + take(lengthBytes);
    if (
      shared > lastLength ||
      keyLength > MAX_STORE_KEY_BYTES ||
      at + keyLength - shared > packed.length
    ) {
      throw corrupt(
        origin,
        at,
        `a key of ${keyLength} bytes shares ${shared} bytes with the key before`,
      );
    }
    const next = end + entryBytes(keyLength);
    if (next > places)
      throw corrupt(origin, at, 'the entries take more space than the header says');
    view.setUint32(next - 4, 0);
    view.setUint32(end, place, true);
    view.setUint32(end + 4, index >>> 0, true);
    view.setUint16(end + 8, index / 2 ** 32, true);
    view.setUint16(end + 10, keyLength, true);
    view.setUint32(end + 12, lengthAndKind, true);
    const stored = sizeBytes > 0 ? size * 8 : recordBytes(keyLength, lengthAndKind & 0xffffff);
    view.setUint32(end + 16, stored, true);
    const key = end + ENTRY_BYTES;
    target.copyWithin(key, lastKey, lastKey + shared);
    for (let byte = shared; byte < keyLength; byte++) target[key + byte] = packed[at++]!;
    view.setUint16(places + entry * PLACE_BYTES, end / PLACE_STEP, true);
    place += stored / 8;
    [lastKey, lastLength, end] = [key, keyLength, next];
  }
  if (at !== packed.length || end !== places) {
    throw corrupt(origin, at, 'the entries take less space than the header says');
  }
}
