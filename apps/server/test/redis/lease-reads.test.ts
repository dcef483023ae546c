// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import { startCountingCluster } from '../support/call-costs.js';
import type { ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const READ_SCRIPT = "return redis.call('get', KEYS[1])";
const READS: readonly (string | readonly string[])[] = [
  'GET key',
  'WATCH key',
  'TTL timed',
  'DBSIZE',
  'KEYS *',
  'SCAN 0',
  ['EVAL_RO', READ_SCRIPT, '1', 'key'],
  ['EVAL', READ_SCRIPT, '1', 'key'],
];

describe.each([
  { place: 'the leader', id: 1, nodes: 0 },
  { place: 'a follower', id: 2, nodes: 1 },
])('round trips between nodes at $place: $nodes', ({ id, nodes }) => {
  const cost = { client: 1, nodes, flushes: 0 };

  it('for each kind of read', async () => {
    const { costOf } = await startCountingCluster(3);
    const redis = await RawConnection.open(id, 'SET key value', 'SET timed value EX 1000');
    for (const read of READS) {
      await redis.send(read);
      expect(
        await costOf(
          () => redis.send(read),
          () => redis.send('UNWATCH'),
        ),
        `${read}`,
      ).toEqual(cost);
    }
  });

  it('for a key just before its expiry, after a long rest', async () => {
    const { costOf } = await startCountingCluster(3);
    const redis = await RawConnection.open(id, 'SET key value');
    const prepare = async (): Promise<void> => {
      await redis.send('SET key value PX 12000');
      await world.sleep(11_250);
    };
    const get = async () => expect(await redis.send('GET key')).toBe('value');
    expect(await costOf(get, prepare)).toEqual(cost);
  });

  it('for a read that begins while that of another client is on its way', async () => {
    const { costOf } = await startCountingCluster(3);
    const [one, other] = [await RawConnection.open(id), await RawConnection.open(id)];
    const both = () =>
      Promise.all([one.send('GET a'), world.sleep(3).then(() => other.send('GET b'))]);
    expect(await costOf(both)).toEqual(cost);
  });

  it('for a read of what the leader has just committed', async () => {
    const { costOf } = await startCountingCluster(3);
    const [writer, reader] = [await RawConnection.open(1), await RawConnection.open(id)];
    const both = async (): Promise<void> => {
      const count = await writer.send('INCR count');
      expect(await reader.send('GET count')).toBe(`${count}`);
    };
    await both();
    expect(await costOf(both)).toEqual({ client: 2, nodes: 1 + nodes, flushes: 1 });
  });

  it('after a transfer that has failed', async () => {
    const { cluster, costOf } = await startCountingCluster(3);
    const redis = await RawConnection.open(id, 'SET key value');
    const { raft } = cluster.node(1).internals.consensus!;
    const { term } = raft.core;
    await world.sleep(200);
    cluster.processOf(3).pause();
    expect(await new Promise((resolve) => raft.transfer(3, resolve))).toBeDefined();
    await redis.send('GET key');
    expect(await costOf(() => redis.send('GET key'))).toEqual(cost);
    expect(raft.core.term).toBe(term);
    cluster.processOf(3).resume();
  });

  it('and one more without leaseReads', async () => {
    const { costOf } = await startCountingCluster(3, { leaseReads: false });
    const redis = await RawConnection.open(id, 'SET key value');
    for (const read of READS) {
      await redis.send(read);
      const { nodes: taken } = await costOf(
        () => redis.send(read),
        () => redis.send('UNWATCH'),
      );
      expect(taken, `${read}`).toBe(nodes + 1);
    }
  });

  it('and one more for a write that changes nothing', async () => {
    const { costOf } = await startCountingCluster(3);
    const redis = await RawConnection.open(id, 'SET key value');
    const script = ['EVAL', "return redis.call('del', KEYS[1])", '1', 'absent'];
    for (const write of ['DEL absent', 'SET key other NX', script]) {
      await redis.send(write);
      expect((await costOf(() => redis.send(write))).nodes, `${write}`).toBe(nodes + 1);
    }
  });
});

describe('a replaced leader returns no old value', () => {
  async function start(optionsOf: (id: number) => ClusterOptions = () => ({})) {
    const { cluster } = await startRedisCluster(3, {}, (all, id) =>
      all.startNode(id, optionsOf(id)),
    );
    const reader = await RawConnection.open(1, 'SET key old', 'GET key');
    await world.sleep(200);
    return { cluster, reader };
  }

  async function writeAtNextLeader(cluster: VirtualCluster): Promise<void> {
    const leads = (id: number) => cluster.nodes[id - 1]?.internals.consensus?.raft.isLeader;
    const next = await world.until('another leader', () => [2, 3].find(leads));
    await cluster.clientOf(next).put('key', 'new');
  }

  it('after a freeze that only its wall clock has noticed', async () => {
    const { cluster, reader } = await start();
    cluster.partition(1);
    cluster.processOf(1).freeze(3_000);
    await writeAtNextLeader(cluster);
    expect(await reader.send('GET key')).toMatch(/^-/);
  });

  it('if the others have a shorter election timeout', async () => {
    const short = { electionTimeoutMs: 100, heartbeatIntervalMs: 20 };
    const { cluster, reader } = await start((id) =>
      id === 1 ? { ...short, electionTimeoutMs: 5_000 } : short,
    );
    cluster.partition(1);
    await writeAtNextLeader(cluster);
    expect(await reader.send('GET key')).toMatch(/^-/);
  });

  it('if the others restart with a shorter election timeout', async () => {
    const { cluster, reader } = await start(() => ({ electionTimeoutMs: 5_000 }));
    cluster.partition(1);
    for (const id of [2, 3]) cluster.killNode(id);
    const short = { electionTimeoutMs: 50, heartbeatIntervalMs: 10 };
    await Promise.all([2, 3].map((id) => cluster.startNode(id, short)));
    await writeAtNextLeader(cluster);
    expect(await reader.send('GET key')).toMatch(/^-/);
  });

  it('if a transfer that it has given up arrives late', async () => {
    const { cluster, reader } = await start();
    const { raft } = cluster.node(1).internals.consensus!;
    cluster.processOf(2).pause();
    expect(await new Promise((resolve) => raft.transfer(2, resolve))).toBeDefined();
    await world.sleep(200);
    cluster.partition(1);
    cluster.processOf(2).resume();
    await writeAtNextLeader(cluster);
    expect(await reader.send('GET key')).toMatch(/^-/);
  });
});
