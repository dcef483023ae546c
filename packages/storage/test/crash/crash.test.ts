import { rounds } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { Coverage, type CrashEvent } from './coverage.js';
import { runCrashes } from './crash-run.js';
import { runSeeds } from './run-seeds.js';

/** Each mode has its own seeds. `DLE_SEED` is the first one. */
const SEEDS = rounds(40);
const FIRST_SEED =
  Number(process.env.DLE_SEED ?? 1) + (process.env.DLE_NATIVE === 'require' ? SEEDS : 0);

/** Seeds outside of that range that have found a defect. */
const KNOWN_SEEDS = [1_651, 2_006_119, 25_001_935, 90_002_870];

/** The first seed in which a repair reports lost keys. */
const SEED_WITH_LOST_KEYS = 231;

/** Events that the seeds from 1 on must meet, each within a number of seeds. */
const EVENTS: readonly (readonly [CrashEvent, number])[] = [
  ['value larger than a segment', 40],
  ['writes of one turn larger than a segment', 40],
  ['write refused, disk full', 40],
  ['opened after a crash', 40],
  ['opened after a kill', 40],
  ['recovered without the last writes', 40],
  ['recovered a write that was not acknowledged', 40],
  ['ended while opening', 40],
  ['ended while running', 40],
  ['ended while closing', 40],
  ['backup restored', 40],
  ['write of unknown outcome, poisoned', 200],
  ['interrupted backup refused', 200],
  ['repair interrupted', 200],
  ['repair with all lost keys reported', 200],
];

it(`a crashed store has all acknowledged writes and a prefix of the others (seeds ${FIRST_SEED} to ${FIRST_SEED + SEEDS - 1})`, async () => {
  const coverage = new Coverage();
  await runSeeds(FIRST_SEED, SEEDS, {}, (result) => coverage.add(result.coverage));
  // Some events are so rare that another range of seeds may miss them.
  if (FIRST_SEED > 1) return;
  coverage.add((await runCrashes(SEED_WITH_LOST_KEYS)).coverage);
  for (const [event, seeds] of EVENTS) {
    if (SEEDS >= seeds) expect([event, coverage.timesOf(event)]).not.toContain(0);
  }
}, 600_000);

it.each(KNOWN_SEEDS)(
  'seed %i, which has failed before, finds no violation',
  { tags: 'long' },
  async (seed) => {
    expect(await runCrashes(seed)).toMatchObject({ operations: expect.any(Number) });
  },
);
