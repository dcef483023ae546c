// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { describe, expect, it } from 'vitest';
import { faultRun } from './fault-run.js';
import { describeFault, scheduleOf } from './nemesis.js';

const SEEDS = testSeeds(rounds(0.6));
const DURATION_MS = 12_000;
/** Timeout on a busy machine. Each wait in a run has a shorter timeout with a better message. */
const LIMIT_MS = 180_000;

describe('the schedule of faults', () => {
  it('depends only on the seed', () => {
    const told = (seed: number) => scheduleOf(seed, DURATION_MS).map(describeFault);
    expect(told(1)).toEqual(told(1));
    expect(told(1)).not.toEqual(told(2));
    expect(scheduleOf(1, DURATION_MS).every(({ at, lastsMs }) => at + lastsMs <= DURATION_MS)).toBe(
      true,
    );
  });
});

describe('a cluster of processes under faults', () => {
  it.each(SEEDS)(
    'stays linearizable and loses nothing with seed %i',
    async (seed) => {
      const { problems, hits } = await faultRun({ seed, durationMs: DURATION_MS, hasJobs: false });
      expect(problems, `seed ${seed}:\n${hits.join('\n')}\n${problems.join('\n')}`).toEqual([]);
    },
    LIMIT_MS,
  );
});
