import type { Client } from '@dle/client';
import { onVirtualTime } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(1);
});
afterEach(() => cluster.close());

async function first<Item>(items: AsyncIterable<Item>): Promise<Item> {
  for await (const item of items) return item;
  throw new Error('there is no item');
}

/** All methods of a client that return the key `5` or its value. */
const FORMS: Record<string, (client: Client) => Promise<unknown[]>> = {
  get: async (client) => ['5', await client.get('5')],
  'get of any node': async (client) => ['5', await client.get('5', { level: 'stale' })],
  entry: async (client) => ['5', (await client.entry('5')).value],
  getMany: async (client) => ['5', (await client.getMany(['6', '5']))[1]?.value],
  txn: async (client) => {
    const { results } = await client.txn({ do: [{ get: '5' }, { get: '6' }] });
    return ['5', (results[0] as { value: unknown }).value];
  },
  update: async (client) => {
    let before: unknown;
    const { value } = await client.update('5', (found) => {
      before = found;
      return String(found);
    });
    expect(String(value)).toBe(String(before));
    return ['5', value];
  },
  range: async (client) => {
    const { key, value } = await first(client.range({ key: '5' }));
    return [key, value];
  },
  dump: async (client) => {
    const { key, value } = await first(client.dump());
    return [key, value];
  },
  'initial watch': async (client) => {
    const { key, value } = (await first(client.watch({ key: '5' }, { initial: true }))).changes[0]!;
    return [key, value];
  },
  watch: async (client) => {
    const after = (await client.entry('5')).revision - 1;
    const { key, value } = (await first(client.watch({ key: '5' }, { after }))).changes[0]!;
    return [key, value];
  },
  lock: async (client) => {
    await using lock = await client.lock('5');
    return [lock.key, await client.get('5')];
  },
};

it.each(Object.entries(FORMS))('%s returns bytes that become their text', async (_, read) => {
  // A short value, one that shares memory, one with its own memory, and an empty one.
  for (const value of ['7', '7'.repeat(100), '7'.repeat(100_000), '']) {
    await cluster.client.del('5');
    await cluster.client.put('5', value);
    const found = await read(cluster.client);
    expect(found.map(String)).toEqual(['5', value]);
    for (const bytes of found) {
      if (typeof bytes === 'string') continue;
      const { buffer, slice } = bytes as Uint8Array;
      // `slice` of a Buffer would not copy.
      expect(slice.call(bytes).buffer).not.toBe(buffer);
    }
  }
});
