import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from './support/virtual-cluster.js';

onVirtualTime();

it('a node that closes while it returns to its cluster leaves nothing running', async () => {
  const cluster = await VirtualCluster.start(3);
  await cluster.node(1).close();
  // It then waits for the answers of the other members.
  cluster.partition(1);
  const node = await cluster.startNode(1);
  await world.sleep(50);
  await node.close();
  const { vfs } = cluster.disks[0]!;
  const { operations } = vfs;
  expect(vfs.openPaths).toEqual([]);
  await world.sleep(61_000);
  expect(vfs.operations).toBe(operations);
});
