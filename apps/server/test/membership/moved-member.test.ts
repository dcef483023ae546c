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
