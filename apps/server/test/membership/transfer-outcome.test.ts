import { DleError } from '@dle/common';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

it('a transfer is not retried at the next leader if the old one fails meanwhile', async () => {
  cluster = await VirtualCluster.start(3);
  await cluster.converged();
  const asked: number[] = [];
  for (const id of [1, 2, 3]) {
    const { raft } = cluster.node(id).internals.consensus!;
    raft.transfer = (_, settle) => {
      asked.push(id);
      raft.stop(new DleError('DLE_STORAGE_POISONED', 'the disk has failed'));
      settle(raft.stopped, 0);
    };
  }
  const leader = await cluster.leader();
  await expect(cluster.client.transferLeadership()).rejects.toMatchObject({
    code: 'DLE_OUTCOME_UNKNOWN',
    effect: 'unknown',
    message: expect.stringContaining('the disk has failed'),
  });
  expect(asked).toEqual([leader]);
});
