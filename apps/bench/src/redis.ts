import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { hasRedis, startRedis } from '@dle/redis/testing';
import { ProcessCluster } from '@dle/server/testing';
import type { BenchComponents } from './in-turns.js';
import { breathe } from './interruption.js';
import { describeMachine, type Machine } from './machine.js';
import type { Plot } from './plots.js';
import type { Report } from './report.js';
import { Steps } from './steps.js';
import { median } from './summary.js';
import { type Column, count, milliseconds, tableOf } from './table.js';
import { type Target, target } from './targets.js';

/** Fewer operations are a trial of the benchmark itself, with one round. */
const MIN_OPERATIONS = 5_000;
const CONNECTIONS = 50;
const KEYS = 100_000;
const VALUE_BYTES = 100;
/** Each write of Redis is flushed before its reply, as in dle. */
const DURABLE = ['--appendonly', 'yes', '--appendfsync', 'always'];
const NO_REWRITE = ['--auto-aof-rewrite-percentage', '0'];

/** What `redis-benchmark` has measured. */
interface Figures {
  readonly operationsPerSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

interface Row {
  readonly command: string;
  /** Number of commands that a client sends together. */
  readonly pipeline: number;
  readonly redis: Figures;
  readonly oneNode: Figures;
  readonly threeNodes: Figures;
}

interface Workload {
  readonly command: 'SET' | 'GET' | 'INCR';
  readonly pipeline: number;
  /** The throughput of three nodes relative to that of Redis. */
  readonly goal?: number;
}

const WORKLOADS: readonly Workload[] = [
  { command: 'SET', pipeline: 1 },
  { command: 'INCR', pipeline: 1 },
  { command: 'GET', pipeline: 1 },
  { command: 'SET', pipeline: 16, goal: 0.4 },
  { command: 'INCR', pipeline: 16, goal: 0.4 },
  { command: 'GET', pipeline: 16, goal: 0.25 },
];

const subjectColumns = (name: string, key: 'redis' | 'oneNode' | 'threeNodes'): Column<Row>[] => [
  { heading: name, cell: (row) => count(row[key].operationsPerSecond) },
  { heading: 'median ms', cell: (row) => milliseconds(row[key].medianMs) },
  { heading: 'p99 ms', cell: (row) => milliseconds(row[key].p99Ms) },
];

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'command', cell: ({ command }) => command, isText: true },
  { heading: 'pipeline', cell: ({ pipeline }) => count(pipeline) },
  ...subjectColumns('redis ops/s', 'redis'),
  ...subjectColumns('one node', 'oneNode'),
  ...subjectColumns('three nodes', 'threeNodes'),
];

const NOTES = [
  `redis-benchmark with ${CONNECTIONS} connections, ${KEYS.toLocaleString('en-US')} random keys and values of ${VALUE_BYTES} bytes.`,
  'redis: one redis-server that flushes each write before its reply, as dle does. It has no replica.',
  'three nodes: the clients use the port of the leader. All nodes share the processors of this machine.',
  'What limits dle, from a profile: without a pipeline, each command is one read and one write of a socket in Node.',
  'The writes alone take a third of the time of a node. On two cores, followers and redis-benchmark need the other core.',
];

export interface RedisOptions {
  readonly operations: number;
  readonly rounds: number;
  readonly directory: string;
}

/** Measures the Redis port of dle beside `redis-server`, with the benchmark of Redis. */
export async function measureRedis(
  components: BenchComponents,
  options: RedisOptions,
): Promise<Report> {
  const { directory } = options;
  if (!hasRedis()) throw new Error('install redis-server and redis-tools first');
  const redis = await startRedis([...DURABLE, ...NO_REWRITE], directory);
  const clusters: ProcessCluster[] = [];
  try {
    const portOf = async (nodes: number): Promise<number> => {
      const dataDir = join(directory, `${nodes}`);
      mkdirSync(dataDir);
      const cluster = await ProcessCluster.create({ nodes, dataDir, redis: true });
      clusters.push(cluster);
      cluster.startAll();
      return cluster.redisPorts[(await cluster.leader()) - 1]!;
    };
    const ports = [redis.port, await portOf(1), await portOf(3)];
    const rows: Row[] = [];
    const machine = describeMachine(directory);
    const steps = new Steps(components, () => reportOf(machine, rows));
    for (const workload of WORKLOADS) {
      await steps.run(`${workload.command}, pipelines of ${workload.pipeline}`, async () => {
        rows.push(await measure(components, workload, options, ports));
      });
    }
    return steps.report();
  } finally {
    await Promise.all([redis.stop(), ...clusters.map((cluster) => cluster.destroy())]);
  }
}

