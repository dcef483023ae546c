import { LogStore } from '@dle/storage';
import { IndexComparison } from '@dle/storage/test-support';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { beforeEach, expect, it } from 'vitest';
import { createStore } from '../../src/cluster/backup/restore.js';
import { withSurvivingState } from '../../src/cluster/backup/surviving-log.js';
import { Tally } from '../../src/state/records/tally.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();
beforeEach(() => IndexComparison.saveAlways());

const OPTIONS = { segmentSize: 65_536, logRetentionBytes: 8_192, maxLogBytes: 32_768 };
const KEYS = 40;

async function fill({ client }: VirtualCluster, prefix: string, options = {}): Promise<void> {
  for (let key = 0; key < KEYS; key++) await client.put(prefix + key, 'v'.repeat(5_000), options);
}

function isLoaded({ disks }: VirtualCluster, id: number): Promise<boolean> {
  return new IndexComparison(disks[id - 1]!.vfs, `/data/node-${id}`).run(() => new Tally());
}

it('a stopping leader hands over before it saves its key index', async () => {
  const cluster = await VirtualCluster.start(3, OPTIONS);
  await fill(cluster, 'a');
  const [leader, followers] = [await cluster.leader(), await cluster.followers()];
  let hadSuccessor: boolean | undefined;
  cluster.disks[leader - 1]!.vfs.unwritable = (path) => {
    if (!path.endsWith('key-index')) return false;
    hadSuccessor ??= followers.some((id) => cluster.node(id).internals.consensus?.raft.isLeader);
    return false;
  };
  await cluster.stopNode(leader);
  expect(hadSuccessor).toBe(true);
  expect(await isLoaded(cluster, leader)).toBe(true);
});

it.each([
  ['the node', true],
  ['a tool that counts no keys', false],
])('keys expire after a start with an index that %s has saved', async (_, hasCounts) => {
  const cluster = await VirtualCluster.start(1, OPTIONS);
  await fill(cluster, 'a', { ttlMs: 5_000 });
  await cluster.stopNode(1);
  if (!hasCounts) {
    const { vfs } = cluster.disks[0]!;
    vfs.unlinkSync('/data/node-1/key-index');
    const components = { vfs, clock: world.clock };
    await (await LogStore.open('/data/node-1', { replicated: true }, components)).close();
  }
  expect(await isLoaded(cluster, 1)).toBe(hasCounts);
  const node = await cluster.startNode(1);
  await cluster.leader();
  expect(node.status().keys).toBe(KEYS);
  await world.sleep(10_000);
  expect(node.status().keys).toBe(0);
});

it('a cluster is recovered from a survivor with a saved index', async () => {
  const old = await VirtualCluster.start(3, OPTIONS);
  await fill(old, 'a');
  const id = await old.leader();
  const { cluster: name } = old.node(id).status();
  await Promise.all([1, 2, 3].map((each) => old.stopNode(each)));
  expect(await isLoaded(old, id)).toBe(true);
  const { clock } = world;
  const store = await LogStore.open(
    `/data/node-${id}`,
    { replicated: true },
    { ...old.disks[id - 1], clock },
  );
  const cluster = new VirtualCluster(1, OPTIONS);
  const first = { id: 1, address: endpointOf(1), keepsTokens: true };
  await withSurvivingState(store, { cluster: name!, addresses: [] }, (state) =>
    createStore('/data/node-1', state, first, { ...cluster.disks[0], clock }),
  );
  await store.close();
  expect((await cluster.startNode(1)).status().keys).toBe(KEYS);
  expect(await cluster.client.get('a0')).toHaveLength(5_000);
});

it('an index from before an installed snapshot is not loaded', async () => {
  const cluster = await VirtualCluster.start(3, OPTIONS);
  await fill(cluster, 'a');
  await cluster.converged();
  const [id] = await cluster.followers();
  const [{ vfs }, path] = [cluster.disks[id - 1]!, `/data/node-${id}/key-index`];
  await cluster.stopNode(id);
  const earlier = vfs.contentOf(path);
  await cluster.missed(id);
  await fill(cluster, 'b');
  await world.sleep(3_000);
  const node = await cluster.startNode(id);
  await world.sleep(5_000);
  expect(node.status().keys).toBe(2 * KEYS);
  expect(
    cluster
      .logOf(id)
      .map(({ message }) => message)
      .join(),
  ).toMatch(/snapshot/);
  expect(vfs.exists(path)).toBe(false);
  await cluster.stopNode(id);
  expect(await isLoaded(cluster, id)).toBe(true);
  vfs.damage(path, earlier);
  expect(await isLoaded(cluster, id)).toBe(false);
});
