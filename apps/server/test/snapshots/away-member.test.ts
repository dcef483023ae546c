// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it } from 'vitest';
import { put } from '../support/content.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

const KEYS = 100;
const VALUE_BYTES = 50_000;
/** Number of concurrent writers. */
const WRITERS = 10;
/** Enough space for the log and for occasional writes. */
const SLACK_BYTES = 2_500_000;

onVirtualTime();

let cluster: VirtualCluster;

afterEach(() => cluster.close());

/** Starts a cluster and stops a follower until the log no longer has the entries that it needs. */
async function leaveOneBehind(writtenKeys: number) {
  cluster = await VirtualCluster.start(3, {
    segmentSize: 256 * 1024,
    // The values would shrink to almost nothing.
    compression: false,
    logRetentionBytes: 64 * 1024,
    maxLogBytes: 2 * 1024 * 1024,
  });
  const { client } = cluster;
  const write = async (letter: string, keys: number): Promise<void> => {
    const value = letter.repeat(VALUE_BYTES);
    for (let key = 0; key < keys; key += WRITERS) {
      const some = Array.from({ length: WRITERS }, (_, at) => `key ${key + at}`);
      await Promise.all(some.map((one) => put(client, one, value)));
    }
  };
  await write('a', KEYS);
  await cluster.converged();
  const away = ((await cluster.leader()) % 3) + 1;
  const { applied } = cluster.node(away).status();
  await cluster.stopNode(away);
  // The leader starts no snapshot for a member that it knows to be down.
  await world.sleep(2_000);
  await write('b', writtenKeys);
  await world.until('a log that is purged', async () => {
    await write('c', 10);
    return cluster.node(await cluster.leader()).status().firstIndex > applied + 1;
  });
  return { away, vfs: cluster.disks[away - 1]!.vfs };
}

it('a member catches up on a disk without space for a second copy of the data', async () => {
  const { away, vfs } = await leaveOneBehind(KEYS);
  vfs.capacityBytes = vfs.usedBytes + SLACK_BYTES;
  await cluster.startNode(away);
  await cluster.converged();
  await world.until('its data whole', async () => {
    const { repair, reason } = cluster.node(away).status();
    return !repair.repairing && reason === undefined;
  });
  expect(cluster.node(away).status().keys).toBe(KEYS);
});

it('a member that lacks disk space to catch up says how much is missing', async () => {
  const { away, vfs } = await leaveOneBehind(3 * KEYS);
  vfs.capacityBytes = vfs.usedBytes + SLACK_BYTES;
  await cluster.startNode(away);
  const reason = await world.until('a reason', async () => cluster.node(away).status().reason);
  expect(reason).toMatch(
    /^its disk has no space for the snapshot of 1\d MB .* free at least \d+ MB/,
  );
  // The node keeps its data, because deleting it would not free enough space.
  expect(cluster.node(away).status().keys).toBe(KEYS);
  vfs.capacityBytes = Number.POSITIVE_INFINITY;
  await cluster.converged();
  expect(cluster.node(away).status().reason).toBeUndefined();
});
