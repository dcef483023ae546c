import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** Two pages. */
const KEYS = 30;

async function filledClient() {
  const cluster = await VirtualCluster.start(1);
  onTestFinished(() => cluster.close());
  const client = cluster.newClient();
  for (let at = 0; at < KEYS; at++) await client.put(`key/${at}`, 'x'.repeat(40_000));
  return client;
}

it.each(['range', 'dump'] as const)('a %s outlasts a loop of 15 minutes', async (call) => {
  const client = await filledClient();
  let count = 0;
  for await (const _ of call === 'range' ? client.range({}) : client.dump()) {
    count++;
    await world.sleep(30_000);
  }
  expect(count).toBe(KEYS);
});

it('an iterator that nobody reads any more loses its cursor', async () => {
  const entries = (await filledClient()).range({});
  await entries.next();
  await world.sleep(70_000);
  await expect(Array.fromAsync(entries)).rejects.toMatchObject({ code: 'DLE_CURSOR_LOST' });
});
