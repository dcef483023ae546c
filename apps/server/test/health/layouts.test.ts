/** The layouts under "Zones and sites" in docs/tune.md. */
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { startHarmedCluster } from './harms.js';

onVirtualTime();

/** The client has 2 ms to the leader and back, and the network adds up to 0.5 ms to each way. */
const CLIENT_MS = 2;
const JITTER_MS = 2;
/** One round trip and one fsync. */
const [NEAR_MS, FAR_MS] = [2 + 2, 80 + 2];

/** Returns the median time of a write, without the way between the client and the leader. */
async function writeMs({ client }: VirtualCluster): Promise<number> {
  const times: number[] = [];
  for (let count = 0; count < 11; count++) {
    const began = world.clock.now();
    await client.put('key', 'value');
    times.push(world.clock.now() - began - CLIENT_MS);
    await world.sleep(100);
  }
  return times.sort((one, other) => one - other)[5]!;
}

/** Gives each pair of nodes the round trip of the farther one, in milliseconds. */
function place(...roundTrips: number[]): void {
  const { network } = world;
  const latency = network.latency.bind(network);
  network.latency = (from, to) =>
    latency(from, to) + Math.max(roundTrips[from - 1] ?? 0, roundTrips[to - 1] ?? 0) / 2;
}

async function expectWrites(cluster: VirtualCluster, ms: number): Promise<void> {
  const measured = await writeMs(cluster);
  expect(measured).toBeGreaterThanOrEqual(ms);
  expect(measured).toBeLessThan(ms + JITTER_MS);
  for (const node of cluster.nodes) expect(node?.status().degraded).toBeUndefined();
}

it('three zones write in one round trip and one fsync, also without any one zone', async () => {
  const { cluster } = await startHarmedCluster(3);
  place(2, 2, 2);
  await world.sleep(8_000);
  await expectWrites(cluster, NEAR_MS);
  for (const id of [1, 2, 3]) {
    await cluster.client.transferLeadership(id);
    cluster.partition(id);
    await world.sleep(3_000);
    expect(await writeMs(cluster)).toBeLessThan(NEAR_MS + JITTER_MS);
    cluster.heal();
    await cluster.converged();
  }
});

it.each([1, 2])(
  'two near sites and a far one write at the near round trip, and at the far one without site %i',
  { tags: 'long' },
  async (lost) => {
    const optionsOf = (id: number) => ({
      electionTimeoutMs: 1_000,
      ...(id === 3 && { priority: 0 }),
    });
    const { cluster, restart } = await startHarmedCluster(3, optionsOf);
    place(2, 2, 80);
    await world.sleep(12_000);
    await expectWrites(cluster, NEAR_MS);
    cluster.killNode(lost);
    await world.sleep(10_000);
    expect(await cluster.leader()).toBe(3 - lost);
    await expectWrites(cluster, FAR_MS);
    await restart(lost);
    await world.sleep(10_000);
    await expectWrites(cluster, NEAR_MS);
    cluster.killNode(3);
    await expectWrites(cluster, NEAR_MS);
  },
);
