import { coveringSeeds, rounds, testSeeds } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { Coverage, simulate } from '../../src/testing/index.js';

const SEEDS = rounds(150);
/** The seeds from 1 to this one meet every rare event. */
const COVERING_SEEDS = 400;
const LONG = { tags: 'long' };

describe('simulation', () => {
  it('finds no violation with the next 40 seeds', () => {
    const results = testSeeds(40, SEEDS + 1).map((seed) => simulate(seed));
    expect(results.reduce((sum, { committed }) => sum + committed, 0)).toBeGreaterThan(40 * 20);
  });

  it(`finds no violation with ${SEEDS} seeds, and covers every rare event`, LONG, () => {
    const coverage = new Coverage();
    let committed = 0;
    const unseen = () => [...coverage.counts].filter(([, count]) => count === 0);
    for (const seed of coveringSeeds(SEEDS, COVERING_SEEDS, () => unseen().length === 0)) {
      const result = simulate(seed);
      coverage.add(result.coverage);
      committed += result.committed;
    }
    expect(committed).toBeGreaterThan(SEEDS * 20);
    expect(unseen()).toEqual([]);
  });

  it('repeats a run with the same seed', () => {
    const hashes = [7, 8, 9].map((seed) => simulate(seed).hash);
    expect([7, 8, 9].map((seed) => simulate(seed).hash)).toEqual(hashes);
    expect(new Set(hashes).size).toBe(3);
  });

  it('is not changed by a trace', () => {
    let lines = 0;
    const watched = simulate(7, {
      trace: () => {
        lines++;
      },
    });
    expect(watched.hash).toBe(simulate(7).hash);
    expect(lines).toBeGreaterThan(watched.steps);
  });
});
