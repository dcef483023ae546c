import type { Client } from '@dle/client';
import { toBytes } from '@dle/common';
import { watchRequest } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { MAX_POLLS } from '../../src/base/shared/long-polls.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

const watchesOf = (id: number) => cluster.node(id).internals.consensus!.watches;

/** Adds watches that never end, until the node has no room even if all others leave. */
async function fill(id: number): Promise<void> {
  const { revision: after } = await cluster.client.put('before', 'x');
  await world.until('the revision', () => cluster.node(id).status().applied! >= after);
  const query = { range: { gte: toBytes('idle'), lt: toBytes('idlf') }, after, waitMs: 600_000 };
  const never = (): boolean => false;
  // They come back at once if an election has ended them.
  const poll = (): void =>
    watchesOf(id).poll(query, never, () => world.clock.defer(again), Infinity);
  const again = (): void => {
    try {
      poll();
    } catch {
      // The node has stopped.
    }
  };
  for (let at = 0; at < MAX_POLLS; at++) poll();
}

/** Starts a watch, and returns a function that checks that it gets the next change. */
async function running(client: Client): Promise<() => Promise<void>> {
  const { revision: after } = await cluster.client.put('key', 'start');
  const events = client.watch({ key: 'key' }, { after });
  onTestFinished(async () => void (await events.return()));
  const next = async (): Promise<void> => {
    const event = events.next();
    event.catch(() => {});
    const { revision } = await cluster.client.put('key', 'next');
    expect((await event).value).toMatchObject({ revision });
  };
  await next();
  return next;
}

it('a new watch stays at a member that has room, and is refused if none has', async () => {
  cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const [full, spare] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  await fill(leader);
  await fill(full);
  const { revision: after } = await cluster.client.put('key', 'start');
  const client = cluster.clientOf(leader);
  const events = client.watch({ key: 'key' }, { after });
  const event = events.next();
  event.catch(() => {});
  await world.until('the watch', () => watchesOf(spare).size === 1);
  const { revision } = await client.put('key', 'next');
  expect((await event).value).toMatchObject({ revision });
  await events.return();
  await fill(spare);
  const refused = client.watch({ key: 'key' }, { after: revision }).next();
  await expect(refused).rejects.toMatchObject({ code: 'DLE_LIMIT' });
});

it('a watch goes on if its node is lost and all others are full', async () => {
  cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const next = await running(cluster.client);
  for (const id of [1, 2, 3]) if (id !== leader) await fill(id);
  await cluster.stopNode(leader);
  await cluster.leader();
  await next();
  await next();
});

it('a watch goes on if new ones take its place between two polls', async () => {
  cluster = await VirtualCluster.start(1);
  const rpc = await cluster.connect(1);
  const ask = (waitMs: number) => {
    const { control, raw } = watchRequest({ gte: toBytes('key'), lt: undefined }, 0, waitMs);
    return rpc.request(control, raw);
  };
  await cluster.client.put('key', 'x');
  await ask(900);
  await fill(1);
  await ask(2_000);
  for (const waitMs of [0, 900]) {
    await expect(ask(waitMs)).rejects.toMatchObject({ code: 'DLE_LIMIT', retryable: false });
  }
});

it('a node takes as many running watches as all members together', async () => {
  cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  await cluster.client.put('key', 'x');
  const ask = async (waitMs: number) => {
    const { control, raw } = watchRequest({ gte: toBytes('key'), lt: undefined }, 0, waitMs);
    return (await cluster.connect(leader)).request(control, raw);
  };
  await fill(leader);
  await ask(30_000);
  await fill(leader);
  await fill(leader);
  await expect(ask(30_000)).rejects.toMatchObject({ code: 'DLE_UNAVAILABLE', retryable: true });
});
