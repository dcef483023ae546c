import { DleError } from '@dle/common';
import { exampleStatus } from '@dle/protocol/testing';
import { describe, expect, it } from 'vitest';
import type { MemberKind, MemberStatus, NodeStatus } from '../../src/index.js';
import { describeHealth } from '../../src/survey/health.js';
import { type Finding, surveyOf } from '../../src/survey/survey.js';

const LATE = new DleError('DLE_TIMEOUT', 'no answer');

interface Scene {
  readonly kinds: readonly MemberKind[];
  readonly leader?: number;
  /** Ids of nodes that do not answer. */
  readonly down?: readonly number[];
  /** Ids of those among them that the leader can reach. */
  readonly heard?: readonly number[];
  readonly more?: Readonly<Record<number, Partial<NodeStatus>>>;
}

/** Returns the report of `dle status` for a cluster with members of these kinds. */
function said({ kinds, leader, down = [], heard = [], more = {} }: Scene): string[] {
  const isHeard = (id: number): boolean => !down.includes(id) || heard.includes(id);
  const membersBy = (node: number): MemberStatus[] =>
    kinds.map((kind, at) => {
      const member = { id: at + 1, instance: `i${at + 1}`, address: `n${at + 1}:1`, kind };
      const isUp = isHeard(at + 1);
      const progress = node === leader ? { lag: 0, caughtUp: isUp } : {};
      // The connection to a hanging node is still open.
      return { ...member, ...progress, reachable: true };
    });
  const findings = kinds.map((_, at): Finding => {
    const node = at + 1;
    const address = `n${node}:1`;
    if (down.includes(node)) return { address, status: undefined, error: LATE, node: undefined };
    const role = node === leader ? 'leader' : 'follower';
    const members = membersBy(node);
    const own = { node, instance: `i${node}`, address, role, leader, members } as const;
    return { address, status: exampleStatus({ ...own, ...more[node] }), error: undefined, node };
  });
  return describeHealth(surveyOf(findings));
}

const voters = (count: number): MemberKind[] => new Array(count).fill('voter');

describe('the number of nodes that can fail', () => {
  it.each([
    [3, [], 'One more node can fail.'],
    [3, [2], 'If one more node fails, they cannot.'],
    [4, [], 'One more node can fail.'],
    [4, [2], 'If one more node fails, they cannot.'],
    [5, [], '2 more nodes can fail.'],
    [5, [2], 'One more node can fail.'],
    [5, [2, 3], 'If one more node fails, they cannot.'],
  ])('of %i voters without %j', (count, down, spares) => {
    const [first] = said({ kinds: voters(count), leader: 1, down });
    expect(first).toBe(`Clients can read and write. ${spares}`);
  });

  it('needs a majority of the old and of the new voters', () => {
    const scene = {
      kinds: ['voter', 'voter', 'leaving', 'joining', 'joining'],
      leader: 1,
    } as const;
    expect(said(scene)[0]).toContain('One more node can fail.');
    expect(said({ ...scene, down: [3] })[0]).toContain('If one more node fails, they cannot.');
  });

  it('excludes learners, nodes with a full disk and nodes that lag', () => {
    const kinds: MemberKind[] = [...voters(3), 'learner'];
    expect(said({ kinds, leader: 1, down: [4] })).toEqual([
      'Clients can read and write. One more node can fail.',
      expect.stringMatching(/^Node 4 at n4:1 does not answer.*: dle member remove 4$/),
    ]);
    const full = { reason: 'its disk is full' };
    expect(said({ kinds, leader: 1, more: { 2: full } })).toEqual([
      'Clients can read and write. If one more node fails, they cannot.',
      'Node 2 at n2:1 takes no writes: its disk is full.',
    ]);
  });
});

it('a node that only this program cannot reach is not reported as lost', () => {
  expect(said({ kinds: voters(3), leader: 1, down: [2, 3], heard: [2, 3] })).toEqual([
    'Clients can read and write. One more node can fail.',
    'Node 2 at n2:1 does not answer here, but node 1 reaches it.',
    'Node 3 at n3:1 does not answer here, but node 1 reaches it.',
  ]);
  const [first] = said({ kinds: voters(3), leader: 1, down: [1] });
  expect(first).toMatch(/^Clients can read and write through node 2, .* leader, node 1\. One more/);
});

it('a leader that has not stepped down yet promises no writes without a majority', () => {
  expect(said({ kinds: voters(3), leader: 1, down: [2, 3] })).toEqual([
    'Clients cannot write: the leader, node 1, reaches no majority.',
    'Node 2 at n2:1 does not answer. Start it again.',
    'Node 3 at n3:1 does not answer. Start it again.',
  ]);
});