async function measure(
  { signal }: BenchComponents,
  { command, pipeline }: Workload,
  { operations, rounds: counted }: RedisOptions,
  ports: readonly number[],
): Promise<Row> {
  const rounds: Figures[][] = ports.map(() => []);
  // redis-benchmark counts whole milliseconds, and prints no rate for a shorter round.
  const least = 10 * CONNECTIONS * pipeline;
  const requests = Math.max(least, operations * (pipeline === 1 ? 1 : 4));
  const isTrial = operations < MIN_OPERATIONS;
  // The first round only warms up.
  for (let round = isTrial ? 1 : 0; round <= (isTrial ? 1 : counted); round++) {
    for (const [at, port] of ports.entries()) {
      await breathe(signal);
      const figures = await benchmark(port, command, pipeline, requests);
      if (round > 0) rounds[at]!.push(figures);
    }
  }
  const [redis, oneNode, threeNodes] = rounds.map(medianOf) as [Figures, Figures, Figures];
  return { command, pipeline, redis, oneNode, threeNodes };
}

async function benchmark(
  port: number,
  command: string,
  pipeline: number,
  requests: number,
): Promise<Figures> {
  const flags = { p: port, c: CONNECTIONS, r: KEYS, d: VALUE_BYTES, n: requests, P: pipeline };
  const words = Object.entries(flags).flatMap(([flag, value]) => [`-${flag}`, `${value}`]);
  const all = [...words, '-t', command.toLowerCase(), '--csv'];
  const { stdout } = await promisify(execFile)('redis-benchmark', all);
  const line = stdout.split('\n').find((one) => one.startsWith(`"${command}"`));
  const values = line?.split(',').map((cell) => Number(cell.replaceAll('"', ''))) ?? [];
  const [, operationsPerSecond, , , medianMs, , p99Ms] = values;
  if (!operationsPerSecond || medianMs === undefined || p99Ms === undefined) {
    throw new Error(`redis-benchmark has printed no figures: ${stdout}`);
  }
  return { operationsPerSecond, medianMs, p99Ms };
}

function medianOf(rounds: readonly Figures[]): Figures {
  return {
    operationsPerSecond: median(rounds.map((round) => round.operationsPerSecond)),
    medianMs: median(rounds.map(({ medianMs }) => medianMs)),
    p99Ms: median(rounds.map(({ p99Ms }) => p99Ms)),
  };
}

function reportOf(machine: Machine, rows: readonly Row[]): Report {
  const targets = rows.flatMap(({ command, pipeline, redis, threeNodes }): Target[] => {
    const { goal } = WORKLOADS.find((one) => one.command === command && one.pipeline === pipeline)!;
    if (goal === undefined) return [];
    const what = `${command}, pipelines of ${pipeline}, three nodes, relative to redis`;
    const ratio = threeNodes.operationsPerSecond / redis.operationsPerSecond;
    return [target(what, undefined, { relation: '≥', value: goal, unit: '×' }, ratio)];
  });
  const title = 'dle bench redis: the port for Redis clients, compared to redis-server';
  const tables = [tableOf('rows', COLUMNS, rows)];
  return { title, machine, tables, plots: rows.map(plotOf), targets, notes: NOTES };
}

function plotOf({ command, pipeline, redis, oneNode, threeNodes }: Row): Plot {
  return {
    title: pipeline === 1 ? command : `${command} in pipelines of ${pipeline}`,
    about: `${CONNECTIONS} connections. Each write is flushed before its reply.`,
    unit: 'ops/s',
    better: 'higher',
    bars: [
      { name: 'dle, one node', value: oneNode.operationsPerSecond },
      { name: 'dle, three nodes', value: threeNodes.operationsPerSecond },
      { name: 'redis-server, no replica', value: redis.operationsPerSecond },
    ],
  };
}
