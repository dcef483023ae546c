import { afterEach, beforeEach, expect, it } from 'vitest';
import { TestCluster, type TestNode } from './test-cluster.js';

/** A follower may have a quarter of the window left to apply: about 20 entries. */
const CONFIG = { maxAppendBytes: 1_000, maxInflightBytes: 8_000, electionTimeoutMs: 1_000 };
const VALUE = 'v'.repeat(60);
/** The limit of a backlog and a full window, in entries. */
const MOST_ENTRIES = 110;
const APPLY_MS = 50;

let cluster: TestCluster;
let leader: TestNode;
let slow: TestNode;
let other: TestNode;

beforeEach(async () => {
  cluster = await TestCluster.start(CONFIG);
  leader = await cluster.settledLeader();
  [slow, other] = cluster.followers(leader) as [TestNode, TestNode];
  slow.applyMs = APPLY_MS;
});

afterEach(() => cluster.stop());

const backlogOf = ({ store }: TestNode): number => store.log.lastIndex - store.appliedIndex;

/** Writes in rounds of `atOnce` puts. Returns the time of each, and the largest backlog of `slow`. */
async function write(rounds: number, atOnce: number, at: TestNode = leader) {
  const times: number[] = [];
  let backlog = 0;
  while (times.length < rounds) {
    const began = cluster.clock.now();
    const puts = Array.from({ length: atOnce }, () => at.put('key', VALUE));
    await cluster.answered(Promise.all(puts));
    times.push(cluster.clock.now() - began);
    backlog = Math.max(backlog, backlogOf(slow));
  }
  return { times, backlog };
}

it('a follower that applies slowly falls behind, delays no write, and catches up', async () => {
  const { times, backlog } = await write(40, 10);
  expect(Math.max(...times)).toBeLessThan(APPLY_MS);
  expect(backlog).toBeLessThan(MOST_ENTRIES);
  // A pause of the writers is no reason to send it more.
  await cluster.clock.run(3 * CONFIG.electionTimeoutMs);
  expect(backlogOf(slow)).toBeLessThan(MOST_ENTRIES);
  slow.applyMs = 0;
  await cluster.clock.run(500);
  expect(slow.store.appliedIndex).toBe(leader.store.appliedIndex);
});

it('writes go on as fast as a majority applies them', async () => {
  other.applyMs = APPLY_MS;
  const { times, backlog } = await write(60, 4);
  expect(backlog).toBeLessThan(40);
  expect(Math.max(...times)).toBeLessThan(10 * APPLY_MS);
});

it('the backlog stays bounded if each round of writes takes longer than an election timeout', async () => {
  other.applyMs = APPLY_MS;
  const { backlog } = await write(12, 30);
  expect(backlog).toBeLessThan(2 * MOST_ENTRIES);
});

it.each(['the other follower', 'the leader'])(
  'writes do not wait until a follower has applied all that it has missed, if %s is lost',
  async (lost) => {
    await write(40, 10);
    cluster.cut.add(lost === 'the leader' ? leader.id : other.id);
    const next = await cluster.leader();
    const first = await write(1, 1, next);
    expect(first.times[0]).toBeLessThan(2 * CONFIG.electionTimeoutMs);
    const { times, backlog } = await write(50, 4, next);
    expect(Math.max(...times)).toBeLessThan(10 * APPLY_MS);
    expect(backlog).toBeLessThan(first.backlog + 50);
  },
);

it('a follower that has fallen behind the log of the leader gets a snapshot', async () => {
  await cluster.stop();
  cluster = await TestCluster.start({
    ...CONFIG,
    logRetentionBytes: 4_000,
    maxLogBytes: 16_000,
    maxUncommittedBytes: 8_000,
  });
  leader = await cluster.settledLeader();
  [slow] = cluster.followers(leader) as [TestNode];
  slow.applyMs = CONFIG.electionTimeoutMs;
  const { store } = slow;
  for (let round = 0; round < 40 && slow.store === store; round++) {
    await cluster.answered(Promise.all(Array.from({ length: 10 }, () => leader.put('key', VALUE))));
  }
  slow.applyMs = 0;
  await cluster.answered(leader.put('key', 'last'));
  await cluster.clock.run(3 * CONFIG.electionTimeoutMs);
  expect([slow.store === store, slow.get('key')]).toEqual([false, 'last']);
});
