/** Generates the table of docs/metrics.md from the answer to `/metrics`, and from the alerts. */
import { readFileSync } from 'node:fs';
import { ManualClock } from '@dle/common/testing';
import { generatedPartOf, HOW_TO_RENEW } from '@dle/harness';
import type { Admission } from '@dle/net';
import { exampleStatus } from '@dle/protocol/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MetricsText } from '../../src/base/metrics/instruments.js';
import { NodeMetrics } from '../../src/base/metrics/node-metrics.js';

const ALERTS = new URL('../../../../deploy/alerts.yaml', import.meta.url);

/** Returns the metrics of a node with a port, a request, another member and a queue. */
function scrape(): string {
  // A node leaves out a metric without a value, as without TLS or on a system other than Linux.
  const { metric } = MetricsText.prototype;
  const spy = vi.spyOn(MetricsText.prototype, 'metric').mockImplementation(function (
    this: MetricsText,
    type,
    name,
    help,
    value,
  ) {
    metric.call(this, type, name, help, value ?? 0);
  });
  onTestFinished(() => spy.mockRestore());
  const ports = [{ name: 'dle', connections: 0, refused: { limit: 0 } }];
  const admission = { ports, memory: {} } as unknown as Admission;
  const metrics = new NodeMetrics({ clock: new ManualClock(), admission });
  metrics.requests.count('put', 'ok', 1, 1);
  metrics.peerAnswered(2, 1, 0);
  metrics.coveredPops = [{ prefix: 'queue:', pops: 0 }];
  const status = exampleStatus();
  return metrics.write({
    startedAt: 0,
    status: {
      ...status,
      members: [{ ...status.members[0]!, id: status.node + 1, reachable: true, lag: 0 }],
    },
    queues: [
      { name: 'mails', ready: 0, later: 0, running: 0, failed: 0, workers: 0, paused: false },
    ],
    voters: 2,
    spareVoters: 0,
    diskFreeBytes: 0,
    certificateExpiresAt: 0,
  });
}

function labelsOf(name: string, text: string): string[] {
  const sample = new RegExp(`^${name}(?:_count)?(?:\\{(.*)\\})? `, 'm').exec(text);
  expect(sample, `let scrape() give ${name} a value, so that its labels show`).not.toBeNull();
  return sample![1]?.match(/\w+(?==")/g) ?? [];
}

function alertsOn(name: string): string[] {
  const rules = readFileSync(ALERTS, 'utf8').split('- alert: ').slice(1);
  const use = new RegExp(`\\b${name}(?:_bucket|_sum|_count)?\\b`);
  return rules
    .filter((rule) => use.test(rule.split('annotations:')[0]!))
    .map((rule) => /\w+/.exec(rule)![0]);
}

it('docs/metrics.md lists each metric', () => {
  const text = scrape();
  const asCode = (names: string[]): string => names.map((name) => `\`${name}\``).join(', ');
  const rows = Array.from(text.matchAll(/^# HELP (\w+) (.+)\n# TYPE \1 (\w+)$/gm), (match) => {
    const [, name = '', help, type] = match;
    const cells = [
      asCode([name]),
      type,
      asCode(labelsOf(name, text)),
      help,
      asCode(alertsOn(name)),
    ];
    return `| ${cells.join(' | ')} |\n`;
  });
  const head = '\n| metric | type | labels | meaning | alerts |\n| --- | --- | --- | --- | --- |\n';
  const table = head + rows.sort().join('');
  expect(generatedPartOf('metrics.md', table), HOW_TO_RENEW).toBe(table);
});
