import { concatBytes } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import { RecordKind } from '../log/record.js';

/*
 * A block of keys in memory. It holds entries in key order and, at its end, the position of each
 * entry. Readers use these positions for binary search and to read in both directions. Blocks on
 * disk are packed (`packed-block.ts`).
 *
 *   ├─ header, 40 ─┼ entry ┼ entry ┼ entry ┼ … zeros … ┼ place ┼ place ┼ place ┤
 *   entry ├ offset / 8 ┼ index ┼ keyLength ┼ valueLength ┼ kind ┼ storedBytes ┼ key ┼ zeros to 4 ┤
 *         0            4       10          12            15     16            20
 *   place ├ offset of an entry in the block, / 4 ┤ 2
 *
 * `valueLength` has only the low 24 bits. A longer value is never compressed, so `storedBytes` has
 * the others.
 *
 * The scans of the addon use stripped blocks. There the common prefix of all keys and a guide for
 * searches (`native/seek.h`) follow the header, and the entries have only the rest of their keys.
 */
export const BLOCK_HEADER_BYTES = 40;
export const ENTRY_BYTES = 20;
export const ENTRY_KEY_LENGTH = 10;
export const ENTRY_KIND = 15;
export const PLACE_BYTES = 2;
/** Entries begin at multiples of this number. */
export const PLACE_STEP = 4;

/** Returns the four bytes of an entry with `valueLength` and `kind`. */
export function lengthAndKindOf({
  valueLength,
  kind,
}: Pick<KeyEntry, 'valueLength' | 'kind'>): number {
  return (valueLength & 0xffffff) | (kind << 24);
}

/** Returns the size of an entry with its key and padding. */
export function entryBytes(keyLength: number): number {
  return ENTRY_BYTES + ((keyLength + 3) & ~3);
}

export interface Block {
  readonly bytes: Uint8Array;
  /** Number of entries. */
  readonly count: number;
  /** Offset after the last entry. */
  readonly end: number;
  /** The length of the prefix that the entries leave out. `KeyEntryView` does not add it. */
  readonly stripped?: number;
}

/** A block whose entries belong to a known segment. */
export class KeyBlock implements Block {
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly end: number;
  /** Slot of the segment with the records. */
  readonly slot: number;
  /** Entries store their log indexes relative to this index. */
  readonly firstIndex: number;
  readonly stripped: number;

  constructor({ bytes, count, end }: Block, slot: number, firstIndex: number, stripped = 0) {
    this.stripped = stripped;
    this.bytes = bytes;
    this.count = count;
    this.end = end;
    this.slot = slot;
    this.firstIndex = firstIndex;
  }
}

/** What a hint file says about the newest record of a key. */
export interface KeyEntry {
  /** The key is in `bytes` from `keyStart` to `keyEnd`. */
  readonly bytes: Uint8Array;
  readonly keyStart: number;
  readonly keyEnd: number;
  /** Offset of the record in its segment. */
  readonly recordOffset: number;
  readonly index: number;
  readonly valueLength: number;
  readonly kind: RecordKind;
  /** Size of the record in its segment. */
  readonly storedBytes: number;
}

/** Returns an entry that the caller fills again for each key, to avoid an allocation per key. */
export function reusableEntry(): { -readonly [Field in keyof KeyEntry]: KeyEntry[Field] } {
  return {
    bytes: EMPTY_BYTES,
    keyStart: 0,
    keyEnd: 0,
    recordOffset: 0,
    index: 0,
    valueLength: 0,
    kind: RecordKind.put,
    storedBytes: 0,
  };
}

/** Reads the entries of a verified block, one at a time. */
export class KeyEntryView {
  #view: DataView;
  bytes: Uint8Array;
  /** Offset of the record in its segment. */
  recordOffset = 0;
  /** Log index minus the first index of the block. */
  relativeIndex = 0;
  valueLength = 0;
  kind: RecordKind = RecordKind.put;
  /** Size of the record in its segment. */
  storedBytes = 0;
  /** The key is in `bytes` from `keyStart` to `keyEnd`. */
  keyStart = 0;
  keyEnd = 0;
  /** Offset of the next entry. */
  end = 0;

