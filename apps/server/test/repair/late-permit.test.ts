import { onVirtualTime, world } from '@dle/virtual/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { RaftRunner } from '../../src/cluster/raft/raft-runner.js';
import { VirtualCluster } from '../support/virtual-cluster.js';

onVirtualTime();

let cluster: VirtualCluster;

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster.close();
});

it('a node whose permit has expired continues with its term and vote', async () => {
  cluster = await VirtualCluster.start(3);
  const leader = await cluster.leader();
  const id = (leader % 3) + 1;
  await cluster.client.put('key', 'a value that rots'.repeat(50));
  await cluster.converged();
  const before = cluster.node(id).internals.consensus!;
  // The node votes in an election that has not ended yet.
  const term = before.raft.core.term + 1;
  const candidate = [1, 2, 3].find((one) => one !== id && one !== leader)!;
  const lastIndex = Number.MAX_SAFE_INTEGER;
  const votes = { lastIndex, lastTerm: term - 1, transfer: true };
  before.raft.receive({ type: 'voteRequest', from: candidate, to: id, term, ...votes });
  expect(before.raft.core).toMatchObject({ term, vote: candidate });
  // The process is paused between receiving the permit and using it.
  const replace = RaftRunner.prototype.replace;
  let begun: object | undefined;
  vi.spyOn(RaftRunner.prototype, 'replace').mockImplementationOnce(async function (
    this: RaftRunner,
    ...how
  ) {
    cluster.processOf(id).pause(3_000);
    await world.sleep(3_000);
    await replace.apply(this, how);
    const { replica, raft } = cluster.node(id).internals.consensus!;
    begun = { isSame: replica === before.replica, term: raft.core.term, vote: raft.core.vote };
  });
  cluster.damage(id, 'a value that rots');
  await cluster.node(id).internals.store.scrub();
  expect(await world.until('the same data again', () => begun)).toEqual({
    isSame: true,
    term: before.raft.core.term,
    vote: before.raft.core.vote,
  });
});
