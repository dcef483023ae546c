import { randomBytes } from 'node:crypto';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { put } from '../support/content.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const IDS = [1, 2, 3];
const EVERY_BYTE = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
});

afterEach(() => cluster.close());

describe('every node of a cluster', () => {
  it('accepts every request, and all nodes see the result', async () => {
    for (const id of IDS) {
      const client = cluster.clientOf(id);
      await client.put('key', `from ${id}`);
      for (const other of IDS)
        expect(`${await cluster.clientOf(other).get('key')}`).toBe(`from ${id}`);
      expect(await client.del('key')).toMatchObject({ existed: true });
      expect(await client.get('key')).toBeUndefined();
      expect(await client.del('key')).toMatchObject({ existed: false });
    }
  });

  it.each(['linearizable', 'lease', 'follower'] as const)(
    'returns all acknowledged writes with %s reads',
    async (level) => {
      const clients = IDS.map((id) => cluster.clientOf(id));
      for (let round = 0; round < 20; round++) {
        await cluster.client.put('key', `${round}`);
        const values = await Promise.all(clients.map((client) => client.get('key', { level })));
        expect(values.map(String)).toEqual(IDS.map(() => `${round}`));
      }
    },
  );

  it('returns its own state with stale reads, which becomes equal on all nodes', async () => {
    await cluster.client.put('key', 'value');
    await cluster.converged();
    for (const id of IDS) {
      expect(`${await cluster.clientOf(id).get('key', { level: 'stale' })}`).toBe('value');
    }
  });

  it.each([
    ['an empty value', () => Buffer.alloc(0)],
    ['a value with every byte', () => EVERY_BYTE],
    ['a mebibyte', () => randomBytes(1024 ** 2)],
    ['the largest value that is allowed', () => randomBytes(8 * 1024 ** 2)],
  ])('keeps %s', { tags: 'long' }, async (_, make) => {
    const value = make();
    await cluster.client.put('key', value);
    for (const id of IDS) {
      expect(Buffer.compare((await cluster.clientOf(id).get('key'))!, value)).toBe(0);
    }
  });

  it.each([
    ['no bytes', Buffer.alloc(0)],
    ['4,096 bytes', randomBytes(4_096)],
    ['every byte', EVERY_BYTE],
  ])('keeps a key of %s', async (_, key) => {
    const { client } = cluster;
    await client.put(key, 'there');
    expect(`${await client.get(key)}`).toBe('there');
    expect(await client.del(key)).toMatchObject({ existed: true });
    expect(await client.get(key)).toBeUndefined();
  });
});

it.each(['linearizable', 'lease'] as const)(
  'a leader that was paused does not serve an outdated %s read',
  async (level) => {
    const paused = await cluster.leader();
    const others = cluster.newClient({ endpoints: (await cluster.followers()).map(endpointOf) });
    const reader = cluster.clientOf(paused);
    await reader.put('key', 'old');
    cluster.processOf(paused).pause();
    cluster.partition(paused);
    await put(others, 'key', 'new');
    // The old leader gets the read before it can learn of the new one.
    const read = reader.get('key', { level });
    cluster.processOf(paused).resume();
    await world.sleep(300);
    cluster.heal();
    expect(`${await read}`).toBe('new');
  },
);
