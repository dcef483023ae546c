import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import type { NodeComponents } from '../../src/index.js';
import type { LowerLimits } from '../../src/node/options.js';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('large reads take turns if the commands behind them have used up the memory', async () => {
  thresholds.untimedWork = 1_000;
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
  const small: LowerLimits & Partial<NodeComponents> = { limits: { maxSharedBytes: 1_000_000 } };
  const { redis } = await startRedisCluster(3, {}, (cluster, id) =>
    cluster.startNode(id, {}, small),
  );
  const items = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(100, '.'));
  await redis.rpush('list', ...items);
  const clients = await Promise.all(Array.from({ length: 30 }, () => RawConnection.open(2)));
  const behind = Array<string>(40).fill(`EXISTS ${'k'.repeat(1_000)}`);
  for (const client of clients) client.pipeline(['LRANGE list 0 -1', ...behind]);
  await world.sleep(1_500);
  for (const { heard } of clients) expect(heard).toEqual([items, ...behind.map(() => 0)]);
});
