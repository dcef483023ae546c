import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a single node starts without its flush marker, but not if the end of its log is missing', async () => {
  const cluster = await VirtualCluster.start(1);
  const { vfs } = cluster.disks[0]!;
  await cluster.client.put('key', 'value');
  await cluster.stopNode(1);

  await vfs.unlink('/data/node-1/flushed');
  await cluster.startNode(1);
  expect(`${await cluster.client.get('key')}`).toBe('value');
  await cluster.stopNode(1);

  const segment = vfs.paths.findLast((path) => path.endsWith('.segment'))!;
  vfs.damage(segment, vfs.contentOf(segment).slice(0, 600));
  await expect(cluster.startNode(1)).rejects.toThrow('are lost');
});
