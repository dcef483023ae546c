// @module-tag long

import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { PATIENCE_MS } from '../support/eventually.js';

/** Returns a script that makes `count` strings of 20 kB, and keeps the last `kept` of them. */
const strings = (count: number, kept: number = count): string =>
  `local t = {} for i = 1, ${count} do t[i % ${kept}] = (('x'):rep(20000) .. i):upper() end return 1`;

async function startNode(setsFlags: '0' | '1'): Promise<Redis> {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=128');
  vi.stubEnv('DLE_V8_FLAGS', setsFlags);
  vi.stubEnv('DLE_STEP_TIMEOUT_MS', '70000');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await ProcessCluster.create({ nodes: 1, redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
  const redis = new Redis(cluster.redisPorts[0]!, '127.0.0.1', { maxRetriesPerRequest: 0 });
  onTestFinished(() => redis.disconnect());
  return redis;
}

it('a large young generation does not hide that a script has filled the heap', async () => {
  const redis = await startNode('1');
  for (let round = 0; round < 4; round++) {
    await expect(redis.eval(strings(1e9), 0)).rejects.toThrow(/DLE_LIMIT .*memory/);
  }
  expect(await redis.eval(strings(5_000, 300), 0)).toBe(1);
});

it('without the function gc, a greedy script is stopped too, with advice', async () => {
  const redis = await startNode('0');
  for (let round = 0; round < 4; round++) {
    await expect(redis.eval(strings(1e9), 0)).rejects.toThrow(/DLE_LIMIT .*--expose-gc/);
  }
  expect(await redis.eval(strings(10), 0)).toBe(1);
});
