import { isDleError } from '@dle/common';
import { EMPTY_BYTES } from '@dle/common/internal';
import type { SealedFile } from '../files/catalog.js';
import { blockOffset } from '../hint-files/hint-file-format.js';
import { firstKeyOf, KeyBlock, keyAt, PLACE_BYTES } from '../hint-files/key-block.js';
import { MAX_UNPACKED_BYTES, readPackedBlock } from '../hint-files/packed-block.js';
import type { SegmentSlots } from '../key-index/position.js';
import type { SegmentFiles } from '../log/segment-files.js';
import type { Lookup } from '../native/lookup.js';
import { allocate } from '../shared/bytes.js';
import { corrupt } from '../shared/errors.js';
import type { VfsFile } from '../vfs/vfs.js';
import { USED } from './block-cache.js';
import { Fences } from './fences.js';
import type { KeyCache } from './key-cache.js';
import { KeySource } from './key-source.js';
import type { ReadFrom, ScanTask } from './task.js';

/** Holds an unpacked block until the addon has stripped it. */
const UNPACKED = allocate(MAX_UNPACKED_BYTES);
const reusedMemory = (bytes: number): Uint8Array => UNPACKED.subarray(0, bytes);

export interface HintFileSourceComponents {
  readonly hintFiles: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly cache: KeyCache;
  /** Set if the addon scans the blocks. */
  readonly lookup: Lookup | undefined;
  /** Whether the key index refers to a record of the file, or to a copy in progress. */
  readonly hasLiveRecords: (file: SealedFile) => boolean;
  /**
   * Reads `length` bytes at `position` if they are in memory. The result is valid until the next
   * call.
   */
  readonly readCached: (file: VfsFile, length: number, position: number) => Uint8Array | undefined;
  readonly readFrom: ReadFrom;
  /** Reads the keys of a segment from its records, because its hint file is damaged. */
  readonly rebuild: (file: SealedFile, damage: Error) => ScanTask<readonly KeyBlock[]>;
}

/**
 * The keys of a sealed file, read from its hint file. If a block is damaged or cannot be read, the
 * keys are read from the segment instead.
 */
export class HintFileSource extends KeySource {
  readonly file: SealedFile;
  readonly count: number;
  readonly lastIndex: number;
  /** Undefined until the source is prepared. */
  fences: Fences | undefined;
  /** All blocks, if they were made from the segment. */
  rebuilt: readonly KeyBlock[] | undefined;
  readonly #components: HintFileSourceComponents;
  /** The blocks that are in the cache. The table points to them. */
  readonly #blocks: (KeyBlock | undefined)[];
  #table: ArrayBuffer | undefined;

  constructor(components: HintFileSourceComponents, file: SealedFile) {
    super();
    this.#components = components;
    this.file = file;
    this.count = file.header.blocks;
    this.lastIndex = file.header.lastIndex;
    this.#blocks = new Array(this.count);
  }

  override get isSpent(): boolean {
    const { file } = this;
    // A new sorted table has no live records until the key index is updated.
    if (file.kind !== 'log' || file.header.tombstones > 0) return false;
    return !this.#components.hasLiveRecords(file);
  }

  override preparations(): ScanTask<void>[] {
    return this.fences === undefined ? [this.#prepare()] : [];
  }

  *load(number: number, last: number): ScanTask<readonly KeyBlock[]> {
    const cached = this.cached(number);
    if (cached !== undefined) {
      cached.bytes[USED] = 1;
      return [cached];
    }
    const { cache, lookup } = this.#components;
    const [first, end] = [Math.min(number, last), Math.max(number, last) + 1];
    const blocks =
      (yield* this.#read(first, end, lookup)) ??
      this.rebuilt!.slice(first, end).map((block) => this.#strip(block, lookup));
    cache.add(this.file.id, first, blocks, number, this.#show);
    return number === first ? blocks : blocks.reverse();
  }

  cached(number: number): KeyBlock | undefined {
    return this.#blocks[number];
  }

  findCached(key: Uint8Array, reverse: boolean): number {
    const number = this.fences!.find(key, reverse);
    const block = this.cached(number);
    if (block !== undefined) block.bytes[USED] = 1;
    return number;
  }

  table(): ArrayBuffer {
    return this.#table!;
  }

  readonly #show = (number: number, block: KeyBlock | undefined): void => {
    this.#components.lookup?.setBlock(this.table(), number, block?.bytes ?? EMPTY_BYTES);
    this.#blocks[number] = block;
  };

  *#prepare(): ScanTask<void> {
    if (this.fences !== undefined) return;
    const { blocks, fences } = this.file.header;
    // A hint file with a single block has no fences.
    const read = yield* fences === 0 ? this.#read(0, 1) : this.#read(blocks, blocks + fences);
    if (this.fences !== undefined) return;
    const hasFences = read !== undefined && fences > 0;
    this.fences = new Fences(
      hasFences ? read.flatMap(keysOf) : (read ?? this.rebuilt!).map(firstKeyOf),
    );
    this.#table = this.#components.lookup?.tableOfFile(this.fences.keys, this.fences.offsets);
  }

  /** Reads the blocks from `first` to `end`. Returns undefined if `rebuilt` replaces the file. */
  *#read(first: number, end: number, lookup?: Lookup): ScanTask<KeyBlock[] | undefined> {
    if (this.rebuilt !== undefined) return undefined;
    const { hintFiles, readCached, readFrom, slots, rebuild } = this.#components;
    const { id, header } = this.file;
    const { blockBytes } = header;
    const [offset, length] = [blockOffset(first, blockBytes), (end - first) * blockBytes];
    try {
      let bytes = readCached(hintFiles.get(id), length, offset);
      if (bytes === undefined) {
        bytes = allocate(length);
        bytes = bytes.subarray(0, yield* readFrom(() => hintFiles.get(id), bytes, offset));
      }
      const { path: name } = hintFiles.get(id);
      const blocks: KeyBlock[] = [];
      for (let at = 0; at < length; at += blockBytes) {
        const packed = bytes.subarray(at, at + blockBytes);
        const origin = { name, offset: offset + at };
        const number = first + blocks.length;
        const whole = readPackedBlock(packed, id, number, origin, lookup && reusedMemory);
        blocks.push(this.#strip(new KeyBlock(whole, slots.slotOf(id), header.firstIndex), lookup));
      }
      return blocks;
    } catch (thrown) {
      if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT', 'DLE_IO')) throw thrown;
      this.rebuilt ??= yield* rebuild(this.file, thrown);
      return undefined;
    }
  }

  #strip(block: KeyBlock, lookup: Lookup | undefined): KeyBlock {
    if (lookup === undefined) return block;
    const { count, slot, firstIndex } = block;
    const buffer = lookup.guideBlock(block.bytes, count, slot, firstIndex);
    if (buffer === undefined) {
      const name = this.#components.hintFiles.pathOf(this.file.id);
      throw corrupt({ name, offset: 0 }, 0, 'the keys of a block are not in order');
    }
    const bytes = new Uint8Array(buffer);
    const end = bytes.length - count * PLACE_BYTES;
    // The third and the fourth byte are the field `common` of the guide.
    return new KeyBlock({ bytes, count, end }, slot, firstIndex, bytes[2]! | (bytes[3]! << 8));
  }
}

function keysOf(block: KeyBlock): Uint8Array[] {
  return Array.from({ length: block.count }, (_, place) => keyAt(block, place));
}
