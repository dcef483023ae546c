// @module-tag long

import type { Client } from '@dle/client';
import type { MemberStatus } from '@dle/protocol';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

async function start(size: number): Promise<void> {
  cluster = await VirtualCluster.start(size);
  await cluster.client.put('key', 'value');
  await cluster.converged();
}

/** Returns a new client of a follower, which must forward the request. */
async function viaFollower(): Promise<Client> {
  const [id] = await cluster.followers();
  return cluster.clientOf(id);
}

/** Returns the kind of each member according to the leader. */
async function members(): Promise<Record<number, MemberStatus['kind']>> {
  const listed = cluster.node(await cluster.leader()).status().members;
  return Object.fromEntries(listed.map(({ id, kind }) => [id, kind]));
}

async function expectRefused(change: Promise<unknown>, why: string): Promise<void> {
  const refusal = { code: 'DLE_CHANGE_REFUSED', message: expect.stringContaining(why) };
  await expect(change).rejects.toMatchObject(refusal);
}

async function expectCaughtUp(id: number): Promise<void> {
  await cluster.converged();
  expect(`${await cluster.clientOf(id).get('key', { level: 'stale' })}`).toBe('value');
}

async function becomes(id: number, role: string): Promise<void> {
  await world.until(`node ${id} as ${role}`, () => cluster.node(id).status().role === role);
}

describe('a cluster of three', () => {
  beforeEach(() => start(3));

  it('transfers leadership to the chosen node, whichever node gets the request', async () => {
    const [target] = await cluster.followers();
    expect(await (await viaFollower()).transferLeadership(target)).toEqual({ node: target });
    expect(await cluster.leader()).toBe(target);
    expect(await (await viaFollower()).transferLeadership(target)).toEqual({ node: target });
    expect((await (await viaFollower()).transferLeadership()).node).not.toBe(target);
    await cluster.clientOf(1).put('key', 'value');
  });

  it('refuses a transfer to a node that is down or not a member', async () => {
    const [down, up] = await cluster.followers();
    await cluster.stopNode(down);
    const client = cluster.clientOf(up);
    const failed = { code: 'DLE_TRANSFER_FAILED' };
    await expect(client.transferLeadership(down)).rejects.toMatchObject(failed);
    await expect(client.transferLeadership(9)).rejects.toMatchObject(failed);
    await client.put('key', 'value');
    await cluster.startNode(down);
    await expectCaughtUp(down);
  });

  it('refuses a change if the new node is not the expected one', async () => {
    const { client } = cluster;
    const id = await cluster.startJoiningNode();
    const alone = await cluster.startNode(cluster.addHost(), { id: 1, peers: [] });
    await world.until('another cluster', () => alone.status().role === 'leader');
    const silent = endpointOf(cluster.addHost());
    await expectRefused(client.addMember(9, endpointOf(id)), `is node ${id}, not 9`);
    await expectRefused(client.addMember(id, silent), `no node answers at ${silent}`);
    await expectRefused(client.addMember(1, alone.address), 'is already a member');
    await expectRefused(client.addMember(7, endpointOf(1)), 'is node 1, not 7');
    await expectRefused(client.promoteMember(id), 'is not a learner');
    await expectRefused(client.removeMember(id), 'is not a member');
    await expectRefused(client.replaceMember(1, id, alone.address), `is node 1, not ${id}`);
    expect(Object.keys(await members())).toEqual(['1', '2', '3']);
  });

  it('adds a waiting node as a learner, which votes after it is promoted', async () => {
    const client = await viaFollower();
    const id = await cluster.startJoiningNode();
    await world.sleep(1_000);
    expect(cluster.node(id).status()).toMatchObject({
      role: 'forming',
      members: [],
      reason: expect.stringContaining('dle member add'),
    });

    const added = await client.addMember(id, endpointOf(id));
    expect(await members()).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', [id]: 'learner' });
    await expectCaughtUp(id);

    await client.promoteMember(id);
    expect(await members()).toEqual({ 1: 'voter', 2: 'voter', 3: 'voter', [id]: 'voter' });
    // A retry of a completed change succeeds.
    expect((await client.addMember(id, endpointOf(id))).index).toBeGreaterThan(added.index);
    await client.promoteMember(id);

    // The node keeps its role after a restart.
    await cluster.stopNode(id);
    await cluster.startNode(id, { join: true, peers: [] });
    await becomes(id, 'follower');
    expect(cluster.node(id).status().members).toHaveLength(4);
  });

  it('accepts a new node that has the members as its peers', async () => {
    const client = await viaFollower();
    const id = cluster.addHost();
    await cluster.startNode(id);
    await world.sleep(1_000);
    expect(cluster.logOf(id).at(-1)!.message).toContain(`dle member add ${id} ${endpointOf(id)}`);
    await client.addMember(id, endpointOf(id));
    await becomes(id, 'follower');
  });

  it('refuses a wiped member with instructions, and replaces it in one step', async () => {
    const [id] = await cluster.followers();
    cluster.killNode(id);
    cluster.wipe(id);
    const { message } = await cluster.failureOf(id);
    expect(message).toContain(`dle member replace ${id} NEW_ID@HOST:PORT`);
    // The node stops with instructions instead of waiting silently.
    expect((await cluster.failureOf(id, { peers: [], join: true })).code).toBe('DLE_WIPED_MEMBER');

    const by = await cluster.startJoiningNode();
    await cluster.client.replaceMember(id, by, endpointOf(by));
    const now = await members();
    expect(now).not.toHaveProperty(`${id}`);
    expect(now).toHaveProperty(`${by}`, 'voter');
    await cluster.client.replaceMember(id, by, endpointOf(by));
    await expectCaughtUp(by);
  });

  it('refuses a removal that leaves too few voters up, and tells a removed member when it returns', async () => {
    const [down, up] = await cluster.followers();
    await cluster.stopNode(down);
    await cluster.missed(down);
    const client = cluster.clientOf(up);
    await expectRefused(client.removeMember(up), 'would lose the quorum');
    // The node that is down can be removed.
    await client.removeMember(down);
    await client.put('key', 'value');
    await cluster.startNode(down);
    await becomes(down, 'removed');
  });
});

