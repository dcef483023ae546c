import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('replies to 50 clients when all disks have their writes', async () => {
  const adminToken = 'an-administrators-token';
  const { cluster } = await startRedisCluster(3, { adminToken });
  const coreOf = (id: number) => cluster.node(id).internals.consensus!.raft.core;
  const work = async (_: unknown, at: number): Promise<void> => {
    const app = await RawConnection.open(1 + (at % 3), `AUTH ${adminToken}`, 'INCR n');
    const written = coreOf(1).status().commit;
    expect(await app.send(at % 2 ? 'WAIT 2 0' : 'WAITAOF 1 2 0')).toEqual(at % 2 ? 2 : [1, 2]);
    for (const id of [1, 2, 3]) expect(coreOf(id).durableIndex).toBeGreaterThanOrEqual(written);
  };
  await Promise.all(Array.from({ length: 50 }, work));
});

it.each([
  [1, 0],
  [3, 2],
])('waits for no more than the %i nodes that there are', async (size, replicas) => {
  const { redis } = await startRedisCluster(size);
  expect(await redis.wait(9, 0)).toBe(replicas);
});

it('counts a node without a Redis port', async () => {
  const { redis } = await startRedisCluster(3, {}, (cluster, id) =>
    cluster.startNode(id, id === 3 ? { redisPort: undefined } : {}),
  );
  expect(await redis.wait(2, 0)).toBe(2);
});

it('does not count a paused node, and waits for it until the timeout', async () => {
  const { cluster, redis } = await startRedisCluster(5);
  cluster.processOf(5).pause();
  await redis.set('a', 1);
  const began = world.clock.now();
  expect([await redis.wait(2, 0), await redis.wait(3, 0)]).toEqual([2, 3]);
  expect(await redis.multi().wait(4, 0).exec()).toEqual([[null, 2]]);
  expect(world.clock.now() - began).toBeLessThan(300);
  expect(await redis.wait(4, 5_000)).toBe(3);
  expect(Math.floor((world.clock.now() - began) / 1_000)).toBe(5);
  const waiting = redis.wait(4, 0);
  cluster.processOf(5).resume();
  expect(await waiting).toBe(4);
});

it('waits for a leader that is killed and comes back', async () => {
  const { cluster } = await startRedisCluster(3);
  const app = await RawConnection.open(2, 'SET a 1');
  cluster.killNode(1);
  const replies = Promise.all([app.send('WAIT 2 0'), app.send('GET a')]);
  await world.sleep(20_000);
  expect(app.heard).toEqual([]);
  await cluster.startNode(1);
  expect(await replies).toEqual([2, '1']);
});

it('ends with CLIENT UNBLOCK, with the connection, and with the node', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  cluster.killNode(3);
  const apps = await Promise.all([1, 1, 1].map((id) => RawConnection.open(id, 'SET a 1')));
  const id = await apps[0]!.send('CLIENT ID');
  const replies = apps.map((app) => app.send('WAIT 2 0'));
  await world.sleep(1_000);
  expect(await redis.info('clients')).toContain('blocked_clients:3\r');
  await redis.client('UNBLOCK', `${id}`);
  apps[1]!.close();
  await world.sleep(1_000);
  expect(await redis.info('clients')).toContain('blocked_clients:1\r');
  await cluster.stopNode(1);
  expect(await Promise.all(replies)).toEqual([1, '-closed', '-closed']);
});

it('stops waiting for a node that is removed', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  cluster.killNode(3);
  const waiting = redis.wait(2, 0);
  await cluster.clientOf(1).removeMember(3);
  expect(await waiting).toBe(1);
});
