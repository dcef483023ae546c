import { rounds } from '@dle/common/testing';
import { expect, onTestFinished, test } from 'vitest';
import {
  compareServers,
  hasRedis,
  randomScripts,
  startMemoryServer,
  startRedis,
} from '../src/testing/index.js';

/** `DLE_REDIS_SEED` repeats one seed. `DLE_TEST_EFFORT` multiplies their number. */
const seed = process.env.DLE_REDIS_SEED;
const seeds =
  seed === undefined ? Array.from({ length: rounds(6) }, (_, at) => at) : [Number(seed)];

test.skipIf(!hasRedis())('random scripts get the same replies (needs redis-server)', async () => {
  const redis = await startRedis();
  onTestFinished(() => redis.stop());
  const memory = await startMemoryServer();
  onTestFinished(() => memory.close());
  for (const seed of seeds) {
    const difference = await compareServers(redis, memory.backend.own, randomScripts(seed, 100));
    expect(difference, `DLE_REDIS_SEED=${seed}`).toBeUndefined();
  }
});
