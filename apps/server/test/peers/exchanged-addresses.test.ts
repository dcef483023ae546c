import { addressOf } from '@dle/virtual';
import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('members that have exchanged their addresses find each other, each time', async () => {
  const cluster = await VirtualCluster.start(4);
  /** Restarts each node that `hosts` names, with the address of the host that it gives. */
  const moveAndRead = async (hosts: Readonly<Record<number, number>>): Promise<void> => {
    const ids = Object.keys(hosts).map(Number);
    await Promise.all(ids.map((id) => cluster.stopNode(id)));
    const peers = cluster.addresses;
    await Promise.all(
      ids.map((id) => cluster.startNode(id, { host: addressOf(hosts[id]!), peers })),
    );
    expect(`${await cluster.client.get('key', { timeoutMs: 20_000 })}`).toBe('value');
  };
  await cluster.client.put('key', 'value');
  // Pairs, so that every address belongs to another member.
  await moveAndRead({ 1: 2, 2: 1, 3: 4, 4: 3 });
  // Nodes 3 and 4 keep running, and know where nodes 1 and 2 were.
  await moveAndRead({ 1: 1, 2: 2 });
  await moveAndRead({ 2: 4, 3: 2 });
  await cluster.close();
});
