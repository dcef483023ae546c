import { SeededRandom, silentLogger } from '@dle/common';
import { expect, it } from 'vitest';
import { NodeHealth } from '../../src/cluster/health/node-health.js';
import type { Peer } from '../../src/cluster/peers/peer.js';

/**
 * One second of a node: its longest fsync, its longest pause, and its CPU time, in milliseconds.
 */
interface Second {
  readonly flushMs?: number;
  readonly lateMs?: number;
  readonly cpuMs?: number;
}

/** Lets three nodes live through `seconds`, and returns how often one has become degraded. */
function degradations(
  seconds: number,
  secondOf: (id: number, isDegraded: boolean) => Second,
): number {
  let [now, count] = [0, 0];
  const cpu = [0, 0, 0];
  let reports: NodeHealth['report'][] = [];
  const peerOf = (id: number): Peer =>
    ({
      member: { id },
      reachable: true,
      isAnswering: true,
      report: { health: reports[id] },
    }) as unknown as Peer;
  const progress = { lastIndex: 0, durableIndex: 0, appliedIndex: 0, voters: [0, 1, 2] };
  const nodes = progress.voters.map((id) => {
    const components = {
      logger: { ...silentLogger, warn: () => void count++ },
      patientClock: { now: () => now, heldUpMs: 0 },
      waits: { healthPeriodMs: 1_000, cutOffMs: 3_000 },
      cpuMs: () => cpu[id]!,
      peers: () => progress.voters.filter((other) => other !== id).map(peerOf),
      progress: () => ({
        ...progress,
        hasLeader: true,
        receivesSnapshot: false,
        canLead: true,
        isUnsteady: false,
      }),
      log: () => progress,
    };
    return new NodeHealth(components, { id, priority: 50 });
  });
  reports = nodes.map((node) => node.report);
  for (; now <= seconds * 1_000; now += 1_000) {
    for (const [id, node] of nodes.entries()) {
      const { flushMs = 1, lateMs = 1, cpuMs = 0 } = secondOf(id, node.degradation !== undefined);
      cpu[id]! += cpuMs;
      node.tick({ now, intervalMs: 125, lateMs, flushMs });
    }
    reports = nodes.map((node) => node.report);
  }
  return count;
}

it('tells a node that waits for the CPU from one that is overloaded', () => {
  const first = (cpuMs: number) => (id: number) =>
    id === 0 ? { lateMs: 90, flushMs: 180, cpuMs } : {};
  expect(degradations(20, first(50))).toBe(1);
  expect(degradations(20, first(900))).toBe(0);
});

it('finds a slow disk under full load', () => {
  expect(degradations(20, (id) => (id === 0 ? { lateMs: 30, flushMs: 300, cpuMs: 900 } : {}))).toBe(
    1,
  );
});

it.each([
  ['an application that computes', { lateMs: 120, flushMs: 125, cpuMs: 130 }],
  ['a CPU quota that only the leader uses up', { lateMs: 85, flushMs: 90, cpuMs: 150 }],
])('is not misled by %s', (_, second) => {
  expect(degradations(20, (id) => (id === 0 ? second : {}))).toBe(0);
});

it('stays degraded for twelve seconds after a fault', () => {
  let [second, last] = [0, 0];
  degradations(40, (id, isDegraded) => {
    if (id !== 0) return {};
    if (isDegraded) last = second;
    return second++ < 10 ? { flushMs: 300 } : {};
  });
  expect(last + 2 - 10).toBe(12);
});

// A model: a spike of an fsync takes from 50 ms to a second.
it.each([0.03, 0.14, 0.5])(
  'is not misled in an hour by spikes that all disks have in a part of %f of their seconds',
  { tags: 'long' },
  (share) => {
    const random = new SeededRandom(1);
    const draw = (): number => random.nextUint32() / 2 ** 32;
    const second = () => ({ flushMs: draw() < share ? 50 * 20 ** draw() : 5 + 10 * draw() });
    expect(degradations(3_600, second)).toBe(0);
  },
);
