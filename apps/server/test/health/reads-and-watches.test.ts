// @module-tag long

import type { Client } from '@dle/client';
import { watchRequests } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { startHarmedCluster } from './harms.js';

onVirtualTime();

/** Writes the time every 100 ms. */
function writeTimes(cluster: VirtualCluster): void {
  let isOver = false;
  const writing = (async () => {
    for (; !isOver; await world.sleep(100)) {
      await cluster.client.put('time', `${world.clock.now()}`);
    }
  })();
  onTestFinished(() => {
    isOver = true;
    return writing;
  });
}

/** Returns clients of all nodes. They begin at random nodes, so some are at each. */
function clientsOf(cluster: VirtualCluster): Client[] {
  const clients = Array.from({ length: 9 }, () => cluster.newClient());
  onTestFinished(async () => void (await Promise.all(clients.map((client) => client.close()))));
  return clients;
}

// A stale read succeeds at a node that applies nothing, so these faults are the worst for it.
describe.each([
  ['follower', ['a slow disk', 'a slow network', 'a partition']],
  ['stale', ['a slow disk', 'a disk that hangs', 'a partition']],
] as const)('reads of level %s', (level, faults) => {
  it.each(faults)('leave a node with %s', async (fault) => {
    const { cluster, harm } = await startHarmedCluster(3);
    writeTimes(cluster);
    await world.sleep(200);
    const clients = clientsOf(cluster);
    await Promise.all(clients.map((client) => client.get('time', { level })));
    if (fault === 'a partition') cluster.partition(3);
    else harm(3, fault);
    const settledAt = world.clock.now() + 10_000;
    const reading = clients.map(async (client) => {
      for (; world.clock.now() < settledAt + 2_000; await world.sleep(330)) {
        const began = world.clock.now();
        const value = await client.get('time', { level });
        if (began < settledAt) continue;
        expect(world.clock.now() - began).toBeLessThan(15);
        expect(began - Number(`${value}`)).toBeLessThan(150);
      }
    });
    await Promise.all(reading);
  });
});

it('reads do not return to a frozen node', async () => {
  const { cluster } = await startHarmedCluster(3);
  const clients = clientsOf(cluster);
  const slowReads = clients.map(async (client) => {
    let slow = 0;
    for (const end = world.clock.now() + 16_000; world.clock.now() < end; await world.sleep(500)) {
      const began = world.clock.now();
      await client.get('key', { level: 'stale' });
      if (world.clock.now() - began > 1_000) slow++;
    }
    return slow;
  });
  await world.sleep(6_000);
  cluster.processOf(3).pause(12_000);
  expect(Math.max(...(await Promise.all(slowReads)))).toBe(1);
});

it('a client that knows only a degraded node goes on reading there', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  writeTimes(cluster);
  harm(3, 'a slow disk');
  await world.sleep(8_000);
  expect(cluster.node(3).status().degraded).toBeDefined();
  await using client = cluster.clientOf(3);
  for (let count = 0; count < 10; count++) {
    const began = world.clock.now();
    await client.get('time', { level: 'stale' });
    expect(world.clock.now() - began).toBeLessThan(5);
    await world.sleep(100);
  }
});

it('a watch ends at a node that applies nothing', async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  const rpc = await cluster.connect(3);
  const { applied } = cluster.node(3).status();
  const request = watchRequests({ gte: Buffer.from('a'), lt: undefined });
  const { control, raw } = request(applied, 20_000);
  const poll = rpc.request(control, raw, { timeoutMs: 30_000 }).catch(String);
  harm(3, 'a disk that hangs');
  await cluster.client.put('key', 'value');
  const began = world.clock.now();
  expect(await poll).toContain('gets no entries from a leader');
  expect(world.clock.now() - began).toBeLessThan(5_000);
});

it('a thousand watches leave a degraded node', { tags: 'long' }, async () => {
  const { cluster, harm } = await startHarmedCluster(3);
  // So many watches stay at the node where they have begun.
  await cluster.client.transferLeadership(3);
  await using client = cluster.newClient();
  let heardAt: number[] = [];
  const follow = async (): Promise<void> => {
    for await (const _ of client.watch({ key: 'watched' })) heardAt.push(world.clock.now());
  };
  for (let count = 0; count < 1_000; count++) follow().catch(() => {});
  await world.sleep(500);
  await cluster.client.transferLeadership(1);
  harm(3, 'a slow network');
  await world.sleep(8_000);
  await cluster.client.put('watched', 'first');
  await world.sleep(2_000);
  heardAt = [];
  const began = world.clock.now();
  await cluster.client.put('watched', 'second');
  await world.sleep(500);
  expect(heardAt).toHaveLength(1_000);
  expect(Math.max(...heardAt) - began).toBeLessThan(50);
});
