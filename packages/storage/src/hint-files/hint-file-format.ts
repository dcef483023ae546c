import { readUint64, writeUint64 } from '@dle/common/internal';
import { headerChecksum, isIntact } from '../log/header.js';
import type { SegmentEnd } from '../log/log-options.js';
import { corrupt, type Origin, unknownFormat } from '../shared/errors.js';
import { PACKED_BLOCK_BYTES, WIDE_BLOCK_BYTES } from './packed-block.js';

/*
 * A hint file has a header with the checkpoint of its segment, and blocks of equal size. The blocks
 * of keys come first, then the fences with the first key of each block.
 *
 *   ├─ header, 128 ─┼─ keys, 8192 ─┼─ keys, 8192 ─┼ … ┼─ fences, 8192 ─┼ … ┤
 */
export const HINT_FILE_HEADER_BYTES = 128;
const VERSION = 2;
const FLAG_SORTED = 1;
const FLAG_COMPRESSED = 2;
const MAGIC: Uint8Array = Uint8Array.from(Buffer.from('DLEKEYS\n', 'latin1'));
const NAME = /^([0-9a-f]{16})\.directory$/;

/** The state of the log at the end of a segment. */
export interface Checkpoint extends SegmentEnd {
  /** Checksum of the bytes between the last frame and the end of the file. */
  readonly tailChecksum: number;
}

/** Sizes in a compressed sorted table. */
export interface CompressedSizes {
  /** The records of both copies of the dictionary. */
  readonly dictionaryBytes: number;
  /** What its puts and deletes would take as records of the log. */
  readonly plainBytes: number;
}

export interface HintFileHeader extends Checkpoint {
  /** Set for a compressed sorted table. */
  readonly compressed?: CompressedSizes | undefined;
  /** Whether it belongs to a sorted table and not to a log segment. */
  readonly sorted: boolean;
  /** Number of keys, and number of blocks with keys. */
  readonly keys: number;
  readonly blocks: number;
  /** See `blockBytesFor`. */
  readonly blockBytes: number;
  /** Number of keys whose newest record is a delete. */
  readonly tombstones: number;
  /** Number of fence blocks; 0 if there is only one block of keys. */
  readonly fences: number;
  /** Entries store their log indexes relative to this index. No index is lower. */
  readonly firstIndex: number;
}

/** Numbers in the header that are known when all blocks are complete. */
export type HintFileCounts = Pick<
  HintFileHeader,
  'keys' | 'tombstones' | 'blocks' | 'fences' | 'blockBytes'
>;

/** Returns the size of the hint file. */
export function hintFileBytes({ blocks, fences, blockBytes }: HintFileHeader): number {
  return blockOffset(blocks + fences, blockBytes);
}

/** Returns the offset of the block `number`. */
export function blockOffset(number: number, blockBytes: number): number {
  return HINT_FILE_HEADER_BYTES + number * blockBytes;
}

export function hintFileName(segment: number): string {
  return `${segment.toString(16).padStart(16, '0')}.directory`;
}

/**
 * Returns the segment of the hint file `name`, or `undefined` if it is not the name of a hint file.
 */
export function parseHintFileName(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

export function encodeHintFileHeader(header: HintFileHeader): Uint8Array {
  const bytes = new Uint8Array(HINT_FILE_HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  bytes.set(MAGIC);
  view.setUint8(8, VERSION);
  const { compressed } = header;
  view.setUint8(9, (header.sorted ? FLAG_SORTED : 0) + (compressed ? FLAG_COMPRESSED : 0));
  view.setUint16(10, HINT_FILE_HEADER_BYTES, true);
  view.setUint32(12, header.blockBytes, true);
  writeUint64(view, 16, header.segment);
  bytes.set(Buffer.from(header.storeId, 'hex'), 24);
  writeUint64(view, 40, compressed?.dictionaryBytes ?? header.lastSequence);
  view.setUint32(48, header.lastChecksum, true);
  view.setUint32(52, header.tailChecksum, true);
  writeUint64(view, 56, header.end);
  writeUint64(view, 64, header.segmentBytes);
  writeUint64(view, 72, header.lastIndex);
  writeUint64(view, 80, header.lastTerm);
  writeUint64(view, 88, compressed?.plainBytes ?? header.commit);
  writeUint64(view, 96, header.firstIndex);
  writeUint64(view, 104, header.keys);
  view.setUint32(112, header.blocks, true);
  view.setUint32(116, header.fences, true);
  view.setUint32(120, header.tombstones, true);
  view.setUint32(124, headerChecksum(bytes, 0, HINT_FILE_HEADER_BYTES), true);
  return bytes;
}

/**
 * Reads the header of the hint file of `segment`. Throws `DLE_CORRUPT`, and `DLE_FORMAT` if an
 * intact header has an unknown version.
 */
export function readHintFileHeader(
  bytes: Uint8Array,
  segment: number,
  origin: Origin,
): HintFileHeader {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const whole = bytes.length >= HINT_FILE_HEADER_BYTES;
  const begins = whole && Buffer.compare(bytes.subarray(0, MAGIC.length), MAGIC) === 0;
  const headerLength = begins ? view.getUint16(10, true) : 0;
  if (!isIntact(bytes, view, 0, headerLength))
    throw corrupt(origin, 0, 'the header of the hint file is damaged');
  const version = view.getUint8(8);
  const flags = view.getUint8(9);
  const blockBytes = view.getUint32(12, true);
  const isCompressed = flags === FLAG_SORTED + FLAG_COMPRESSED;
  const hasKnownFlags = flags <= FLAG_SORTED || isCompressed;
  if (version !== VERSION || headerLength !== HINT_FILE_HEADER_BYTES || !hasKnownFlags) {
    throw unknownFormat(origin, 0, `hint file version ${version}, flags ${flags}`);
  }
  if (blockBytes !== PACKED_BLOCK_BYTES && blockBytes !== WIDE_BLOCK_BYTES)
    throw unknownFormat(origin, 0, `blocks of ${blockBytes} bytes`);
  const header: HintFileHeader = {
    sorted: flags !== 0,
    compressed: isCompressed
      ? { dictionaryBytes: readUint64(view, 40), plainBytes: readUint64(view, 88) }
      : undefined,
    segment: readUint64(view, 16),
    storeId: bytes.subarray(24, 40).toHex(),
    lastSequence: isCompressed ? 0 : readUint64(view, 40),
    lastChecksum: view.getUint32(48, true),
    tailChecksum: view.getUint32(52, true),
    end: readUint64(view, 56),
    segmentBytes: readUint64(view, 64),
    lastIndex: readUint64(view, 72),
    lastTerm: readUint64(view, 80),
    commit: isCompressed ? 0 : readUint64(view, 88),
    firstIndex: readUint64(view, 96),
    keys: readUint64(view, 104),
    blocks: view.getUint32(112, true),
    blockBytes,
    fences: view.getUint32(116, true),
    tombstones: view.getUint32(120, true),
  };
  if (header.segment !== segment) {
    throw corrupt(origin, 0, `the hint file belongs to segment ${header.segment}`);
  }
  return header;
}
