import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('the status of a leader misses silent members before a long election timeout', async () => {
  const cluster = await VirtualCluster.start(3, { electionTimeoutMs: 5_000 });
  onTestFinished(() => cluster.close());
  const leader = await cluster.leader();
  const upToDate = () =>
    cluster
      .node(leader)
      .status()
      .members.filter(({ caughtUp }) => caughtUp);
  await world.sleep(1_000);
  expect(upToDate()).toHaveLength(3);
  cluster.partition(leader);
  await world.sleep(1_100);
  expect(upToDate()).toMatchObject([{ id: leader }]);
  cluster.heal();
});
