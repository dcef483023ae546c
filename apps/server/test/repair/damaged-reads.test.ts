import type { Client } from '@dle/client';
import { DleError, toText } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, describe, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NEEDLE = 'the value of the needle';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

describe('a leader that cannot read some of its data and stays the leader', () => {
  it.each(['linearizable', 'lease'] as const)(
    'does not prevent %s reads, which other members answer',
    async (level) => {
      cluster = await VirtualCluster.start(3);
      await cluster.client.put('needle', NEEDLE);
      const leader = await cluster.leader();
      const { raft } = cluster.node(leader).internals.consensus!;
      raft.transfer = (_, settle) => settle(new DleError('DLE_TRANSFER_FAILED', 'nobody'), 0);
      cluster.damage(leader, NEEDLE);
      for (const id of [1, 2, 3]) {
        const client = cluster.clientOf(id);
        expect(toText((await client.get('needle', { level }))!)).toBe(NEEDLE);
        await client.close();
      }
      expect(toText((await cluster.client.get('needle', { level }))!)).toBe(NEEDLE);
      expect(await cluster.leader()).toBe(leader);
    },
  );
});

it('the only node says what to do about a damaged record', async () => {
  cluster = await VirtualCluster.start(1);
  await cluster.client.put('needle', NEEDLE);
  cluster.damage(1, NEEDLE);
  await expect(cluster.client.get('needle')).rejects.toMatchObject({
    code: 'DLE_CORRUPT',
    message: expect.stringContaining("restore a backup, or save the rest with 'dle repair /"),
  });
});

describe('a dump that reaches a damaged record', () => {
  it.each([1, 3])('fails with that error in a cluster of %i', async (size) => {
    cluster = await VirtualCluster.start(size);
    const { client } = cluster;
    const large = 'x'.repeat(200_000);
    for (let key = 0; key < 15; key++) await client.put(`key ${key}`, large);
    await client.put('needle', NEEDLE);
    await cluster.converged();
    const id = await cluster.leader();
    const pairs = client.dump();
    await pairs.next();
    cluster.damage(id, NEEDLE);
    const ended = (async () => {
      for await (const _ of pairs);
    })();
    await expect(ended).rejects.toMatchObject({
      code: 'DLE_CURSOR_LOST',
      effect: 'none',
      message: expect.stringContaining('DLE_CORRUPT'),
      details: { failure: 'DLE_CORRUPT' },
    });
    if (size === 1) return;
    // Until another node leads, the same error can occur again.
    const seen = await world.until('a whole dump', () => countOf(client).catch(() => undefined));
    expect(seen).toBe(16);
  });
});

async function countOf(client: Client): Promise<number> {
  let count = 0;
  for await (const _ of client.dump()) count++;
  return count;
}
