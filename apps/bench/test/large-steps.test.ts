// @module-tag long

import { hasRedis, startRedis } from '@dle/redis/test-support';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { largeTable, largeTargets } from '../src/large-steps/large-report.js';
import { LARGE_STEP_NAMES, LARGE_STEPS } from '../src/large-steps/large-steps.js';

describe.skipIf(!hasRedis())('a large step (needs redis-server)', () => {
  it.each(LARGE_STEP_NAMES)('%s passes its check only after it has run', async (name) => {
    const { host, port, stop } = await startRedis();
    const redis = new Redis({ host, port });
    onTestFinished(async () => {
      redis.disconnect();
      await stop();
    });
    const { run, check } = await LARGE_STEPS[name].prepare(redis, 'key', 2_500);
    await expect(check()).rejects.toThrow('wrong result');
    await run();
    await check();
  });
});

it('a refused step is a failed row, and reaches no target', () => {
  const common = { step: 'SORT', redisMs: 5, elections: 0, peakBytes: 1e8 } as const;
  const tenth = { ...common, size: 10, dleMs: 7 };
  const full = { ...common, size: 100, error: 'refused' };
  const results = largeTable([tenth, full]).cells.map((line) => line.at(-1));
  expect(results).toEqual(['result', 'right', 'FAILED']);
  expect(largeTargets([tenth, full]).map(({ reached }) => reached)).toEqual(Array(4).fill(false));
});
