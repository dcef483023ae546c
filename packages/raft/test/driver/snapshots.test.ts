// @module-tag long

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TestCluster, type TestNode } from './test-cluster.js';

/** Far more entries than the log keeps. */
const PUTS = 300;
const VALUE = 'x'.repeat(500);

let cluster: TestCluster;

beforeEach(async () => {
  cluster = new TestCluster({ logRetentionBytes: 4_000, maxLogBytes: 8_000 });
  for (const node of cluster.nodes) await cluster.answered(node.start());
});

afterEach(async () => {
  for (const node of cluster.nodes) node.raft.stop();
  await cluster.answered(Promise.all(cluster.nodes.map((node) => node.store.close())));
});

async function fill(): Promise<TestNode> {
  const leader = await cluster.leader();
  for (let i = 0; i < PUTS; i++) await cluster.answered(leader.put(`k${i}`, `${VALUE}${i}`));
  return leader;
}

function expectAll(node: TestNode): void {
  for (let i = 0; i < PUTS; i++) expect(node.get(`k${i}`)).toBe(`${VALUE}${i}`);
}

describe('log compaction', () => {
  it('bounds the log on disk and in memory, also after a restart', async () => {
    const leader = await fill();
    await cluster.clock.run(300);
    for (const node of cluster.nodes) {
      expect(node.raft.core.logBytes).toBeLessThan(8_000);
      expect(node.store.log.firstIndex).toBeGreaterThan(PUTS / 2);
    }
    leader.raft.stop();
    await cluster.answered(leader.store.close());
    await cluster.answered(leader.start());
    const { core } = leader.raft;
    expect(core.baseIndex).toBeGreaterThan(PUTS / 2);
    expect(core.configuration?.configuration.voters).toEqual([1, 2, 3]);
    const next = await cluster.leader();
    await cluster.answered(next.put('after', 'it'));
    await cluster.clock.run(300);
    for (const node of cluster.nodes) {
      expectAll(node);
      expect(node.get('after')).toBe('it');
    }
  });

  it('sends a snapshot to a node that was away, and continues with log entries', async () => {
    const [behind] = cluster.followers(await cluster.leader());
    cluster.cut.add(behind!.id);
    const leader = await fill();
    expect(behind!.get('k9')).toBeUndefined();
    cluster.cut.delete(behind!.id);
    await cluster.clock.run(3_000);
    await cluster.answered((await cluster.leader()).put('after', 'it'));
    await cluster.clock.run(300);
    expect(behind!.store.floor.index).toBeGreaterThan(PUTS / 2);
    for (const node of [behind!, leader]) {
      expectAll(node);
      expect(node.get('after')).toBe('it');
    }
  });

  it('restores a damaged node, which is undamaged again when it has all entries', async () => {
    const leader = await fill();
    const [damaged] = cluster.followers(leader);
    await cluster.answered(damaged!.loseData());
    expect(damaged!.raft.core).toMatchObject({ lostData: true, commit: 0 });
    await cluster.clock.run(5_000);
    await cluster.answered((await cluster.leader()).put('after', 'it'));
    await cluster.clock.run(300);
    expect(damaged!.raft.core.lostData).toBe(false);
    expectAll(damaged!);
    expect(damaged!.get('after')).toBe('it');
  });
});
