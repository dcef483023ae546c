import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { untilAborted } from '@dle/common';
import { hasRedis, startRedis } from '@dle/redis/testing';
import { ProcessCluster } from '@dle/server/testing';
import type { BenchComponents } from './in-turns.js';
import { breathe } from './interruption.js';
import { LARGE_NOTES, largeTable, largeTargets } from './large-steps/large-report.js';
import { LARGE_STEP_NAMES, type LargeStepName } from './large-steps/large-steps.js';
import { type LargeRow, measureLargeStep } from './large-steps/measure-large-step.js';
import { describeMachine, type Machine } from './machine.js';
import type { Plot } from './plots.js';
import {
  IMPORT_NOTE,
  type ImportRow,
  importTable,
  importTarget,
  measureImport,
} from './redis-import.js';
import { type Figures, runJobs } from './redis-jobs.js';
import { CONNECTIONS, DURABLE, MEMBER, TEN_CALLS } from './redis-workloads.js';
import type { Report } from './report.js';
import { Steps } from './steps.js';
import { median } from './summary.js';
import { type Column, count, milliseconds, tableOf } from './table.js';
import { atLeast, type Target, target } from './targets.js';

/** Fewer operations are a trial of the benchmark itself, with one round. */
const MIN_OPERATIONS = 5_000;
const KEYS = 100_000;
const VALUE_BYTES = 100;
/** With so many operations, the large steps have their full size. */
const FULL_OPERATIONS = 100_000;

interface Row {
  readonly command: string;
  /** Number of commands that a client sends together. */
  readonly pipeline: number;
  readonly redis: Figures;
  readonly oneNode: Figures;
  readonly threeNodes: Figures;
}

interface Workload {
  readonly command: string;
  readonly pipeline: number;
  /** What `redis-benchmark` sends, if it is not its own test with the name `command`. */
  readonly words?: readonly string[];
  /** What it sends once before that, to have something to read. */
  readonly fill?: readonly string[];
  /** The throughput of one node and of three, relative to that of Redis. */
  readonly goals?: { readonly oneNode?: number; readonly threeNodes: number };
}

const JOBS = 'BullMQ jobs';
/** Adds members with the names of `__rand_int__`, about ten to the square kilometer. */
const ADD_PLACES = `math.randomseed(1)
for at = 0, ARGV[1] - 1, 100 do
  local words = {}
  for member = at, at + 99 do
    table.insert(words, 13 + 1.4 * math.random())
    table.insert(words, 52 + math.random())
    table.insert(words, string.format('%012d', member))
  end
  redis.call('GEOADD', KEYS[1], unpack(words))
end`;
const OF_TYPES = { oneNode: 0.4, threeNodes: 0.25 };

const WORKLOADS: readonly Workload[] = [
  { command: 'SET', pipeline: 1, goals: { threeNodes: 0.55 } },
  { command: 'INCR', pipeline: 1 },
  { command: 'GET', pipeline: 1, goals: { threeNodes: 0.6 } },
  { command: 'SET', pipeline: 16, goals: { threeNodes: 0.4 } },
  { command: 'INCR', pipeline: 16, goals: { threeNodes: 0.4 } },
  { command: 'GET', pipeline: 16, goals: { threeNodes: 0.25 } },
  {
    command: 'HSET',
    pipeline: 1,
    words: ['HSET', 'hash', '__rand_int__', MEMBER],
    goals: OF_TYPES,
  },
  { command: 'LPUSH', pipeline: 1, words: ['LPUSH', 'list', MEMBER], goals: OF_TYPES },
  {
    command: 'XADD',
    pipeline: 1,
    words: ['XADD', 'stream', '*', 'field', MEMBER],
    goals: OF_TYPES,
  },
  {
    command: 'ZADD',
    pipeline: 1,
    words: ['ZADD', 'sorted', '__rand_int__', 'member:__rand_int__'],
    goals: { oneNode: 0.3, threeNodes: 0.2 },
  },
  { command: 'PFADD', pipeline: 1, words: ['PFADD', 'counter', '__rand_int__'], goals: OF_TYPES },
  {
    command: 'GEOSEARCH',
    pipeline: 1,
    fill: ['EVAL', ADD_PLACES, '1', 'places', `${KEYS}`],
    words: 'GEOSEARCH places FROMMEMBER __rand_int__ BYRADIUS 1 km ASC COUNT 10'.split(' '),
    goals: OF_TYPES,
  },
  {
    command: 'script of ten calls',
    pipeline: 1,
    words: ['EVAL', TEN_CALLS, '1', 'counts:__rand_int__'],
    goals: OF_TYPES,
  },
  { command: JOBS, pipeline: 1, goals: { oneNode: 0.5, threeNodes: 0.35 } },
];

