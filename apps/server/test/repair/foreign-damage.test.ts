import { toText } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NEEDLE = 'the value of the needle';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a node does not start a repair because of an error from another node', async () => {
  cluster = await VirtualCluster.start(1);
  await cluster.client.put('needle', NEEDLE);
  const learner = cluster.node(await cluster.startJoiningNode());
  await cluster.client.addMember(2, learner.address);
  await cluster.converged();
  cluster.damage(1, NEEDLE);
  // No other member can repair the leader. The follower that forwards the request has intact data.
  const client = cluster.clientOf(2);
  expect(toText((await client.get('needle'))!)).toBe(NEEDLE);
  expect(learner.status().repair).toEqual({ repairing: false, repaired: 0 });
  expect(cluster.setAside(2)).toEqual([]);
  expect(toText((await client.get('needle', { level: 'stale' }))!)).toBe(NEEDLE);
});
