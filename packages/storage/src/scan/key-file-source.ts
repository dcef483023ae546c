import { isDleError } from '@dle/common';
import type { SealedFile } from '../files/catalog.js';
import { compareEntry, entryAt, firstFrom, firstKeyOf, KeyBlock } from '../key-files/key-block.js';
import { blockOffset } from '../key-files/key-file-format.js';
import { PACKED_BLOCK_BYTES, readPackedBlock } from '../key-files/packed-block.js';
import type { SegmentSlots } from '../key-index/position.js';
import type { SegmentFiles } from '../log/segment-files.js';
import { allocate, copyOf } from '../shared/bytes.js';
import type { VfsFile } from '../vfs/vfs.js';
import type { KeyCache } from './key-cache.js';
import { KeyExtent } from './key-extent.js';
import type { KeySource, SealedSource } from './key-source.js';
import type { ReadFrom, ScanTask } from './task.js';

/** Largest number of blocks in one read. */
const MAX_AHEAD = 16;

export interface KeyFileSourceComponents {
  readonly keyFiles: SegmentFiles;
  readonly slots: SegmentSlots;
  readonly cache: KeyCache;
  /** Whether the key index refers to a record of the file. */
  readonly hasLiveRecords: (file: SealedFile) => boolean;
  /**
   * Reads `length` bytes at `position` if they are in memory. The result is valid until the next
   * call.
   */
  readonly readCached: (file: VfsFile, length: number, position: number) => Uint8Array | undefined;
  readonly readFrom: ReadFrom;
  /** Reads the keys of a segment from its records, because its key file is damaged. */
  readonly rebuild: (file: SealedFile, damage: Error) => ScanTask<KeySource>;
}

/**
 * The keys of a sealed file, read from its key file. If a block is damaged or cannot be read, the
 * keys are read from the segment instead.
 */
export class KeyFileSource implements SealedSource {
  readonly file: SealedFile;
  readonly extent: KeyExtent = new KeyExtent();
  readonly #components: KeyFileSourceComponents;
  #rebuilt: KeySource | undefined;
  #firstKey: Uint8Array | undefined;

  constructor(components: KeyFileSourceComponents, file: SealedFile) {
    this.#components = components;
    this.file = file;
  }

  get count(): number {
    return this.file.header.blocks;
  }

  get lastIndex(): number {
    return this.file.header.lastIndex;
  }

  get isSpent(): boolean {
    const { file } = this;
    // A new sorted segment has no live records until the key index is updated.
    if (file.kind !== 'log' || file.header.tombstones > 0) return false;
    return !this.#components.hasLiveRecords(file);
  }

  *load(number: number, last: number): ScanTask<readonly KeyBlock[]> {
    if (this.#rebuilt !== undefined) return yield* this.#rebuilt.load(number, last);
    const cached = this.#components.cache.get(this.file.id, number);
    if (cached !== undefined) return [cached];
    try {
      return yield* this.#read(number, last);
    } catch (thrown) {
      return yield* (yield* this.#rebuild(thrown)).load(number, last);
    }
  }

  cached(number: number): KeyBlock | undefined {
    if (this.#rebuilt !== undefined) return this.#rebuilt.cached(number);
    return this.#components.cache.get(this.file.id, number);
  }

  findCached(key: Uint8Array): number {
    const { blocks, fences } = this.file.header;
    if (fences === 0) return 0;
    if (this.#rebuilt !== undefined) return this.#rebuilt.findCached(key);
    const { cache } = this.#components;
    let [low, high] = [blocks, blocks + fences];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      const fence = cache.get(this.file.id, middle);
      if (fence === undefined) return -1;
      if (compareEntry(fence, 0, key) <= 0) low = middle;
      else high = middle;
    }
    const fence = cache.get(this.file.id, low);
    return fence === undefined ? -1 : blockBehind(fence, key);
  }

  *find(key: Uint8Array): ScanTask<number> {
    const { blocks, fences } = this.file.header;
    if (fences === 0) return 0;
    if (this.#rebuilt !== undefined) return yield* this.#rebuilt.find(key);
    try {
      let [low, high] = [blocks, blocks + fences];
      while (high - low > 1) {
        const middle = (low + high) >>> 1;
        if (compareEntry(yield* this.#loadOne(middle), 0, key) <= 0) low = middle;
        else high = middle;
      }
      return blockBehind(yield* this.#loadOne(low), key);
    } catch (thrown) {
      return yield* (yield* this.#rebuild(thrown)).find(key);
    }
  }

  /** Returns the lowest key. */
  *firstKey(): ScanTask<Uint8Array> {
    if (this.#firstKey === undefined) {
      const [block] = yield* this.load(0, 0);
      this.#firstKey = copyOf(firstKeyOf(block!));
    }
    return this.#firstKey;
  }

  /** The lowest key, if `firstKey` has read it before. */
  get cachedFirstKey(): Uint8Array | undefined {
    return this.#firstKey;
  }

  *#loadOne(number: number): ScanTask<KeyBlock> {
    const cached = this.#components.cache.get(this.file.id, number);
    return cached ?? (yield* this.#read(number, number))[0]!;
  }

  /** Reads the block `number` and some of the blocks up to `last`. */
  *#read(number: number, last: number): ScanTask<readonly KeyBlock[]> {
    const { cache, keyFiles, readCached: readNow, readFrom, slots } = this.#components;
    const { id, header } = this.file;
    const count = Math.min(Math.abs(last - number) + 1, MAX_AHEAD);
    const first = last < number ? number - count + 1 : number;
    let found = count * PACKED_BLOCK_BYTES;
    const offset = blockOffset(first);
    let bytes = readNow(keyFiles.get(id), found, offset);
    if (bytes === undefined) {
      bytes = allocate(found);
      found = yield* readFrom(() => keyFiles.get(id), bytes, offset);
    }
    const slot = slots.slotOf(id);
    const blocks: KeyBlock[] = [];
    for (let place = 0; place < count; place++) {
      const start = place * PACKED_BLOCK_BYTES;
      const end = Math.max(start, Math.min(start + PACKED_BLOCK_BYTES, found));
      const origin = { name: keyFiles.pathOf(id), offset: offset + start };
      const whole = readPackedBlock(bytes.subarray(start, end), id, first + place, origin);
      blocks.push(new KeyBlock(whole, slot, header.firstIndex));
    }
    if (number >= header.blocks) cache.addFences(id, number, blocks[0]!);
    else cache.add(id, first, blocks, number);
    return number === first ? blocks : blocks.reverse();
  }

  *#rebuild(thrown: unknown): ScanTask<KeySource> {
    if (!isDleError(thrown, 'DLE_CORRUPT', 'DLE_FORMAT', 'DLE_IO')) throw thrown;
    this.#rebuilt ??= yield* this.#components.rebuild(this.file, thrown);
    return this.#rebuilt;
  }
}

/**
 * Returns the number of the last block that begins with `key` or a lower key. `fence` is the block
 * of fences that has the entry for that block.
 */
function blockBehind(fence: KeyBlock, key: Uint8Array): number {
  const at = entryAt(fence, Math.max(0, firstFrom(fence, key, true) - 1));
  const { bytes } = fence;
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}
