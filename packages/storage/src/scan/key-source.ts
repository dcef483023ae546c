import type { KeyBlock } from '../hint-files/key-block.js';
import type { Lookup } from '../native/lookup.js';
import type { ScanTask } from './task.js';

/**
 * Sorted keys in numbered blocks. A scan merges several sources. Tasks throw `DLE_CORRUPT`,
 * `DLE_FORMAT`, `DLE_IO`, `DLE_CLOSED`.
 */
export abstract class KeySource {
  /** Number of blocks. No block is empty. */
  abstract readonly count: number;
  /** No record has a higher log index. */
  abstract readonly lastIndex: number;

  /**
   * Whether the current state needs none of the records, because all are puts that were overwritten
   * or deleted.
   */
  get isSpent(): boolean {
    return false;
  }

  /** Returns the reads that `findCached` and `table` still need. They can run side by side. */
  preparations(): ScanTask<void>[] {
    return [];
  }

  /**
   * Loads the block `number`, and some of the blocks up to `last` if that costs little. `last` may
   * be lower than `number`.
   */
  abstract load(number: number, last: number): ScanTask<readonly KeyBlock[]>;

  /** Returns the block `number` if it is in memory. */
  abstract cached(number: number): KeyBlock | undefined;

  /**
   * Returns the block at which a read from `key` on begins. Its first key may be in a later one.
   */
  abstract findCached(key: Uint8Array, reverse: boolean): number;

  /** Returns what the addon searches. It leads to exactly the blocks that `cached` returns. */
  abstract table(lookup: Lookup): ArrayBuffer;

  /** As `findCached` in ascending order, for a source that may not be prepared. */
  *find(key: Uint8Array): ScanTask<number> {
    for (const preparation of this.preparations()) yield* preparation;
    return this.findCached(key, false);
  }
}

/** Prepared sources. The addon's list of their tables is made for the first scan. */
export interface SourceList {
  readonly sources: readonly KeySource[];
  tables: ArrayBuffer | undefined;
}
