import type { KeyBlock } from '../hint-files/key-block.js';

/** An upper limit for the number of blocks in a file. */
const BLOCKS_PER_FILE = 2 ** 21;

interface Held {
  readonly block: KeyBlock;
  readonly onRemoved: (() => void) | undefined;
}

/**
 * This byte of a block says whether it was used since the last search for blocks to evict. The
 * addon sets it too.
 */
export const USED = 0;

/**
 * A cache of hint file blocks with the clock algorithm: a used block gets a second chance before it
 * is evicted. Each read looks at a block of each source, so recording a use must be cheap.
 */
export class BlockCache {
  readonly #maxBytes: number;
  /** The next candidates for eviction come first. */
  readonly #blocks = new Map<number, Held>();
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(file: number, number: number): KeyBlock | undefined {
    const held = this.#blocks.get(file * BLOCKS_PER_FILE + number);
    if (held === undefined) return undefined;
    held.block.bytes[USED] = 1;
    return held.block;
  }

  /** Adds a block and evicts others if necessary. */
  add(file: number, number: number, block: KeyBlock, onRemoved?: () => void): void {
    const name = file * BLOCKS_PER_FILE + number;
    if (this.#blocks.has(name)) return;
    this.#bytes += block.bytes.length;
    for (const [oldest, held] of this.#blocks) {
      if (this.#bytes <= this.#maxBytes) break;
      this.#blocks.delete(oldest);
      if (held.block.bytes[USED] === 1) {
        held.block.bytes[USED] = 0;
        this.#blocks.set(oldest, held);
      } else this.#removed(held);
    }
    block.bytes[USED] = 1;
    this.#blocks.set(name, { block, onRemoved });
  }

  /** Whether the cache can take the block without evicting another one. */
  canAdd(block: KeyBlock): boolean {
    return this.#bytes + block.bytes.length <= this.#maxBytes;
  }

  /** Removes the first `to` blocks of a deleted file. */
  forget(file: number, to: number): void {
    for (let number = 0; number < to; number++) {
      const name = file * BLOCKS_PER_FILE + number;
      const held = this.#blocks.get(name);
      if (held === undefined) continue;
      this.#blocks.delete(name);
      this.#removed(held);
    }
  }

  clear(): void {
    const all = [...this.#blocks.values()];
    this.#blocks.clear();
    for (const held of all) this.#removed(held);
  }

  #removed({ block, onRemoved }: Held): void {
    this.#bytes -= block.bytes.length;
    onRemoved?.();
  }
}
