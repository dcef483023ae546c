// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { contentAt, fill } from '../support/content.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const MIB = 1024 * 1024;
const SMALL_LOG = { logRetentionBytes: 64 * 1024, maxLogBytes: 64 * 1024 };

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** Starts a node with 40 MB of data, and a round trip of 60 ms to all other hosts. */
async function startDistantNode(): Promise<void> {
  cluster = await VirtualCluster.start(1, SMALL_LOG);
  await fill(cluster.client, 2_000, { bytes: 20_000 });
  const { network } = world;
  // The window is the largest send buffer that Linux gives a socket by default.
  Object.assign(network, { latency: () => 30, plan: { ...network.plan, windowBytes: 4 * MIB } });
}

const sending = () => cluster.node(1).status().snapshots.sending[0];

async function addMember(): Promise<void> {
  const id = await cluster.startJoiningNode();
  await cluster.client.addMember(id, endpointOf(id));
}

it('a snapshot reaches the rate limit across 60 ms', async () => {
  await startDistantNode();
  await addMember();
  const reach = async (bytes: number) => {
    while ((sending()?.doneBytes ?? 0) < bytes) await world.sleep(1);
    return world.clock.now();
  };
  const [from, to] = [await reach(8 * MIB), await reach(36 * MIB)];
  expect(28 / ((to - from) / 1_000)).toBeGreaterThan(58);
});

it('a backup reaches the rate limit across 60 ms, and has each record once', async () => {
  await startDistantNode();
  const times: number[] = [];
  const keys: string[] = [];
  for await (const { records } of cluster.client.backup()) {
    times.push(world.clock.now());
    const text = Buffer.from(records).toString('latin1');
    for (const [, key] of text.matchAll(/key (\d+)\1 x/g)) keys.push(key!);
  }
  expect(keys).toEqual(Array.from({ length: 2_000 }, (_, key) => `${key}`).sort());
  expect((times.at(-1)! - times[0]!) / times.length).toBeLessThan(17);
});

it('a backup and a snapshot share the rate limit', async () => {
  cluster = await VirtualCluster.start(1, { ...SMALL_LOG, snapshotBytesPerSecond: 2 * MIB });
  await fill(cluster.client, 500, { bytes: 20_000 });
  await addMember();
  const beganAt = world.clock.now();
  let bytes = 0;
  for await (const { records } of cluster.client.backup()) bytes += records.length;
  await cluster.converged();
  const rate = (2 * bytes) / ((world.clock.now() - beganAt) / 1_000);
  expect(Math.abs(rate / (2 * MIB) - 1)).toBeLessThan(0.2);
});

it('a backup of the largest values does not time out at the lowest rate limit', async () => {
  cluster = await VirtualCluster.start(1, { snapshotBytesPerSecond: MIB / 2 });
  for (const key of 'abc') await cluster.client.put(key, new Uint8Array(8 * MIB));
  let bytes = 0;
  for await (const { records } of cluster.client.backup()) bytes += records.length;
  expect(bytes).toBeGreaterThan(24 * MIB);
});

it('the log outlasts a snapshot, whose rate and time left are in the status', async () => {
  cluster = await VirtualCluster.start(1, { ...SMALL_LOG, snapshotBytesPerSecond: MIB });
  await fill(cluster.client, 1_000);
  await addMember();
  await world.until('half a snapshot', () => (sending()?.doneBytes ?? 0) > 2.5 * MIB);
  for (const transfer of [sending()!, cluster.node(2).status().snapshots.receiving!]) {
    expect(Math.abs(transfer.bytesPerSecond! / MIB - 1)).toBeLessThan(0.15);
    expect(Math.abs(transfer.remainingMs! - 2_000)).toBeLessThan(500);
  }
  await fill(cluster.client, 400, { from: 800 });
  expect(sending()).toBeDefined();
  await cluster.converged();
  expect(cluster.node(2).status().snapshots.received).toBe(1);
  expect(await contentAt(cluster.clientOf(2))).toBe(await contentAt(cluster.clientOf(1)));
});