const SUBJECTS = [
  ['one node', 'oneNode'],
  ['three nodes', 'threeNodes'],
] as const;

const subjectColumns = (name: string, key: 'redis' | 'oneNode' | 'threeNodes'): Column<Row>[] => [
  { heading: name, cell: (row) => count(row[key].operationsPerSecond) },
  { heading: 'median ms', cell: (row) => milliseconds(row[key].medianMs) },
  { heading: 'p99 ms', cell: (row) => milliseconds(row[key].p99Ms) },
];

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'command', cell: ({ command }) => command, isText: true },
  { heading: 'pipeline', cell: ({ pipeline }) => count(pipeline) },
  ...subjectColumns('redis ops/s', 'redis'),
  ...SUBJECTS.flatMap(([subject, key]) => subjectColumns(subject, key)),
];

const NOTES = [
  `redis-benchmark with ${CONNECTIONS} connections, ${KEYS.toLocaleString('en-US')} random keys and values of ${VALUE_BYTES} bytes.`,
  'HSET, LPUSH, XADD and ZADD change one key, with members of 20 bytes. The script changes one of the random keys.',
  'PFADD adds random keys to one counter. GEOSEARCH asks for the nearest ten of about 30 points within a kilometer.',
  `BullMQ: ${CONNECTIONS} jobs at a time are added, run by one worker and removed. Times are from the add to the end of a job.`,
  'redis: one redis-server that flushes each write before its reply, as dle does. It has no replica.',
  'three nodes: the clients use the port of the leader. All nodes share the processors of this machine.',
  'What limits dle, from a profile: without a pipeline, each command is one read and one write of a socket in Node.',
  'The writes alone take a third of the time of a node. On two cores, followers and redis-benchmark need the other core.',
];

export type RedisWorkloadName = 'commands' | 'import' | LargeStepName;
export const REDIS_WORKLOAD_NAMES: readonly RedisWorkloadName[] = [
  'commands',
  'import',
  ...LARGE_STEP_NAMES,
];

export interface RedisOptions {
  readonly redisWorkloads: readonly RedisWorkloadName[];
  readonly operations: number;
  readonly rounds: number;
  readonly directory: string;
}

/** Measures the Redis port of dle beside `redis-server`, with the benchmark of Redis. */
export async function measureRedis(
  components: BenchComponents,
  options: RedisOptions,
): Promise<Report> {
  const { directory, operations, redisWorkloads } = options;
  if (!hasRedis()) throw new Error('install redis-server and redis-tools first');
  const rows: Row[] = [];
  const large: [LargeRow, LargeRow][] = [];
  const imports: ImportRow[] = [];
  const machine = describeMachine(directory);
  const steps = new Steps(components, () => reportOf(machine, rows, large, imports));
  const scale = Math.min(1, operations / FULL_OPERATIONS);
  for (const name of redisWorkloads) {
    if (name === 'commands') {
      await measureCommands(components, options, steps, rows);
      continue;
    }
    if (name === 'import') {
      await steps.run(name, () => measureImport(components.signal, { scale, directory }, imports));
      continue;
    }
    await steps.run(name, async () => {
      const sizes = await measureLargeStep(components.signal, name, { scale, directory });
      large.push(sizes);
      const failed = sizes.find(({ error }) => error !== undefined);
      if (failed !== undefined) throw new Error(`size ${count(failed.size)}: ${failed.error}`);
    });
  }
  return steps.report();
}

