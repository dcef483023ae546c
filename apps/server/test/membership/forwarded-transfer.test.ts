import { toBytes } from '@dle/common';
import {
  newPut,
  parsePutResult,
  putRequest,
  removeMemberRequest,
  transferRequest,
} from '@dle/protocol';
import type { VirtualSocket } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startHarmedCluster } from '../health/harms.js';

onVirtualTime();

/** Sends a request to the follower 2, while each fsync takes 300 ms. */
async function transferSlowly({ control } = transferRequest(2)) {
  const { cluster, harm } = await startHarmedCluster(3, () => ({ electionTimeoutMs: 2_000 }));
  const rpc = await cluster.connect(2);
  await world.sleep(2_000);
  for (const id of [1, 2, 3]) harm(id, 'a slow disk');
  return { cluster, answer: rpc.request(control, []) };
}

it('a follower waits for the answer to a transfer, although its election is slow', async () => {
  const { answer } = await transferSlowly();
  expect((await answer).control).toMatchObject({ node: 2 });
});

it('the removal of the leader is passed on to its successor in that case', async () => {
  const { answer } = await transferSlowly(removeMemberRequest(1));
  await expect(answer).rejects.toMatchObject({ code: 'DLE_NOT_LEADER', retryable: true });
});

it('the follower does not wait for a former leader that hangs', async () => {
  const { cluster, answer } = await transferSlowly();
  await world.until('the election', () => cluster.node(2).status().role === 'candidate');
  cluster.processOf(1).pause(10_000);
  const began = world.clock.now();
  await expect(answer).rejects.toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  expect(world.clock.now() - began).toBeLessThan(5_000);
});

const put = putRequest([newPut(toBytes('key'), toBytes('forwarded value'))]);

it('a follower waits for the late answer to a write, if its leader has handed over', async () => {
  const { cluster } = await startHarmedCluster(3);
  const rpc = await cluster.connect(2);
  await world.sleep(2_000);
  let forwarding: VirtualSocket | undefined;
  world.network.holdRules.add((packet, from) => {
    if (from.host === 2 && packet.includes('forwarded value')) forwarding ??= from;
    return from === forwarding?.peer ? 1_500 : 0;
  });
  const answer = rpc.request(put.control, put.raw);
  await world.sleep(50);
  await cluster.client.transferLeadership(3);
  const { control, raw } = await answer;
  expect(parsePutResult(control, raw).index).toBeGreaterThan(0);
});

it('a write waits during a transfer, and is committed when that has failed', async () => {
  const { cluster } = await startHarmedCluster(3);
  const rpc = await cluster.connect(1);
  await world.sleep(2_000);
  cluster.processOf(3).pause(5_000);
  const { raft } = cluster.node(1).internals.consensus!;
  const transfer = expect(cluster.client.transferLeadership(3)).rejects.toMatchObject({
    details: { reason: 'timeout' },
  });
  await world.until('the transfer', () => raft.core.transferTarget === 3);
  const began = world.clock.now();
  await rpc.request(put.control, put.raw);
  expect(world.clock.now() - began).toBeLessThan(600);
  await transfer;
});
