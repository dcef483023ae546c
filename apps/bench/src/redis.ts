import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { untilAborted } from '@dle/common/internal';
import { hasRedis, startRedis } from '@dle/redis/test-support';
import { ProcessCluster } from '@dle/server/testing';
import type { BenchComponents } from './in-turns.js';
import { breathe } from './interruption.js';
import { LARGE_NOTES, largeTable, largeTargets } from './large-steps/large-report.js';
import { LARGE_STEP_NAMES, type LargeStepName } from './large-steps/large-steps.js';
import { type LargeRow, measureLargeStep } from './large-steps/measure-large-step.js';
import { describeMachine, type Machine } from './machine.js';
import type { Plot } from './plots.js';
import { type Figures, KEYS, medianOf, runBenchmark, VALUE_BYTES } from './redis-benchmark.js';
import {
  IMPORT_NOTE,
  type ImportRow,
  importTable,
  importTarget,
  measureImport,
} from './redis-import.js';
import { runJobs } from './redis-jobs.js';
import {
  BYTES_NOTE,
  type BytesRow,
  bytesTable,
  bytesTarget,
  measureLogBytes,
} from './redis-log-bytes.js';
import { CONNECTIONS, DURABLE, isTrial, JOBS, MEMBER, TEN_CALLS } from './redis-workloads.js';
import type { Report } from './report.js';
import { Steps } from './steps.js';
import { type Column, count, milliseconds, tableOf } from './table.js';
import { atLeast, type Target, target } from './targets.js';
import { measureValkey } from './valkey/measure-valkey.js';
import {
  NO_VALKEY,
  VALKEY_NOTES,
  type ValkeyRow,
  valkeyPlot,
  valkeyTable,
  valkeyTargets,
} from './valkey/valkey-report.js';
import { ValkeyTrio } from './valkey/valkey-trio.js';
import { clusterAt, type DistanceOptions, launcherAt } from './zones/distance.js';

/** The runtime compiles the hot code of new nodes within this time. */
const WARM_UP_MS = 6_000;
/**
 * A round of jobs takes as long as this many other rounds, because a worker needs a moment to reach
 * its concurrency.
 */
const JOB_ROUNDS = 4;
/** With this many operations, the large steps have their full size. */
const FULL_OPERATIONS = 100_000;

interface Row {
  readonly command: string;
  /** Number of commands that a client sends together. */
  readonly pipeline: number;
  readonly redis: Figures;
  readonly oneNode: Figures;
  readonly threeNodes: Figures;
}

interface Results {
  readonly rows: Row[];
  readonly valkey: ValkeyRow[];
  readonly bytes: BytesRow[];
  readonly large: [LargeRow, LargeRow][];
  readonly imports: ImportRow[];
  readonly notes: string[];
}

interface Workload {
  readonly command: string;
  readonly pipeline: number;
  /** What `redis-benchmark` sends, if it is not its own test with the name `command`. */
  readonly words?: readonly string[];
  /** A command that `redis-benchmark` sends once before, so that there is data to read. */
  readonly fill?: readonly string[];
  /** The throughput of one node and of three, relative to that of Redis. */
  readonly goals?: { readonly oneNode?: number; readonly threeNodes: number };
}

/**
 * A script that adds places, about ten per square kilometer, with the names that `__rand_int__`
 * produces.
 */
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
  { command: JOBS, pipeline: 1, goals: { oneNode: 0.5, threeNodes: 0.45 } },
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

export type RedisWorkloadName =
  'commands' | 'valkey' | 'secured' | 'log-bytes' | 'import' | LargeStepName;
export const REDIS_WORKLOAD_NAMES: readonly RedisWorkloadName[] = [
  'commands',
  'valkey',
  'secured',
  'log-bytes',
  'import',
  ...LARGE_STEP_NAMES,
];

export interface RedisOptions extends DistanceOptions {
  readonly redisWorkloads: readonly RedisWorkloadName[];
  readonly operations: number;
  readonly rounds: number;
  readonly roundMs: number;
  readonly directory: string;
}