async function measureCommands(
  components: BenchComponents,
  options: RedisOptions,
  steps: Steps,
  rows: Row[],
): Promise<void> {
  const { directory } = options;
  const redis = await startRedis(DURABLE, directory);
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
    for (const workload of WORKLOADS) {
      await steps.run(`${workload.command}, pipelines of ${workload.pipeline}`, async () => {
        rows.push(await measure(components, workload, options, ports));
      });
    }
  } finally {
    await Promise.all([redis.stop(), ...clusters.map((cluster) => cluster.destroy())]);
  }
}

async function measure(
  { signal }: BenchComponents,
  workload: Workload,
  { operations, rounds: counted }: RedisOptions,
  ports: readonly number[],
): Promise<Row> {
  const { command, pipeline } = workload;
  const rounds: Figures[][] = ports.map(() => []);
  // redis-benchmark counts whole milliseconds, and prints no rate for a shorter round.
  const least = 10 * CONNECTIONS * pipeline;
  const requests = Math.max(least, operations * (pipeline === 1 ? 1 : 4));
  const isTrial = operations < MIN_OPERATIONS;
  for (const port of workload.fill === undefined ? [] : ports) {
    await promisify(execFile)('redis-cli', ['-p', `${port}`, ...workload.fill!], { signal });
  }
  // The first round only warms up.
  for (let round = isTrial ? 1 : 0; round <= (isTrial ? 1 : counted); round++) {
    for (const [at, port] of ports.entries()) {
      await breathe(signal);
      const figures =
        command === JOBS
          ? await untilAborted(signal, runJobs(port, Math.ceil(requests / 10), CONNECTIONS))
          : await benchmark(port, workload, requests, signal);
      if (round > 0) rounds[at]!.push(figures);
    }
  }
  const [redis, oneNode, threeNodes] = rounds.map(medianOf) as [Figures, Figures, Figures];
  return { command, pipeline, redis, oneNode, threeNodes };
}

async function benchmark(
  port: number,
  { command, pipeline, words: sent }: Workload,
  requests: number,
  signal: AbortSignal,
): Promise<Figures> {
  const flags = { p: port, c: CONNECTIONS, r: KEYS, d: VALUE_BYTES, n: requests, P: pipeline };
  const words = Object.entries(flags).flatMap(([flag, value]) => [`-${flag}`, `${value}`]);
  const all = [...words, '--csv', ...(sent ?? ['-t', command.toLowerCase()])];
  const { stdout } = await promisify(execFile)('redis-benchmark', all, { signal });
  // The last row ends with seven figures. Its first cell is the command, which can have commas.
  const cells = stdout.split(',').slice(-7);
  const values = cells.map((cell) => Number(cell.replaceAll('"', '')));
  const [operationsPerSecond, , , medianMs, , p99Ms] = values;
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

function reportOf(
  machine: Machine,
  rows: readonly Row[],
  large: readonly [LargeRow, LargeRow][],
  imports: readonly ImportRow[],
): Report {
  const targets = rows.flatMap((row): Target[] => {
    const { command, pipeline, redis } = row;
    const { goals } = WORKLOADS.find(
      (one) => one.command === command && one.pipeline === pipeline,
    )!;
    const name = pipeline === 1 ? command : `${command}, pipelines of ${pipeline}`;
    return SUBJECTS.flatMap(([subject, key]) => {
      const goal = goals?.[key];
      if (goal === undefined) return [];
      const ratio = row[key].operationsPerSecond / redis.operationsPerSecond;
      return target(`${name}, ${subject}, relative to redis`, undefined, atLeast(goal, '×'), ratio);
    });
  });
  const title = 'dle bench redis: the port for Redis clients, compared to redis-server';
  const tables = [tableOf('rows', COLUMNS, rows), largeTable(large.flat())];
  targets.push(...large.flatMap(largeTargets));
  const notes = [...(rows.length > 0 ? NOTES : []), ...(large.length > 0 ? LARGE_NOTES : [])];
  if (imports.length > 0) {
    tables.push(importTable(imports));
    targets.push(...imports.map(importTarget));
    notes.push(IMPORT_NOTE);
  }
  return { title, machine, tables, plots: rows.map(plotOf), targets, notes };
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
