// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const TOKEN = 'the-token-of-an-administrator';
const NEXT_TOKEN = 'the-next-token-of-an-administrator';

let cluster: VirtualCluster;

afterEach(() => cluster.close());

async function start(...tokens: (string | undefined)[]): Promise<void> {
  cluster = new VirtualCluster(tokens.length);
  await Promise.all(tokens.map((adminToken, at) => cluster.startNode(at + 1, { adminToken })));
  await cluster.leader();
}

async function restart(id: number, adminToken?: string): Promise<void> {
  await cluster.stopNode(id);
  await cluster.startNode(id, { adminToken });
  await cluster.leader();
  await world.sleep(2_000);
}

/** Returns what node `id` by itself answers to a client with `token`. */
async function readAt(id: number, token?: string): Promise<string> {
  await using client = cluster.newClient({ endpoints: [endpointOf(id)], token });
  return await client.get('key', { level: 'stale' }).then(String, ({ code }) => code);
}

it('a new member without a token in its settings serves no data without one', async () => {
  await start(TOKEN);
  const admin = cluster.newClient({ token: TOKEN });
  await admin.put('key', 'secret');
  const id = await cluster.startJoiningNode();
  await admin.addMember(id, endpointOf(id));
  await cluster.converged();
  expect([await readAt(id), await readAt(id, TOKEN)]).toEqual(['DLE_UNAUTHENTICATED', 'secret']);
});

it('the token of one follower makes all members require it, and locks nobody out', async () => {
  await start(undefined, undefined, undefined);
  const admin = cluster.newClient({ token: TOKEN });
  await admin.put('key', 'secret');
  await restart((await cluster.followers())[0], TOKEN);
  await admin.put('key', 'new secret');
  await admin.access.turnOff();
  await cluster.converged();
  for (const id of [1, 2, 3]) {
    expect(await readAt(id)).toBe('DLE_UNAUTHENTICATED');
    expect(await readAt(id, TOKEN)).toBe('new secret');
  }
});

it('a replaced token stops working also at a member without one in its settings', async () => {
  await start(TOKEN, undefined, undefined);
  await world.sleep(2_000);
  await restart(1, NEXT_TOKEN);
  expect(await readAt(2, TOKEN)).toBe('DLE_UNAUTHENTICATED');
  expect(await readAt(2, NEXT_TOKEN)).toBe('undefined');
});

it('a node that has lost its flag still requires the token, until tokens are turned off', async () => {
  await start(TOKEN);
  await restart(1);
  expect(await readAt(1)).toBe('DLE_UNAUTHENTICATED');
  await cluster.newClient({ token: TOKEN }).access.turnOff();
  await world.sleep(2_000);
  expect(await readAt(1)).toBe('undefined');
});

it('a token that has left all settings ends if the cluster stores an administrator', async () => {
  await start(TOKEN);
  const { token } = await cluster.newClient({ token: TOKEN }).access.createToken({ role: 'admin' });
  await restart(1);
  expect(await readAt(1, TOKEN)).toBe('DLE_UNAUTHENTICATED');
  expect(await readAt(1)).toBe('DLE_UNAUTHENTICATED');
  expect(await readAt(1, token)).toBe('undefined');
});

it.each([TOKEN, undefined])('equal settings (%s) change no configuration', async (token) => {
  await start(token, token, token);
  await restart(await cluster.leader(), token);
  const { configuration } = cluster.node(1).internals.consensus!.raft.core;
  expect(configuration?.index).toBe(1);
});
