import { isDeepStrictEqual } from 'node:util';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { fill } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

it('a member that got a snapshot can lead with all sessions, locks and deadlines', async () => {
  const cluster = await VirtualCluster.start(3, {
    segmentSize: 64 * 1024,
    logRetentionBytes: 64 * 1024,
    maxLogBytes: 512 * 1024,
  });
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const first = await cluster.leader();
  const away = (first % 3) + 1;
  await cluster.stopNode(away);

  const session = await client.session({ ttlMs: 600_000 });
  await client.put('owned', '1', { session });
  await client.put('limited', '1', { ttlMs: 600_000 });
  await client.increment('counter');
  const lock = await client.lock('lock', { session });
  const { applied } = cluster.node(first).status();
  await world.until('a log that is purged', async () => {
    await fill(client, 200);
    return cluster.node(first).status().firstIndex > applied;
  });
  await cluster.startNode(away);
  await cluster.converged();
  const contents = await Promise.all(
    cluster.nodes.map((node) => node!.internals.consensus!.replica.store.entries().all()),
  );
  // `toEqual` takes seconds for a megabyte.
  expect(contents.map((content) => isDeepStrictEqual(content, contents[0]))).toEqual([
    true,
    true,
    true,
  ]);

  await world.until('the member leads', async () => {
    const leader = await cluster.leader();
    if (leader === away) return true;
    cluster.node(leader).internals.consensus!.raft.transfer(away, () => {});
    return undefined;
  });
  const other = cluster.clientOf(away);
  const next = other.lock('lock');
  await client.put('fenced', '1', { whileHeld: lock });
  expect((await client.entry('limited'))!.ttlMs).toBeGreaterThan(0);
  expect((await client.increment('counter')).value).toBe(2);
  await session.close();
  expect((await next).token).toBeGreaterThan(lock.token);
  expect(await client.get('owned')).toBeUndefined();
});
