import { describe, expect, it } from 'vitest';
import { electedCluster } from './elected-cluster.js';
import { ManualCluster } from './manual-cluster.js';

/** Tests for the sections of Ongaro's dissertation that go beyond the paper. */

describe('3.10 Leadership transfer extension', () => {
  it('the target is elected at once, in the next term, and has all entries of the old leader', () => {
    const cluster = electedCluster(1);
    cluster.propose(1, ['x']);
    cluster.transfer(1, 3);
    cluster.stabilize();
    expect(cluster.node(3).core).toMatchObject({ role: 'leader', term: 3, commit: 4 });
    expect(cluster.node(1).core).toMatchObject({ role: 'follower', leader: 3 });
    expect(cluster.now).toBe(0);
  });

  describe('with a backlog', () => {
    /** Each entry needs a round trip of its own, which takes 40 ms. */
    function backlogged() {
      const cluster = new ManualCluster([1, 2, 3], { maxInflightAppends: 1 });
      cluster.campaign(1);
      cluster.stabilize();
      cluster.propose(1, [...'abcdefghijklmnop'], 1_000);
      const crawl = (ms: number): void => {
        for (let passed = 0; passed < ms; passed += 20) {
          cluster.advance(20);
          cluster.deliver();
        }
      };
      crawl(200);
      return { cluster, crawl, leader: cluster.node(1).core };
    }

    it('only a transfer that drains begins, and it outlasts the election timeout', () => {
      const { cluster, crawl, leader } = backlogged();
      cluster.transfer(1, 3);
      expect(leader.transferTarget).toBe(0);
      cluster.transfer(1, 3, true);
      crawl(300);
      expect(leader.transferTarget).toBe(3);
      crawl(400);
      expect(cluster.node(3).core).toMatchObject({ role: 'leader', term: 3, commit: 19 });
    });

    it('the leader gives up on a target that has crashed, and does not try it again', () => {
      const { cluster, crawl, leader } = backlogged();
      cluster.transfer(1, 3, true);
      cluster.crash(3);
      while (leader.commit < leader.lastIndex) crawl(20);
      expect(leader.transferTarget).toBe(3);
      crawl(100);
      cluster.transfer(1, 3, true);
      expect(leader).toMatchObject({ role: 'leader', transferTarget: 0 });
    });
  });

  it.each([true, false])('a failed transfer ends the lease until a commit: %s', (isCurrent) => {
    const [electionTimeoutMs, heartbeatIntervalMs] = [100, 20];
    const options = { leaseReads: true, electionTimeoutMs, heartbeatIntervalMs };
    const cluster = new ManualCluster([1, 2, 3], options);
    cluster.campaign(1);
    cluster.stabilize();
    const { core } = cluster.node(1);
    cluster.run(2 * heartbeatIntervalMs);
    const answer = { from: 3, to: 1, term: core.term, round: 0, lostData: false, isFull: false };
    // An earlier release makes no promise, and campaigns with any log.
    if (!isCurrent) cluster.inject({ type: 'heartbeatResponse', ...answer });
    cluster.stabilize();
    expect(core.hasLease(cluster.now)).toBe(true);
    cluster.transfer(1, 3);
    const [late] = cluster.drop();
    cluster.run(electionTimeoutMs - 1);
    expect(core.hasLease(cluster.now)).toBe(false);
    cluster.run(3 * heartbeatIntervalMs);
    expect(core.hasLease(cluster.now)).toBe(isCurrent);
    cluster.inject(late!);
    cluster.stabilize();
    expect(core.leader).toBe(isCurrent ? 1 : 3);
  });

  it('a timeoutNow of an older term is ignored', () => {
    const cluster = electedCluster(1);
    cluster.transfer(1, 3);
    cluster.stabilize();
    cluster.inject({ type: 'timeoutNow', from: 1, to: 2, term: 2 });
    cluster.stabilize();
    expect(cluster.node(3).core).toMatchObject({ role: 'leader', term: 3 });
  });
});