it('without a leader, the report says how many nodes are missing', () => {
  const [first, ...advice] = said({ kinds: voters(5), down: [1, 2, 3, 4] });
  expect(first).toBe('Clients cannot write: the cluster has no leader. 2 more nodes must be up.');
  expect(advice[0]).toContain('Start it again');
  expect(advice.at(-1)).toContain('dle-server recover');
  expect(said({ kinds: voters(3), down: [1] })[0]).toContain('Enough nodes are up');
});

it('a node that the leader cannot reach does not count, although it answers', () => {
  const members = [1, 2, 3].map((id): MemberStatus => {
    const member = { id, instance: `i${id}`, address: `n${id}:1`, kind: 'voter' } as const;
    return { ...member, lag: 0, caughtUp: id !== 3, reachable: id !== 3 };
  });
  const cutOff = { role: 'preCandidate', leader: undefined, uptimeMs: 60_000 } as const;
  const more = { 1: { members }, 3: cutOff };
  expect(said({ kinds: voters(3), leader: 1, more })).toEqual([
    'Clients can read and write. If one more node fails, they cannot.',
    'Node 3 at n3:1 has no connection with the leader, node 1. Its log says why.',
  ]);
});

it('nodes that start, or wait for the log, are not missing', () => {
  const more = { 2: { role: 'forming' }, 3: { reason: 'it waits for the log' } } as const;
  const [first, second] = said({ kinds: voters(3), more });
  expect(first).toContain('Enough nodes are up');
  expect(second).not.toContain('dle-server recover');
  expect(
    said({ kinds: voters(3), more: { 2: { role: 'failed' }, 3: { role: 'failed' } } })[0],
  ).toContain('One more node must be up');
});

describe('nodes at new addresses', () => {
  const moved = (leader: number | undefined, reachable: boolean, uptimeMs = 60_000): string[] => {
    const members = [1, 2, 3].map((id): MemberStatus => {
      const member = { id, instance: `i${id}`, address: `old${id}:1`, kind: 'voter' } as const;
      return { ...member, caughtUp: true, reachable: reachable || id === 1 };
    });
    const findings = [1, 2, 3].map((node): Finding => {
      const role = node === leader ? 'leader' : 'follower';
      const address = node === 3 ? 'old3:1' : `new${node}:1`;
      const own = { node, instance: `i${node}`, address, role, leader, members, uptimeMs } as const;
      return { address, status: exampleStatus(own), error: undefined, node };
    });
    return describeHealth(surveyOf(findings));
  };

  it('need --peers to find each other', () => {
    expect(moved(undefined, false)[0]).toMatch(/Restart them with --peers new1:1,new2:1,old3:1$/);
    expect(moved(undefined, true)[0]).toContain('Enough nodes are up');
    expect(moved(undefined, false, 1_000)[0]).toContain('Enough nodes are up');
  });

  it('are to be registered, so that clients find them', () => {
    expect(moved(1, true)).toEqual([
      'Clients can read and write. One more node can fail.',
      expect.stringMatching(/^Node 1 at new1:1 .*: dle member add 1 new1:1$/),
      expect.stringMatching(/^Node 2 at new2:1 .*: dle member add 2 new2:1$/),
    ]);
  });
});

it('a node with the data of another cluster does not count', () => {
  const foreign = { cluster: 'other', role: 'leader', leader: 3, term: 99 } as const;
  expect(said({ kinds: voters(3), leader: 1, more: { 3: foreign } })).toEqual([
    'Clients can read and write. If one more node fails, they cannot.',
    'Node 3 at n3:1 is in another cluster, other. Check its --data-dir, or --endpoints.',
  ]);
});

it.each([
  ['DLE_UNAUTHENTICATED', 'Give a token with --token-file.'],
  ['DLE_HELLO_REFUSED', 'Check --tls-ca and --endpoints.'],
] as const)('a node that refuses with %s is not called silent', (code, next) => {
  const cause = new DleError(code, 'it wants more');
  for (const error of [cause, new DleError('DLE_TIMEOUT', 'too late', { cause })]) {
    const finding = { address: 'n1:1', status: undefined, error, node: undefined };
    expect(describeHealth(surveyOf([finding]))).toEqual([
      `Whether clients can write is unknown: it wants more. ${next}`,
    ]);
  }
});

