// @module-tag long

import { Client } from '@dle/client';
import { LeapClock } from '@dle/common/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MemoryCluster } from '../support/memory-cluster.js';

/** Without a transfer, writes would wait for at least this election timeout. */
const TIMING = { electionTimeoutMs: 6_000, heartbeatIntervalMs: 50 };

let cluster: MemoryCluster;

beforeEach(async () => {
  cluster = await MemoryCluster.start(3, TIMING, new LeapClock(1));
  await cluster.client.put('key', 'value');
});

afterEach(() => cluster.close());

/** Writes until `work` is done. Returns the duration of the longest write in milliseconds. */
async function longestWrite(work: () => Promise<void>): Promise<number> {
  let isDone = false;
  let longestMs = 0;
  const write = async (key: string): Promise<void> => {
    for (let before = performance.now(); !isDone; ) {
      await cluster.client.put(key, 'value');
      const now = performance.now();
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
  expect(longestMs).toBeLessThan(TIMING.electionTimeoutMs / 2);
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
  expect(longestMs).toBeLessThan(TIMING.electionTimeoutMs / 2);
});

it('a leader without a successor completes or refuses each write before it closes', async () => {
  const leader = await cluster.leader();
  await cluster.stopNode((leader % 3) + 1);
  // The timers of this client never run, so it does not retry a refused write. A retry that meets
  // the closing connection has an unknown outcome.
  const endpoints = [cluster.addresses[leader - 1]!];
  const client = new Client({ clock: new LeapClock(1, -1) }, { endpoints });
  const closed = new AbortController();
  const write = async (key: string): Promise<never> => {
    for (;;) await client.put(key, 'value', { signal: closed.signal });
  };
  await client.put('key', 'value');
  const effects = ['a', 'b', 'c', 'd'].map((key) => write(key).catch(({ effect }) => effect));
  await cluster.stopNode(leader);
  closed.abort();
  expect(await Promise.all(effects)).toEqual(['none', 'none', 'none', 'none']);
  await client.close();
});