describe('4.2.1 Catching up new servers', () => {
  it('a learner can become a voter when a catch-up round is short enough', () => {
    const cluster = electedCluster(1, [1, 2, 3], [4]);
    cluster.links.split([1], [4]);
    cluster.changeMembers(1, { add: [4] });
    cluster.stabilize();
    const refusals = (): unknown[] =>
      cluster.effects.filter(({ effect }) => effect.type === 'changeRefused');
    cluster.changeMembers(1, { promote: [4] });
    expect(refusals()).toMatchObject([{ effect: { reason: 'notCaughtUp' } }]);
    cluster.links.heal();
    cluster.run(20);
    cluster.changeMembers(1, { promote: [4] });
    cluster.stabilize();
    expect(refusals()).toHaveLength(1);
    expect(cluster.node(4).core.configuration?.configuration.voters).toEqual([1, 2, 3, 4]);
  });
});

describe('6.2 Leaders: stepping down', () => {
  it('a leader without contact to a majority steps down', () => {
    const cluster = electedCluster(1, [1, 2, 3, 4, 5]);
    cluster.links.split([1, 2], [3, 4, 5]);
    cluster.run(99);
    expect(cluster.node(1).leads).toBe(true);
    cluster.run(1);
    expect(cluster.node(1).core).toMatchObject({ role: 'follower', term: 2, leader: 0 });
  });

  it('a leader in contact with a majority stays', () => {
    const cluster = electedCluster(1, [1, 2, 3, 4, 5]);
    cluster.links.split([1, 2, 3], [4, 5]);
    cluster.run(1_000);
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2 });
  });
});

describe('6.4 Processing read-only queries', () => {
  const answers = (cluster: ManualCluster): readonly unknown[] =>
    cluster.effects
      .map(({ effect }) => effect)
      .filter(({ type }) => type === 'readable' || type === 'readRefused');

  it('a read is served at the commit index of its arrival after a majority has answered', () => {
    const cluster = electedCluster(1);
    cluster.read(1);
    expect(answers(cluster)).toEqual([]);
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    expect(answers(cluster)).toEqual([{ type: 'readable', ids: [1], index: 2 }]);
  });

  it('answers to earlier rounds do not confirm a read', () => {
    const cluster = electedCluster(1);
    cluster.read(1);
    cluster.deliver({ to: 2 });
    cluster.deliver({ to: 3 });
    cluster.deliver({ from: 2 });
    cluster.read(1);
    // Node 3 has answered the first round. No node has answered the second one.
    cluster.deliver({ from: 3 });
    expect(answers(cluster)).toHaveLength(1);
    cluster.stabilize();
    expect(answers(cluster)).toHaveLength(2);
  });

  it('a lease lasts for an election timeout after the heartbeat, minus the clock drift', () => {
    const cluster = new ManualCluster([1, 2, 3], { leaseReads: true, maxClockDriftPercent: 20 });
    cluster.campaign(1);
    cluster.stabilize();
    cluster.advance(20);
    cluster.advance(5);
    cluster.deliver();
    cluster.advance(5);
    cluster.deliver();
    cluster.links.split([1], [2, 3]);
    cluster.advance(69);
    cluster.read(1, 'lease');
    expect(answers(cluster)).toEqual([{ type: 'readable', ids: [1], index: 2 }]);
    cluster.advance(1);
    cluster.read(1, 'lease');
    expect(answers(cluster)).toHaveLength(1);
  });

  it('a follower serves a read at the index that the leader has confirmed', () => {
    const cluster = electedCluster(1);
    cluster.propose(1, ['x']);
    cluster.deliver({ to: 2 });
    cluster.deliver({ from: 2 });
    cluster.read(3, 'follower');
    cluster.stabilize();
    expect(cluster.effects).toContainEqual({
      node: 3,
      effect: { type: 'readable', ids: [1], index: 3 },
    });
  });

  it('a single-node cluster answers at once', () => {
    const cluster = new ManualCluster([1]);
    cluster.advance(0);
    cluster.read(1);
    expect(answers(cluster)).toEqual([{ type: 'readable', ids: [1], index: 2 }]);
  });

  it('a leader that steps down refuses the waiting reads', () => {
    const cluster = electedCluster(1);
    cluster.links.split([1], [2, 3]);
    cluster.read(1);
    cluster.read(1);
    cluster.run(100);
    expect(answers(cluster)).toEqual([{ type: 'readRefused', ids: [1, 2], reason: 'notLeader' }]);
  });
});

