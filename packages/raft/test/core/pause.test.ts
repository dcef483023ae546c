import { expect, it } from 'vitest';
import { electedCluster } from './elected-cluster.js';
import { MANUAL_OPTIONS, type ManualCluster } from './manual-cluster.js';

const TIMEOUT_MS = MANUAL_OPTIONS.electionTimeoutMs;

/** Returns for how many election timeouts no follower campaigns while node 1 is paused. */
function patienceOf(cluster: ManualCluster): number {
  const since = cluster.now;
  cluster.paused.add(1);
  while (!cluster.sent.some(({ type }) => type === 'preVoteRequest')) cluster.run(10);
  return Math.floor((cluster.now - since) / TIMEOUT_MS);
}

it('a leader that has announced a pause still leads after it', () => {
  const cluster = electedCluster(1);
  cluster.announcePause(1, 4 * TIMEOUT_MS);
  cluster.stabilize();
  cluster.paused.add(1);
  cluster.run(4 * TIMEOUT_MS);
  cluster.paused.delete(1);
  cluster.run(3 * TIMEOUT_MS);
  expect(cluster.node(1).leads).toBe(true);
  expect(cluster.sent.filter(({ type }) => type === 'preVoteRequest')).toEqual([]);
});

it('a leader that does not return is replaced, however long a pause it has announced', () => {
  for (const [timeouts, patience] of [
    [4, 5],
    [1_000, 11],
  ] as const) {
    const cluster = electedCluster(1);
    cluster.announcePause(1, timeouts * TIMEOUT_MS);
    // Entries use another connection, and may arrive after the announcement.
    cluster.propose(1, ['late']);
    cluster.stabilize();
    expect(patienceOf(cluster)).toBe(patience);
  }
});

it('the end of a pause restores the ordinary election timeout', () => {
  const cluster = electedCluster(1);
  cluster.announcePause(1, 4 * TIMEOUT_MS);
  cluster.announcePause(1, 0);
  cluster.stabilize();
  expect(patienceOf(cluster)).toBe(1);
});
