import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('a key expires on time although a write waits for a majority', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  await redis.set('token', 'valid', 'EX', 8);
  await cluster.client.put('native', 'valid', { ttlMs: 8_000 });
  await redis.set('offer', 'valid', 'EX', 60);
  const endsAt = world.now + 60_000;
  await world.sleep(100);
  for (const id of [2, 3]) cluster.killNode(id);
  redis.set('session', 'x', 'EX', 3_600).catch(() => {});
  await world.sleep(15_000);
  await cluster.startNode(2);
  await cluster.leader();
  await cluster.converged();
  const reader = connect(1);
  expect(await reader.mget('session', 'token', 'native')).toEqual(['x', null, null]);
  expect(Math.abs((await reader.pttl('offer')) + world.now - endsAt)).toBeLessThan(20);
});

it('failovers add no time to a key', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  await redis.set('offer', 'valid', 'EX', 600);
  const endsAt = world.now + 600_000;
  for (let round = 0; round < 4; round++) {
    await world.sleep(1_000);
    const leader = await cluster.leader();
    // The followers have this write, and apply it only under the next leader.
    await connect(leader).set('session', 'x', 'EX', 3_600);
    cluster.partition(leader);
    cluster.killNode(leader);
    await cluster.leader();
    cluster.heal();
    await cluster.startNode(leader);
  }
  const leftMs = await connect(await cluster.leader()).pttl('offer');
  expect(Math.abs(leftMs + world.now - endsAt)).toBeLessThan(20);
});

it('followers know the clock of a new leader before their next regular probe', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  await redis.set('offer', 'valid', 'EX', 600);
  for (const id of [2, 3, 1]) {
    await cluster.client.transferLeadership(id);
    await cluster.converged();
    await world.sleep(20);
    for (const node of cluster.nodes) {
      const { coordinator, raft } = node!.internals.consensus!;
      expect(coordinator.clock.reading?.term).toBe(raft.core.term);
    }
  }
});
