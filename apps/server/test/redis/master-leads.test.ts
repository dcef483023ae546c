// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import type { ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';
import { RawConnection } from './raw-connection.js';
import { elect, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

async function masterAt(id: number): Promise<number> {
  const sentinel = await RawConnection.open(id);
  const address = await sentinel.send('SENTINEL GET-MASTER-ADDR-BY-NAME dle');
  sentinel.close();
  return Number(`${(address as string[])[0]}`.split('.').at(-1));
}

const raftOf = (cluster: VirtualCluster, id: number) =>
  cluster.nodes[id - 1]?.internals.consensus?.raft;

function leadsSoon(cluster: VirtualCluster, id: number): Promise<unknown> {
  return world.until(`node ${id} as the leader`, () => raftOf(cluster, id)?.isLeader, 5_000);
}

async function expectRest(cluster: VirtualCluster, leader: number): Promise<void> {
  const { term } = raftOf(cluster, leader)!.core;
  await world.sleep(10_000);
  expect(raftOf(cluster, leader)!.core).toMatchObject({ term, role: 'leader' });
}

/** Node 1 leads and is the master. `switches` has what the sentinel at node 2 has published. */
async function start(optionsOf: (id: number) => ClusterOptions = () => ({})) {
  const { cluster } = await startRedisCluster(3, {}, (all, id) => all.startNode(id, optionsOf(id)));
  expect(await masterAt(2)).toBe(1);
  const { pushes: switches } = await RawConnection.open(2, 'SUBSCRIBE +switch-master');
  return { cluster, switches };
}

it('the master leads after an election, and no client notices the transfer', async () => {
  const { cluster, switches } = await start();
  const waiter = await RawConnection.open(1);
  const popped = waiter.send('BLPOP queue 0');
  await using lock = await cluster.client.lock('lock');
  let [isOver, longestMs, count] = [false, 0, 0];
  const clients = Array.from({ length: 50 }, async (_, at) => {
    const redis = await RawConnection.open(1 + (at % 3));
    for (let own = 1; !isOver; own++) {
      const beganAt = world.now;
      if (at % 5 === 0) await cluster.client.put(`key${at}`, `${own}`);
      else expect(await redis.send(`INCR key${at}`)).toBe(own);
      expect(await redis.send(`GET key${at}`)).toBe(`${own}`);
      longestMs = Math.max(longestMs, world.now - beganAt);
      count++;
      await world.sleep(250 + 3 * at);
    }
  });
  await elect(cluster, 2);
  await leadsSoon(cluster, 1);
  await world.sleep(200);
  isOver = true;
  await Promise.all(clients);
  await (await RawConnection.open(3)).send('RPUSH queue element');
  expect(await popped).toEqual(['queue', 'element']);
  expect(count).toBeGreaterThan(250);
  expect(longestMs).toBeLessThan(100);
  expect([switches, lock.signal.aborted]).toEqual([[], false]);
});

it('the master leads again after one short pause, and is replaced after the second', async () => {
  const { cluster, switches } = await start();
  const pause = async (): Promise<void> => {
    cluster.processOf(1).pause();
    await world.until('another leader', () => [2, 3].some((id) => raftOf(cluster, id)!.isLeader));
    cluster.processOf(1).resume();
    await world.sleep(100);
  };
  await pause();
  await leadsSoon(cluster, 1);
  await world.sleep(5_000);
  expect(switches).toEqual([]);
  await pause();
  const leader = await cluster.leader();
  await expectRest(cluster, leader);
  expect([switches.length, await masterAt(1)]).toEqual([1, leader]);
});

it('the master leads again after a restart that the sentinels have missed', async () => {
  const { cluster, switches } = await start();
  cluster.killNode(1);
  await cluster.startNode(1);
  await leadsSoon(cluster, 1);
  expect(switches).toEqual([]);
});

it('a master that stops hands the leadership to the next master', async () => {
  const { cluster } = await start((id) => ({ priority: id === 2 ? 10 : 50 }));
  const { term } = raftOf(cluster, 1)!.core;
  await cluster.stopNode(1);
  await cluster.startNode(1);
  await expectRest(cluster, 3);
  expect([await masterAt(1), raftOf(cluster, 3)!.core.term]).toEqual([3, term + 1]);
});

it('a leader without a Redis port hands on to the master, unless an operator has chosen it', async () => {
  const { cluster, switches } = await start((id) => (id === 3 ? { redisPort: undefined } : {}));
  await elect(cluster, 3);
  await leadsSoon(cluster, 1);
  await cluster.client.transferLeadership(3);
  await expectRest(cluster, 3);
  expect(switches).toEqual([]);
});

it('the transfer of an operator takes the master along, against a higher priority', async () => {
  const { cluster, switches } = await start((id) => ({ priority: id === 1 ? 100 : 50 }));
  await cluster.client.transferLeadership(3);
  expect([await masterAt(1), await masterAt(2), await masterAt(3)]).toEqual([3, 3, 3]);
  await expectRest(cluster, 3);
  await elect(cluster, 1);
  await leadsSoon(cluster, 3);
  await expectRest(cluster, 3);
  expect(switches).toHaveLength(1);
});

it('nothing moves without clients of the sentinels', async () => {
  const { cluster } = await startRedisCluster(3);
  await RawConnection.open(1, 'SET key value');
  await elect(cluster, 2);
  await expectRest(cluster, 2);
});

it('the master of five nodes leads, also after a follower was away', async () => {
  const { cluster } = await startRedisCluster(5);
  expect(await masterAt(2)).toBe(1);
  await elect(cluster, 4);
  await leadsSoon(cluster, 1);
  const { term } = raftOf(cluster, 1)!.core;
  cluster.killNode(4);
  await cluster.startNode(4);
  cluster.partition(5);
  await world.sleep(3_000);
  cluster.heal();
  await world.sleep(3_000);
  expect(raftOf(cluster, 1)!.core).toMatchObject({ term, role: 'leader' });
});

it('SENTINEL FAILOVER at any node moves the leadership and the master', async () => {
  const { cluster, switches } = await start((id) => ({ priority: id === 1 ? 100 : 50 }));
  const [old, sentinel] = [await RawConnection.open(1), await RawConnection.open(3)];
  expect(await sentinel.send('SENTINEL FAILOVER dle')).toBe('OK');
  expect([await masterAt(1), await masterAt(3), await old.send('INCR count')]).toEqual([2, 2, 1]);
  await expectRest(cluster, 2);
  expect(switches).toHaveLength(1);
});

it('SENTINEL FAILOVER needs an administrator, and another node', async () => {
  const adminToken = 'the-token-of-the-administrator';
  const { cluster, connect, redis } = await startRedisCluster(1, { adminToken });
  await expect(redis.call('SENTINEL', 'FAILOVER', 'dle')).rejects.toThrow(/^NOGOODSLAVE/);
  await using admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('app', { read: [''], write: [''] });
  const { token } = await admin.access.createToken({ role: 'app' });
  await expect(connect(1, token).call('SENTINEL', 'FAILOVER', 'dle')).rejects.toThrow(/^NOPERM/);
});

it('a learner is never the master', async () => {
  const { cluster } = await startRedisCluster(3);
  const { address } = await cluster.startNode(cluster.addHost(), { join: true, priority: 100 });
  await cluster.client.addMember(4, address);
  await world.sleep(2_000);
  expect(await masterAt(4)).toBe(1);
  cluster.killNode(1);
  await world.sleep(8_000);
  expect([2, 3]).toContain(await masterAt(4));
});

it('the names of the master outlast a restart of all nodes, and it changes on full disks', async () => {
  const { cluster } = await start();
  await RawConnection.open(3, 'SENTINEL GET-MASTER-ADDR-BY-NAME mine');
  for (const id of [1, 2, 3]) cluster.killNode(id);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id)));
  await world.sleep(7_000);
  const master = await masterAt(2);
  const other = (master % 3) + 1;
  const { pushes } = await RawConnection.open(other, 'SUBSCRIBE +switch-master');
  for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
  for (let [at, bytes] = [0, 2 ** 16]; bytes > 1; at++) {
    await cluster.client.put(`filler${at}`, Buffer.alloc(bytes)).catch(() => (bytes /= 4));
  }
  cluster.killNode(master);
  await world.sleep(5_000);
  expect(await masterAt(other)).toBe(await cluster.leader());
  expect(JSON.stringify(pushes)).toContain(`mine 10.0.0.${master} 6379`);
});

it('a reset connection to the master moves no client, and neither does a disabled transfer', async () => {
  const { cluster, switches } = await start(() => ({ automaticTransfers: false }));
  await elect(cluster, 3);
  for (const socket of world.network.sockets) {
    if (socket.host === 3 && socket.remoteHost === 1) socket.break('ECONNRESET');
  }
  await expectRest(cluster, 3);
  expect([switches, await masterAt(2)]).toEqual([[], 1]);
  await cluster.client.transferLeadership(2);
  expect(await masterAt(3)).toBe(2);
});

it('a restarted node that has not found the leader holds up no client as a sentinel', async () => {
  const { cluster } = await start();
  await cluster.stopNode(3);
  cluster.partition(3);
  await cluster.startNode(3);
  await world.sleep(20);
  const [sentinel, askedAt] = [await RawConnection.open(3), world.now];
  expect(await sentinel.send('SENTINEL GET-MASTER-ADDR-BY-NAME dle')).toBeNull();
  expect(world.now - askedAt).toBeLessThan(200);
});
