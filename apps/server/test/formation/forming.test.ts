// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const IDS = [1, 2, 3];

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

async function startAll(): Promise<void> {
  await Promise.all(IDS.map((id) => cluster.startNode(id)));
}

async function expectOneCluster(): Promise<void> {
  await cluster.leader();
  await cluster.converged();
  const all = IDS.map((id) => cluster.node(id).status());
  expect(new Set(all.map((status) => status.cluster)).size).toBe(1);
  expect(all.map(({ members }) => members.map(({ id }) => id))).toEqual([IDS, IDS, IDS]);
}

/** Counts the lines in the logs of all nodes that start with `text`. */
function timesLogged(text: string): number {
  const lines = IDS.flatMap((id) => cluster.logOf(id));
  return lines.filter(({ message }) => message.startsWith(text)).length;
}

describe('forming a cluster', () => {
  beforeEach(() => {
    cluster = new VirtualCluster(3);
  });

  it.each([
    [3, 2, 1],
    [2, 3, 1],
    [1, 2, 3],
  ])(
    'succeeds when all nodes run, started in the order %i, %i, %i',
    async (first, second, last) => {
      await cluster.startNode(first);
      await world.sleep(1_000);
      await cluster.startNode(second);
      await world.sleep(5_000);
      expect(cluster.node(first).status().role).toBe('forming');
      expect(cluster.logOf(first).at(-1)!.message).toContain(`no answer from ${endpointOf(last)}`);
      await cluster.startNode(last);
      await expectOneCluster();
    },
  );

  it.each([
    ['a node waits for the others', 'not in a cluster yet', 1],
    ['one node is in the cluster', 'in cluster', 1],
    ['two nodes are in the cluster', 'in cluster', 2],
  ])('succeeds after all nodes were killed when %s', async (_, line, times) => {
    await startAll();
    await world.until(`'${line}' in the log`, () => timesLogged(line) >= times);
    for (const id of IDS) cluster.killNode(id);
    await startAll();
    await expectOneCluster();
  });

  it('treats localhost and 127.0.0.1 as the same node', async () => {
    const ports = IDS.map((id) => 9_000 + id);
    for (const id of IDS) {
      // Each node lists all three nodes, including itself.
      const peers = ports.map((port) => `${id === 1 ? '127.0.0.1' : 'localhost'}:${port}`);
      await cluster.startNode(id, { host: '127.0.0.1', port: ports[id - 1]!, peers });
    }
    await expectOneCluster();
  });

  it('refuses two empty nodes with the same id, and names them', async () => {
    await cluster.startNode(1);
    expect(await cluster.failureOf(2, { id: 1, peers: [endpointOf(1)] })).toMatchObject({
      code: 'DLE_DUPLICATE_ID',
      message: expect.stringContaining(endpointOf(1)),
    });
  });
});

describe('a running cluster', () => {
  beforeEach(async () => {
    cluster = await VirtualCluster.start(3);
    await cluster.client.put('before', 'it');
    await cluster.converged();
  });

  it('refuses a second node with the id of a member, and keeps serving', async () => {
    expect((await cluster.failureOf(cluster.addHost(), { id: 2 })).code).toBe('DLE_WIPED_MEMBER');
    await cluster.client.put('after', 'it');
    await expectOneCluster();
  });

  it('finds members that have moved to other ports', async () => {
    await Promise.all(IDS.map((id) => cluster.stopNode(id)));
    const peers = cluster.addresses.map((address) => address.replace(/:\d+$/, ':7000'));
    await Promise.all(IDS.map((id) => cluster.startNode(id, { port: 7_000, peers })));
    await expectOneCluster();
  });

  it('refuses a member whose disk was wiped, and serves without it', async () => {
    cluster.killNode(3);
    cluster.wipe(3);
    expect((await cluster.failureOf(3)).code).toBe('DLE_WIPED_MEMBER');
    await cluster.client.put('after', 'it');
    expect(`${await cluster.client.get('before')}`).toBe('it');
  });
});
