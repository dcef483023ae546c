import { RaftNode } from '@dle/raft';
import { LogStore } from '@dle/storage';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const ROTTING = 'a value that rots';
let cluster: VirtualCluster;
let id: number;

beforeEach(async () => {
  cluster = await VirtualCluster.start(3, { segmentSize: 16 * 1024 });
  [id] = await cluster.followers();
  await cluster.client.put('key', ROTTING);
  for (let at = 0; at < 50; at++) await cluster.client.put(`key ${at}`, 'x'.repeat(1_000));
  // A new leader permits no repair for some seconds.
  await world.sleep(5_000);
  await cluster.stopNode(id);
});

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

async function findDamage(store: LogStore): Promise<void> {
  cluster.damage(id, ROTTING);
  expect((await store.scrub()).damage).not.toEqual([]);
}

async function expectRepairAfterStart(): Promise<void> {
  const node = await cluster.startNode(id);
  await world.sleep(15_000);
  expect(node.status()).toMatchObject({ role: 'follower', repair: { repaired: 1 } });
  await cluster.client.put('after', 'the repair');
  await cluster.converged();
  expect((await node.internals.store.scrub()).damage).toEqual([]);
}

it('a node repairs damage that its store has found while it was opened', async () => {
  const open = LogStore.open;
  vi.spyOn(LogStore, 'open').mockImplementationOnce(async (...how) => {
    const store = await open(...how);
    await findDamage(store);
    return store;
  });
  await expectRepairAfterStart();
});

it.each([0, 20, 3_000])('a repair does not overtake a start of Raft of %i ms', async (ms) => {
  const [open, start] = [vi.spyOn(LogStore, 'open'), RaftNode.start];
  vi.spyOn(RaftNode, 'start').mockImplementationOnce(async (...how) => {
    await findDamage(await open.mock.results[0]!.value);
    await world.sleep(ms);
    return start(...how);
  });
  await expectRepairAfterStart();
});
