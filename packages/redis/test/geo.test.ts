// @module-tag long
import { expect, test } from 'vitest';
import { readInSlices } from '../src/internal.js';
import { withDefaults } from '../src/minimal-keyspace.js';
import { FREE_REPLIES } from '../src/testing/free-replies.js';
import { GEO_COMMANDS } from '../src/testing/random-geo.js';
import { bulkText, replyOf } from '../src/testing/reply-texts.js';
import { Store, stepOf } from './command-store.js';
import { compareWithRedis } from './type-comparison.js';

compareWithRedis('geo', GEO_COMMANDS);

test.each([
  ['15315242.1354', '15315242.1355', true],
  ['15315242.1354', '15315242.1356', false],
  ['242.1354', '242.1355', false],
])('the comparison takes the distances %s and %s for equal: %s', (one, other, areAlike) => {
  const [left, right] = [replyOf(bulkText(one)), replyOf(bulkText(other))];
  expect(FREE_REPLIES.geodist!(left, right, [])).toBe(areAlike);
});

/** 200 times 100 points, a hundredth of a degree apart. */
function grid(): Store {
  const wordsOf = (at: number) => [
    `${(at % 200) / 100}`,
    `${Math.floor(at / 200) / 100}`,
    `m${at}`,
  ];
  return new Store().fill('GEOADD k', 20_000, wordsOf);
}

test('a search reads its cells, and not the set', () => {
  const store = grid();
  store.keyspace.budget = 100_000;
  const near = store.run('GEOSEARCH k FROMMEMBER m10100 BYRADIUS 1.2 km') as string[];
  expect(near.sort()).toEqual(['m10099', 'm10100', 'm10101', 'm10300', 'm9900']);
  expect(store.run('GEOSEARCH k FROMLONLAT 1 0 BYRADIUS 900 km COUNT 3 ANY')).toHaveLength(3);
  expect(() => store.run('GEOSEARCH k FROMLONLAT 1 0 BYRADIUS 900 km')).toThrow('out of time');
});

test('a wide search pauses, and its count keeps the first of the whole order', () => {
  const store = grid();
  const line = 'GEOSEARCH k FROMLONLAT 0.7031 0.4017 BYBOX 900 900 km DESC';
  const all = store.run(line) as string[];
  expect(all).toHaveLength(20_000);
  expect(store.run(`${line} COUNT 700`)).toEqual(all.slice(0, 700));
  const slices = [...readInSlices(stepOf(`${line} COUNT 1`), withDefaults(store.keyspace), 2)!];
  expect(slices.length).toBeGreaterThan(30);
});

test('STOREDIST stores distances in the unit of the search', () => {
  const store = new Store();
  store.run('GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania');
  store.run('GEOSEARCHSTORE near k FROMLONLAT 15 37 BYRADIUS 200 km STOREDIST');
  expect(Number(store.run('ZSCORE near Catania'))).toBeCloseTo(56.441_257_870_158, 9);
});
