import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a partial snapshot from an earlier run is deleted if no leader continues it', async () => {
  const cluster = await VirtualCluster.start(1);
  await cluster.stopNode(1);
  const { vfs } = cluster.disks[0]!;
  await vfs.makeDirectory('/data/node-1/import.draft');
  const left = '/data/node-1/import.draft/0000000000000001.sorted';
  await vfs.createSync(left).close();
  await cluster.startNode(1);
  await world.sleep(59_000);
  expect(vfs.paths).toContain(left);
  await world.sleep(2_000);
  expect(vfs.paths).not.toContain(left);
  await cluster.close();
});
