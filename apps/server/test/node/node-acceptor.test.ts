import type { DleError } from '@dle/common';
import { PROTOCOL_RANGE, type Rpc } from '@dle/net';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { describe, expect, it } from 'vitest';
import type { Member } from '../../src/base/shared/member.js';
import { CLOCK } from '../../src/cluster/peers/identify.js';
import { Roster } from '../../src/cluster/peers/roster.js';
import { NodeAcceptor, type NodeAcceptorComponents } from '../../src/node/node-acceptor.js';

const member = (id: number): Member => ({ id, instance: `i${id}`, address: `127.0.0.1:${id}` });

const CONFIGURATION = {
  index: 5,
  configuration: {
    voters: [1, 2, 3],
    members: { cluster: 'c', members: [1, 2, 3].map(member), retired: [9] },
  },
};

/** Node 1 of cluster `c`, which knows `roster`. */
function acceptorWith(roster: Roster): NodeAcceptor {
  const transport = { peer: () => {}, addInbound: () => {}, handler: () => {} };
  const parts = { member: { cluster: 'c', transport } };
  return new NodeAcceptor({
    node: { self: member(1), roster, commit: 0, parts, nodeInfo: {}, clockInfo: {} },
    credentials: { checkPeer: () => {} },
    access: { ownHashes: [] },
  } as unknown as NodeAcceptorComponents);
}

/** A node that was down while nodes 2 and 3 were replaced. Node 9 was removed earlier. */
function acceptor(): NodeAcceptor {
  const roster = new Roster();
  roster.update(CONFIGURATION, 5);
  return acceptorWith(roster);
}

function codeOf(called: () => unknown): unknown {
  try {
    return called();
  } catch (thrown) {
    return (thrown as { code: string }).code;
  }
}

const hello = (node: number, instance: string, cluster = 'c') => {
  return {
    protocol: PROTOCOL_RANGE,
    role: 'member',
    lane: 'log',
    cluster,
    node,
    instance,
    level: NEWEST_CLUSTER_VERSION,
  } as const;
};

describe('a node that accepts connections from members', () => {
  it('accepts known members, and unknown ones that may have been added while it was down', () => {
    for (const id of [2, 3, 4, 5]) {
      expect(acceptor().hello(hello(id, `i${id}`))).toMatchObject({ node: 1, cluster: 'c' });
    }
  });

  it('returns its time of day to members', () => {
    const handler = acceptor().accepted({ hello: hello(2, 'i2') } as unknown as Rpc);
    const answer = handler.request!({ op: CLOCK }, new Uint8Array(), {} as Rpc);
    expect(answer).toMatchObject({ control: { time: expect.any(Number) } });
  });

  it('refuses nodes of other clusters, nodes with another data directory, and removed nodes', () => {
    expect(codeOf(() => acceptor().hello(hello(2, 'i2', 'd')))).toBe('DLE_FOREIGN_CLUSTER');
    expect(codeOf(() => acceptor().hello(hello(2, 'other')))).toBe('DLE_WIPED_MEMBER');
    expect(codeOf(() => acceptor().hello(hello(9, 'i9')))).toBe('DLE_MEMBER_REMOVED');
  });

  it('refuses and disconnects an outdated member when the new level is committed', () => {
    const { index, configuration } = CONFIGURATION;
    const members = { ...configuration.members, level: NEWEST_CLUSTER_VERSION + 1 };
    const roster = new Roster();
    roster.update({ index, configuration: { ...configuration, members } }, 4);
    const upgrading = acceptorWith(roster);
    const closed: DleError[] = [];
    const close = (reason: DleError): void => void closed.push(reason);
    for (const level of [NEWEST_CLUSTER_VERSION, members.level]) {
      const said = { ...hello(2, 'i2'), level };
      upgrading.hello(said);
      upgrading.accepted({
        hello: said,
        close,
      } as unknown as Rpc);
    }
    upgrading.review();
    expect(closed).toEqual([]);
    roster.setCommit(5);
    upgrading.review();
    expect(closed.map(({ code }) => code)).toEqual(['DLE_HELLO_REFUSED']);
    expect(closed[0]!.message).toMatch(
      new RegExp(
        `node 2 runs a release that is too old .* version ${NEWEST_CLUSTER_VERSION}, .* version ${members.level}`,
      ),
    );
    const greet = (level: number) => upgrading.hello({ ...hello(2, 'i2'), level });
    expect(codeOf(() => greet(NEWEST_CLUSTER_VERSION))).toBe('DLE_HELLO_REFUSED');
    expect(greet(members.level)).toMatchObject({ node: 1, level: NEWEST_CLUSTER_VERSION });
  });

  it.each([undefined, 8])('refuses a member of cluster version %s, and names the way', (level) => {
    const said = { ...hello(2, 'i2'), level } as ReturnType<typeof hello>;
    expect(() => acceptor().hello(said)).toThrow(/node 2 .* to 0\.8\.0 first, .* together/);
  });

  it('refuses another data directory even before it knows a configuration', () => {
    const roster = new Roster();
    roster.setInitial([1, 2, 3].map(member));
    const starting = acceptorWith(roster);
    expect(starting.hello(hello(3, 'i3'))).toMatchObject({ node: 1 });
    expect(starting.hello(hello(4, 'i4'))).toMatchObject({ node: 1 });
    expect(codeOf(() => starting.hello(hello(3, 'i1')))).toBe('DLE_WIPED_MEMBER');
    expect(codeOf(() => starting.hello(hello(4, 'i1')))).toBe('DLE_DUPLICATE_ID');
  });

  it('disconnects a removed node that was accepted before the removal was known', () => {
    const roster = new Roster();
    const starting = acceptorWith(roster);
    const closed: unknown[] = [];
    const said = hello(9, 'i9');
    starting.hello(said);
    starting.accepted({
      hello: said,
      close: ({ code }: DleError) => void closed.push(code),
    } as unknown as Rpc);
    roster.update(CONFIGURATION, 4);
    starting.review();
    expect(closed).toEqual([]);
    roster.setCommit(5);
    starting.review();
    expect(closed).toEqual(['DLE_MEMBER_REMOVED']);
  });

  it('closes connections that it would refuse now, on every lane', () => {
    const roster = new Roster();
    const starting = acceptorWith(roster);
    const closed: string[] = [];
    for (const lane of ['control', 'log', 'forward', 'snapshot']) {
      for (const [node, instance] of [
        [3, 'i1'],
        [3, 'i3'],
        [4, 'i4'],
      ] as const) {
        const said = { ...hello(node, instance), lane };
        starting.hello(said);
        const close = (reason: DleError): void => {
          closed.push(`${lane}, node ${node} with ${instance}: ${reason.code}`);
        };
        starting.accepted({ hello: said, close } as unknown as Rpc);
      }
    }
    starting.review();
    expect(closed).toEqual([]);
    roster.update(CONFIGURATION, 5);
    starting.review();
    expect(closed).toEqual(
      ['control', 'log', 'forward', 'snapshot'].map(
        (lane) => `${lane}, node 3 with i1: DLE_WIPED_MEMBER`,
      ),
    );
  });
});
