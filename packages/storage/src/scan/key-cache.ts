import type { KeyBlock } from '../hint-files/key-block.js';
import { BlockCache } from './block-cache.js';

/** Holds the current block of each source for a few passes that continue in a later read. */
const PASSING_BYTES = 4 * 1024 * 1024;

type Show = (number: number, block: KeyBlock | undefined) => void;

export interface KeyCacheOptions {
  /** Memory for blocks of hint files. */
  readonly keyCacheBytes: number;
  /**
   * Whether a pass over many keys fills the cache. An application may repeat its passes all the
   * time. Those of a node are upkeep, and must leave no memory behind.
   */
  readonly cachesPasses: boolean;
}

/**
 * Decides which blocks of hint files stay in memory. A pass, even one of many short reads, shows
 * itself by reading the neighbour of a block that was just read. Such blocks stay only briefly.
 */
export class KeyCache {
  readonly #kept: BlockCache;
  /** The blocks that were read last. Undefined with `cachesPasses`. */
  readonly #passing: BlockCache | undefined;

  constructor({ keyCacheBytes, cachesPasses }: KeyCacheOptions) {
    const passingBytes = cachesPasses ? 0 : Math.min(PASSING_BYTES, keyCacheBytes / 4);
    this.#kept = new BlockCache(keyCacheBytes - passingBytes);
    this.#passing = cachesPasses ? undefined : new BlockCache(passingBytes);
  }

  /** An upper bound, because a block can be in both parts. */
  get bytes(): number {
    return this.#kept.bytes + (this.#passing?.bytes ?? 0);
  }

  /**
   * Adds the blocks from `first` on, which a read of the block `wanted` has brought. `show` gets
   * each block that is cached, and undefined when it is evicted.
   */
  add(file: number, first: number, blocks: readonly KeyBlock[], wanted: number, show: Show): void {
    const [kept, passing] = [this.#kept, this.#passing];
    const neighbour = passing?.get(file, wanted - 1) ?? passing?.get(file, wanted + 1);
    const isPass = passing !== undefined && (blocks.length > 1 || neighbour !== undefined);
    for (const [place, block] of blocks.entries()) {
      const number = first + place;
      const update = this.#updater(file, number, show);
      passing?.add(file, number, block, update);
      // Blocks that are read ahead must not evict other blocks.
      if (!isPass && (number === wanted || kept.canAdd(block)))
        kept.add(file, number, block, update);
      update();
    }
  }

  #updater(file: number, number: number, show: Show): () => void {
    return () => show(number, this.#kept.get(file, number) ?? this.#passing?.get(file, number));
  }

  /** Removes the first `to` blocks of a deleted file. */
  forget(file: number, to: number): void {
    this.#kept.forget(file, to);
    this.#passing?.forget(file, to);
  }

  clear(): void {
    this.#kept.clear();
    this.#passing?.clear();
  }
}
