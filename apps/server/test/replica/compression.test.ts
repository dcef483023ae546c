import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it.each([true, false])('a node follows the option compression: %s', async (compression) => {
  const options = { compression, segmentSize: 16_384, logRetentionBytes: 0 };
  const cluster = await VirtualCluster.start(3, options);
  onTestFinished(() => cluster.close());
  const away = ((await cluster.leader()) % 3) + 1;
  await cluster.stopNode(away);
  await world.sleep(15_000);
  for (let key = 0; key < 100; key++) await cluster.client.put(`${key}`, `${key} `.repeat(500));
  await world.sleep(5_000);
  await cluster.startNode(away);
  await cluster.converged();
  expect(cluster.node(away).status().snapshots.received).toBe(1);
  for (const id of [1, 2, 3]) {
    const stats = cluster.node(id).internals.store.stats();
    expect(stats.sortedRuns).toBeGreaterThan(0);
    expect(stats.compression!.bytes > 0).toBe(compression);
    expect(stats.uncompressedLiveBytes).toBeGreaterThan(145_000);
    expect(stats.uncompressedLiveBytes).toBeLessThan(165_000);
  }
});
