// @module-tag long

import { coveringSeeds, rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { runReplicate } from '../src/workloads/replicate-run.js';

it('copies stay equal, and apply each command once and in order, under all faults', async () => {
  const met = { restores: 0, failures: 0 };
  for (const seed of coveringSeeds(rounds(1), 2, () => met.restores > 0 && met.failures > 0)) {
    const { restores, failures } = await runReplicate(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    met.restores += restores;
    met.failures += failures;
  }
  // Otherwise the faults have met no snapshot and no command.
  expect(met.restores).toBeGreaterThan(0);
  expect(met.failures).toBeGreaterThan(0);
});
