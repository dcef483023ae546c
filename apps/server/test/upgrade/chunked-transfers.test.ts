// @module-tag release

import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { exchangeOwnValues } from '../redis/own-values.js';
import { MixedCluster, START_TIMEOUT_MS } from './mixed-cluster.js';

/** More than one chunk of a chunked transfer. */
const VALUE_BYTES = 4_500_000;

it('large commands and replies pass between old nodes and new ones', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ keptLog: '256MB', redis: true });
  onTestFinished(() => mixed.destroy());
  await mixed.restart(1, 'new');
  for (const [leader, follower] of [
    [1, 2],
    [2, 1],
  ] as const) {
    await mixed.ledBy(leader, async () => {
      const redis = new Redis(mixed.cluster.redisPorts[follower - 1]!, '127.0.0.1');
      onTestFinished(() => redis.disconnect());
      const value = `${leader}`.repeat(VALUE_BYTES);
      await redis.set('key', value);
      expect((await redis.getdel('key')) === value).toBe(true);
      await redis.multi().rpush('list', value).expire('list', 1_000).exec();
      expect((await redis.lpop('list')) === value).toBe(true);
    });
  }
});

it('large values keep their clients while the leadership moves beside old nodes', {
  timeout: 5 * START_TIMEOUT_MS,
}, async () => {
  const mixed = await MixedCluster.start({ keptLog: '256MB', redis: true });
  onTestFinished(() => mixed.destroy());
  const exchangeAt = (follower: number, leaders: readonly number[]): Promise<void> => {
    const connect = (): Redis => {
      const redis = new Redis(mixed.cluster.redisPorts[follower - 1]!, '127.0.0.1');
      onTestFinished(() => redis.disconnect());
      return redis;
    };
    return exchangeOwnValues(connect, async () => {
      for (const leader of [...leaders, ...leaders]) await mixed.ledBy(leader, () => sleep(200));
    });
  };
  await mixed.restart(1, 'new');
  await exchangeAt(1, [2, 3]);
  await mixed.restart(2, 'new');
  await exchangeAt(3, [1, 2]);
});
