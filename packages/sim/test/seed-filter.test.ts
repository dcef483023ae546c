import { expect, it } from 'vitest';
import { matchingSeeds } from '../src/seed-filter.js';
import { planOf } from '../src/seed-plan.js';

function firstOf(where: readonly string[], short: boolean): number[] {
  const seeds = matchingSeeds(1, { where, short, redis: false });
  return Array.from({ length: 5 }, () => seeds.next().value);
}

it('skips no seed without conditions', () => {
  expect(firstOf([], false)).toEqual([1, 2, 3, 4, 5]);
});

it('yields exactly the seeds whose plan meets all conditions', () => {
  const found = firstOf(['faults=crash', 'nodes=4..5', 'coldTimeouts', 'priorities=none'], false);
  const wanted = Array.from({ length: found.at(-1)! }, (_, at) => at + 1).filter((seed) => {
    const { faults, nodes, coldTimeouts, priorities } = planOf(seed);
    return faults.includes('crash') && [4, 5].includes(nodes) && coldTimeouts && !priorities;
  });
  expect(found).toEqual(wanted);
});

it('lets a condition replace the one of short runs on the same part of the plan', () => {
  for (const seed of firstOf(['redis.further=caches'], true)) {
    const { redis, nodes, singleFault } = planOf(seed);
    expect([redis?.further.includes('caches'), nodes, singleFault]).toEqual([true, 3, undefined]);
  }
});
