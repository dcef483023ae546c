import { toText } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

const NEEDLE = 'the value of the needle';
const STALE = { level: 'stale', timeoutMs: 500 } as const;

onVirtualTime();

let cluster: VirtualCluster;
let leader: number;

beforeEach(async () => {
  cluster = await VirtualCluster.start(5);
  await cluster.client.put('needle', NEEDLE);
  await cluster.client.put('other', 'intact');
  await cluster.converged();
  leader = await cluster.leader();
});
afterEach(() => cluster.close());

it('a stopping node completes its requests, and leaves a repair to its next start', async () => {
  const [id, ...others] = [1, 2, 3, 4, 5].filter((one) => one !== leader) as [number, ...number[]];
  // A new leader gives no permit for a repair at first.
  await world.sleep(5_000);
  await using reader = cluster.clientOf(id);
  await using writer = cluster.clientOf(id);
  await Promise.all([reader.get('other', STALE), writer.get('other', STALE)]);

  // The permit arrives after the stop has begun, and the stop waits longer for a forwarded write.
  cluster.processOf(leader).block(50);
  world.network.links.split([leader], others);
  void world.sleep(200).then(() => cluster.heal());
  cluster.damage(id, NEEDLE);
  const calls = [reader.get('needle', STALE).catch(() => undefined)];
  await world.sleep(10);
  const written = writer.put('later', 'value');
  await world.sleep(10);
  let isStopped = false;
  const stopped = cluster.stopNode(id).then(() => (isStopped = true));
  const answers = new Set<string | undefined>();
  for (; !isStopped; await world.sleep(1)) {
    const read = reader
      .get('other', STALE)
      .then((value) => void answers.add(value && toText(value)));
    calls.push(read.catch(() => undefined));
  }
  await Promise.all([stopped, written, ...calls]);
  expect([...answers]).toEqual(['intact']);

  await cluster.startNode(id);
  const needle = await world.until('the repair', () =>
    reader.get('needle', STALE).catch(() => undefined),
  );
  expect(toText(needle)).toBe(NEEDLE);
});

it('a leader whose flush fails while it stops leaves the reopening to its next start', async () => {
  const node = cluster.node(leader);
  const { store } = node.internals;
  cluster.disks[leader - 1]!.vfs.plan({ failFlush: 1 });
  await node.close();
  await node.closed.catch(() => undefined);
  expect(store.log.failure).toBeDefined();
  expect(node.internals.store === store).toBe(true);
  expect(cluster.logOf(leader).map(({ message }) => message)).not.toContainEqual(
    expect.stringContaining('opening the data again'),
  );

  await cluster.startNode(leader);
  await cluster.client.put('other', 'later');
  await cluster.converged();
});
