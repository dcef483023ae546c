import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

/** The leader sends one entry at a time. */
const SLOWLY = { tuning: { core: { maxAppendBytes: 1, maxInflightAppends: 1 } } };

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

// With one entry, its log has only the configuration of a single node, as after a restore.
it.each([1, 2, 3])('a node that joins a single one restarts after %i entries', async (entries) => {
  cluster = new VirtualCluster(1);
  await cluster.startNode(1, {}, SLOWLY);
  await cluster.client.put('key', 'value');
  const id = await cluster.startJoiningNode();
  const added = cluster.client.addMember(id, endpointOf(id));
  const logOf = () => cluster.node(id).internals.consensus?.replica.store.log;
  await world.until('a part of the log', () => logOf()?.lastIndex === entries);
  cluster.partition(id);
  await Promise.all([added, world.sleep(100)]);
  expect(logOf()?.lastIndex).toBe(entries);
  cluster.killNode(id);
  cluster.heal();

  const { closed } = await cluster.startNode(id, { join: true, peers: [] });
  await Promise.race([closed, cluster.converged()]);
  const value = await cluster.clientBeside(id).get('key', { level: 'stale' });
  expect(String(value)).toBe('value');
});
