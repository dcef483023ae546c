import { coveringSeeds, rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { runCompression } from '../src/workloads/compression-run.js';
import { runErase } from '../src/workloads/erase-run.js';
import { runExpiry } from '../src/workloads/expiry-run.js';
import { runHandover } from '../src/workloads/handover-run.js';
import { runHangingRead } from '../src/workloads/hanging-read-run.js';
import { runPoison } from '../src/workloads/poison-run.js';
import { runRecovery } from '../src/workloads/recovery-run.js';
import { runRedelivery } from '../src/workloads/redelivery-run.js';
import { runRepair } from '../src/workloads/repair-run.js';
import { runStore } from '../src/workloads/store-run.js';

const LONG = { tags: 'long', timeout: 1_800_000 };
const RELEASE = { ...LONG, tags: 'release' };

/** The most seeds in search of a result. */
const MOST_SEEDS = 20;

/** Each condition in `wanted` must hold for the result of some seed. */
async function runAll<Result>(
  count: number,
  run: (seed: number) => Promise<Result>,
  wanted: ((result: Result) => boolean)[],
) {
  const results: Result[] = [];
  const missing = () => wanted.filter((isMet) => !results.some(isMet));
  for (const seed of coveringSeeds(rounds(count), MOST_SEEDS, () => missing().length === 0)) {
    const result = await run(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    results.push(result);
  }
  expect(missing().map(String)).toEqual([]);
  return results;
}

it('keys expire neither early nor late through outages', LONG, async () => {
  await runAll(2, runExpiry, [(result) => result > 0]);
});

it('backups and dumps hold nothing that was erased', LONG, async () => {
  await runAll(1, runErase, []);
});

it('a recovery keeps the acknowledged writes of all survivors', LONG, async () => {
  const runs = await runAll(3, runRecovery, [(run) => run.hadLongerLog, (run) => run.wasJoint]);
  expect(runs.every(({ kept }) => kept > 0)).toBe(true);
});

it('a pipeline has no gap behind a script during which two leaders are lost', LONG, async () => {
  await runAll(1, runPoison, [(refused) => refused === 1]);
});

it('a planned handover fails no call, repeats no pop and costs no lock', LONG, async () => {
  await runAll(3, runHandover, [(run) => run.wasBehind]);
});

it('a handover may end more than an election timeout after it has begun', RELEASE, async () => {
  for (const seed of [100, 160]) await runHandover(seed);
});

it('nodes compress only after a committed upgrade, and repair compressed files', LONG, async () => {
  await runAll(1, runCompression, [(dictionaries) => dictionaries > 0]);
});

it('a store gets over a lack of space, bad blocks and a clean-up job', LONG, async () => {
  await runAll(1, runStore, []);
});

it('the repair of a single node keeps its tokens, lifetimes and collections', LONG, async () => {
  await runAll(2, (seed) => runRepair(seed, 2), []);
});

it('a leader whose disk hangs in a read is replaced', LONG, async () => {
  await runAll(1, runHangingRead, []);
});

it('redelivery loses no pop, and repeats only those in flight at a lost node', LONG, async () => {
  await runAll(1, runRedelivery, [(repeated) => repeated > 0]);
});

it('redelivery passes with the seeds that have found a fault', RELEASE, async () => {
  // Here a node is paused between two replies of a pipeline.
  await runRedelivery(253_900_001);
  // Here a node is cut off after a reply has arrived, and before its witness has heard of it.
  await runRedelivery(401_410_006);
});
