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
