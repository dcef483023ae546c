import { expect, it } from 'vitest';
import { ManualCluster } from './manual-cluster.js';

const DELAY_MS = 4;
const NO_HEARTBEATS = { heartbeatIntervalMs: 500, electionTimeoutMs: 2_000, diskTimeoutMs: 2_000 };

function quietCluster(): ManualCluster {
  const cluster = new ManualCluster([1, 2, 3], { announceCommitMs: DELAY_MS, ...NO_HEARTBEATS });
  cluster.campaign(1);
  cluster.stabilize();
  cluster.run(DELAY_MS);
  cluster.sent.length = 0;
  return cluster;
}

function write(cluster: ManualCluster): void {
  cluster.propose(1, ['value']);
  cluster.stabilize();
}

const commitAt = (cluster: ManualCluster, id: number) => cluster.node(id).core!.status().commit;
const announcements = ({ sent }: ManualCluster) =>
  sent.filter((one) => one.type === 'appendRequest' && one.lastIndex === one.previousIndex);

it('tells each follower once of a commit that no proposal follows', () => {
  const cluster = quietCluster();
  write(cluster);
  const commit = commitAt(cluster, 1);
  cluster.run(DELAY_MS - 1);
  expect([2, 3].map((id) => commitAt(cluster, id))).toEqual([commit - 1, commit - 1]);
  cluster.run(1);
  expect([2, 3].map((id) => commitAt(cluster, id))).toEqual([commit, commit]);
  cluster.run(100);
  expect(announcements(cluster).map(({ to }) => to)).toEqual([2, 3]);
});

it('also tells a follower that is still flushing the entry', () => {
  const cluster = quietCluster();
  cluster.holdFlush(3);
  write(cluster);
  cluster.run(DELAY_MS);
  cluster.releaseFlush(3);
  cluster.stabilize();
  expect(commitAt(cluster, 3)).toBe(commitAt(cluster, 1));
});

it('costs no message while proposals follow each other, however long their flushes take', () => {
  const cluster = quietCluster();
  for (let done = 0; done < 20; done++) {
    for (const id of [2, 3]) cluster.holdFlush(id);
    write(cluster);
    cluster.run(2);
    for (const id of [2, 3]) cluster.releaseFlush(id);
    cluster.stabilize();
    cluster.run(DELAY_MS - 1);
  }
  expect(announcements(cluster)).toEqual([]);
});
