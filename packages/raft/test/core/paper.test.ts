import { SeededRandom } from '@dle/common';
import { describe, expect, it } from 'vitest';
import { RaftCore } from '../../src/core/raft-core.js';
import type { Message, NodeId } from '../../src/core/types.js';
import { describeEntry } from '../../src/testing/describe.js';
import { TestBatch } from '../../src/testing/index.js';
import { firstEntry } from '../../src/testing/test-entry.js';
import { electedCluster } from './elected-cluster.js';
import { MANUAL_OPTIONS, ManualCluster, UNUSED } from './manual-cluster.js';

/** Tests for the sections of the extended Raft paper. */

function logOf(cluster: ManualCluster, id: NodeId): readonly string[] {
  return cluster.node(id).log.entries.map(describeEntry);
}

function sentBy(cluster: ManualCluster, from: NodeId, type: Message['type']): readonly Message[] {
  return cluster.sent.filter((message) => message.from === from && message.type === type);
}

describe('5.1 Raft basics: terms', () => {
  it('a node that sees a higher term saves it and becomes a follower', () => {
    const cluster = electedCluster(1);
    const round = 0;
    const health = { lostData: false, isFull: false };
    cluster.inject({ type: 'heartbeatResponse', from: 2, to: 1, term: 9, round, ...health });
    cluster.deliver();
    expect(cluster.node(1).core).toMatchObject({ role: 'follower', term: 9, leader: 0 });
    expect(cluster.node(1).log.durable).toMatchObject({ term: 9, vote: 0 });
  });

  it('a request of an older term is refused with the current term', () => {
    const cluster = electedCluster(1);
    const old = { from: 3, to: 2, term: 1 } as const;
    const before = logOf(cluster, 2);
    cluster.inject({ ...old, type: 'voteRequest', transfer: false, lastIndex: 9, lastTerm: 1 });
    cluster.inject({
      ...old,
      type: 'appendRequest',
      previousIndex: 1,
      previousTerm: 1,
      lastIndex: 1,
      commit: 1,
      round: 0,
    });
    cluster.deliver();
    expect(sentBy(cluster, 2, 'voteResponse')).toMatchObject([{ term: 2, granted: false }]);
    expect(sentBy(cluster, 2, 'appendResponse')).toMatchObject([{ term: 2, rejected: true }]);
    expect(cluster.node(2).core).toMatchObject({ term: 2, leader: 1 });
    expect(logOf(cluster, 2)).toEqual(before);
  });
});

describe('5.2 Leader election', () => {
  it('a follower without contact for an election timeout becomes a candidate', () => {
    const cluster = new ManualCluster([1, 2, 3]);
    cluster.run(109);
    expect(cluster.node(1).core.role).toBe('follower');
    cluster.run(1);
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2, vote: 1 });
    expect(cluster.node(2).core).toMatchObject({ role: 'follower', term: 2, leader: 1 });
  });

  it('a follower that receives heartbeats stays a follower', () => {
    const cluster = electedCluster(1);
    cluster.run(2_000);
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2 });
  });

  it('each election timeout is drawn from [T, 2T)', () => {
    const random = new SeededRandom(1);
    const options = { ...MANUAL_OPTIONS, id: 1 };
    const batches = [new TestBatch([firstEntry([1, 2, 3])])];
    const core = new RaftCore({ random }, options, { ...UNUSED, term: 1, batches }, 0);
    const drawn: number[] = [];
    for (let now = 0; drawn.length < 500; now = core.deadline) {
      core.step({ type: 'campaign', now });
      drawn.push(core.deadline - now);
    }
    expect(Math.min(...drawn)).toBe(100);
    expect(Math.max(...drawn)).toBe(199);
    expect(new Set(drawn).size).toBeGreaterThan(90);
  });

  it('a node votes only for the first candidate in a term, and repeats that vote', () => {
    const cluster = new ManualCluster([1, 2, 3, 4]);
    const ask = (from: NodeId): void => {
      cluster.inject({
        type: 'voteRequest',
        transfer: false,
        from,
        to: 4,
        term: 2,
        lastIndex: 1,
        lastTerm: 1,
      });
      cluster.deliver({ to: 4 });
    };
    ask(1);
    ask(2);
    ask(1);
    expect(sentBy(cluster, 4, 'voteResponse')).toMatchObject([
      { to: 1, granted: true },
      { to: 2, granted: false },
      { to: 1, granted: true },
    ]);
  });

  it('a candidate follows a leader of its term', () => {
    const cluster = new ManualCluster([1, 2, 3]);
    cluster.campaign(1);
    cluster.deliver();
    cluster.deliver();
    expect(cluster.node(1).core).toMatchObject({ role: 'candidate', term: 2 });
    cluster.inject({ type: 'heartbeat', from: 2, to: 1, term: 2, commit: 0, round: 0 });
    cluster.deliver({ from: 2, to: 1 });
    expect(cluster.node(1).core).toMatchObject({ role: 'follower', term: 2, leader: 2 });
  });

  it('a node that grants a vote waits another election timeout before it campaigns', () => {
    const cluster = new ManualCluster([1, 2, 3]);
    cluster.advance(109);
    cluster.inject({
      type: 'voteRequest',
      transfer: false,
      from: 3,
      to: 1,
      term: 2,
      lastIndex: 1,
      lastTerm: 1,
    });
    cluster.deliver();
    expect(cluster.node(1).core.deadline).toBe(109 + 110);
    cluster.inject({
      type: 'voteRequest',
      transfer: false,
      from: 2,
      to: 1,
      term: 2,
      lastIndex: 1,
      lastTerm: 1,
    });
    cluster.advance(10);
    cluster.deliver();
    expect(cluster.node(1).core).toMatchObject({ vote: 3, deadline: 109 + 110 });
  });

  it('an election without a winner is followed by another', () => {
    const cluster = new ManualCluster([1, 2, 3, 4]);
    cluster.campaign(1);
    cluster.campaign(2);
    cluster.deliver();
    cluster.deliver();
    cluster.deliver({ from: 1, to: 3 });
    cluster.deliver({ from: 2, to: 4 });
    cluster.stabilize();
    expect([1, 2, 3, 4].some((id) => cluster.node(id).leads)).toBe(false);
    cluster.run(300);
    expect([1, 2, 3, 4].filter((id) => cluster.node(id).leads)).toEqual([1]);
  });
});

