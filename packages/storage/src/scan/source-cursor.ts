import type { KeyBlock } from '../key-files/key-block.js';
import type { KeySource } from './key-source.js';
import type { Bound } from './range.js';
import type { ScanTask } from './task.js';

/** Largest number of blocks in one read. */
const MAX_AHEAD = 16;

/** Returns the blocks of a source in ascending or descending order. */
export class SourceCursor {
  readonly #blocks: KeySource;
  readonly #step: 1 | -1;
  /** Number of the next block to load. */
  #next: number;
  /** Loaded blocks. The first `#taken` of them were returned already. */
  #ahead: readonly KeyBlock[] = [];
  #taken = 0;
  #reads = 0;
  #block: KeyBlock | undefined;

  constructor(blocks: KeySource, reverse: boolean) {
    this.#blocks = blocks;
    this.#step = reverse ? -1 : 1;
    this.#next = reverse ? blocks.count - 1 : 0;
  }

  /** The block that was returned last. */
  get block(): KeyBlock {
    return this.#block!;
  }

  /** As `start`, but returns `undefined` if that needs a read. */
  startCached(start: Bound | undefined): KeyBlock | undefined {
    const blocks = this.#blocks;
    const number = start === undefined ? this.#next : blocks.findCached(start.key);
    const block = number < 0 ? undefined : blocks.cached(number);
    if (block === undefined) return undefined;
    this.#next = number + this.#step;
    this.#reads = 1;
    this.#block = block;
    blocks.extent.note(block, number, blocks.count);
    return block;
  }

  /** Returns the block that may contain `start`, or the first block. */
  *start(start: Bound | undefined): ScanTask<KeyBlock> {
    if (start !== undefined) this.#next = yield* this.#blocks.find(start.key);
    return (yield* this.next())!;
  }

  /** Returns the next block, or `undefined` at the end. */
  *next(): ScanTask<KeyBlock | undefined> {
    if (this.#taken < this.#ahead.length) {
      this.#block = this.#ahead[this.#taken++];
      return this.#block;
    }
    const { count } = this.#blocks;
    const next = this.#next;
    if (next < 0 || next >= count) return undefined;
    // The first reads are small, because many scans need only a few keys.
    const ahead = Math.min(2 ** this.#reads++, MAX_AHEAD) - 1;
    const last = Math.min(Math.max(next + ahead * this.#step, 0), count - 1);
    const blocks = yield* this.#blocks.load(next, last);
    this.#next = next + blocks.length * this.#step;
    this.#ahead = blocks;
    this.#taken = 1;
    this.#block = blocks[0];
    return this.#block;
  }

  /** Returns the place of the first entry in reading direction. */
  firstPlace(block: KeyBlock): number {
    return this.#step > 0 ? 0 : block.count - 1;
  }
}
