// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fill } from '../support/content.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const PATIENT = { timeoutMs: 60_000 };
const ORDERS = Array.from({ length: 20 }, (_, at) => `order/${at}`);

/** Returns five nodes. Node 1 is down, and has the longest log, whose end was never committed. */
async function withFormerLeader(removes: boolean): Promise<VirtualCluster> {
  const cluster = await VirtualCluster.start(5, {
    segmentSize: 1024 * 1024,
    logRetentionBytes: 65_536,
    maxLogBytes: 65_536,
  });
  onTestFinished(() => cluster.close());
  await cluster.client.transferLeadership(1);
  await using client = cluster.clientOf(1);
  await client.put('before', 'the first value');
  await cluster.converged();
  cluster.partition(1);
  const brief = { timeoutMs: 200 };
  await Promise.allSettled([
    ...Array.from({ length: 100 }, (_, at) => client.put(`unanswered/${at}`, 'x', brief)),
    removes && client.removeMember(5, brief),
  ]);
  const { lastIndex, commit } = cluster.node(1).status();
  expect(lastIndex - commit).toBe(removes ? 101 : 100);
  cluster.killNode(1);
  await cluster.leader();
  for (const key of ORDERS) await cluster.client.put(key, 'paid', PATIENT);
  // Until now, the packets that the partition holds could still have been accepted.
  cluster.heal();
  return cluster;
}

async function startRemoved(cluster: VirtualCluster): Promise<void> {
  const node = await cluster.startNode(1);
  await world.until('a node that knows of its removal', () => node.status().role === 'removed');
  await cluster.stopNode(1);
}

const PROCEDURES: Readonly<Record<string, (cluster: VirtualCluster) => Promise<unknown>>> = {
  async 'a replacement'(cluster) {
    const id = await cluster.startJoiningNode();
    await cluster.client.replaceMember(1, id, endpointOf(id), PATIENT);
    await startRemoved(cluster);
  },
  async 'a removal'(cluster) {
    await cluster.client.removeMember(1, PATIENT);
    await startRemoved(cluster);
  },
  async 'a new voter that leads'(cluster) {
    const id = await cluster.startJoiningNode();
    await cluster.client.addMember(id, endpointOf(id), PATIENT);
    await cluster.client.promoteMember(id, PATIENT);
    await cluster.client.transferLeadership(id);
    await cluster.startNode(1);
  },
  async 'a move to another address'(cluster) {
    const host = cluster.addHost();
    await cluster.copyData(1, host, 1);
    await cluster.startNode(host, { id: 1, peers: [] });
    await using client = cluster.clientOf(host);
    await client.addMember(1, endpointOf(host), PATIENT);
  },
  async 'a transfer'(cluster) {
    await cluster.startNode(1);
    await cluster.converged();
    await cluster.client.transferLeadership(1);
  },
  async 'a rolling restart'(cluster) {
    for (const id of [2, 1, 3, 4, 5]) {
      await cluster.stopNode(id);
      await cluster.startNode(id);
      await cluster.converged();
    }
  },
  async 'the start of a bare majority'(cluster) {
    await cluster.converged();
    for (const id of [2, 3, 4, 5]) cluster.killNode(id);
    for (const id of [1, 4, 5]) await cluster.startNode(id);
  },
  async 'a repair'(cluster) {
    cluster.damage(1, 'the first value');
    await cluster.startNode(1);
  },
  async 'a failing disk'(cluster) {
    await cluster.startNode(1);
    await world.until('a running node', () => cluster.node(1).internals.consensus);
    await cluster.failLog(1);
  },
  async 'a full disk'(cluster) {
    const { vfs } = cluster.disks[0]!;
    vfs.capacityBytes = vfs.usedBytes;
    await cluster.startNode(1);
    for (let at = 0; at < 20; at++) await cluster.client.put('large', Buffer.alloc(99_000));
    await world.sleep(3_000);
    vfs.capacityBytes = Number.POSITIVE_INFINITY;
  },
  async 'a snapshot'(cluster) {
    const { store } = cluster.node(await cluster.leader()).internals;
    while (store.floor.index < 200) await fill(cluster.client, 200);
    const node = await cluster.startNode(1);
    await cluster.converged();
    expect(node.status().snapshots.received).toBeGreaterThan(0);
  },
};

/** Without the removal, node 1 has the same members as the others when it asks for votes. */
const ALSO_WITHOUT_REMOVAL = ['a transfer', 'the start of a bare majority'];

describe.each([false, true])('with uncommitted entries (one removes a member: %s)', (removes) => {
  for (const [name, run] of Object.entries(PROCEDURES)) {
    const tags = removes || ALSO_WITHOUT_REMOVAL.includes(name) ? [] : ['release'];
    it(`${name} keeps just the acknowledged writes`, { tags }, async () => {
      const cluster = await withFormerLeader(removes);
      await run(cluster);
      await cluster.client.put('after', 'x', { ...PATIENT, exactlyOnce: true });
      await cluster.converged();
      for (const node of cluster.nodes.filter((one) => one !== undefined)) {
        const { store } = node.internals;
        expect(ORDERS.filter((key) => store.getSync(key) === undefined)).toEqual([]);
        expect(store.getSync('unanswered/0')).toBeUndefined();
        expect(node.status().members).toContainEqual(
          expect.objectContaining({ id: 5, kind: 'voter' }),
        );
      }
    });
  }
});
