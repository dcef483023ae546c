import { afterEach, beforeEach, expect, it } from 'vitest';
import { TestCluster, type TestNode } from './test-cluster.js';

const INTERVAL_MS = 10;
const FSYNC_MS = 10;
const ROUND_TRIP_MS = 20;
/** Each write arrives during the flush of the one before. */
const GAP_MS = 7;
let cluster: TestCluster;
let leader: TestNode;
let followers: TestNode[];
let puts = 0;
/** The time of a write that has the cluster to itself. */
let commitMs: number;

beforeEach(async () => {
  cluster = await TestCluster.start({ spareIntervalMs: INTERVAL_MS });
  leader = await cluster.settledLeader();
  followers = cluster.followers(leader);
  cluster.delayOf = () => ROUND_TRIP_MS / 2;
  for (const node of cluster.nodes) node.fsyncMs = FSYNC_MS;
  commitMs = (await write(1, 50))[0]!;
});

afterEach(async () => {
  await cluster.answered(leader.put('last', 'write'));
  await cluster.stop();
});

/** Starts `count` writes at a fixed rate. The result gets the milliseconds that each has taken. */
async function write(count: number, gapMs = GAP_MS): Promise<number[]> {
  const times: number[] = [];
  for (let at = 0; at < count; at++) {
    const began = cluster.clock.now();
    void leader.put('k', `${++puts}`).then(() => {
      times[at] = cluster.clock.now() - began;
    });
    for (let ms = 0; ms < gapMs; ms++) await cluster.clock.run(1);
  }
  return times;
}

/** Returns the times of `count` writes in the middle of a steady load. */
async function timesOf(count: number): Promise<number[]> {
  const times = await write(count);
  await write(20);
  expect(Object.keys(times)).toHaveLength(count);
  return times;
}

it('lets no write wait for the flush of an earlier one at a follower', async () => {
  await write(30);
  expect((await timesOf(50)).filter((ms) => ms > commitMs)).toEqual([]);
});

it('gives every follower the last write, although no other follows', async () => {
  await write(31);
  await cluster.clock.run(3 * INTERVAL_MS + ROUND_TRIP_MS);
  for (const { store } of followers) expect(store.log.lastIndex).toBe(leader.store.log.lastIndex);
});

const HARMS: Record<string, (node: TestNode) => void> = {
  lost: ({ id }) => cluster.cut.add(id),
  distant: ({ id }) => {
    cluster.delayOf = ({ from, to }) => (from === id || to === id ? 60 : ROUND_TRIP_MS / 2);
  },
  slow: (node) => {
    node.fsyncMs = 200;
  },
};

it.each(Object.keys(HARMS))('passes over a follower that is %s', async (harm) => {
  await write(30);
  HARMS[harm]!(followers[0]!);
  // A write that has gone to that follower reaches the other one with the next batch.
  const mostMs = commitMs + FSYNC_MS + GAP_MS + 1;
  expect(Math.max(...(await timesOf(20)))).toBeLessThanOrEqual(mostMs);
  const later = (await timesOf(100)).sort((one, other) => one - other);
  expect(later[80]).toBeLessThanOrEqual(commitMs + FSYNC_MS + 1);
  expect(later[99]).toBeLessThanOrEqual(mostMs);
});

it('sends a write after a pause to all followers', async () => {
  for (const lost of followers) {
    await write(30);
    await cluster.clock.run(200);
    cluster.cut.add(lost.id);
    expect((await write(1, 50))[0]).toBeLessThanOrEqual(commitMs);
    cluster.cut.clear();
    await cluster.clock.run(1_000);
  }
});

it('holds nothing back from a follower that serves reads', async () => {
  await write(30);
  const reader = followers[0]!;
  await cluster.answered(reader.readIndex('follower'));
  for (let round = 0; round < 4; round++) {
    await write(31 + round);
    await cluster.clock.run(FSYNC_MS + ROUND_TRIP_MS / 2 - GAP_MS);
    expect(reader.store.log.lastIndex).toBe(leader.store.log.lastIndex);
    await cluster.answered(reader.readIndex('follower'));
  }
});
