import { type DleError, toBytes } from '@dle/common';
import { recordBytes } from '@dle/storage/internal';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { EntryGroups } from '../../src/core/entry-groups.js';
import { GroupProposal } from '../../src/index.js';
import { TestCluster, type TestNode } from './test-cluster.js';

const PIECES = 20;
const VALUE = toBytes('v'.repeat(900));
const KEYS = Array.from({ length: PIECES }, (_, at) => `piece ${at}`);

/** Proposes a group with one of `KEYS` in each piece. */
function proposeGroup({ raft }: TestNode): Promise<DleError | undefined> {
  const group = new GroupProposal(raft.core.lastIndex + 1, raft.core.term);
  for (const key of KEYS.map((text) => toBytes(text))) {
    const bytes = recordBytes(key.length, VALUE.length);
    group.add({ bytes, write: (builder) => builder.put(key, VALUE) });
  }
  group.finish();
  return new Promise((resolve) => {
    raft.propose(group, resolve);
    raft.submit();
  });
}

function piecesAt(node: TestNode): number {
  return KEYS.filter((key) => node.get(key) !== undefined).length;
}

describe('a group of entries', () => {
  let cluster: TestCluster;
  let leader: TestNode;
  let last: number;

  beforeEach(async () => {
    const small = { maxAppendBytes: 1_024, maxUncommittedBytes: 4_096, maxProposalBytes: 4_096 };
    cluster = await TestCluster.start(small);
    leader = await cluster.settledLeader();
    last = leader.raft.core.lastIndex + PIECES;
  });

  afterEach(() => cluster.stop());

  /** Keeps the last piece from these nodes. */
  function withholdLastPiece(...nodes: TestNode[]): void {
    cluster.loses = (message) =>
      message.type === 'appendRequest' &&
      message.lastIndex >= last &&
      nodes.some(({ id }) => id === message.to);
  }

  it('may exceed the limits for proposals', async () => {
    const before = leader.put('small', 'one');
    leader.raft.submit();
    expect(await cluster.answered(proposeGroup(leader))).toBeUndefined();
    await before;
    await cluster.clock.run(300);
    expect(cluster.nodes.map(piecesAt)).toEqual([PIECES, PIECES, PIECES]);
  });

  it('is not committed in part, and a new leader replaces it', async () => {
    const followers = cluster.followers(leader);
    withholdLastPiece(...followers);
    void proposeGroup(leader);
    await cluster.clock.run(500);
    expect(followers.map(({ raft }) => raft.core.lastIndex)).toEqual([last - 1, last - 1]);
    expect(leader.raft.core.commit).toBe(last - PIECES);
    expect(await followers[0]!.log.lastWholeIndex()).toBe(last - PIECES);
    cluster.cut.add(leader.id);
    cluster.loses = () => false;
    const next = await cluster.leader();
    expect(await cluster.answered(next.put('after', 'it'))).toBe(last - PIECES + 2);
    cluster.cut.clear();
    await cluster.clock.run(2_000);
    expect(cluster.nodes.map((node) => [piecesAt(node), node.get('after')])).toEqual(
      Array(3).fill([0, 'it']),
    );
  });

  it('survives its leader once a majority has it, and no node applies a part', async () => {
    const [whole, behind] = cluster.followers(leader) as [TestNode, TestNode];
    withholdLastPiece(behind);
    expect(await cluster.answered(proposeGroup(leader))).toBeUndefined();
    await cluster.clock.run(500);
    expect([behind.raft.core.lastIndex, piecesAt(behind)]).toEqual([last - 1, 0]);
    cluster.cut.add(leader.id);
    cluster.loses = () => false;
    expect((await cluster.leader()).id).toBe(whole.id);
    await cluster.clock.run(500);
    expect([whole, behind].map(piecesAt)).toEqual([PIECES, PIECES]);
  });

  it('is finished at the next start if the store has applied a part', async () => {
    const [node] = cluster.followers(leader) as [TestNode];
    cluster.loses = (message) =>
      message.to === node.id && 'commit' in message && message.commit >= last;
    await cluster.answered(proposeGroup(leader));
    await cluster.clock.run(100);
    node.raft.stop();
    node.store.log.setCommit(last - 5);
    await cluster.answered(node.store.close());
    await cluster.answered(node.start());
    expect(piecesAt(node)).toBe(PIECES);
  });
});

it('EntryGroups agrees with a list of marks', async () => {
  const change = fc.oneof(
    { weight: 5, arbitrary: fc.boolean() },
    fc.record({ truncate: fc.nat(6) }),
  );
  const agrees = (changes: (boolean | { truncate: number })[]): void => {
    const groups = new EntryGroups();
    /** By index: whether more entries follow. */
    const marks = [false];
    for (const one of changes) {
      if (typeof one === 'boolean') {
        if (one) groups.continueAfter(marks.length);
        marks.push(one);
      } else {
        marks.length = Math.max(1, marks.length - one.truncate);
        groups.truncate(marks.length);
      }
      for (let index = 0; index < marks.length; index++) {
        expect(groups.endAtOrBefore(index)).toBe(marks.lastIndexOf(false, index));
        expect(groups.endAtOrAfter(index)).toBe([...marks, false].indexOf(false, index));
      }
    }
  };
  await fc.assert(fc.property(fc.array(change, { maxLength: 30 }), agrees));
});
