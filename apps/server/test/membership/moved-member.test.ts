import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a member cannot move while it still runs at its old address, because the other node is a copy', async () => {
  const cluster = await VirtualCluster.start(3);
  const { client } = cluster;
  await client.put('key', 'value');
  await cluster.stopNode(2);
  const host = cluster.addHost();
  await cluster.copyData(2, host, 2);
  await cluster.startNode(2);
  const copy = await cluster.startNode(host, { id: 2 });
  await world.sleep(2_000);
  const stillRuns = `still runs at ${endpointOf(2)}`;
  expect(copy.status()).toMatchObject({
    role: 'forming',
    reason: expect.stringContaining(stillRuns),
  });
  await expect(client.addMember(2, copy.address)).rejects.toMatchObject({
    code: 'DLE_CHANGE_REFUSED',
    message: expect.stringContaining(`node 2 ${stillRuns}`),
  });
  await cluster.stopNode(2);
  await client.addMember(2, copy.address);
  const { members } = cluster.node(await cluster.leader()).status();
  expect(members.find(({ id }) => id === 2)?.address).toBe(copy.address);
  await cluster.close();
});

it('the only node answers at once at a new address, and tells that to the nodes that join', async () => {
  const cluster = await VirtualCluster.start(1);
  await cluster.client.put('key', 'value');
  await cluster.stopNode(1);
  const node = await cluster.startNode(1, { port: 7_000 });
  const client = cluster.newClient({ endpoints: [node.address] });
  expect(String(await client.get('key', { timeoutMs: 1_000 }))).toBe('value');
  const id = await cluster.startJoiningNode();
  await client.addMember(id, endpointOf(id));
  await client.promoteMember(id);
  const addresses = cluster
    .node(id)
    .status()
    .members.map(({ address }) => address);
  expect(addresses).toEqual([node.address, endpointOf(id)]);
  // With a second voter, a read needs a round of heartbeats again.
  await cluster.stopNode(id);
  await expect(client.get('key', { timeoutMs: 300 })).rejects.toMatchObject({
    code: 'DLE_TIMEOUT',
  });
  await cluster.close();
});
