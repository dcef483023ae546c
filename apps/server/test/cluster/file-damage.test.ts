// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { damageRun } from './damage-run.js';

const DAMAGE_KINDS = rounds(4);
/**
 * Number of cases that suffices for at least one repair. Which damage needs a repair depends on the
 * files.
 */
const ENOUGH_FOR_A_REPAIR = 20;
/** Limit for one run, because a node waits longer before each further repair. */
const MOST_IN_ONE_RUN = 10;

it('a cluster of processes repairs damaged files and loses nothing', async () => {
  let repaired = 0;
  for (let seed = testSeeds(1, 3)[0]!, left = DAMAGE_KINDS; left > 0; seed++) {
    const count = Math.min(left, MOST_IN_ONE_RUN);
    const { problems, cases, repairs } = await damageRun({ seed, count });
    expect(problems, `seed ${seed}:\n${[...cases, ...problems].join('\n')}`).toEqual([]);
    repaired += repairs;
    left -= count;
  }
  if (DAMAGE_KINDS >= ENOUGH_FOR_A_REPAIR) expect(repaired).toBeGreaterThan(0);
}, 600_000);
