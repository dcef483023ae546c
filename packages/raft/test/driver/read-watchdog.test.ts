import { silentLogger } from '@dle/common';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DEFAULT_RAFT_CONFIG } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

const { diskTimeoutMs } = DEFAULT_RAFT_CONFIG;
const FOR_EVER_MS = 1_000_000;

let cluster: TestCluster;
let leader: TestNode;

beforeEach(async () => {
  cluster = await TestCluster.start();
  leader = await cluster.settledLeader();
});
afterEach(() => cluster.stop());

/** The leader's disk takes `ms` for each read of entries that begins at or before `index`. */
function delayReads(ms: number, index = Number.POSITIVE_INFINITY): { count: number } {
  const read = leader.log.read.bind(leader.log);
  const delayed = { count: 0 };
  leader.log.read = (from, to) => {
    if (from > index) return read(from, to);
    delayed.count++;
    return new Promise((done) => cluster.clock.setTimer(() => done(read(from, to)), ms));
  };
  return delayed;
}

it('a leader steps down if its disk does not return the entries that it must commit', async () => {
  using warn = vi.spyOn(silentLogger, 'warn');
  delayReads(FOR_EVER_MS);
  const stuck = leader.put('key', 'stuck').catch((error: unknown) => error);
  await cluster.clock.run(diskTimeoutMs + 1_000);
  expect(leader.raft.isLeader).toBe(false);
  expect(warn.mock.calls).toEqual([[{ diskTimeoutMs }, expect.stringMatching(/steps down.*disk/)]]);
  expect(await stuck).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  const next = await cluster.leader();
  expect(await cluster.answered(next.put('key', 'later'))).toBeTypeOf('number');
});

it('a leader stays if its reads are slow, but each ends in time', async () => {
  const { term } = leader.raft.core;
  const delayed = delayReads(0.75 * diskTimeoutMs);
  for (let round = 0; round < 4; round++) {
    expect(await cluster.answered(leader.put('key', 'slow'))).toBeTypeOf('number');
  }
  expect(delayed.count).toBeGreaterThanOrEqual(4);
  expect([leader.raft.isLeader, leader.raft.core.term]).toEqual([true, term]);
});

it('a leader stays if a read hangs only for a follower that the quorum does not need', async () => {
  const { term } = leader.raft.core;
  cluster.cut.add(cluster.followers(leader)[0]!.id);
  await cluster.answered(leader.put('key', 'missed'));
  const delayed = delayReads(FOR_EVER_MS, leader.raft.core.lastIndex);
  cluster.cut.clear();
  for (let round = 0; round < 3; round++) {
    await cluster.clock.run(2 * diskTimeoutMs);
    expect(await cluster.answered(leader.put('key', 'later'))).toBeTypeOf('number');
  }
  expect(delayed.count).toBeGreaterThan(0);
  expect([leader.raft.isLeader, leader.raft.core.term]).toEqual([true, term]);
});
