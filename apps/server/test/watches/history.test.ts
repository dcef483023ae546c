// @module-tag long

import type { Client, WatchEvent } from '@dle/client';
import { isDleError } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { comparedWatch } from '../support/compared-watch.js';
import { put } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

/** These nodes keep only a short log. */
const FORGETFUL = { segmentSize: 16 * 1024, logRetentionBytes: 16 * 1024, maxLogBytes: 64 * 1024 };

async function start(size: number, options = FORGETFUL): Promise<VirtualCluster> {
  const cluster = await VirtualCluster.start(size, options);
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Adds 20 KB to the log. */
async function growLog(client: Client): Promise<void> {
  await Promise.all([...'0123456789'].map((at) => put(client, `fill/${at}`, 'x'.repeat(2_000))));
}

/** Writes until node `id` has purged the entry of `revision` from its log. */
async function purge(cluster: VirtualCluster, id: number, revision: number): Promise<void> {
  await world.until('a purged log', async () => {
    await growLog(cluster.client);
    return cluster.node(id).status().firstIndex > revision;
  });
}

/** Returns the first change of `key` after the revision `after`, or an error code. */
async function firstOf(client: Client, key: string, after: number): Promise<WatchEvent | string> {
  const events = comparedWatch(client, { key }, { after });
  try {
    return (await events.next()).value!;
  } catch (thrown) {
    if (isDleError(thrown)) return thrown.code;
    throw thrown;
  } finally {
    await events.return();
  }
}

it('a watch returns a delete at the beginning of the log, or fails because the history is gone', async () => {
  const cluster = await start(1);
  const { client } = cluster;
  const deletes: number[] = [];
  for (let round = 0; round < 200; round++) {
    await put(client, 'key', 'x'.repeat(200));
    deletes.push((await client.del('key')).revision);
  }
  const { firstIndex } = cluster.node(1).status();
  expect(firstIndex).toBeGreaterThan(deletes[0]!);
  for (const revision of deletes) {
    const found = await firstOf(client, 'key', revision - 1);
    if (revision < firstIndex) expect(found).toBe('DLE_HISTORY_GONE');
    else expect(found).toMatchObject({ revision, changes: [{ type: 'del' }] });
  }
});

it('a watch gets changes that the leader has purged from another member', async () => {
  const cluster = await start(3, { ...FORGETFUL, logRetentionBytes: 64 * 1024 });
  const { client } = cluster;
  const away = ((await cluster.leader()) % 3) + 1;
  const { applied } = cluster.node(away).status();
  await cluster.stopNode(away);
  // The leader purges these 40 KB first, and still has the changes of the key afterwards.
  await growLog(client);
  await growLog(client);
  await put(client, 'key', 'a');
  const { revision: after } = await client.entry('key');
  await put(client, 'key', 'b');
  await purge(cluster, await cluster.leader(), applied + 1);
  // The node gets a snapshot, and its log begins after that.
  await cluster.startNode(away);
  await cluster.converged();
  expect(cluster.node(away).status().firstIndex).toBeGreaterThan(after + 1);
  await world.until('a node that leads though it has no history', async () => {
    await client.transferLeadership(away).catch(() => {});
    return cluster.node(away).status().role === 'leader';
  });
  const only = cluster.clientOf(away);
  for (const asked of [client, only]) {
    const { changes } = (await firstOf(asked, 'key', after)) as WatchEvent;
    expect(changes.map(({ value }) => Buffer.from(value!).toString())).toEqual(['b']);
  }
});

it('a watch without changes gets a later revision before its own is purged', async () => {
  const cluster = await start(1);
  const { applied: after } = cluster.node(1).status();
  const { watches } = cluster.node(1).internals.consensus!;
  const range = { gte: Buffer.from('idle'), lt: Buffer.from('idlf') };
  const answer = new Promise<number | undefined>((resolve) => {
    const isGone = () => false;
    watches.poll({ range, after, waitMs: 10 ** 9 }, isGone, (_, found) => resolve(found?.through));
  });
  await purge(cluster, 1, after + 1);
  expect(await answer).toBeGreaterThan(after);
});

it('a watch fails if its node has installed a snapshot and no other node can be asked', async () => {
  const cluster = await start(3);
  const away = ((await cluster.leader()) % 3) + 1;
  const own = cluster.clientOf(away);
  const { revision: after } = await cluster.client.put('key', 'a');
  const events = comparedWatch(own, { key: 'key' }, { after });
  const event = events.next();
  await cluster.stopNode(away);
  await purge(cluster, await cluster.leader(), after + 1);
  await cluster.startNode(away);
  await expect(event).rejects.toMatchObject({ code: 'DLE_HISTORY_GONE' });
});

it('a watch whose loop is busy keeps its place while other keys fill the log', async () => {
  const cluster = await start(1, { ...FORGETFUL, logRetentionBytes: 2e5, maxLogBytes: 4e5 });
  const { client } = cluster;
  const { revision: after } = await client.put('order', 'new');
  const { revision } = await client.put('order', 'paid');
  const stop = new AbortController();
  const events = client.watch({ key: 'order' }, { after, signal: stop.signal });
  const next = async () => String((await events.next()).value!.changes[0]!.value);
  expect(await next()).toBe('paid');
  await world.sleep(100);
  await purge(cluster, 1, revision);
  for (const value of ['packed', 'sent', 'returned']) {
    await purge(cluster, 1, (await client.put('order', value)).revision);
  }
  expect([await next(), await next()]).toEqual(['packed', 'sent']);
  stop.abort();
  await expect(events.next()).rejects.toMatchObject({ code: 'DLE_ABORTED' });
});

it('a watch with until ends at once after many pages, if its last change is earlier', async () => {
  const { client } = await start(1, {
    segmentSize: 2 ** 22,
    logRetentionBytes: 1e8,
    maxLogBytes: 1e8,
  });
  for (let at = 0; at < 20; at++) await put(client, 'key', 'x'.repeat(600_000));
  const { revision: until } = await client.put('other', 'x'.repeat(600_000));
  const began = world.now;
  let count = 0;
  for await (const { changes } of client.watch({ key: 'key' }, { after: 0, until }))
    count += changes.length;
  expect(count).toBe(20);
  expect(world.now - began).toBeLessThan(1_000);
});