/** Measures the Redis port of dle beside `redis-server`, with the benchmark of Redis. */
export async function measureRedis(
  components: BenchComponents,
  options: RedisOptions,
): Promise<Report> {
  const { directory, operations, redisWorkloads } = options;
  if (!hasRedis()) throw new Error('install redis-server and redis-tools first');
  const { signal } = components;
  const results: Results = { rows: [], valkey: [], bytes: [], large: [], imports: [], notes: [] };
  const { rows, valkey, bytes, large, imports } = results;
  const machine = describeMachine(directory);
  const steps = new Steps(components, () => reportOf(machine, results));
  const scale = Math.min(1, operations / FULL_OPERATIONS);
  for (const name of redisWorkloads) {
    if (name === 'commands') {
      await measureCommands(components, options, steps, rows);
      continue;
    }
    if (name === 'valkey' || name === 'secured') {
      const isSecured = name === 'secured';
      if (!ValkeyTrio.isInstalled) results.notes.push(NO_VALKEY);
      else
        await steps.run(name, () => measureValkey({ signal, steps }, options, valkey, isSecured));
      continue;
    }
    if (name === 'log-bytes') {
      await steps.run(name, () => measureLogBytes(signal, { scale, directory }, bytes));
      continue;
    }
    if (name === 'import') {
      await steps.run(name, () => measureImport(signal, { scale, directory }, imports));
      continue;
    }
    await steps.run(name, async () => {
      const sizes = await measureLargeStep(signal, name, { scale, directory });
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
  const { directory, distance } = options;
  const redis = await startRedis(DURABLE, directory, launcherAt(distance));
  const clusters: ProcessCluster[] = [];
  try {
    const portOf = async (nodes: number): Promise<number> => {
      const dataDir = join(directory, `${nodes}`);
      mkdirSync(dataDir);
      const cluster = await ProcessCluster.create({
        nodes,
        dataDir,
        redis: true,
        ...clusterAt(distance),
      });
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
  { operations, rounds: counted, roundMs }: RedisOptions,
  ports: readonly number[],
): Promise<Row> {
  const { command, pipeline, words = ['-t', command.toLowerCase()] } = workload;
  const rounds: Figures[][] = ports.map(() => []);
  // redis-benchmark counts whole milliseconds, and prints no rate for a shorter round.
  const least = 10 * CONNECTIONS * pipeline;
  const requests = ports.map(() => least);
  const run = async (at: number, ms: number): Promise<Figures> => {
    await breathe(signal);
    const [port, count] = [ports[at]!, requests[at]!];
    const flags = ['-n', count, '-P', pipeline];
    const figures = await (command === JOBS
      ? untilAborted(signal, runJobs(port, isTrial(operations) ? 0 : JOB_ROUNDS * ms, CONNECTIONS))
      : runBenchmark('redis-benchmark', port, [...flags, ...words], signal));
    // Sizes the next round to take `ms`, so that the benchmark takes no longer on a slow machine.
    const fitting = Math.ceil((figures.operationsPerSecond * ms) / 1_000);
    requests[at] = Math.max(least, Math.min(fitting, operations * pipeline));
    return figures;
  };
  for (const port of workload.fill === undefined ? [] : ports) {
    await promisify(execFile)('redis-cli', ['-p', `${port}`, ...workload.fill!], { signal });
  }
  for (let at = 0; at < ports.length && !isTrial(operations); at++) {
    const isCold = at > 0 && (workload === WORKLOADS[0] || command === JOBS);
    const end = performance.now() + (isCold ? WARM_UP_MS : roundMs);
    while (performance.now() < end) await run(at, roundMs);
  }
  for (let round = 0; round < (isTrial(operations) ? 1 : counted); round++) {
    for (const at of ports.keys()) rounds[at]!.push(await run(at, roundMs));
  }
  const [redis, oneNode, threeNodes] = rounds.map(medianOf) as [Figures, Figures, Figures];
  return { command, pipeline, redis, oneNode, threeNodes };
}

function reportOf(machine: Machine, results: Results): Report {
  const { rows, valkey, bytes, large, imports } = results;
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
  if (valkey.length > 0) {
    tables.push(valkeyTable(valkey));
    targets.push(...valkey.flatMap(valkeyTargets));
    notes.push(...VALKEY_NOTES);
  }
  if (bytes.length > 0) {
    tables.push(bytesTable(bytes));
    targets.push(...bytes.map(bytesTarget));
    notes.push(BYTES_NOTE);
  }
  if (imports.length > 0) {
    tables.push(importTable(imports));
    targets.push(...imports.map(importTarget));
    notes.push(IMPORT_NOTE);
  }
  const plots = [...rows.map(plotOf), ...valkey.map(valkeyPlot)];
  return { title, machine, tables, plots, targets, notes: [...notes, ...results.notes] };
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
