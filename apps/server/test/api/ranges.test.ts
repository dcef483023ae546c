// @module-tag long

import type { Client } from '@dle/client';
import { rounds } from '@dle/common/test-support';
import { readersOf } from '@dle/storage/internal';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** One client per node, by node id. */
function clientsOfNodes(): Client[] {
  return cluster.addresses.map((_, at) => cluster.clientOf(at + 1));
}

describe('a range of a cluster', () => {
  it('is up to date at a follower that is the only reachable node', async () => {
    cluster = await VirtualCluster.start(3);
    const leader = await cluster.leader();
    const follower = (leader % 3) + 1;
    const client = clientsOfNodes()[follower - 1]!;
    const rangesOf = (id: number) => cluster.node(id).internals.consensus!.replica.ranges;
    const [byLeader, byFollower] = [leader, follower].map((id) => vi.spyOn(rangesOf(id), 'first'));
    for (let round = 1; round <= 20; round++) {
      const { revision } = await cluster.client.put('a', `${round}`);
      for (const level of ['linearizable', 'lease', 'follower'] as const) {
        const [found] = await Array.fromAsync(client.range({ prefix: 'a' }, { level }));
        expect(found).toMatchObject({ revision });
      }
    }
    expect(byFollower).toHaveBeenCalledTimes(60);
    expect(byLeader).not.toHaveBeenCalled();
  });

  it('never shows an older state when another node answers the next range', async () => {
    cluster = await VirtualCluster.start(3);
    const some = clientsOfNodes();
    let [written, isOver] = [0, false];
    const writing = (async () => {
      while (!isOver) written = (await cluster.client.put('count', 'x')).revision;
    })();
    let seen = 0;
    for (let round = 0; round < rounds(100); round++) {
      const acknowledged = written;
      for await (const { asOf } of some[round % 3]!.range({}, { limit: 1 })) {
        expect(asOf).toBeGreaterThanOrEqual(Math.max(seen, acknowledged));
        seen = asOf;
      }
      if (round % 30 === 29) {
        const { raft } = cluster.node(await cluster.leader()).internals.consensus!;
        raft.transfer(undefined, () => {});
      }
    }
    isOver = true;
    await writing;
  });

  it('shows the requested revision or a later one, even if its node has to catch up first', async () => {
    cluster = await VirtualCluster.start(3);
    const some = clientsOfNodes();
    const id = ((await cluster.leader()) % 3) + 1;
    for (let round = 0; round < rounds(3); round++) {
      await cluster.stopNode(id);
      for (let at = 0; at < 50; at++) await cluster.client.put(`k${at}`, `${round}`);
      const { revision } = await cluster.client.put('last', `${round}`);
      await cluster.startNode(id);
      const found = await Array.fromAsync(some[id - 1]!.range({}));
      expect(found).toHaveLength(51);
      expect(new Set(found.map(({ value }) => String(value)))).toEqual(new Set([`${round}`]));
      expect(found[0]!.asOf).toBeGreaterThanOrEqual(revision);
    }
  });

  it('shows only complete transactions on all pages while others are written', async () => {
    cluster = await VirtualCluster.start(3);
    const keys = Array.from({ length: 30 }, (_, at) => `k${at}`);
    const write = (generation: number) => {
      // Slightly more than one page of a megabyte.
      const value = `${generation}:`.padEnd(40_000, '.');
      return cluster.client.txn({ do: keys.map((key) => ({ put: key, value })) });
    };
    await write(0);
    let isOver = false;
    const writing = (async () => {
      for (let generation = 1; !isOver; generation++) await write(generation);
    })();
    const some = clientsOfNodes();
    for (let round = 0; round < rounds(2); round++) {
      const range = some[round % 3]!.range({ prefix: 'k' }, { reverse: round % 2 === 1 });
      const found = await Array.fromAsync(range);
      expect(found).toHaveLength(keys.length);
      expect(new Set(found.map(({ revision }) => revision)).size).toBe(1);
      const generations = found.map(({ value }) => String(value).split(':')[0]);
      expect(new Set(generations).size).toBe(1);
    }
    isOver = true;
    await writing;
  });

  it('shows no records of the cluster itself, and neither does a dump', async () => {
    cluster = await VirtualCluster.start(1);
    const { client } = cluster;
    await client.increment('count');
    await client.put('short-lived', 'x', { ttlMs: 100_000 });
    const lock = await client.lock('a lock');
    const shown = (await Array.fromAsync(client.range({}))).map(({ key }) => String(key));
    expect(shown).toEqual(['count', 'short-lived']);
    const dumped = await Array.fromAsync(client.dump(), ({ key }) => String(key));
    expect(dumped).toEqual(shown);
    await lock.release();
  });

  it('fails when its node stops, and is complete from another node', async () => {
    cluster = await VirtualCluster.start(3);
    const { client } = cluster;
    for (let at = 0; at < 15; at++) await client.put(`k${at}`, 'x'.repeat(100_000));
    const leader = await cluster.leader();
    const entries = client.range({}, { timeoutMs: 1_000 });
    await entries.next();
    await cluster.stopNode(leader);
    await expect(Array.fromAsync(entries)).rejects.toMatchObject({ code: 'DLE_CURSOR_LOST' });
    expect(await Array.fromAsync(client.range({}))).toHaveLength(15);
  });
});

it('getMany of more than fits into one answer is refused quickly', async () => {
  cluster = await VirtualCluster.start(1);
  const { client } = cluster;
  await client.put('large', 'x'.repeat(4_000_000));
  const some = await client.getMany(['large', 'none', 'large', 'large']);
  expect(some.map(({ value }) => value?.length)).toEqual([4_000_000, undefined, 4e6, 4e6]);
  const reads = vi.spyOn(readersOf(cluster.node(1).internals.store).many, 'locate');
  await expect(client.getMany(Array(10_000).fill('large'))).rejects.toMatchObject({
    code: 'DLE_LIMIT',
  });
  expect(reads.mock.calls.flatMap(([keys]) => keys)).toHaveLength(16);
});
