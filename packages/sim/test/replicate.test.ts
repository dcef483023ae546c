import { rounds } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { runReplicate } from '../src/workloads/replicate-run.js';

it('copies stay equal, and apply each command once and in order, under all faults', async () => {
  const first = Number(process.env.DLE_TEST_SEED ?? 1);
  const met = { restores: 0, failures: 0 };
  for (let seed = first; seed <= first + rounds(1); seed++) {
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
