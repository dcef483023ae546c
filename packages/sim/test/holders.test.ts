// @module-tag long

import { coveringSeeds, rounds } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { HOLDER_FAULTS } from '../src/holders/holder-faults.js';
import { runHolders } from '../src/holders/holders-run.js';

it('processes that share a directory go on through all faults of its holders', {
  timeout: 1_800_000,
}, async () => {
  const missing = new Set(Object.keys(HOLDER_FAULTS));
  for (const seed of coveringSeeds(rounds(1), 20, () => missing.size === 0)) {
    const caused = await runHolders(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    for (const name of caused) missing.delete(name);
  }
  expect([...missing]).toEqual([]);
});
