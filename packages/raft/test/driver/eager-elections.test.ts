import { afterEach, beforeEach, expect, it } from 'vitest';
import { DEFAULT_RAFT_CONFIG } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

const { electionTimeoutMs, heartbeatIntervalMs } = DEFAULT_RAFT_CONFIG;
let cluster: TestCluster;
let leader: TestNode;

beforeEach(async () => {
  cluster = await TestCluster.start({ eagerElections: true });
  leader = await cluster.settledLeader();
});

afterEach(() => cluster.stop());

async function restart(nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) node.raft.stop();
  await cluster.answered(Promise.all(nodes.map((node) => node.store.close())));
  for (const node of nodes) await cluster.answered(node.start());
}

const leaders = (): number[] => cluster.nodes.flatMap(({ id, raft }) => (raft.isLeader ? id : []));

it('elects the node with the longest log at once when all voters have restarted', async () => {
  const { term } = leader.raft.core;
  cluster.cut.add(1).delete(leader.id);
  await cluster.answered(leader.put('k', 'v'));
  const longest = cluster.nodes.find((node) => !cluster.cut.has(node.id))!;
  cluster.loses = ({ type }) => type === 'appendRequest';
  cluster.cut.clear();
  await restart(cluster.nodes);
  cluster.loses = () => false;
  await cluster.clock.run(2 * heartbeatIntervalMs);
  expect(leaders()).toEqual([longest.id]);
  expect(longest.raft.core.term).toBe(term + 1);
  expect(longest.get('k')).toBe('v');
});

it('waits for the lease of a leader that is only cut off', async () => {
  cluster.cut.add(leader.id);
  await restart(cluster.followers(leader));
  await cluster.clock.run(electionTimeoutMs);
  expect(leaders().filter((id) => id !== leader.id)).toEqual([]);
  expect(await cluster.leader()).not.toBe(leader);
});

it('keeps the leader when both followers restart', async () => {
  const { term } = leader.raft.core;
  await restart(cluster.followers(leader));
  await cluster.clock.run(3 * electionTimeoutMs);
  expect([leaders(), leader.raft.core.term]).toEqual([[leader.id], term]);
});

it.each([0, 1])('elects follower %i when the other one asks with a shorter log', async (at) => {
  const [longer, shorter] =
    at === 0 ? cluster.followers(leader) : cluster.followers(leader).reverse();
  cluster.loses = ({ type, to }) => type === 'appendRequest' && to === shorter!.id;
  await cluster.answered(leader.put('k', 'v'));
  cluster.cut.add(leader.id);
  await cluster.clock.run(electionTimeoutMs);
  shorter!.raft.campaign();
  await cluster.clock.run(10);
  expect(longer!.raft.isLeader).toBe(true);
});

it.each([1, 100, 200])('splits no second vote if a message takes %i ms', async (delayMs) => {
  for (let round = 0; round < 5; round++) {
    const { term } = leader.raft.core;
    const rivals = cluster.followers(leader);
    // No timeout of the followers has an effect until both campaign in the same moment.
    cluster.loses = () => true;
    cluster.cut.add(leader.id);
    await cluster.clock.run(2 * electionTimeoutMs);
    cluster.loses = () => false;
    cluster.delayOf = () => delayMs;
    for (const { raft } of rivals) raft.campaign();
    await cluster.clock.run(8 * delayMs + heartbeatIntervalMs + 20);
    expect([leaders(), rivals[0]!.raft.core.term]).toEqual([[rivals[0]!.id], term + 2]);
    cluster.cut.clear();
    cluster.delayOf = () => 0;
    leader = await cluster.settledLeader();
  }
});
