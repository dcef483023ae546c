import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Member } from '../../src/base/shared/member.js';
import { type Answer, type Decision, decide, metOf } from '../../src/cluster/formation/decide.js';
import type { NodeInfo } from '../../src/cluster/peers/identify.js';

const member = (id: number, instance = `i${id}`): Member => ({
  id,
  instance,
  address: `127.0.0.1:${9000 + id}`,
});

const info = (id: number, rest: Partial<NodeInfo> = {}): NodeInfo => ({
  ...member(id),
  met: metOf(member(1), member(2), member(3)),
  level: 9,
  ...rest,
});

const answers = (...infos: (NodeInfo | undefined)[]): Answer[] =>
  infos.map((answer, position) => ({
    peer: { address: answer?.address ?? `silent:${position + 1}` },
    info: answer,
  }));

const refusal = (decision: Decision) =>
  decision.kind === 'refuse' ? decision.error.code : decision.kind;

describe('decide', () => {
  it('lets the node with the lowest id form the cluster when all nodes know the same ids', () => {
    expect(decide(member(1), answers(info(3), info(2)))).toEqual({
      kind: 'form',
      members: [member(1), member(2), member(3)],
      level: 9,
    });
  });

  it('lets a node without peers form a cluster of one', () => {
    expect(decide(member(5), [])).toMatchObject({ kind: 'form', members: [member(5)] });
  });

  it('forms a cluster at the highest level that all nodes support', () => {
    const levelWith = (...infos: NodeInfo[]) => {
      const decision = decide(member(1), answers(...infos));
      return decision.kind === 'form' ? decision.level : decision.kind;
    };
    expect(levelWith(info(2, { level: 11 }), info(3, { level: 11 }))).toBe(10);
    expect(levelWith(info(2, { level: 9 }), info(3, { level: 10 }))).toBe(9);
  });

  // Nodes of the first release do not report a level.
  it.each([undefined, 8])(
    'forms no cluster with a node of level %s, and names the way',
    (level) => {
      expect(decide(member(1), answers(info(2, { level } as NodeInfo), info(3)))).toEqual({
        kind: 'wait',
        reason: expect.stringMatching(/node 2 .* to 0\.8\.0 first, .* together/),
        met: metOf(member(1)),
      });
    },
  );

  it('waits for silent peers, for a peer with a lower id, and for peers that know other nodes', () => {
    expect(decide(member(1), answers(info(2), undefined))).toMatchObject({
      kind: 'wait',
      met: metOf(member(1)),
    });
    expect(decide(member(2), answers(info(1), info(3))).kind).toBe('wait');
    expect(
      decide(member(1), answers(info(2), info(3, { met: metOf(member(1), member(3)) }))).kind,
    ).toBe('wait');
  });

  it('counts a node once if it is listed twice or lists itself', () => {
    // The same node as localhost and 127.0.0.1. Its instance shows that it is one node.
    const alias = info(2, { address: 'localhost:9002' });
    const self = info(1);
    const decision = decide(member(1), answers(self, info(2), alias, info(3)));
    expect(decision).toMatchObject({ kind: 'form', members: [{ id: 1 }, { id: 2 }, { id: 3 }] });
  });

  it('refuses a copy of its own data directory at another address', () => {
    const copy = { ...info(1), address: 'elsewhere:9001' };
    expect(refusal(decide(member(1), answers(copy, info(2))))).toBe('DLE_DUPLICATE_ID');
  });

  it('does not form with a peer that knows another node under the same id', () => {
    const met = metOf(member(1, 'another'), member(2), member(3));
    const decision = decide(member(1), answers(info(2), info(3, { met })));
    expect(decision).toMatchObject({
      kind: 'wait',
      reason: 'node 3 knows 1@anot, 2@i2, 3@i3, this node knows 1@i1, 2@i2, 3@i3',
    });
  });

  it('refuses an id that a peer also has', () => {
    const twin = info(1, { instance: 'other' });
    expect(refusal(decide(member(1), answers(twin, info(3))))).toBe('DLE_DUPLICATE_ID');
  });

  it('does not form while two peers have the same id', () => {
    const decision = decide(member(1), answers(info(2), info(2, { instance: 'other' })));
    expect(decision).toMatchObject({ kind: 'wait', reason: expect.stringContaining('id 2') });
  });

  it('does not accept another node than the one with the given id', () => {
    const [answer] = answers(info(3));
    const decision = decide(member(1), [{ ...answer!, peer: { id: 2, address: 'x:1' } }]);
    expect(decision).toMatchObject({ kind: 'wait', reason: 'x:1 is node 3, not 2' });
  });

  it('joins a cluster that knows its data directory', () => {
    const members = [member(1), member(2)];
    const formed = info(1, { cluster: 'c', members });
    expect(decide(member(2), answers(formed, undefined))).toEqual({
      kind: 'adopt',
      cluster: 'c',
      members,
    });
  });

  it('refuses an empty directory under a known id, and says how to replace the member', () => {
    const formed = info(1, { cluster: 'c', members: [member(1), member(2)] });
    const decision = decide(member(2, 'wiped'), answers(formed));
    expect(refusal(decision)).toBe('DLE_WIPED_MEMBER');
    expect(decision).toMatchObject({
      error: { message: expect.stringContaining('dle member replace 2 NEW_ID@HOST:PORT') },
    });
  });

  it('refuses the id of a removed member, and waits with an unknown id', () => {
    const formed = info(1, { cluster: 'c', members: [member(1), member(2)], retired: [3] });
    expect(refusal(decide(member(3), answers(formed)))).toBe('DLE_MEMBER_REMOVED');
    expect(decide(member(4), answers(formed))).toMatchObject({
      kind: 'wait',
      reason: expect.stringContaining('dle member add 4 127.0.0.1:9004'),
    });
  });

  it('joins if one member knows it, even if others do not know it yet', () => {
    const before = info(1, { cluster: 'c', members: [member(1), member(2)] });
    const after = info(2, { cluster: 'c', members: [member(1), member(2), member(4)] });
    for (const infos of [
      [before, after],
      [after, before],
    ]) {
      expect(decide(member(4), answers(...infos)).kind).toBe('adopt');
      expect(refusal(decide(member(4, 'wiped'), answers(...infos)))).toBe('DLE_WIPED_MEMBER');
    }
  });

  it('never forms a cluster with joinsOnly', () => {
    const joining = { joinsOnly: true };
    expect(decide(member(1), [], joining).kind).toBe('wait');
    expect(decide(member(1), answers(info(3), info(2)), joining).kind).toBe('wait');
  });

  it('refuses to choose between two clusters', () => {
    const one = info(1, { cluster: 'c', members: [member(1), member(3)] });
    const two = info(2, { cluster: 'd', members: [member(2), member(3)] });
    expect(refusal(decide(member(3), answers(one, two)))).toBe('DLE_FOREIGN_CLUSTER');
  });

  it('never lets two nodes form a cluster, whichever peers each of them knows', async () => {
    // Each node knows some peers. `infos` mixes what each node knew in different rounds.
    const knowledge = fc.array(fc.subarray([1, 2, 3, 4]), { minLength: 4, maxLength: 4 });
    await fc.assert(
      fc.property(knowledge, fc.array(fc.nat(3), { maxLength: 40 }), (peersOf, order) => {
        const met = new Map([1, 2, 3, 4].map((id) => [id, metOf(member(id))]));
        const formed: number[][] = [];
        for (const position of order) {
          const id = position + 1;
          const peers = (peersOf[position] ?? []).filter((peer) => peer !== id);
          const infos = peers.map((peer) => info(peer, { met: met.get(peer) ?? [] }));
          const decision = decide(member(id), answers(...infos));
          if (decision.kind === 'wait') met.set(id, decision.met);
          if (decision.kind === 'form') formed.push(decision.members.map((one) => one.id));
        }
        // Two nodes that both form a cluster must not have a member in common.
        for (const one of formed) {
          for (const other of formed) {
            if (one.join() !== other.join())
              expect(one.some((id) => other.includes(id))).toBe(false);
          }
        }
      }),
    );
  });
});