describe('9.6 Preventing disruptions: pre-vote', () => {
  it('a node that loses the pre-vote stays in its term', () => {
    const cluster = electedCluster(1);
    cluster.links.split([3], [1, 2]);
    cluster.run(1_000);
    expect(cluster.node(3).core).toMatchObject({ role: 'preCandidate', term: 2 });
    cluster.links.heal();
    cluster.run(20);
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2 });
    expect(cluster.node(3).core).toMatchObject({ role: 'follower', leader: 1 });
  });

  it('votes and pre-votes are withheld while a leader is alive', () => {
    const cluster = electedCluster(1);
    const ask = { from: 3, to: 2, term: 9, lastIndex: 9, lastTerm: 9 } as const;
    cluster.inject({ ...ask, type: 'preVoteRequest' });
    cluster.inject({ ...ask, type: 'voteRequest', transfer: false });
    cluster.deliver();
    expect(cluster.sent).toEqual([]);
    expect(cluster.node(2).core).toMatchObject({ term: 2, leader: 1 });
  });

  it('votes are withheld for a time that does not depend on the term of the voter', () => {
    const cluster = electedCluster(1);
    // The voter moves to a higher term, which has no leader.
    const ahead = { from: 3, to: 2, term: 5, granted: false, lostData: false } as const;
    cluster.inject({ ...ahead, type: 'voteResponse' });
    cluster.deliver();
    expect(cluster.node(2).core).toMatchObject({ term: 5, leader: 0, vote: 0 });
    const ask = { from: 3, to: 2, lastIndex: 9, lastTerm: 4, transfer: false } as const;
    cluster.inject({ ...ask, term: 6, type: 'preVoteRequest' });
    cluster.inject({ ...ask, term: 5, type: 'voteRequest' });
    cluster.inject({ ...ask, term: 6, type: 'voteRequest' });
    cluster.deliver();
    expect(cluster.sent).toEqual([]);
    expect(cluster.node(2).core).toMatchObject({ term: 5, vote: 0 });
    // Votes are not withheld if the leader has asked for the election.
    cluster.inject({ ...ask, term: 5, type: 'voteRequest', transfer: true });
    cluster.deliver();
    expect(cluster.sent).toMatchObject([{ type: 'voteResponse', granted: true }]);
  });

  it('a restarted voter that hears from a leader withholds its vote as long as other voters', () => {
    const cluster = electedCluster(1);
    cluster.crash(2);
    cluster.restart(2);
    const ask = { from: 3, to: 2, term: 9, lastIndex: 9, lastTerm: 9 } as const;
    cluster.run(20);
    cluster.paused.add(1);
    cluster.paused.add(3);
    cluster.advance(99);
    cluster.sent.length = 0;
    cluster.inject({ ...ask, type: 'preVoteRequest' });
    cluster.deliver({ to: 2 });
    expect(cluster.sent).toEqual([]);
    cluster.advance(1);
    cluster.inject({ ...ask, type: 'preVoteRequest' });
    cluster.deliver({ to: 2 });
    expect(cluster.sent).toMatchObject([{ type: 'preVoteResponse', granted: true }]);
  });

  it('a leader withholds its own vote too', () => {
    const cluster = electedCluster(1);
    cluster.inject({
      type: 'voteRequest',
      transfer: false,
      from: 3,
      to: 1,
      term: 9,
      lastIndex: 9,
      lastTerm: 9,
    });
    cluster.deliver();
    expect(cluster.node(1).core).toMatchObject({ role: 'leader', term: 2 });
  });
});
