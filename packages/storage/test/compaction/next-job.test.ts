import { turns } from '@dle/common/test-support';
import { expect, it } from 'vitest';
import { keyOf } from '../support/compacting.js';
import { Machine } from '../support/logs.js';
import { openStore } from '../support/stores.js';

/** Each key fills a segment, and a job takes at most 256 of them. */
const KEYS = 300;
const VALUE = 'v'.repeat(3_000);
const STEP_MS = 5;
/** Delay of a check without a finished job. */
const LOOK_MS = 250;

it('starts the next job at once, and not only at the next check', async () => {
  const machine = new Machine();
  const filled = await openStore(machine, { durability: 'none', compaction: { automatic: false } });
  for (let n = 0; n < KEYS; n++) await filled.put(keyOf(n), VALUE);
  await filled.close();
  await using store = await openStore(machine, { compaction: { bytesPerSecond: 0 } });
  let idleMs = 0;
  for (let passed = 0; store.stats().compaction.jobs < 2; passed += STEP_MS) {
    // Each flushed write schedules a check.
    await store.put('another', 'v');
    await turns(20);
    const { compaction, isCompacting } = store.stats();
    if (compaction.jobs === 1 && !isCompacting) idleMs += STEP_MS;
    machine.clock.pass(STEP_MS);
    expect(passed).toBeLessThan(60_000);
  }
  expect(idleMs).toBeLessThan(LOOK_MS / 10);
});
