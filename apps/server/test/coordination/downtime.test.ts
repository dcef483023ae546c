import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const HOUR_MS = 3_600_000;

async function leftOf(cluster: VirtualCluster, key: string): Promise<number | undefined> {
  await cluster.leader();
  await using client = cluster.newClient();
  return (await client.entry(key)).ttlMs;
}

/** Starts a node whose wall clock is ahead. */
function startAhead(cluster: VirtualCluster, id: number, ms: number): Promise<unknown> {
  const started = cluster.startNode(id);
  cluster.processOf(id).stepWallClock(ms);
  return started;
}

it('a key expires in a program that only runs now and then', async () => {
  const cluster = await VirtualCluster.start(1);
  await cluster.client.put('code', 'once', { ttlMs: 3_000 });
  const left = [];
  for (let run = 0; run < 2; run++) {
    await cluster.stopNode(1);
    await world.sleep(1_600);
    await cluster.startNode(1);
    left.push(await leftOf(cluster, 'code'));
  }
  expect(left[0]).toBeLessThan(1_400);
  expect(left[1]).toBeUndefined();
});

it('ttlMs counts the time in which no node ran, and a session does not', async () => {
  const cluster = await VirtualCluster.start(3);
  await cluster.client.put('login', 'ada', { ttlMs: HOUR_MS });
  await cluster.client.put('offer', 'valid', { ttlMs: 2 * HOUR_MS });
  const session = await cluster.client.session({ ttlMs: 60_000 });
  await cluster.client.put('member', 'up', { session });
  for (const id of [1, 2, 3]) cluster.killNode(id);
  await Promise.all([1, 2, 3].map((id) => startAhead(cluster, id, HOUR_MS + 1_000)));
  expect(await leftOf(cluster, 'login')).toBeUndefined();
  expect(await leftOf(cluster, 'offer')).toBeLessThan(HOUR_MS);
  expect(await leftOf(cluster, 'offer')).toBeGreaterThan(HOUR_MS - 10_000);
  expect(await cluster.client.get('member')).toBeDefined();
});

it('a wall clock that was set back during the downtime prolongs no key', async () => {
  const cluster = await VirtualCluster.start(1);
  await cluster.client.put('login', 'ada', { ttlMs: 60_000 });
  cluster.killNode(1);
  await startAhead(cluster, 1, -HOUR_MS);
  expect(await leftOf(cluster, 'login')).toBeLessThanOrEqual(60_000);
});

it.each([1, 2, 3])(
  'while node %d runs, time without a majority counts, and no wall clock does',
  async (survivor) => {
    const cluster = await VirtualCluster.start(3);
    await cluster.client.put('login', 'ada', { ttlMs: 100_000 });
    const putAt = world.now;
    await world.sleep(1_000);
    // The survivor applies the stamp of this write only after the outage.
    await cluster.client.put('other', 'grace', { ttlMs: 100_000 });
    const others = [1, 2, 3].filter((id) => id !== survivor);
    for (const id of others) cluster.killNode(id);
    await world.sleep(30_000);
    await Promise.all(others.map((id) => startAhead(cluster, id, HOUR_MS)));
    const leftMs = (await leftOf(cluster, 'login'))!;
    const passedMs = world.now - putAt;
    expect(leftMs).toBeGreaterThanOrEqual(100_000 - passedMs);
    expect(leftMs).toBeLessThan(100_000 - 0.9 * passedMs + 1_000);
  },
);