describe('a cluster of one', () => {
  beforeEach(() => start(1));

  it('names the mistake if an unknown node is to be promoted', async () => {
    const advice = "node 9 is not a learner: add it first, with 'dle member add 9 ";
    await expectRefused(cluster.client.promoteMember(9), advice);
  });

  it('can be replaced by a new node, and that one by another', async () => {
    for (const old of [1, 2]) {
      const id = await cluster.startJoiningNode();
      expect(cluster.node(id).status()).toMatchObject({ role: 'forming' });
      const client = cluster.newClient({ endpoints: [old, id].map(endpointOf) });
      await client.replaceMember(old, id, endpointOf(id));
      expect(`${await client.get('key')}`).toBe('value');
      const status = { role: 'leader', members: [{ id, kind: 'voter' }] };
      expect(cluster.node(id).status()).toMatchObject(status);
      await cluster.stopNode(old);
    }
  });
});

describe('a cluster of five that shrinks', () => {
  beforeEach(() => start(5));

  it('transfers leadership before it removes the leader', async () => {
    const leader = await cluster.leader();
    await (await viaFollower()).removeMember(leader);
    expect(await members()).not.toHaveProperty(`${leader}`);
    const next = await cluster.leader();
    expect(next).not.toBe(leader);
    await cluster.stopNode(leader);
    await cluster.clientOf(next).put('key', 'value');
  });

  it('tells a removed member, which stays idle and cannot return', async () => {
    const [id, other] = await cluster.followers();
    const client = cluster.clientOf(other);
    await client.removeMember(id);
    await becomes(id, 'removed');
    expect(cluster.node(id).status().reason).toContain('has been removed');
    const read = cluster.clientBeside(id).get('key', { timeoutMs: 500 });
    await expect(read).rejects.toThrow('DLE_MEMBER_REMOVED');
    expect(Object.keys(await members())).toHaveLength(4);

    // The node's own log says that it is removed, and its id is not reused.
    await cluster.stopNode(id);
    await cluster.startNode(id);
    await becomes(id, 'removed');
    await expectRefused(client.addMember(id, endpointOf(id)), 'ids are never reused');
  });
});
