import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('members that are too far apart say so in the log and in their status', async () => {
  const cluster = await VirtualCluster.start(2, { electionTimeoutMs: 200 });
  // A packet takes up to 500 ms.
  world.network.slowDown(2, 1_000);
  const cause = /a round trip to node 2 takes \d+ ms, and electionTimeoutMs is 200/;
  await world.until('the cause', () => cause.test(cluster.node(1).status().instability ?? ''));
  const warning = { level: 'warn', message: expect.stringMatching(cause) };
  expect(cluster.logOf(1)).toContainEqual(expect.objectContaining(warning));
  await cluster.close();
});
