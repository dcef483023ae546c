import { type MemberStatus, parseStatus } from '@dle/protocol';
import type { CoreStatus } from '@dle/raft';
import { describe, expect, it } from 'vitest';
import type { Member } from '../../src/base/shared/member.js';
import type { NodeState } from '../../src/node/node-state.js';
import { nodeStatus } from '../../src/node/status.js';

const member = (id: number): Member => ({ id, instance: `i${id}`, address: `127.0.0.1:900${id}` });

type Lists = Partial<Pick<CoreStatus, 'role' | 'voters' | 'outgoing' | 'learners'>>;

/**
 * The status of node 1 with these voters and learners. Peers have up to 90 of 100 entries, and node
 * 3 has fewer.
 */
function statusOf(lists: Lists, more: { removed?: boolean; transferTarget?: number } = {}) {
  const core = {
    id: 1,
    role: 'leader',
    term: 2,
    leader: 1,
    lastIndex: 100,
    durableIndex: 99,
    commit: 90,
    voters: [1, 2, 3],
    outgoing: [],
    learners: [],
    peers: [2, 3, 4].map((id) => ({ id, match: 90, isCaughtUp: id !== 3 })),
    ...lists,
  };
  const raft = {
    core: { role: core.role, status: () => core, transferTarget: more.transferTarget ?? 0 },
    stopped: undefined,
  };
  const transport = { peer: (id: number) => (id === 4 ? undefined : { reachable: id !== 3 }) };
  const log = { firstIndex: 11, lastIndex: 100, logBytes: 1_000 };
  const figures = { applied: 90, ...log, keys: 1, segments: 1, bytes: 1 };
  const name = more.removed === true ? 'removed' : 'following';
  const node = {
    self: member(1),
    cluster: 'c',
    members: [1, 2, 3, 4].map(member),
    roster: { membership: { level: 2 } },
    life: { last: { name } },
    parts: { consensus: { raft, transport } },
    replica: { figures },
  };
  return nodeStatus(node as unknown as NodeState, 5.4);
}

const kinds = (lists: Lists): MemberStatus['kind'][] =>
  statusOf(lists).members.map(({ kind }) => kind);

describe('the status of a node', () => {
  it('has the kind of each member', () => {
    expect(kinds({ learners: [4] })).toEqual(['voter', 'voter', 'voter', 'learner']);
    const joint = { voters: [1, 2, 4], outgoing: [1, 2, 3] };
    expect(kinds(joint)).toEqual(['voter', 'voter', 'leaving', 'joining']);
    // A voter that is becoming a learner still votes.
    const demoted = { voters: [1, 2], outgoing: [1, 2, 3], learners: [3, 4] };
    expect(kinds(demoted)).toEqual(['voter', 'voter', 'leaving', 'learner']);
  });

  it('has the lag of each member on the leader', () => {
    const { members } = statusOf({ learners: [4] });
    expect(members).toMatchObject([
      { id: 1, match: 99, lag: 1, caughtUp: true, reachable: true },
      { id: 2, match: 90, lag: 10, caughtUp: true, reachable: true },
      { id: 3, match: 90, lag: 10, caughtUp: false, reachable: false },
      { id: 4, match: 90, lag: 10, caughtUp: true, reachable: false },
    ]);
    for (const one of statusOf({ role: 'follower' }).members) {
      expect(one).not.toHaveProperty('match');
      expect(one).not.toHaveProperty('lag');
    }
  });

  it('names the target of a transfer of leadership, in the format that clients parse', () => {
    expect(statusOf({}).transferringTo).toBeUndefined();
    const status = statusOf({ learners: [4] }, { transferTarget: 2 });
    expect(status.transferringTo).toBe(2);
    expect(parseStatus(status)).toEqual(status);
  });

  it('says that the node is removed, without a leader', () => {
    const status = statusOf({ role: 'follower' }, { removed: true });
    expect(status).toMatchObject({ role: 'removed', leader: undefined });
  });
});
