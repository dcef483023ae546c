import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a single node stops at once while calls wait for a lock and for changes', async () => {
  const cluster = await VirtualCluster.start(1);
  onTestFinished(() => cluster.close());
  const other = cluster.newClient();
  await cluster.client.lock('lock');
  const session = await other.session();
  const waiting = [other.lock('lock', { session }), other.watch({ key: 'w' }).next()];
  const ended = Promise.allSettled(waiting);
  const { watches } = cluster.node(1).internals.consensus!;
  await world.until('both calls', () => watches.size > 0);
  // This watch arrives after the lock call, because it uses the same connection.
  await other.put('behind', 'it');
  const began = world.now;
  await cluster.stopNode(1);
  expect(world.now - began).toBeLessThan(100);
  await other.close();
  const [lock, watch] = await ended;
  expect(lock).toMatchObject({ status: 'rejected' });
  expect(watch).toEqual({ status: 'fulfilled', value: { done: true, value: undefined } });
});
