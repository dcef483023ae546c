// @module-tag long

import { Dice } from '@dle/common/testing';
import { describe, expect, it } from 'vitest';
import type { FaultPlan } from '../../src/testing/fault-plan.js';
import { SimCluster } from '../../src/testing/sim-cluster.js';

const LEADERS_LOST = 2_000;
const ELECTION_TIMEOUT_MS = 500;

/** Only the leader fails. Messages take up to 2 ms and flushes up to 4 ms. */
const HEALTHY: Omit<FaultPlan, 'voters'> = {
  extraNodes: 0,
  hasGroups: false,
  options: {
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    heartbeatIntervalMs: 50,
    leaseReads: true,
    maxClockDriftPercent: 0,
    maxAppendBytes: 100_000,
    maxInflightAppends: 64,
    maxInflightBytes: 1_000_000,
    maxUncommittedBytes: 1_000_000,
    logRetentionBytes: 1_000_000,
    maxLogBytes: 10_000_000,
    diskTimeoutMs: 1_000,
  },
  dropRate: 0,
  duplicateRate: 0,
  delayRate: 0,
  maxLatencyMs: 2,
  maxSnapshotMs: 20,
  maxFlushMs: 4,
  slowDisk: 0,
  hangRate: 0,
  msBetweenProposals: Number.POSITIVE_INFINITY,
  msBetweenPurges: Number.POSITIVE_INFINITY,
  msBetweenReads: Number.POSITIVE_INFINITY,
  msBetweenFaults: Number.POSITIVE_INFINITY,
  msBetweenChanges: Number.POSITIVE_INFINITY,
  faults: [],
};

/** Returns the milliseconds from the crash of the leader until another node leads. */
function leaderless(seed: number, voters: number, failoverSpreadPercent = 100): number {
  const options = { ...HEALTHY.options, failoverSpreadPercent };
  const dice = new Dice(seed);
  const cluster = new SimCluster({ dice, trace: undefined }, { ...HEALTHY, options, voters });
  const leader = () => cluster.nodes.find((node) => node.isUp && node.leads);
  let crashedAt = 0;
  for (const node of cluster.nodes) cluster.start(node);
  while (leader() === undefined) cluster.runNext();
  // At a random time between two heartbeats.
  cluster.schedule(dice.between(100, 200), () => {
    cluster.crash(leader()!);
    crashedAt = cluster.now;
  });
  while (crashedAt === 0 || leader() === undefined) cluster.runNext();
  return cluster.now - crashedAt;
}

describe('a cluster without its leader', () => {
  it.each([3, 5])(
    'elects another one of %i voters within two election timeouts in 99 % of cases',
    (voters) => {
      let inTime = 0;
      for (let seed = 1; seed <= LEADERS_LOST; seed++) {
        if (leaderless(seed, voters) <= 2 * ELECTION_TIMEOUT_MS) inTime++;
      }
      expect(inTime / LEADERS_LOST).toBeGreaterThanOrEqual(0.99);
    },
  );

  it('elects another one sooner with half the spread', () => {
    const times = Array.from({ length: 500 }, (_, at) => leaderless(at + 1, 3, 50));
    const within = (timeouts: number): number =>
      times.filter((ms) => ms <= timeouts * ELECTION_TIMEOUT_MS).length / times.length;
    expect(within(1.2)).toBeGreaterThan(0.6);
    expect(within(2)).toBeGreaterThan(0.98);
  });
});
