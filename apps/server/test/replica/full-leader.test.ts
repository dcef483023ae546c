import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a leader whose disk stays full gives up leadership, says why, and catches up when it has space again', async () => {
  cluster = await VirtualCluster.start(3, { segmentSize: 16 * 1024 });
  const { client } = cluster;
  await client.put('before', 'it was full');
  const full = await cluster.leader();
  const { vfs } = cluster.disks[full - 1]!;
  vfs.capacityBytes = vfs.usedBytes;
  const value = 'x'.repeat(4_000);
  for (let key = 0; key < 20; key++) await client.put(`key ${key}`, value, { timeoutMs: 20_000 });
  expect(await cluster.leader()).not.toBe(full);
  const { reason, role } = cluster.node(full).status();
  expect([role, reason]).toEqual(['follower', expect.stringContaining('its disk is full')]);
  vfs.capacityBytes = Number.POSITIVE_INFINITY;
  await cluster.converged();
  await world.until(
    'a status without a reason',
    () => cluster.node(full).status().reason === undefined,
  );
});
