import { ManualClock, turns } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { Pace } from '../../src/compaction/job-speed.js';

it('a job waits until its rate limit allows the next bytes', async () => {
  const clock = new ManualClock();
  const pace = new Pace(clock, 1_000);
  let waits = true;
  const kept = pace
    .keep(5_000, () => false)
    .then(() => {
      waits = false;
    });
  let passed = 0;
  for (; waits && passed < 10_000; passed += 100) {
    clock.pass(100);
    await turns(2);
  }
  await kept;
  expect(passed).toBe(5_000);
});
