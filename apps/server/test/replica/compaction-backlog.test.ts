// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const MIB = 1024 * 1024;

it.each(['leader', 'follower'])('the files of a %s with slow upkeep stay small', async (role) => {
  const cluster = await VirtualCluster.start(2, { logRetentionBytes: MIB, segmentSize: 2 * MIB });
  onTestFinished(() => cluster.close());
  await cluster.client.put('key', '');
  const id = cluster.node(1).status().role === role ? 1 : 2;
  const { term } = cluster.node(id).status();
  const { vfs } = cluster.disks[id - 1]!;
  const rename = vfs.rename.bind(vfs);
  vi.spyOn(vfs, 'rename').mockImplementation(async (from, to) => {
    if (to.endsWith('.directory')) await world.sleep(100);
    return rename(from, to);
  });
  for (let put = 0; put < 100; put++) {
    await cluster.client.put('key', new Uint8Array(MIB / 2));
    expect(cluster.node(id).status().bytes / MIB).toBeLessThan(32);
  }
  expect(cluster.node(id).status().term).toBe(term);
});