  constructor(block: Uint8Array) {
    this.bytes = block;
    this.#view = new DataView(block.buffer, block.byteOffset, block.byteLength);
  }

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyStart, this.keyEnd);
  }

  /** Compares the keys as `compareBytes` does, four bytes at a time and without subarrays. */
  compareKey(other: KeyEntryView): number {
    const [start, otherStart] = [this.keyStart, other.keyStart];
    const [length, otherLength] = [this.keyEnd - start, other.keyEnd - otherStart];
    const shorter = Math.min(length, otherLength);
    const words = shorter & ~3;
    const [view, otherView] = [this.#view, other.#view];
    for (let at = 0; at < words; at += 4) {
      const difference = view.getUint32(start + at) - otherView.getUint32(otherStart + at);
      if (difference !== 0) return difference;
    }
    for (let at = words; at < shorter; at++) {
      const difference = this.bytes[start + at]! - other.bytes[otherStart + at]!;
      if (difference !== 0) return difference;
    }
    return length - otherLength;
  }

  /** Changes the current entry in the block. */
  setRecordOffset(offset: number): void {
    this.recordOffset = offset;
    this.#view.setUint32(this.keyStart - ENTRY_BYTES, offset / 8, true);
  }

  moveTo(at: number): void {
    const view = this.#view;
    const keyLength = view.getUint16(at + 10, true);
    const lengthAndKind = view.getUint32(at + 12, true);
    this.recordOffset = view.getUint32(at, true) * 8;
    this.relativeIndex = view.getUint32(at + 4, true) + view.getUint16(at + 8, true) * 2 ** 32;
    this.kind = (lengthAndKind >>> 24) as RecordKind;
    this.storedBytes = view.getUint32(at + 16, true);
    const low = lengthAndKind & 0xffffff;
    this.valueLength =
      low + (this.storedBytes > 0xffffff ? (this.storedBytes - low) & ~0xffffff : 0);
    this.keyStart = at + ENTRY_BYTES;
    this.keyEnd = this.keyStart + keyLength;
    this.end = at + entryBytes(keyLength);
  }
}

/** Returns the offset of the entry number `place`. */
export function entryAt({ bytes, count }: Block, place: number): number {
  const at = bytes.length - (count - place) * PLACE_BYTES;
  return (bytes[at]! | (bytes[at + 1]! << 8)) * PLACE_STEP;
}

/** Returns the lowest key. */
export function firstKeyOf(block: Block): Uint8Array {
  return keyAt(block, 0);
}

/** Returns the key of the entry number `place`. It may be a part of the block. */
export function keyAt(block: Block, place: number): Uint8Array {
  const { bytes } = block;
  const at = entryAt(block, place);
  const length = bytes[at + 10]! | (bytes[at + 11]! << 8);
  const rest = bytes.subarray(at + ENTRY_BYTES, at + ENTRY_BYTES + length);
  return !block.stripped ? rest : concatBytes([prefixOf(block), rest]);
}

/** Returns the bytes that the entries of a block leave out. */
export function prefixOf({ bytes, stripped = 0 }: Block): Uint8Array {
  return bytes.subarray(BLOCK_HEADER_BYTES, BLOCK_HEADER_BYTES + stripped);
}

/**
 * Compares the key of the entry number `place` with `key`, which must begin with the prefix of the
 * block. Negative if the entry comes first.
 */
export function compareEntry(block: Block, place: number, key: Uint8Array): number {
  const { bytes, stripped = 0 } = block;
  const entry = entryAt(block, place);
  const length = bytes[entry + 10]! | (bytes[entry + 11]! << 8);
  return compareRanges(bytes, entry + ENTRY_BYTES, length, key, stripped, key.length - stripped);
}

/** Compares two ranges of bytes without creating subarrays. */
export function compareRanges(
  a: Uint8Array,
  startA: number,
  lengthA: number,
  b: Uint8Array,
  startB: number,
  lengthB: number,
): number {
  const shorter = Math.min(lengthA, lengthB);
  for (let at = 0; at < shorter; at++) {
    const difference = a[startA + at]! - b[startB + at]!;
    if (difference !== 0) return difference;
  }
  return lengthA - lengthB;
}

/**
 * Returns the number of the first entry whose key is `key` or higher. With `above`, the key must be
 * higher. Returns `count` if there is none.
 */
export function firstFrom(block: Block, key: Uint8Array, above: boolean): number {
  const { bytes, stripped = 0, count } = block;
  const shared = Math.min(stripped, key.length);
  const side = compareRanges(bytes, BLOCK_HEADER_BYTES, stripped, key, 0, shared);
  if (side !== 0) return side > 0 ? 0 : count;
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareEntry(block, middle, key);
    if (order < 0 || (above && order === 0)) low = middle + 1;
    else high = middle;
  }
  return low;
}
