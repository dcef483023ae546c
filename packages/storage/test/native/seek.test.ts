// @module-tag long

import { SeededRandom } from '@dle/common';
import { rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

type Below = (limit: number) => number;

const bytesOf = (key: string): Buffer => Buffer.from(key, 'latin1');
const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');
const letters = (below: Below, length: number, alphabet = '\0\x01a\xff'): string =>
  Array.from({ length }, () => alphabet[below(alphabet.length)]).join('');

/** Each shape is hard for another step of the search. */
const SHAPES: Record<string, (below: Below) => string> = {
  'end in zeros and begin other keys': (below) => letters(below, 1 + below(14)),
  'share a long prefix': (below) => 'p'.repeat(600) + letters(below, below(9)),
  'differ only behind a shortened fence': (below) =>
    letters(below, 2) + '/'.repeat(40) + letters(below, 150),
  'are in spaces of all lengths': (below) => 's'.repeat(3 ** below(6)) + letters(below, below(60)),
};

const CASES = Object.keys(SHAPES).flatMap((shape) =>
  Array.from({ length: rounds(1) }, (_, seed) => [shape, seed + 1] as const),
);

it.each(CASES)('short ranges find keys that %s (seed %i)', async (shape, seed) => {
  const random = new SeededRandom(seed);
  const below: Below = (limit) => random.nextUint32() % limit;
  // A small cache evicts blocks that open iterators still read.
  const keyCacheBytes = seed % 2 === 0 ? 100_000 : 2 ** 26;
  const compaction = { automatic: false, bytesPerSecond: 0 };
  const options = { segmentSize: 96 * 1024, keyCacheBytes, compaction };
  await using store = await openStore(new Machine(seed), options);
  const model = new Map<string, string>();
  const used: string[] = [];
  for (let batch = 0; batch < 40; batch++) {
    const operations = Array.from({ length: 100 }, () => {
      const key = used[below(5 * used.length + 1)] ?? SHAPES[shape]!(below);
      const value = `${used.push(key)}`;
      if (below(8) > 0) model.set(key, value);
      else model.delete(key);
      if (!model.has(key)) return { type: 'del' as const, key: bytesOf(key) };
      return { type: 'put' as const, key: bytesOf(key), value };
    });
    await store.batch(operations);
    if (batch === 25) await store.compact();
  }
  const pairs = [...model].sort(([one], [other]) => (one < other ? -1 : 1));
  const near = (place: number): string => {
    const [key] = pairs[place % pairs.length]!;
    return [`${key}\0`, key.slice(0, -1), key.slice(0, below(key.length))][below(6)] ?? key;
  };
  await using pass = store.keys();
  const passed: string[] = [];
  for (let read = 0; read < 300; read++) {
    const place = below(pairs.length);
    const [low, high] = [near(place), near(place + below(8))];
    const [lower, upper] = [['gt', 'gte'][below(3)], ['lt', 'lte'][below(3)]];
    const [reverse, limit] = [below(2) === 0, 1 + below(6)];
    const expected = pairs
      .filter(([key]) => !lower || key > low || (lower === 'gte' && key === low))
      .filter(([key]) => !upper || key < high || (upper === 'lte' && key === high));
    if (reverse) expected.reverse();
    const range = {
      ...(lower && { [lower]: bytesOf(low) }),
      ...(upper && { [upper]: bytesOf(high) }),
    };
    const found = await store.iterator({ ...range, reverse, limit }).all();
    expect(found.map((pair) => pair.map(textOf))).toEqual(expected.slice(0, limit));
    passed.push(...pass.nextvSync(15).map(textOf));
  }
  expect(passed).toEqual(pairs.map(([key]) => key));
});
