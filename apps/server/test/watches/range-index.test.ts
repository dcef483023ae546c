import { compareBytes, SeededRandom } from '@dle/common';
import { rounds, testSeeds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { RangeIndex, type RangeNode } from '../../src/state/feed/range-index.js';

/** Short keys of a few letters, so that many ranges share their bounds. */
function randomKey(random: SeededRandom): Uint8Array {
  const length = random.nextUint32() % 4;
  return Uint8Array.from({ length }, () => [0, 1, 0x61, 0xff][random.nextUint32() % 4]!);
}

it('finds the same ranges as a linear search', () => {
  for (const seed of testSeeds(rounds(20))) {
    const random = new SeededRandom(seed);
    const index = new RangeIndex<number>({ random });
    const places = new Map<number, RangeNode<number>>();
    for (let step = 0; step < 300; step++) {
      if (random.nextUint32() % 3 > 0) {
        const lt = random.nextUint32() % 5 === 0 ? undefined : randomKey(random);
        places.set(step, index.add({ gte: randomKey(random), lt }, step));
      } else {
        const removed = [...places.keys()][random.nextUint32() % Math.max(places.size, 1)];
        if (removed === undefined) continue;
        index.remove(places.get(removed)!);
        places.delete(removed);
      }
      const key = randomKey(random);
      // The key is in the middle of a larger buffer.
      const bytes = Uint8Array.of(7, ...key, 7);
      const found: number[] = [];
      index.find({ bytes, keyStart: 1, keyLength: key.length }, (item) => found.push(item));
      const expected = [...places].filter(([, { range }]) => {
        const isBelow = range.lt === undefined || compareBytes(key, range.lt) < 0;
        return compareBytes(range.gte, key) <= 0 && isBelow;
      });
      expect(
        found.sort((a, b) => a - b),
        `seed ${seed}`,
      ).toEqual(expected.map(([item]) => item));
    }
  }
});
