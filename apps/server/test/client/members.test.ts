// @module-tag long

import { Client, json } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const PATIENT = { timeoutMs: 60_000 };

async function works(client: Client): Promise<void> {
  const { value } = await client.increment('n');
  for (const level of ['linearizable', 'follower'] as const) {
    expect(`${await client.get('n', { level })}`).toBe(`${value}`);
  }
  expect(await client.get('none', { level: 'stale' })).toBeUndefined();
}

/** Replaces member `id` by a new node, and returns its id. */
async function replace(cluster: VirtualCluster, id: number): Promise<number> {
  const by = await cluster.startJoiningNode();
  await using admin = cluster.newClient({ endpoints: endpointOf(id) });
  await admin.replaceMember(id, by, endpointOf(by), PATIENT);
  return by;
}

const FAULTS: Record<string, (cluster: VirtualCluster, id: number) => unknown> = {
  crashes: (cluster, id) => cluster.killNode(id),
  hangs: (cluster, id) => cluster.processOf(id).pause(),
  'is cut off from the others': (cluster, id) => cluster.partition(id),
  'is removed': (cluster, id) => cluster.client.removeMember(id),
};

it.each(Object.keys(FAULTS))('a client goes on if its only endpoint leads and %s', async (name) => {
  const cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const client = cluster.newClient({ endpoints: endpointOf(leader) });
  await works(client);
  const session = await client.session({ ttlMs: 10_000 });
  const events = client.watch({ key: 'watched' });
  const event = events.next();
  await FAULTS[name]!(cluster, leader);
  for (let round = 0; round < 4; round++) {
    await works(client);
    await world.sleep(8_000);
  }
  await client.put('watched', 'yes');
  for (let next = await event; next.value?.changes.length === 0; next = await events.next());
  expect(session.signal.aborted).toBe(false);
  await events.return();
  if (name === 'hangs') cluster.killNode(leader);
});

it.each([true, false])('an idle client follows a cluster that moves (stops: %s)', async (stops) => {
  const cluster = await VirtualCluster.start(1);
  const client = cluster.newClient();
  await client.status();
  for (let [id, moves] = [1, 0]; moves < 3; moves++) {
    const old = id;
    id = await replace(cluster, old);
    if (stops) cluster.killNode(old);
    await world.sleep(30_000);
  }
  await works(client);
});

it('a client leaves an endpoint at which another cluster runs now', async () => {
  const cluster = await VirtualCluster.start(3);
  const client = cluster.newClient({ endpoints: endpointOf(1) });
  await works(client);
  cluster.killNode(1);
  cluster.wipe(1);
  await cluster.startNode(1, { peers: [] });
  await world.sleep(5_000);
  await works(client);
  expect(await cluster.newClient({ endpoints: endpointOf(1) }).get('n')).toBeUndefined();
});

it('a client that can reach only its endpoint survives an election and a restart', async () => {
  const cluster = await VirtualCluster.start(3);
  const [own] = await cluster.followers();
  const client = cluster.clientBeside(own);
  await works(client);
  const leader = await cluster.leader();
  cluster.killNode(leader);
  await works(client);
  await cluster.startNode(leader);
  await cluster.stopNode(own);
  await Promise.all([works(client), world.sleep(2_000).then(() => cluster.startNode(own))]);
});

it('a client with any role learns the members, and one without a token does not', async () => {
  const cluster = await VirtualCluster.start(3);
  const admin = cluster.newClient({ token: (await cluster.client.access.createToken()).token });
  await admin.access.setRole('reader', { read: ['in/'] });
  const { token } = await admin.access.createToken({ role: 'reader' });
  await cluster.converged();
  const endpoints = endpointOf(await cluster.leader());
  const [reader, stranger] = [
    cluster.newClient({ endpoints, token }),
    cluster.newClient({ endpoints }),
  ];
  await reader.get('in/key');
  await expect(stranger.get('in/key')).rejects.toMatchObject({ code: 'DLE_UNAUTHENTICATED' });
  cluster.killNode(await cluster.leader());
  expect(await reader.get('in/key')).toBeUndefined();
  await expect(stranger.get('in/key')).rejects.toMatchObject({ details: { answered: false } });
});

it('a client of a healthy cluster connects to no other member', async () => {
  const cluster = await VirtualCluster.start(3);
  const endpoint = endpointOf(await cluster.leader());
  const { components } = world.process();
  const opened = vi.spyOn(components.sockets, 'connect');
  const client = new Client(components, { endpoints: endpoint });
  for (let round = 0; round < 5; round++) {
    await client.put('key', 'value');
    await client.get('key', { level: 'follower' });
    await world.sleep(15_000);
  }
  expect(opened).toHaveBeenCalledOnce();
});

it('a client returns to its endpoint', async () => {
  const cluster = await VirtualCluster.start(3);
  const [own] = await cluster.followers();
  const client = cluster.newClient({ endpoints: endpointOf(own) });
  await works(client);
  cluster.killNode(own);
  await works(client);
  await world.sleep(30_000);
  const node = await cluster.startNode(own);
  await cluster.converged();
  await works(client);
  await world.sleep(6_000);
  const read = vi.spyOn(node.internals.consensus!.replica.store, 'getSync');
  await client.get('n', { level: 'stale' });
  expect(read).toHaveBeenCalled();
});

it.each([
  ['no node answers', [1, 2, 3], 'DLE_CONNECTION_LOST', { answered: false }],
  ['there is no leader', [2, 3], 'DLE_UNAVAILABLE', undefined],
])('every timeout names the addresses and the cause if %s', async (_, killed, code, details) => {
  const cluster = await VirtualCluster.start(3);
  const client = cluster.newClient({ endpoints: endpointOf(1) });
  const live = await client.live('live/', json());
  for (const id of killed) cluster.killNode(id);
  await world.sleep(10_000);
  // All but the first write wait for an earlier one.
  const outcomes = await Promise.allSettled([
    client.increment('n'),
    client.put('key', 'value', { timeoutMs: 8_000 }),
    client.txn({ do: [{ del: 'key' }] }, { timeoutMs: 8_000 }),
    client.queue('jobs', json()).add(1, { timeoutMs: 8_000 }),
    live.seen(),
  ]);
  for (const outcome of outcomes) {
    const { reason } = outcome as PromiseRejectedResult;
    expect(reason).toMatchObject({ code: 'DLE_TIMEOUT', cause: { code } });
    expect(reason.details).toEqual(details);
    for (const id of [1, 2, 3]) expect(reason.message).toContain(endpointOf(id));
  }
});
