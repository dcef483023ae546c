import { describe, expect, it } from 'vitest';
import { KeyBlock } from '../../src/hint-files/key-block.js';
import { BlockCache } from '../../src/scan/block-cache.js';

const BYTES = 100;

function block(): KeyBlock {
  return new KeyBlock({ bytes: new Uint8Array(BYTES), count: 1, end: BYTES }, 0, 0);
}

describe('the block cache', () => {
  it('respects its size and evicts unused blocks first', () => {
    const cache = new BlockCache(4 * BYTES);
    for (let number = 0; number < 4; number++) cache.add(1, number, block());
    // The eviction visits all used blocks once before it evicts one.
    cache.add(1, 4, block());
    cache.get(1, 2);
    cache.add(1, 5, block());
    cache.add(1, 6, block());
    expect(cache.bytes).toBe(4 * BYTES);
    expect([1, 2, 3].map((number) => cache.get(1, number) !== undefined)).toEqual([
      false,
      true,
      false,
    ]);
  });

  it('holds one block even if its size is 0', () => {
    const cache = new BlockCache(0);
    for (let number = 0; number < 9; number++) cache.add(1, number, block());
    expect(cache.bytes).toBe(BYTES);
  });
});
