import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { systemRandom } from '@dle/common';
import { randomBelow, untilAborted } from '@dle/common/internal';
import { startRedis } from '@dle/redis/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { usageOf } from '../process-usage.js';
import { KEYS, runBenchmark } from '../redis-benchmark.js';
import { runJobs } from '../redis-jobs.js';
import { CONNECTIONS, DURABLE, isTrial, JOBS } from '../redis-workloads.js';
import { applicationToken, type Secured, securedOptions } from '../secured-cluster.js';
import type { Steps } from '../steps.js';
import { median } from '../summary.js';
import { clusterAt, type DistanceOptions, launcherAt } from '../zones/distance.js';
import { type Cost, GOALS, type ValkeyRow, type WriteName } from './valkey-report.js';
import { ValkeyTrio, WAIT, WaitingRedis } from './valkey-trio.js';
import { fillCollection, WRITES } from './writes.js';

/**
 * The number of warm-up rounds at each node of dle, in which V8 compiles the code. The first row
 * and scripts need more than other rows.
 */
const FIRST_WARM_UPS = 5;
const WARM_UPS = 2;

interface Subject {
  readonly port: number;
  /** The leader or primary comes first. */
  readonly pids: readonly (number | undefined)[];
  readonly waits?: boolean;
  readonly secured?: Secured | undefined;
}

export interface ValkeyOptions extends DistanceOptions {
  readonly directory: string;
  readonly operations: number;
  readonly rounds: number;
  readonly roundMs: number;
}

/** Compares three nodes with the setup of Valkey that promises nearly the same. */
export async function measureValkey(
  { signal, steps }: { readonly signal: AbortSignal; readonly steps: Steps },
  options: ValkeyOptions,
  rows: ValkeyRow[],
  isSecured: boolean,
): Promise<void> {
  const { directory, distance } = options;
  const dataDir = join(directory, isSecured ? 'secured' : 'beside-valkey');
  mkdirSync(dataDir);
  const secured = isSecured ? securedOptions(dataDir) : undefined;
  const stops: (() => Promise<void>)[] = [];
  try {
    const redis = await startRedis(DURABLE, dataDir, launcherAt(distance));
    stops.push(redis.stop);
    const valkey = await ValkeyTrio.spawn(dataDir, distance, secured);
    stops.push(() => valkey.stop());
    const cluster = await ProcessCluster.create({
      dataDir,
      redis: true,
      ...clusterAt(distance),
      ...secured,
    });
    stops.push(() => cluster.destroy());
    cluster.startAll();
    await valkey.ready(signal);
    await cluster.leader();
    const withRole = secured && {
      ...secured,
      credentials: { ...secured.credentials, token: await applicationToken(cluster, '') },
    };
    for (const write of Object.keys(GOALS) as WriteName[]) {
      await steps.run(`${write} beside Valkey`, async () => {
        const leader = (await cluster.leader()) - 1;
        const nodes = [0, 1, 2].map((at) => (leader + at) % 3);
        const pids = nodes.map((at) => cluster.servers[at]!.pid);
        const subjects = {
          redis: { port: redis.port, pids: [] },
          valkey: { port: valkey.port, pids: valkey.pids, waits: true, secured },
          atLeader: { port: cluster.redisPorts[leader]!, pids, secured: withRole },
          atFollower: { port: cluster.redisPorts[nodes[1]!]!, pids, secured: withRole },
        };
        const warmUps = write === 'SET' || write === JOBS ? FIRST_WARM_UPS : WARM_UPS;
        rows.push(await measureRow(write, subjects, { ...options, warmUps }, signal));
      });
    }
  } finally {
    await Promise.all(stops.map((stop) => stop()));
  }
}

async function measureRow(
  write: WriteName,
  subjects: Readonly<Record<'redis' | 'valkey' | 'atLeader' | 'atFollower', Subject>>,
  options: ValkeyOptions & { readonly warmUps: number },
  signal: AbortSignal,
): Promise<ValkeyRow> {
  const isShort = isTrial(options.operations);
  const run = (subject: Subject): Promise<Cost> => measureRound(write, subject, options, signal);
  if (write === 'HSET' || write === 'ZADD') {
    const members = isShort ? options.operations : KEYS;
    for (const { port, secured } of [subjects.redis, subjects.valkey, subjects.atLeader]) {
      await untilAborted(signal, fillCollection(write, members, port, secured));
    }
  }
  for (let round = 0; round < options.warmUps && !isShort; round++) {
    await run(subjects.atLeader);
    await run(subjects.atFollower);
  }
  const all = Object.values(subjects).map((subject) => ({ subject, costs: [] as Cost[] }));
  for (let round = 0; round < (isShort ? 1 : options.rounds); round++) {
    for (const { subject, costs } of all) costs.push(await run(subject));
  }
  const [redis, valkey, atLeader, atFollower] = all.map(({ costs }) => ({
    operationsPerSecond: median(costs.map((cost) => cost.operationsPerSecond)),
    leaderUs: median(costs.map((cost) => cost.leaderUs)),
    followerUs: median(costs.map((cost) => cost.followerUs)),
  })) as [Cost, Cost, Cost, Cost];
  return {
    write,
    isSecured: subjects.valkey.secured !== undefined,
    redis,
    valkey,
    atLeader,
    atFollower,
  };
}

async function measureRound(
  write: WriteName,
  { port, pids, waits = false, secured }: Subject,
  { operations, roundMs }: ValkeyOptions,
  signal: AbortSignal,
): Promise<Cost> {
  const cpuMs = (): number[] => pids.map((pid) => usageOf(pid)?.cpuMs ?? 0);
  const before = cpuMs();
  const seconds = Math.max(Math.round(roundMs / 1_000), 1);
  const isShort = isTrial(operations);
  let count = operations;
  let rate: number;
  if (write === JOBS) {
    const ms = isShort ? 0 : 1_500 * seconds;
    const jobs = runJobs(
      port,
      ms,
      CONNECTIONS,
      waits ? WaitingRedis : undefined,
      secured?.credentials,
    );
    ({ count, operationsPerSecond: rate } = await untilAborted(signal, jobs));
  } else {
    const commands = waits ? 2 : 1;
    const length = isShort ? ['-n', count * commands] : ['--duration', seconds];
    // Each round gets a new seed. The default seed would repeat the members, and a repeated `ZADD`
    // changes nothing.
    const flags = [...length, '--seed', randomBelow(systemRandom, 2 ** 30)];
    if (secured) flags.push('--tls', '--cacert', secured.paths.ca, '-a', secured.credentials.token);
    const words = [...flags, '--', ...WRITES[write], ...(waits ? [';', ...WAIT] : [])];
    const figures = await runBenchmark('valkey-benchmark', port, words, signal);
    rate = figures.operationsPerSecond / commands;
    if (!isShort) count = rate * seconds;
  }
  const [leaderUs = 0, one = 0, other = 0] = cpuMs().map(
    (ms, at) => (1_000 * (ms - before[at]!)) / count,
  );
  return { operationsPerSecond: rate, leaderUs, followerUs: (one + other) / 2 };
}