describe('5.3 Log replication', () => {
  it('a leader sends new entries to all followers, and commits them when a majority has them', () => {
    const cluster = electedCluster(1);
    cluster.propose(1, ['x']);
    expect(sentBy(cluster, 1, 'appendRequest')).toMatchObject([
      { to: 2, previousIndex: 2, previousTerm: 2, lastIndex: 3 },
      { to: 3, previousIndex: 2, previousTerm: 2, lastIndex: 3 },
    ]);
    expect(cluster.node(1).applied).toBe(2);
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    expect(cluster.node(1).applied).toBe(3);
  });

  it('followers learn the commit index and apply the entries in order', () => {
    const cluster = electedCluster(1);
    cluster.propose(1, ['x', 'y']);
    // The next heartbeat contains the commit index.
    cluster.run(20);
    for (const id of [1, 2, 3]) expect(cluster.node(id).applied).toBe(4);
    expect(logOf(cluster, 3)).toEqual(['1@1 voters 1 2 3', '2@2 noop', '3@2 x', '4@2 y']);
  });

  it('a request is rejected if the previous entry is missing', () => {
    const cluster = electedCluster(1);
    const append = { type: 'appendRequest', from: 1, to: 2, term: 2, commit: 0, round: 0 } as const;
    cluster.inject({ ...append, previousIndex: 7, previousTerm: 2, lastIndex: 7 });
    cluster.inject({ ...append, previousIndex: 2, previousTerm: 1, lastIndex: 2 });
    cluster.deliver();
    expect(sentBy(cluster, 2, 'appendResponse')).toMatchObject([
      { rejected: true, index: 7, hintIndex: 2, hintTerm: 2 },
      { rejected: true, index: 2, hintIndex: 1, hintTerm: 1 },
    ]);
  });

  // The logs of the leader of term 8 and of the followers (a) to (f) in figure 7.
  const figure7 = {
    leader: [1, 1, 4, 4, 5, 5, 6, 6, 6],
    a: [1, 1, 4, 4, 5, 5, 6, 6],
    b: [1],
    c: [1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
    d: [1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
    e: [1, 1, 4, 4, 4, 4],
    f: [1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
  };

  it.each(['a', 'b', 'c', 'd', 'e', 'f'] as const)(
    'follower (%s) of figure 7 gets the log of the leader',
    (name) => {
      const cluster = new ManualCluster([1, 2, 3]);
      const preset = (terms: readonly number[]): { term: number }[] =>
        terms.map((term) => ({ term }));
      cluster.preset(1, preset(figure7.leader), 7);
      cluster.preset(2, preset(figure7[name]), 7);
      cluster.preset(3, preset(figure7.b), 7);
      const before = logOf(cluster, 1);
      cluster.links.cut(1, 2);
      cluster.links.cut(2, 1);
      cluster.campaign(1);
      cluster.stabilize();
      cluster.links.heal();
      cluster.run(20);
      expect(logOf(cluster, 2)).toEqual(logOf(cluster, 1));
      // A leader never replaces or removes an entry of its own.
      expect(logOf(cluster, 1)).toEqual([...before, '11@8 noop']);
    },
  );

  it('the leader skips whole terms to find the last matching entry', () => {
    const cluster = new ManualCluster([1, 2, 3]);
    const repeat = (term: number): { term: number }[] =>
      Array.from({ length: 300 }, () => ({ term }));
    cluster.preset(1, [...repeat(1), ...repeat(5)], 7);
    cluster.preset(2, [...repeat(1), ...repeat(2), ...repeat(3)], 4);
    cluster.preset(3, [], 7);
    cluster.campaign(1);
    cluster.stabilize();
    expect(logOf(cluster, 2)).toEqual(logOf(cluster, 1));
    const refusals = cluster.sent.filter(
      (message) => message.type === 'appendResponse' && message.rejected,
    );
    expect(refusals.filter(({ from }) => from === 2).length).toBeLessThanOrEqual(2);
    expect(refusals.filter(({ from }) => from === 3).length).toBe(1);
  });
});

describe('5.4.1 Election restriction', () => {
  it.each([
    { candidate: [1, 1, 1, 1], voter: [2], wins: false, why: 'the higher last term wins' },
    { candidate: [2], voter: [1, 1, 1, 1], wins: true, why: 'the higher last term wins' },
    { candidate: [2], voter: [2, 2], wins: false, why: 'with equal terms, the longer log wins' },
    { candidate: [2, 2], voter: [2], wins: true, why: 'with equal terms, the longer log wins' },
    { candidate: [2], voter: [2], wins: true, why: 'an equal log is enough' },
  ])('$candidate against $voter: $why', ({ candidate, voter, wins }) => {
    const cluster = new ManualCluster([1, 2]);
    cluster.preset(
      1,
      candidate.map((term) => ({ term })),
      3,
    );
    cluster.preset(
      2,
      voter.map((term) => ({ term })),
      3,
    );
    cluster.node(1);
    const last = { lastIndex: candidate.length + 1, lastTerm: candidate.at(-1)! };
    cluster.inject({ type: 'voteRequest', transfer: false, from: 1, to: 2, term: 4, ...last });
    cluster.deliver();
    expect(sentBy(cluster, 2, 'voteResponse')).toMatchObject([{ granted: wins }]);
    cluster.campaign(1);
    cluster.stabilize();
    cluster.campaign(1);
    cluster.stabilize();
    expect(cluster.node(1).leads).toBe(wins);
  });
});

describe('5.4.2 Committing entries from previous terms', () => {
  it('an entry of an older term is not committed by counting replicas (figure 8)', () => {
    const cluster = new ManualCluster([1, 2, 3], { maxAppendBytes: 10 });
    cluster.preset(1, [{ term: 2 }], 3);
    cluster.preset(2, [{ term: 2 }], 3);
    cluster.holdFlush(1);
    cluster.campaign(1);
    cluster.deliver();
    cluster.deliver();
    cluster.flush(1);
    cluster.deliver();
    cluster.deliver({ from: 2 });
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 4, lastIndex: 3 });
    // Node 2 acknowledges only entry 2, which is then on two of three nodes.
    cluster.drop();
    cluster.advance(20);
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    expect(cluster.node(1).core.status().peers[0]).toMatchObject({ id: 2, match: 2 });
    expect(cluster.node(1).core.commit).toBe(0);
    // The leader's own entry commits both.
    cluster.flush(1);
    cluster.stabilize();
    expect(cluster.node(1).core.commit).toBe(3);
  });
});

describe('5.5 Follower and candidate crashes', () => {
  it('requests to a crashed follower are repeated until it responds', () => {
    const cluster = electedCluster(1);
    cluster.crash(3);
    cluster.propose(1, ['x', 'y']);
    cluster.run(500);
    cluster.restart(3);
    cluster.run(40);
    expect(logOf(cluster, 3)).toEqual(logOf(cluster, 1));
    expect(cluster.node(3).applied).toBe(4);
  });

  it('a duplicate request changes nothing', () => {
    const cluster = electedCluster(1);
    cluster.propose(1, ['x']);
    cluster.duplicate();
    cluster.duplicate();
    cluster.run(20);
    expect(logOf(cluster, 2)).toEqual(['1@1 voters 1 2 3', '2@2 noop', '3@2 x']);
    expect(cluster.node(2).applied).toBe(3);
  });
});

describe('5.6 Timing and availability', () => {
  it('a cluster without its leader elects another one within two election timeouts', () => {
    const cluster = electedCluster(1);
    cluster.crash(1);
    cluster.run(199);
    expect([2, 3].filter((id) => cluster.node(id).leads)).toHaveLength(1);
  });

  it('without a majority there is no leader and no commit', () => {
    const cluster = electedCluster(1);
    cluster.crash(2);
    cluster.crash(3);
    cluster.propose(1, ['x']);
    cluster.run(1_000);
    expect(cluster.node(1).core).toMatchObject({ leader: 0, commit: 2 });
    cluster.restart(2);
    cluster.run(400);
    expect(cluster.node(1).core.commit).toBeGreaterThan(3);
  });
});

describe('6 Cluster membership changes', () => {
  /** Returns a cluster of three voters and a learner. */
  function grown(): ManualCluster {
    const cluster = electedCluster(1, [1, 2, 3], [4]);
    cluster.changeMembers(1, { add: [4] });
    cluster.stabilize();
    return cluster;
  }

  it('new members start as learners and receive the log', () => {
    const cluster = grown();
    expect(logOf(cluster, 4)).toEqual(logOf(cluster, 1));
    cluster.crash(2);
    cluster.crash(3);
    cluster.propose(1, ['x']);
    cluster.stabilize();
    expect(cluster.node(4).log.entries.at(-1)!.value).toBe('x');
    expect(cluster.node(1).core.commit).toBe(3);
  });

  it('a node uses the latest configuration in its log, committed or not', () => {
    const cluster = grown();
    cluster.changeMembers(1, { promote: [4], remove: [3] });
    const joint = { voters: [1, 2, 4], outgoing: [1, 2, 3] };
    expect(cluster.node(1).core.configuration).toEqual({ index: 4, configuration: joint });
    cluster.deliver({ to: 3 });
    expect(cluster.node(3).core.configuration).toEqual({ index: 4, configuration: joint });
    expect(cluster.node(3).core.commit).toBe(3);
    expect(cluster.node(2).core.configuration).toMatchObject({ index: 3 });
  });

  it.each([
    { away: [2, 3], commits: false, why: 'the old voters have no majority' },
    { away: [2, 4], commits: false, why: 'the new voters have no majority' },
    { away: [3, 4], commits: true, why: 'nodes 1 and 2 are a majority of both sets' },
  ])('a joint configuration without $away: $why', ({ away, commits }) => {
    const cluster = grown();
    cluster.links.split([1], away);
    cluster.changeMembers(1, { promote: [4], remove: [3] });
    cluster.stabilize();
    const { configuration } = cluster.node(1).core.configuration!;
    expect(configuration.outgoing === undefined).toBe(commits);
    expect(cluster.node(1).core.commit).toBe(commits ? 5 : 3);
  });

  it('a leader that removes itself steps down when the new configuration is committed', () => {
    const cluster = electedCluster(1);
    cluster.changeMembers(1, { remove: [1] });
    cluster.deliver();
    cluster.deliver();
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', commit: 3, lastIndex: 4 });
    cluster.stabilize();
    expect(cluster.node(1).core).toMatchObject({ role: 'follower', commit: 4 });
    expect([2, 3].filter((id) => cluster.node(id).leads)).toHaveLength(1);
  });

  it('removed nodes do not disrupt the cluster', () => {
    const cluster = electedCluster(1, [1, 2, 3, 4]);
    cluster.links.split([4], [1, 2, 3]);
    cluster.changeMembers(1, { remove: [4] });
    cluster.stabilize();
    cluster.run(500);
    cluster.links.heal();
    cluster.run(500);
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.node(4).core).toMatchObject({ term: 2, leader: 0 });
  });
});

describe('8 Client interaction', () => {
  it('a new leader commits an empty entry of its own term at once', () => {
    const cluster = electedCluster(1);
    expect(logOf(cluster, 2)).toEqual(['1@1 voters 1 2 3', '2@2 noop']);
    expect(cluster.node(1).core.commit).toBe(2);
  });

  it('a follower refuses proposals', () => {
    const cluster = electedCluster(1);
    cluster.propose(2, ['x']);
    expect(cluster.effects.at(-1)).toEqual({
      node: 2,
      effect: { type: 'proposalRefused', reason: 'notLeader' },
    });
    expect(logOf(cluster, 2)).toHaveLength(2);
  });
});
