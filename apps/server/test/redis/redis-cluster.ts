import { LeapClock } from '@dle/common/testing';
import { Redis } from 'ioredis';
import { onTestFinished } from 'vitest';
import type { NodeState } from '../../src/node/node-state.js';
import { MemoryCluster } from '../support/memory-cluster.js';
import type { TestClusterOptions } from '../support/test-cluster.js';

export interface RedisCluster {
  readonly cluster: MemoryCluster;
  /** Connects to the Redis port of node `id`. The client never sends a command twice. */
  readonly connect: (id: number) => Redis;
  /** A client of node 1, which leads at first. */
  readonly redis: Redis;
}

/** Starts nodes with Redis ports in this process. Their clock runs at the real speed. */
export async function startRedisCluster(
  size: number,
  options: TestClusterOptions = {},
): Promise<RedisCluster> {
  const cluster = await MemoryCluster.start(size, { redisPort: 0, ...options }, new LeapClock(1));
  onTestFinished(() => cluster.close());
  const connect = (id: number): Redis => {
    const port = (cluster.node(id).internals as NodeState).redisPort!;
    const redis = new Redis({ port, retryStrategy: () => null, enableReadyCheck: false });
    onTestFinished(() => redis.disconnect());
    return redis;
  };
  return { cluster, connect, redis: connect(1) };
}
