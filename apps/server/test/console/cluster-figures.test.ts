import type { NodeStatus, UsageMinute } from '@dle/protocol';
import { expect, it } from 'vitest';
import { figuresOf, type Measured } from '../../src/ports/http/console/cluster-figures.js';

function measured(node: number, diskFreeBytes: number, minutes: UsageMinute[]): Measured {
  const usage = { memoryBytes: 0, connections: 0, diskFreeBytes, minutes };
  return { status: { node } as NodeStatus, usage };
}

it('adds the rates of all nodes, and names the highest p99 and the fullest disk', () => {
  const old = measured(1, 900, [
    { durationMs: 60_000, requests: 60, p99Us: 1_000 },
    { durationMs: 60_000, requests: 600, p99Us: 2_000 },
    { durationMs: 10, requests: 50, p99Us: 99_000 },
  ]);
  const young = measured(2, 300, [
    { durationMs: 20_000, requests: 100, p99Us: 5_000, diskFreeBytes: 400 },
  ]);
  const silent = { status: { node: 3 } as NodeStatus, usage: undefined };
  const { minutes, disk } = figuresOf([old, young, silent], undefined, 0);
  expect(minutes).toEqual([
    { perSecond: 1, p99: 1 },
    { perSecond: 15, p99: 5 },
  ]);
  expect(disk).toEqual({ node: 2, freeBytes: 300, history: [400, 300], historyMs: 20_000 });
});
