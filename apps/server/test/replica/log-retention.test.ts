// @module-tag long

import { silentLogger } from '@dle/common';
import { forwardRequest } from '@dle/protocol';
import type { LogStore } from '@dle/storage';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished } from 'vitest';
import { keySpaceEvents } from '../../src/ports/redis-port/key-space-events.js';
import { LogRetention } from '../../src/state/replica/log-retention.js';
import { type ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const MIB = 1024 * 1024;
const VALUE = new Uint8Array(MIB / 2);

async function start(size: number, options: ClusterOptions = {}): Promise<VirtualCluster> {
  const cluster = await VirtualCluster.start(size, options);
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Writes `written` MiB to keys that hold `live` MiB together. */
async function write({ client }: VirtualCluster, written: number, live: number): Promise<void> {
  for (let put = 0; put < 2 * written; put++) {
    await client.put(`key ${put % (2 * live)}`, VALUE);
    await world.sleep(10);
  }
}

function logMib(cluster: VirtualCluster): number {
  return cluster.node(1).status().logBytes / MIB;
}

it('a node with little data keeps 32 MiB of log', async () => {
  const cluster = await start(1);
  await write(cluster, 72, 2);
  expect(logMib(cluster)).toBeGreaterThan(31);
  expect(logMib(cluster)).toBeLessThan(49);
  expect(cluster.node(1).status().bytes / MIB).toBeLessThan(70);
});

it('the log follows the uncompressed data', () => {
  const stats = () => ({ liveBytes: 400 * MIB, uncompressedLiveBytes: 1_600 * MIB });
  const store = { stats } as unknown as LogStore;
  const retention = new LogRetention({ clock: world.clock, store });
  expect([retention.bytes, retention.bytesForData()]).toEqual([100 * MIB, 3_200 * MIB]);
});

it('a leader keeps twice the data as log for a member that is down, and only then', async () => {
  const cluster = await start(3);
  const [leader, [away]] = [await cluster.leader(), await cluster.followers()];
  const keptMib = (): number => cluster.node(leader).status().logBytes / MIB;
  await write(cluster, 30, 30);
  await cluster.stopNode(away);
  await world.sleep(60_000);
  await write(cluster, 54, 30);
  await cluster.startNode(away);
  await cluster.converged();
  expect(cluster.node(away).status().snapshots.received).toBe(0);
  await write(cluster, 1, 1);
  expect(keptMib()).toBeLessThan(49);
});

it('the log for a member that has just died does not follow the rate of writes', {
  tags: 'release',
}, async () => {
  const cluster = await start(3);
  const [leader, [away]] = [await cluster.leader(), await cluster.followers()];
  await write(cluster, 30, 30);
  await cluster.stopNode(away);
  const diedAt = world.clock.now();
  let mostMib = 0;
  for (let round = 0; round < 20; round++) {
    await write(cluster, 8, 8);
    mostMib = Math.max(mostMib, cluster.node(leader).status().logBytes / MIB);
  }
  expect(world.clock.now() - diedAt).toBeLessThan(10_000);
  // Twice the data, and one step of the purge.
  expect(mostMib).toBeLessThan(60 + 17);
});

it('a node keeps as much of the log as its option says, however little data it has', async () => {
  const cluster = await start(1, { logRetentionBytes: 256 * MIB });
  await write(cluster, 52, 2);
  expect(cluster.node(1).status().firstIndex).toBe(1);
});

it('a node keeps the log for a slow watch, and only while it polls', async () => {
  const cluster = await start(1);
  const { revision: after } = await cluster.client.put('first', '');
  await write(cluster, 24, 2);
  const events = cluster.client.watch({ prefix: 'key ' }, { after });
  let changes = (await events.next()).value!.changes.length;
  await write(cluster, 32, 2);
  while (changes < 112) changes += (await events.next()).value!.changes.length;
  await events.return();
  await world.sleep(31_000);
  await write(cluster, 1, 1);
  expect(logMib(cluster)).toBeLessThan(49);
});

it('a quiet watch stays within the log of the other members, beside a slow watch', async () => {
  const cluster = await start(1);
  const { revision: first } = await cluster.client.put('first', '');
  const { watches } = cluster.node(1).internals.consensus!;
  const answers: unknown[] = [];
  const poll = (key: string, after: number): void => {
    const range = { gte: Buffer.from(key), lt: Buffer.from(`${key}~`) };
    const isGone = () => false;
    watches.poll({ range, after, waitMs: 30_000 }, isGone, () => answers.push(key));
  };
  await write(cluster, 20, 2);
  poll('key', first);
  await write(cluster, 24, 2);
  poll('quiet', cluster.node(1).status().applied);
  // More than a quarter of 32 MiB, and less than a quarter of this log.
  await write(cluster, 10, 2);
  await world.sleep(1_000);
  expect(answers).toEqual(['key', 'quiet']);
});

it('a node keeps the log for key-space events that its port sends slowly', async () => {
  const cluster = await start(1);
  const consensus = cluster.node(1).internals.consensus!;
  const request = { op: 'eventFlags', flags: 'KEA', forwarded: false } as const;
  const { control, raw } = forwardRequest(request, undefined);
  await (await cluster.connect(1)).request(control, raw);
  const seen = { events: 0, losses: 0 };
  const port = {
    report: (events: Iterable<unknown>) => {
      seen.events += [...events].length;
      return world.sleep(200);
    },
    lostEvents: () => void seen.losses++,
  };
  const { clock } = world;
  const { feed, replica } = consensus;
  const parts = { clock, feed, logger: silentLogger, state: () => replica.state };
  const events = keySpaceEvents({ ...parts, port: () => port });
  events.start();
  await write(cluster, 56, 2);
  await world.sleep(25_000);
  events.stop();
  expect(seen).toEqual({ events: 112, losses: 0 });
});
