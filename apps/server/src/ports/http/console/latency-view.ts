import type { Client } from '@dle/client';
import { timeOfDay } from '@dle/common/internal';
import type { LatencyMinuteView, LatencyView, NodeLatencyView } from '@dle/console/internal';
import type { NodeStatus, UsageMinute } from '@dle/protocol';
import { usageOf } from './cluster-view.js';

/** Asks the other members for their latency, so that the browser need not reach them. */
export function latencyOfOthers(client: Client, own: NodeStatus): Promise<NodeLatencyView[]> {
  const others = own.members.filter(({ id }) => id !== own.node);
  return Promise.all(
    others.map(async ({ id, address }) => {
      const { minutes = [], flushWaitMs, commitWaitMs } = (await usageOf(client, address)) ?? {};
      const latency = { ...latencyIn(minutes), flushWaitMs, commitWaitMs };
      return { node: id, latency: minutes.length === 0 ? undefined : latency };
    }),
  );
}

function latencyIn(minutes: readonly UsageMinute[]): LatencyView {
  const requests: LatencyMinuteView[] = [];
  const commits: LatencyMinuteView[] = [];
  const flushes: LatencyMinuteView[] = [];
  let at = timeOfDay() - minutes.reduce((sum, { durationMs }) => sum + durationMs, 0);
  const view = (count: number, p50Us: number | undefined, p99Us: number | undefined) => ({
    at,
    count,
    p50: p50Us && p50Us / 1_000,
    p99: p99Us && p99Us / 1_000,
  });
  for (const one of minutes) {
    requests.push({ ...view(one.requests, one.p50Us, one.p99Us), failures: one.failures });
    if (one.commits !== undefined)
      commits.push(view(one.commits, one.commitP50Us, one.commitP99Us));
    if (one.flushes !== undefined) flushes.push(view(one.flushes, one.flushP50Us, one.flushP99Us));
    at += one.durationMs;
  }
  return { requests, commits, flushes };
}
