// @module-tag long

import { coveringSeeds, rounds } from '@dle/common/test-support';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runQueue } from '../src/workloads/queue-run.js';

it('each job is counted once while workers are killed, paused and cut off, and leaders crash', async () => {
  const warn = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => warn.mockRestore());
  let repeats = 0;
  for (const seed of coveringSeeds(rounds(1), 3, () => repeats > 0)) {
    const met = await runQueue(seed).catch((cause: unknown) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    repeats += met.repeats;
  }
  expect(warn).not.toHaveBeenCalled();
  // Otherwise the faults have not met any job.
  expect(repeats).toBeGreaterThan(0);
});
