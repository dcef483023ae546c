import { untilAborted } from '@dle/common/internal';
import type { ProcessCluster } from '@dle/server/testing';
import { atRate, latenciesOf, longestGapMs, type Paced } from './at-rate.js';
import { type RoundOptions, shareOf, warmUp } from './comparer.js';
import { BUSY, ClusterWork, NODES, WARM_UP_MS, withCluster } from './dle-cluster.js';
import { drive, type Operate, type Round } from './drive.js';
import type { BenchComponents } from './in-turns.js';
import { describeMachine } from './machine.js';
import {
  type Failover,
  type Load,
  openLoopResults,
  type Timeline,
  timelineOf,
} from './open-loop-report.js';
import type { Report } from './report.js';
import { Steps } from './steps.js';
import { percentile } from './storage/latency.js';
import { summarize } from './summary.js';
import { CLUSTER_RECORDS, recordsInWords } from './workload.js';

/** The rates, as shares of the highest rate. */
const SHARES = [0.25, 0.5, 0.75] as const;
/**
 * A round at the highest rate must last its whole time, so it may have this many times the usual
 * operations.
 */
const LONG_ROUND = 10;
/** The load while leaders are killed, as a share of the highest rate. */
const FAILOVER_SHARE = 0.25;
/** Duration of the load before a kill and after the failover, in rounds. */
const AROUND_TIMELINE = 1.5;
const AROUND_KILL = 0.3;
/** Without a new leader after this time, the measurement fails. */
const LONGEST_FAILOVER_MS = 30_000;

export interface OpenLoopOptions extends RoundOptions {
  /** How often the leader is killed. */
  readonly kills: number;
  readonly directory: string;
}

/** Measures latencies at fixed rates, and failovers under such a load. */
export async function measureOpenLoop(
  components: BenchComponents,
  options: OpenLoopOptions,
): Promise<Report> {
  const { signal, progress } = components;
  const { directory, operations, rounds, roundMs, kills } = options;
  const machine = describeMachine(directory);
  const title = `dle bench latency: ${NODES} processes on 127.0.0.1; ${recordsInWords(CLUSTER_RECORDS)}`;
  const loads: Load[] = [];
  const failovers: Failover[] = [];
  let timeline: Timeline | undefined;
  const steps = new Steps(components, () => {
    return { title, machine, ...openLoopResults({ loads, failovers, timeline }) };
  });
  progress('starting three nodes, and warming up');
  await withCluster({ ...options, failsOver: true }, signal, async (cluster, client) => {
    const work = new ClusterWork(client, operations);
    await work.prepare(signal);
    const highest = {
      put: await highestRate(work.put, 0, options, signal),
      get: await highestRate(work.get, WARM_UP_MS / 4, options, signal),
    };
    for (const operation of ['put', 'get'] as const) {
      for (const share of SHARES) {
        await steps.run(`${operation} at ${share} of the highest rate`, async () => {
          const rate = highest[operation] * share;
          const during = (ms: number) =>
            atRate(work[operation], { rate, isOver: (now) => now >= ms, signal });
          await during(roundMs / 2);
          loads.push({ operation, share, rate, ...summaryOf(await during(rounds * roundMs)) });
        });
      }
    }
    const rate = highest.put * FAILOVER_SHARE;
    await steps.run('killing leaders', async () => {
      for (let kill = 1; kill <= kills; kill++) {
        progress(`killing the leader, ${kill} of ${kills}`);
        const aroundMs = roundMs * (kill === 1 ? AROUND_TIMELINE : AROUND_KILL);
        const { paced, killedMs } = await failOver(cluster, work.put, { rate, aroundMs, signal });
        timeline ??= timelineOf(paced, killedMs);
        failovers.push({ kill, gapMs: longestGapMs(paced), rate, ...summaryOf(paced) });
        components.keep(steps.report());
      }
    });
  });
  return steps.report();
}

async function highestRate(
  operate: Operate,
  compileMs: number,
  { operations, rounds, roundMs }: RoundOptions,
  signal: AbortSignal,
): Promise<number> {
  const count = LONG_ROUND * operations;
  const round = (maxMs: number) => drive(operate, { inFlight: BUSY, count, maxMs, signal });
  await warmUp(round, compileMs * shareOf(operations));
  const all: Round[] = [];
  while (all.length < rounds) all.push(await round(roundMs));
  return summarize(all).operationsPerSecond;
}

function summaryOf(paced: Paced) {
  const latencies = latenciesOf(paced);
  return {
    operations: paced.endsMs.length,
    failed: paced.endsMs.length - latencies.length,
    p50Ms: percentile(latencies, 50),
    p99Ms: percentile(latencies, 99),
    p999Ms: percentile(latencies, 99.9),
    longestMs: percentile(latencies, 100),
  };
}

/** Kills the leader in the middle of a load. Afterwards it starts the node, which catches up. */
async function failOver(
  cluster: ProcessCluster,
  put: Operate,
  { rate, aroundMs, signal }: { rate: number; aroundMs: number; signal: AbortSignal },
): Promise<{ paced: Paced; killedMs: number }> {
  const leader = cluster.server(await untilAborted(signal, cluster.leader()));
  let hasAnswered = false;
  let hasResumed = false;
  let killedMs: number | undefined;
  let resumedMs: number | undefined;
  const watched: Operate = async (at) => {
    const isAfterwards = !leader.running;
    await put(at);
    hasAnswered = true;
    hasResumed ||= isAfterwards;
  };
  const isOver = (now: number): boolean => {
    if (killedMs === undefined && now >= aroundMs && hasAnswered) {
      killedMs = now;
      void leader.stop('SIGKILL');
    }
    if (hasResumed) resumedMs ??= now;
    return now >= (resumedMs ?? LONGEST_FAILOVER_MS) + aroundMs;
  };
  const paced = await atRate(watched, { rate, isOver, signal });
  if (killedMs === undefined || !hasResumed) throw paced.failure ?? new Error('no new leader');
  leader.start();
  await untilAborted(signal, cluster.converged());
  return { paced, killedMs };
}
