// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { contentAt, fill, put } from '../support/content.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

const SMALL_LOG = { logRetentionBytes: 64 * 1024, segmentSize: 64 * 1024 };
/** Each key has a value of 5 KB. */
const KEYS = 250;

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** Stops a follower and writes until the leader has purged the entries that it needs. */
async function leaveBehind(): Promise<number> {
  await cluster.client.put('before', 'it left');
  await cluster.converged();
  const leader = cluster.node(await cluster.leader());
  const [away] = await cluster.followers();
  const { lastIndex } = cluster.node(away).status();
  await cluster.stopNode(away);
  await fill(cluster.client, KEYS);
  await world.until('a purged log', async () => {
    // A node checks whether it can purge its log only when it writes.
    await cluster.client.put('again', 'one write');
    return leader.status().firstIndex > lastIndex + 1;
  });
  return away;
}

async function expectEqual(): Promise<void> {
  await cluster.converged();
  const contents = cluster.nodes.map((_, at) => contentAt(cluster.clientOf(at + 1)));
  expect(new Set(await Promise.all(contents)).size).toBe(1);
}

/** Adds a member to an idle cluster that has purged its log. Returns its id. */
async function addMember(): Promise<number> {
  await fill(cluster.client, KEYS);
  await world.sleep(1_000);
  const id = await cluster.startJoiningNode();
  await cluster.client.addMember(id, endpointOf(id));
  return id;
}

/** Adds a member and waits until it has more than `bytes` of a snapshot. Returns its id. */
async function addReceiver(bytes = 0): Promise<number> {
  const id = await addMember();
  const received = () => cluster.node(id).status().snapshots.receiving?.doneBytes ?? 0;
  await world.until('a snapshot under way', () => received() > bytes);
  return id;
}

describe('a snapshot', () => {
  beforeEach(async () => {
    cluster = await VirtualCluster.start(3, SMALL_LOG);
  });

  it('updates a member that was down while the log was purged, while writes continue', async () => {
    const away = await leaveBehind();
    await cluster.startNode(away);
    await fill(cluster.client, 50, { from: 5_000 });
    await expectEqual();
    const status = cluster.node(away).status();
    expect(status.snapshots.received).toBeGreaterThan(0);
    // The log of the member starts after the snapshot.
    expect(status.firstIndex).toBeGreaterThan(1);
    // The member works as before.
    const third = (await cluster.followers()).find((id) => id !== away)!;
    cluster.killNode(third);
    await cluster.client.put('with it', 'alone');
    await cluster.startNode(third);
    await expectEqual();
  });

  it('updates a new member of an idle cluster that has purged its log', async () => {
    const id = await addMember();
    await expectEqual();
    expect(cluster.node(id).status().snapshots.received).toBe(1);
  });
});

describe('a slow snapshot', () => {
  beforeEach(async () => {
    // Slow enough to interrupt a transfer, which has chunks of 150 KiB.
    cluster = await VirtualCluster.start(3, { ...SMALL_LOG, snapshotBytesPerSecond: 600 * 1024 });
  });

  it('continues after the receiver was killed', async () => {
    const receiver = await addReceiver(500_000);
    cluster.killNode(receiver);
    await cluster.startNode(receiver);
    await expectEqual();
    expect(cluster.logOf(receiver)).toContainEqual(expect.objectContaining({ resumed: true }));
  });

  it('starts again with a new leader after the sender was killed', async () => {
    const receiver = await addReceiver();
    const leader = await cluster.leader();
    cluster.killNode(leader);
    await put(cluster.client, 'without', 'the old leader');
    await cluster.startNode(leader);
    await expectEqual();
    expect(cluster.node(receiver).status().snapshots.received).toBe(1);
  });

  it('is interrupted cleanly when either side stops', async () => {
    const both = [await addReceiver(), await cluster.leader()];
    const closed = both.map((id) => cluster.node(id).closed);
    await Promise.all([...both.map((id) => cluster.stopNode(id)), ...closed]);
    await Promise.all(both.map((id) => cluster.startNode(id)));
    await expectEqual();
  });
});
