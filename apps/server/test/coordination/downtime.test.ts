import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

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

/** Restarts the only node after `downMs`, and lets it run until it has written a stamp. */
async function runAhead(cluster: VirtualCluster, aheadMs: number, downMs = 1_000): Promise<void> {
  cluster.killNode(1);
  await world.sleep(downMs);
  await startAhead(cluster, 1, aheadMs);
  await cluster.leader();
  await world.sleep(1_000);
}

it.each([
  ['once', [-60 * DAY_MS], false],
  ['by less and less', [-600 * DAY_MS, -400 * DAY_MS, -60 * DAY_MS], false],
  ['while it wrote deadlines', [-60 * DAY_MS, -60 * DAY_MS], true],
])('a wall clock that was behind %s ends no key when it is right', async (_, runs, writes) => {
  const cluster = await VirtualCluster.start(1);
  const endsAt = world.now + HOUR_MS;
  await cluster.client.put('login', 'ada', { ttlMs: HOUR_MS });
  for (const aheadMs of runs) {
    await runAhead(cluster, aheadMs);
    if (writes) await cluster.client.put('other', 'grace', { ttlMs: HOUR_MS });
  }
  // This clock is nearly right, and still before the time of the first run.
  await runAhead(cluster, -60_000);
  await runAhead(cluster, 0);
  expect(Math.abs((await leftOf(cluster, 'login'))! - (endsAt - world.now))).toBeLessThan(200);
  expect((await leftOf(cluster, 'other')) !== undefined).toBe(writes);
});

it('a wall clock that is corrected shortly before a stop ends no key', async () => {
  const cluster = await VirtualCluster.start(1);
  await runAhead(cluster, -60 * DAY_MS);
  await cluster.client.put('login', 'ada', { ttlMs: HOUR_MS });
  cluster.processOf(1).stepWallClock(60 * DAY_MS);
  await world.sleep(1_000);
  await runAhead(cluster, 0);
  expect(await leftOf(cluster, 'login')).toBeGreaterThan(HOUR_MS - 10_000);
});

it('downtime still counts after a run with a wall clock that was ahead', async () => {
  const cluster = await VirtualCluster.start(1);
  await runAhead(cluster, 60 * DAY_MS);
  await cluster.client.put('login', 'ada', { ttlMs: HOUR_MS });
  await runAhead(cluster, 0);
  await cluster.client.put('code', 'once', { ttlMs: 10_000 });
  await runAhead(cluster, 0, 10_000);
  expect(await leftOf(cluster, 'code')).toBeUndefined();
  expect(await leftOf(cluster, 'login')).toBeGreaterThan(HOUR_MS - 20_000);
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
    expect(leftMs).toBeGreaterThanOrEqual(Math.floor(100_000 - passedMs));
    expect(leftMs).toBeLessThan(100_000 - passedMs + 100);
  },
);
