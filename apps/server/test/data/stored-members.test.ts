import { silentLogger } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, it } from 'vitest';
import { readIdentity } from '../../src/cluster/data/identity.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a node stores the voters and addresses of its cluster, and updates them', async () => {
  cluster = await VirtualCluster.start(3);
  const noted = async (id: number) => {
    const { vfs } = cluster.disks[id - 1]!;
    const identity = await readIdentity({ vfs, logger: silentLogger }, `/data/node-${id}`);
    return identity && { voters: identity.voters, addresses: identity.addresses };
  };
  const expectNoted = (id: number, voters: number[], addresses: readonly string[]) =>
    world.until(
      'members that are noted',
      async () => JSON.stringify(await noted(id)) === JSON.stringify({ voters, addresses }),
    );
  for (const id of [1, 2, 3]) await expectNoted(id, [1, 2, 3], cluster.addresses);
  const learner = await cluster.startJoiningNode();
  await cluster.client.addMember(learner, endpointOf(learner));
  const all = [...cluster.addresses, endpointOf(learner)];
  for (const id of [1, 2, 3]) await expectNoted(id, [1, 2, 3], all);
});
