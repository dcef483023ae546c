// @module-tag long

import type { Client } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

/** A fifth of the election timeout, for which writes would wait without a transfer. */
const MAX_WRITE_MS = 100;

onVirtualTime();

let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3);
  await cluster.client.put('key', 'value');
  // Round trips of a few milliseconds keep the number of writes small.
  for (const id of [1, 2, 3]) world.network.slowDown(id, 6);
});

afterEach(() => cluster.close());

/** Writes until `work` is done. Returns the duration of the longest write in milliseconds. */
async function longestWrite(work: () => Promise<void>): Promise<number> {
  let isDone = false;
  let longestMs = 0;
  const write = async (key: string): Promise<void> => {
    for (let before = world.now; !isDone;) {
      await cluster.client.put(key, 'value');
      const now = world.now;
      longestMs = Math.max(longestMs, now - before);
      before = now;
    }
  };
  const writers = Promise.all(['a', 'b', 'c', 'd'].map(write));
  await Promise.race([work(), writers]);
  isDone = true;
  await writers;
  return longestMs;
}

it('no write waits for an election or has an unknown outcome when the leader is closed', async () => {
  const leader = await cluster.leader();
  const longestMs = await longestWrite(() => cluster.stopNode(leader));
  await cluster.client.put('key', 'another value', { timeoutMs: 2_000 });
  expect(longestMs).toBeLessThan(MAX_WRITE_MS);
});

it('no write waits for an election if the node that restarted before the leader is still starting', async () => {
  const leader = await cluster.leader();
  const longestMs = await longestWrite(async () => {
    const id = (leader % 3) + 1;
    await cluster.stopNode(id);
    await cluster.startNode(id);
    await cluster.stopNode(leader);
  });
  await cluster.client.put('key', 'another value', { timeoutMs: 2_000 });
  expect(longestMs).toBeLessThan(MAX_WRITE_MS);
});

it('a leader without a successor completes or refuses each write before it closes', async () => {
  const leader = await cluster.leader();
  await cluster.stopNode((leader % 3) + 1);
  const closed = new AbortController();
  const write = async (client: Client, key: string): Promise<never> => {
    for (;;) await client.put(key, 'value', { signal: closed.signal });
  };
  // So many clients retry that some of their requests meet the closing connections.
  const clients = Array.from({ length: 20 }, () => cluster.clientBeside(leader));
  await Promise.all(clients.map((client) => client.put('key', 'value')));
  const effects = clients.map((client, at) => write(client, `${at}`).catch(({ effect }) => effect));
  await cluster.stopNode(leader);
  await world.sleep(MAX_WRITE_MS);
  closed.abort();
  expect(await Promise.all(effects)).toEqual(clients.map(() => 'none'));
  await Promise.all(clients.map((client) => client.close()));
});
