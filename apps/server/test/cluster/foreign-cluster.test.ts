import { Client } from '@dle/client';
import { formatAddress, parseAddress, type Sockets } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it("a client behind a tunnel does not write to another cluster at the leader's address", async () => {
  const far = await VirtualCluster.start(3);
  const near = await far.startNode(far.addHost(), { id: 1, peers: [] });
  await world.until('a second cluster', () => near.status().role === 'leader');
  const [follower] = await far.followers();
  const leader = await far.leader();
  // On the client's machine, the address of the remote leader belongs to the local node.
  let strayed = 0;
  const { components } = world.process();
  const sockets: Sockets = {
    ...components.sockets,
    connect: (address) => {
      if (formatAddress(address) !== endpointOf(leader)) return components.sockets.connect(address);
      strayed++;
      return components.sockets.connect(parseAddress(near.address));
    },
  };
  const client = new Client({ ...components, sockets }, { endpoints: [endpointOf(follower)] });
  for (let n = 0; n < 200; n++) await client.put(`key ${n}`, 'far');
  expect(strayed).toBeGreaterThan(0);
  expect(near.status().keys).toBe(0);
  expect(far.node(leader).status().keys).toBe(200);
  expect(`${await client.get('key 199')}`).toBe('far');
  await far.close();
});