describe('an address that does not answer', () => {
  const silent = (address: string): Finding => ({
    address,
    status: undefined,
    error: LATE,
    node: undefined,
  });
  const answer = (status: Partial<NodeStatus>): Finding => {
    const full = exampleStatus(status);
    return { address: full.address, status: full, error: undefined, node: full.node };
  };
  const members = (...ids: readonly number[]): MemberStatus[] =>
    ids.map((id) => {
      return { id, instance: `i${id}`, address: `n${id}:1`, kind: 'voter', caughtUp: id === 2 };
    });
  const recovered = answer({
    node: 2,
    instance: 'i2',
    address: 'n2:1',
    cluster: 'new',
    leader: 2,
    members: members(2),
  });

  it('is not started again if it is no member, because it may hold the data of an old cluster', () => {
    const said = describeHealth(surveyOf([silent('n1:1'), recovered, silent('n3:1')])).join('\n');
    expect(said).toContain('The node at n1:1 does not answer, and no member has this address.');
    expect(said).not.toContain('Start it again');
  });

  it('is not a member because an old node says so', () => {
    // Node 1 has the highest term, but no leader.
    const old = answer({
      node: 1,
      instance: 'i1',
      address: 'n1:1',
      cluster: 'old',
      role: 'candidate',
      term: 99,
      leader: undefined,
      members: members(1, 2, 3),
    });
    const said = describeHealth(surveyOf([old, recovered, silent('n3:1')])).join('\n');
    expect(said).toMatch(/^Clients can read and write\./);
    expect(said).toContain('Node 1 at n1:1 is in another cluster, old.');
    expect(said).not.toContain('Start it again');
  });

  it('is left out if only an outdated member names it', () => {
    const outdated = { node: 3, instance: 'i3', address: 'n3:1', cluster: 'new', leader: 2 };
    const follower = answer({
      ...outdated,
      role: 'follower',
      commit: 1,
      members: members(1, 2, 3),
    });
    const leader = { ...recovered.status!, members: members(2, 3) };
    const survey = surveyOf([{ ...recovered, status: leader }, follower, silent('n1:1')], ['n2:1']);
    expect(survey.findings.map(({ address }) => address)).toEqual(['n2:1', 'n3:1']);
  });

  it('is started with the command of the cluster, if there is one', () => {
    const startCommand = 'npx dle up --detach';
    const leader = { ...recovered.status!, members: members(1, 2), startCommand };
    const said = describeHealth(surveyOf([{ ...recovered, status: leader }, silent('n1:1')]));
    expect(said.at(-1)).toBe('Node 1 at n1:1 does not answer. Start it again: npx dle up --detach');
  });
});

describe('an upgrade', () => {
  it('names the nodes with an older version than another one', () => {
    const more = { 2: { version: '0.10.0' }, 3: { version: '0.9.0' } };
    expect(said({ kinds: voters(3), leader: 1, more }).slice(1)).toEqual([
      'Nodes 1, 3 run an old release: "dle upgrade" shows what is left to do.',
    ]);
  });

  it('is not finished while the nodes support a higher level than the cluster has', () => {
    const members = [{ id: 1, instance: 'i1', address: 'n1:1', level: 4 }];
    const at = (level: number) =>
      said({ kinds: voters(1), leader: 1, more: { 1: { members, level } } });
    expect(at(3)[1]).toContain('The upgrade is not finished');
    expect(at(4)).toHaveLength(1);
  });
});

describe('a cluster that cannot keep a leader', () => {
  const stable = { electionTimeoutMs: 500 };
  const unstable = { ...stable, instability: 'has lost its leader: why' };
  const cause = 'Node 1 at n1:1 has lost its leader: why.';
  const all = { 1: unstable, 2: unstable, 3: stable };

  it('is not called healthy while it happens to have one', () => {
    expect(said({ kinds: voters(3), leader: 1, more: all })).toEqual([
      'Reads and writes often fail: the cluster cannot keep a leader.',
      cause,
    ]);
  });

  it('is not promised one within seconds', () => {
    expect(said({ kinds: voters(3), more: all })).toEqual([
      expect.stringContaining('Enough nodes are up, but they cannot keep a leader.'),
      cause,
    ]);
  });

  it('is not one in which a single node loses its leader', () => {
    const more = { 1: unstable, 2: stable, 3: { electionTimeoutMs: 900 } };
    expect(said({ kinds: voters(3), leader: 2, more })).toEqual([
      'Clients can read and write. One more node can fail.',
      cause,
      'electionTimeoutMs is 500 at node 1, 500 at node 2, 900 at node 3. Use the same value on all nodes.',
    ]);
  });
});
