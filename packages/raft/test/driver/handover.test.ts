import { afterEach, beforeEach, expect, it } from 'vitest';
import { settled } from '../../src/driver/waiting-calls.js';
import { DEFAULT_RAFT_CONFIG } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

let cluster: TestCluster;
let leader: TestNode;

beforeEach(async () => {
  cluster = await TestCluster.start();
  leader = await cluster.settledLeader();
});
afterEach(() => cluster.stop());

it('a proposal that only the followers have flushed succeeds after a transfer', async () => {
  leader.fsyncMs = 300;
  const put = leader.put('key', 'value').then(() => leader.get('key'));
  const target = cluster.followers(leader)[0]!;
  void leader.transfer(target.id);
  await cluster.clock.run(50);
  expect([target.raft.isLeader, leader.get('key')]).toEqual([true, undefined]);
  expect(await cluster.answered(put)).toBe('value');
});

it('a leader that resigns fails only its uncommitted proposals', async () => {
  leader.fsyncMs = 300;
  const committed = leader.put('key', 'committed');
  await cluster.clock.run(50);
  cluster.cut.add(leader.id);
  const uncommitted = leader.put('key', 'uncommitted').catch((error: unknown) => error);
  await cluster.clock.run(5);
  leader.raft.resign();
  expect(await cluster.answered(uncommitted)).toMatchObject({ code: 'DLE_OUTCOME_UNKNOWN' });
  expect(await cluster.answered(committed)).toBeTypeOf('number');
});

it('a leader accepts no proposal while the target of a late transfer campaigns', async () => {
  const { electionTimeoutMs } = DEFAULT_RAFT_CONFIG;
  cluster.delayOf = ({ type, from }) => {
    if (type === 'appendRequest' && from === leader.id) return 0.8 * electionTimeoutMs;
    return type === 'timeoutNow' ? 0.6 * electionTimeoutMs : 0;
  };
  const puts = [leader.put('key', 'backlog')];
  const target = cluster.followers(leader)[0]!;
  const transferred = settled((settle) =>
    leader.raft.transfer(target.id, settle, { drains: true }),
  );
  await cluster.clock.run(1.2 * electionTimeoutMs);
  puts.push(leader.put('key', 'late'));
  expect(await cluster.answered(puts[1]!)).toMatchObject({ effect: 'none' });
  expect(await cluster.answered(transferred)).toBe(target.id);
  expect(await puts[0]).toBeTypeOf('number');
});
