import { expect, test } from 'vitest';
import { sharesOf } from '../mutants/shares.ts';

const COSTS = { share: 100, start: 10, seedOf: () => 3 };

/** A mutant that takes 10 seconds more than its number of seeds. */
const mutant = (seeds: number) => ({
  name: `${seeds}`,
  file: '',
  mistake: '',
  seeds,
  flags: [],
});

test('each mutant is in one share, and no share takes too long', () => {
  const shares = sharesOf([60, 50, 20, 90, 15, 5].map(mutant), COSTS);
  expect(shares.map((share) => share.map(({ seeds }) => seeds))).toEqual([
    [60, 20],
    [50, 15, 5],
    [90],
  ]);
});

test('a mutant that takes longer than a share is refused', () => {
  expect(() => sharesOf([mutant(93)], COSTS)).toThrow('93 needs too many seeds');
});
