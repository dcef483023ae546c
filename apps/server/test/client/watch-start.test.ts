import { getEventListeners } from 'node:events';
import { utf8 } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it.each([true, false])('a watch misses no write after its call (awaited: %s)', async (awaits) => {
  const cluster = await VirtualCluster.start(3);
  const orders = cluster.newClient().space('order/', utf8);
  const events = orders.watch();
  const written = orders.put('1', 'new');
  if (awaits) await written;
  await world.sleep(1_000);
  await orders.put('2', 'new');
  expect((await events.next()).value?.changes[0]).toMatchObject({ key: '1' });
  await events.return();
});

it('a watch without a loop holds nothing, and its failure is no unhandled rejection', async () => {
  const cluster = await VirtualCluster.start(1);
  const { signal } = new AbortController();
  cluster.client.watch({ prefix: '' }, { signal });
  const aborted = cluster.client.watch({ prefix: '' }, { signal: AbortSignal.abort() });
  await cluster.client.put('key', 'value');
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  expect(cluster.node(1).internals.consensus!.watches.size).toBe(0);
  await expect(aborted.next()).rejects.toMatchObject({ code: 'DLE_ABORTED' });
});
