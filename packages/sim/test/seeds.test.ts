// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import type { SimEvent } from '../src/checks/coverage.js';
import { reasonFor } from '../src/reach/reasons.js';
import { SourceFiles } from '../src/reach/source-files.js';
import type { SimulationOptions } from '../src/simulation.js';

// V8 lists only the functions of modules that are loaded after this.
const files = new SourceFiles();
await files.begin();
const { Coverage } = await import('../src/checks/coverage.js');
const { Reach } = await import('../src/reach/reach.js');
const { matchingSeeds } = await import('../src/seed-filter.js');
const reach = new Reach(files);

/** The limit for further seeds in search of one fault. */
const MAX_FURTHER_SEEDS = 60;
const SHORT_SEEDS = 10;

/**
 * Yields further seeds whose plans have `event`, if it is a fault, and those of short runs first.
 * Whether a run completes it changes with each change of the product, so a fixed seed would not do.
 */
function* seedsWith(event: SimEvent): Generator<number> {
  const where = event.startsWith('fault: ') ? [event.replace('fault: ', 'faults=')] : [];
  const seeds = (short: boolean) =>
    matchingSeeds(1, { where, short, redis: false }).filter((seed) => !passed.has(seed));
  // Short runs have no Redis clients, and so no long steps.
  if (where.length > 0 && event !== 'fault: longStep') yield* seeds(true).take(SHORT_SEEDS);
  yield* seeds(false).take(MAX_FURTHER_SEEDS);
}

/** Whether any selection of so few seeds should meet the event. */
function isCommon(event: SimEvent): boolean {
  return (event.startsWith('fault: ') && event !== RARE) || COMMON.includes(event);
}

/** Only one of 25 seeds completes all steps of this scenario. */
const RARE: SimEvent = 'fault: overwriteEntries';

const COMMON: readonly SimEvent[] = [
  'crashed in an operation',
  'killed in an operation',
  'leadership transferred',
  'member added',
  'leader replaced',
  'several leaders at once',
  'states compared',
  'saved index loaded',
  'file compressed',
  'put acknowledged',
  'put of unknown outcome',
  'del acknowledged',
  'get answered',
  'dump compared',
  'call done',
  'call refused',
  'session opened',
  'lock granted',
  'watch event',
  'live map read',
  'redis: command answered',
  'redis: command of unknown outcome',
  'redis: collection compared',
  'redis: element delivered',
];

/** Each test gets it, because the timeout of a tag overrides that of a `describe`. */
const AN_HOUR = { timeout: 3_600_000 };
/** For seeds that have once found a fault. Any change of the code can give them another history. */
const RELEASE = { tags: 'release' };

const coverage = new Coverage();
/** The seeds that have run without options. */
const passed = new Set<number>();
const isMissing = (event: SimEvent): boolean => coverage.counts.get(event) === 0;

async function expectToPass(seed: number, options: SimulationOptions = {}): Promise<void> {
  const { counts, failure } = await reach.run(seed, options);
  coverage.add(counts);
  expect(failure?.message).toBeUndefined();
  if (options.redis === undefined) passed.add(seed);
}

describe('a simulated cluster', () => {
  it('violates no invariant under faults, and settles without them', AN_HOUR, async () => {
    // simulation.test.ts has the seeds 3 and 6.
    for (const seed of testSeeds(rounds(5), 8)) await expectToPass(seed);
  });

  it.each([
    ['a single fault at the planned end of a partitioned start', 546_630_036],
    ['a small hash whose fields were not added in sorted order', 270_102_468],
    ['a new leader whose disk hangs while it reads entries for its followers', 270_105_301],
    ['a degraded leader whose disk reads too slowly for its followers to keep up', 270_108_279],
  ])('passes with %s', RELEASE, async (_, seed) => {
    await expectToPass(seed);
  });

  it('leaves no gap and runs nothing late for clients that give up', AN_HOUR, async () => {
    for (const seed of testSeeds(rounds(1))) await expectToPass(seed, { redis: 'impatient' });
  });

  it('passes if a leader restarts after a partial answer to a client that has left', RELEASE, () =>
    expectToPass(452_190_003, { redis: 'impatient' }),
  );

  it('moves nothing in healthy but uneven clusters', AN_HOUR, async () => {
    for (const seed of testSeeds(rounds(1))) await expectToPass(seed, { redis: 'calm' });
  });
});

// The seeds above have done much of this. The search for the rest takes longer than they do.
describe('further seeds', { tags: 'release' }, () => {
  it('meet each fault and each common event', AN_HOUR, async () => {
    const wanted = [...coverage.counts.keys()].filter(isCommon);
    for (const event of wanted) {
      for (const seed of seedsWith(event)) {
        if (!isMissing(event)) break;
        await expectToPass(seed);
      }
    }
    expect(wanted.filter(isMissing)).toEqual([]);
  });

  it('meet each way in which a client gives up', AN_HOUR, async () => {
    const wanted = [...coverage.counts.keys()].filter((event) => event.includes('patient: '));
    for (let seed = 1; seed <= MAX_FURTHER_SEEDS && wanted.some(isMissing); seed++) {
      await expectToPass(seed, { redis: 'impatient' });
    }
    expect(wanted.filter(isMissing)).toEqual([]);
  });

  it(
    'run each kind of message and each file of the server that has no reason',
    AN_HOUR,
    async () => {
      const left = await reach.search(1, 300, console.log);
      expect(left.filter((name) => reasonFor(name) === undefined)).toEqual([]);
    },
  );
});
