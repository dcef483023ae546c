// @module-tag long

import { coveringSeeds, rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { runTables } from '../src/workloads/tables-run.js';

it('transactions commit once, and indexes stay right, under all faults', async () => {
  let drops = 0;
  for (const seed of coveringSeeds(rounds(1), 6, () => drops > 0)) {
    const run = await runTables(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    drops += run.drops;
  }
  expect(drops).toBeGreaterThan(0);
});
