import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it.each([1, 3])('%i nodes whose disks fail once continue with their data', async (size) => {
  cluster = await VirtualCluster.start(size);
  const { client, disks, nodes } = cluster;
  for (let key = 0; key < 20; key++) await client.put(`key ${key}`, `value ${key}`);
  await cluster.converged();
  for (const { vfs } of disks) vfs.plan({ failFlush: 1 });
  // This write may or may not be stored.
  await client.put('last', 'words').catch(() => undefined);
  await world.until('disks that have failed', () =>
    disks.every(({ vfs }) => vfs.failures.length > 0),
  );
  await world.until('nodes that take part', () => {
    const roles = nodes.map((node) => node!.status().role);
    return roles.every((role) => role === 'leader' || role === 'follower');
  });
  await client.put('after', 'it');
  for (let key = 0; key < 20; key++) {
    expect(Buffer.from((await client.get(`key ${key}`))!).toString()).toBe(`value ${key}`);
  }
  for (const node of nodes) {
    expect(node!.status().repair).toEqual({ repairing: false, repaired: 0 });
    expect(cluster.setAside(node!.status().node)).toEqual([]);
  }
});

it('a node whose disk fails again at once waits, and says until when', async () => {
  cluster = await VirtualCluster.start(1);
  const ended = await cluster.failLog(1);
  await world.until('a leader', () => {
    const isAnew = cluster.node(1).internals.consensus !== ended;
    return isAnew && cluster.node(1).status().role === 'leader';
  });
  await cluster.client.put('key', 'value');
  await cluster.failLog(1);
  await world.until('a node that takes no part', () => cluster.node(1).status().role === 'failed');
  expect(cluster.node(1).status().reason).toMatch(/flush .*; it opens its data again in \d+ s$/);
  expect(cluster.setAside(1)).toEqual([]);
});
