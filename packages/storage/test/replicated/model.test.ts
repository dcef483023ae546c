// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { LogStore } from '../../src/index.js';
import { LEAST_LISTED } from '../../src/store/entry-files.js';
import { IndexComparison } from '../../src/test-support/index-comparison.js';
import { DIRECTORY } from '../support/logs.js';
import { stride } from '../support/stride.js';
import { Member, newTally } from './member.js';

const SEEDS = Number(process.env.DLE_SEEDS ?? rounds(4));
const FIRST_SEED = Number(process.env.DLE_SEED ?? testSeeds(1)[0]);
const LIVES = 4;
/** Every how many operations a crash is tested, at first. */
const STRIDE = stride(7);

const USUAL = { ...LEAST_LISTED };
beforeEach(() => IndexComparison.saveAlways());
afterEach(() => void Object.assign(LEAST_LISTED, USUAL));

async function named(seed: number, body: () => Promise<void>): Promise<void> {
  // With odd seeds, the small segments have entry files.
  LEAST_LISTED.segmentBytes = seed % 2 === 1 ? 0 : USUAL.segmentBytes;
  try {
    await body();
  } catch (cause) {
    throw new Error(`seed ${seed}: DLE_SEED=${seed} DLE_SEEDS=1 shows it again`, { cause });
  }
}

it(`a replicated store holds what its log says after replaced entries, floors and crashes (${SEEDS} seeds)`, async () => {
  const tally = newTally();
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    await named(seed, async () => {
      // With some seeds, compaction also runs in the background.
      const compaction = { automatic: seed % 3 === 0, bytesPerSecond: 0 };
      const member = new Member(seed, tally, { compaction });
      for (let life = 0; life < LIVES; life++) {
        if (member.below(3) > 0) member.vfs.plan({ crashAtOperation: 1 + member.below(300) });
        await member.runAndCrash(80);
        if (member.below(3) === 0) await member.damageHintFiles();
      }
      const store = await member.open();
      await member.check();
      await store.close();
      // A repair, which reads all files, finds no damage either.
      const { damage } = await LogStore.repair(DIRECTORY, {}, member);
      expect(damage).toEqual([]);
      await (await member.open()).close();
    });
  }
  if (SEEDS > 1) expect(tally.indexesLoaded).toBeGreaterThan(0);
  if (SEEDS < 20) return;
  for (const [what, times] of Object.entries(tally)) {
    expect([what, times > SEEDS]).toEqual([what, true]);
  }
});

it('a replicated store holds what its log says after a crash in any operation', async () => {
  const seeds = Math.ceil(SEEDS / 40);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + seeds; seed++) {
    await named(seed, async () => {
      for (let operation = 1, over = false; !over; operation += STRIDE + (operation >> 5)) {
        const member = new Member(seed);
        await member.runAndCrash(60);
        const { operations } = member.vfs;
        member.vfs.plan({ crashAtOperation: operation });
        await member.runAndCrash(30);
        over = member.vfs.operations - operations < operation;
        await member.run(0);
      }
    });
  }
});
