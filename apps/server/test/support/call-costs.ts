import { overrideVfs, withFlush } from '@dle/storage/test-support';
import { world } from '@dle/virtual/testing';
import { type RedisCluster, startRedisCluster } from '../redis/redis-cluster.js';
import type { ClusterOptions, VirtualCluster } from './virtual-cluster.js';

/** The time of the one kind of wait that is being counted, in milliseconds. */
const UNIT_MS = 60;
/** Earlier work is over after this time, in milliseconds. */
const REST_MS = 8 * UNIT_MS;

/** How many waits of each kind a call has one after the other. One way is half a round trip. */
interface Cost {
  /** Round trips between clients and nodes. */
  readonly client: number;
  /** Round trips between nodes. */
  readonly nodes: number;
  readonly flushes: number;
}

export interface CountingCluster extends RedisCluster {
  /** Runs `call` three times, each time after `prepare`. Each run has one kind of wait. */
  readonly costOf: (call: () => Promise<unknown>, prepare?: () => unknown) => Promise<Cost>;
}

/** Starts nodes with Redis ports on virtual time. Node 1 leads. */
export async function startCountingCluster(
  size: number,
  options: ClusterOptions = {},
): Promise<CountingCluster> {
  let slow: keyof Cost | undefined;
  const startNode = (cluster: VirtualCluster, id: number) => {
    const vfs = overrideVfs(cluster.disks[id - 1]!.vfs, {}, (file) =>
      withFlush(file, async () => {
        if (slow === 'flushes') await world.sleep(UNIT_MS);
        await file.datasync();
      }),
    );
    return cluster.startNode(id, {}, { vfs });
  };
  const started = await startRedisCluster(size, options, startNode);
  world.network.holdRules.add((_packet, { host, remoteHost }) => {
    const kind = host <= size && remoteHost <= size ? 'nodes' : 'client';
    return kind === slow ? UNIT_MS / 2 : 0;
  });
  const costOf: CountingCluster['costOf'] = async (call, prepare) => {
    const cost = { client: 0, nodes: 0, flushes: 0 };
    for (const kind of ['client', 'nodes', 'flushes'] as const) {
      slow = kind;
      await prepare?.();
      await world.sleep(REST_MS);
      const beganAt = world.now;
      await call();
      cost[kind] = Math.round((2 * (world.now - beganAt)) / UNIT_MS) / 2;
    }
    slow = undefined;
    return cost;
  };
  return { ...started, costOf };
}
