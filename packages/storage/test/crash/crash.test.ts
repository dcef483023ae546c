import { coveringSeeds, rounds, testSeeds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { Coverage, type CrashEvent } from './coverage.js';
import { runCrashes } from './crash-run.js';
import { runSeeds } from './run-seeds.js';

const IS_NATIVE = process.env.DLE_NATIVE === 'require';
/** The seeds from 1 on have to meet all `EVENTS`, which takes 200. */
const COVERING_SEEDS = 200;
const FIRST_MODE_SEEDS = rounds(60);
const SEEDS = IS_NATIVE ? rounds(15) : FIRST_MODE_SEEDS;
/** Each mode has its own seeds. `DLE_SEED` is the first one. */
const FIRST_SEED =
  Number(process.env.DLE_SEED ?? testSeeds(1)[0]) + (IS_NATIVE ? FIRST_MODE_SEEDS : 0);

/** Seeds outside of that range that have found a defect. */
const KNOWN_SEEDS = [
  1_651, 2_006_119, 25_001_935, 90_002_870, 271_270_048, 270_104_454, 736_910_118,
];

/** The first seed in which a repair reports lost keys. */
const SEED_WITH_LOST_KEYS = 234;

/** Events that the seeds from 1 on must meet. */
const EVENTS: readonly CrashEvent[] = [
  'value larger than a segment',
  'writes of one turn larger than a segment',
  'write refused, disk full',
  'opened after a crash',
  'opened after a kill',
  'saved index loaded',
  'recovered without the last writes',
  'recovered a write that was not acknowledged',
  'ended while opening',
  'ended while running',
  'ended while closing',
  'backup restored',
  'write of unknown outcome, poisoned',
  'interrupted backup refused',
  'repair interrupted',
  'repair with all lost keys reported',
];

it('a crashed store has all acknowledged writes and a prefix of the others (a few further seeds)', async () => {
  let runs = 0;
  await runSeeds(FIRST_SEED + SEEDS, 6, {}, () => void runs++);
  expect(runs).toBe(6);
});

it(`a crashed store has all acknowledged writes and a prefix of the others (seeds ${FIRST_SEED} to ${FIRST_SEED + SEEDS - 1})`, {
  tags: 'long',
}, async () => {
  const coverage = new Coverage();
  await runSeeds(FIRST_SEED, SEEDS, {}, (result) => coverage.add(result.coverage));
  if (IS_NATIVE) return;
  coverage.add((await runCrashes(SEED_WITH_LOST_KEYS)).coverage);
  const isCovered = () => EVENTS.every((event) => coverage.timesOf(event) > 0);
  for (const seed of coveringSeeds(0, COVERING_SEEDS, isCovered)) {
    if (seed >= FIRST_SEED && seed < FIRST_SEED + SEEDS) continue;
    await runSeeds(seed, 1, {}, (result) => coverage.add(result.coverage));
  }
  for (const event of EVENTS) expect([event, coverage.timesOf(event)]).not.toContain(0);
});

it.each(KNOWN_SEEDS)(
  'seed %i, which has failed before, finds no violation',
  // The addon makes little difference on a disk in memory.
  { tags: IS_NATIVE ? 'release' : 'long' },
  async (seed) => {
    expect(await runCrashes(seed)).toMatchObject({ operations: expect.any(Number) });
  },
);
