import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { IDS, TestCluster, type TestNode } from './test-cluster.js';

let cluster: TestCluster;

beforeEach(async () => {
  cluster = await TestCluster.start();
});

afterEach(() => cluster.stop());

describe('replication', () => {
  it('stores the same bytes on all nodes', async () => {
    const leader = await cluster.leader();
    const puts = Array.from({ length: 100 }, (_, i) => leader.put(`k${i}`, `v${i}`));
    const indexes = await cluster.answered(Promise.all(puts));
    expect(indexes).toEqual(Array.from({ length: 100 }, (_, i) => (indexes as number[])[0]! + i));
    await cluster.clock.run(300);
    const { lastIndex } = leader.store.log;
    const bytesOf = async (node: TestNode) => {
      const batch = await node.store.log.read(1, lastIndex);
      return Buffer.from(batch.bytes);
    };
    const bytes = await cluster.answered(bytesOf(leader));
    for (const node of cluster.nodes) {
      expect(node.get('k99')).toBe('v99');
      expect(await cluster.answered(bytesOf(node))).toEqual(bytes);
    }
  });

  it('sends entries to the followers before the leader writes them', async () => {
    const leader = await cluster.leader();
    const { log } = leader.store;
    const unwritten: number[] = [];
    leader.onSent = () => unwritten.push(log.accepted - log.submitted);
    await cluster.answered(leader.put('k', 'v'));
    expect(unwritten).toEqual([1]);
  });

  it('sends the entries that arise during a flush in one request, and large ones at once', async () => {
    const leader = await cluster.settledLeader();
    const [follower] = cluster.followers(leader);
    const counts: number[] = [];
    cluster.loses = (message) => {
      const isEntries = message.type === 'appendRequest' && message.to === follower!.id;
      if (isEntries) counts.push(message.lastIndex - message.previousIndex);
      return false;
    };
    const submit = (value: string): Promise<number> => {
      const put = leader.put('k', value);
      leader.raft.submit();
      return put;
    };
    const small = ['1', '2', '3', '4'].map(submit);
    expect(counts).toEqual([1]);
    await cluster.answered(Promise.all(small));
    expect(counts).toEqual([1, 3]);
    const mixed = ['5', '6', 'x'.repeat(70_000)].map(submit);
    expect(counts).toEqual([1, 3, 1, 1, 1]);
    await cluster.answered(Promise.all(mixed));
  });

  it('reads old entries from the files for a follower that is far behind', async () => {
    const leader = await cluster.leader();
    const [behind] = cluster.followers(leader);
    cluster.cut.add(behind!.id);
    for (let i = 0; i < 40; i++) {
      await cluster.answered(leader.put(`k${i}`, 'x'.repeat(1_000)));
    }
    cluster.cut.delete(behind!.id);
    await cluster.clock.run(3_000);
    const now = await cluster.leader();
    expect(behind!.store.log.lastIndex).toBe(now.store.log.lastIndex);
    expect(behind!.get('k39')).toBe('x'.repeat(1_000));
  });

  it('recovers term, vote, configuration and entries after a restart of all nodes', async () => {
    const leader = await cluster.leader();
    await cluster.answered(leader.put('kept', 'yes'));
    const { term } = leader.raft.core;
    for (const node of cluster.nodes) {
      node.raft.stop();
      node.vfs.restart();
    }
    for (const node of cluster.nodes) await cluster.answered(node.start());
    const next = await cluster.leader();
    expect(next.raft.core.term).toBeGreaterThan(term);
    expect(next.raft.core.configuration?.configuration.voters).toEqual(IDS);
    await cluster.answered(next.readIndex());
    expect(next.get('kept')).toBe('yes');
  });

  it('treats a message with damaged entries as lost, and sends the entries again', async () => {
    const leader = await cluster.leader();
    const { deliver } = cluster;
    let damaged = 0;
    cluster.deliver = (message, entries) => {
      if (entries !== undefined && damaged++ < 5) {
        const copy = entries.slice();
        copy[70]! ^= 1;
        deliver.call(cluster, message, copy);
      } else deliver.call(cluster, message, entries);
    };
    expect(await cluster.answered(leader.put('k', 'a value of some length'))).toEqual(
      expect.any(Number),
    );
    await cluster.clock.run(1_000);
    for (const node of cluster.nodes) expect(node.get('k')).toBe('a value of some length');
  });
});
