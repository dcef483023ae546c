import { DleError } from '@dle/common';
import { ManualClock } from '@dle/common/testing';
import { expect, it } from 'vitest';
import { Histogram } from '../../src/base/metrics/instruments.js';
import { LatencyHistory } from '../../src/base/metrics/latency-history.js';
import { NodeMetrics } from '../../src/base/metrics/node-metrics.js';

it('keeps the durations of each minute of the last hour', () => {
  const clock = new ManualClock();
  const [requests, commits, flushes] = [new Histogram(), new Histogram(), new Histogram()];
  const history = new LatencyHistory({ clock }, { requests, commits, flushes });
  for (let minute = 1; minute <= 70; minute++) {
    for (let ms = 1; ms <= 100; ms++) requests.observe(minute === 70 ? ms * 10 : ms);
    clock.pass(60_000);
    history.tick();
  }
  requests.observe(7);
  const { requests: minutes, commits: none } = history.view();
  expect(minutes).toHaveLength(61);
  const [first, last, current] = [minutes[0]!, minutes[59]!, minutes[60]!];
  expect(current.at - first.at).toBe(60 * 60_000);
  expect(first.count).toBe(100);
  // The buckets are a quarter apart.
  expect(first.p50! / 50).toBeCloseTo(1, 1);
  expect(first.p99! / 99).toBeCloseTo(1, 1);
  expect(last.p50! / 500).toBeCloseTo(1, 1);
  expect(current.count).toBe(1);
  expect(none.every(({ count, p99 }) => count === 0 && p99 === undefined)).toBe(true);
});

it('the duration of a commit does not include the time until the next write', () => {
  const clock = new ManualClock();
  const metrics = new NodeMetrics({ clock });
  for (let index = 1; index <= 10; index++) {
    metrics.appended(index);
    clock.pass(2);
    metrics.applied(index, true);
    // After a while, an idle log writes a frame without an entry.
    clock.pass(100);
    metrics.appended(index);
    clock.pass(100);
  }
  const [minute] = metrics.latency.view().commits;
  expect(minute?.count).toBe(10);
  expect(minute?.p99).toBeLessThanOrEqual(2);
});

it('a request that has timed out does not pass as an answered one', () => {
  const clock = new ManualClock();
  const { requests, latency } = new NodeMetrics({ clock });
  requests.ended('put', new DleError('DLE_TIMEOUT', 'too late'), 0);
  requests.ended('put', new DleError('DLE_CONFLICT', 'refused'), 0);
  clock.pass(60_000);
  latency.tick();
  expect(latency.view().requests).toMatchObject([{ count: 2, failures: 1 }, { failures: 0 }]);
});
