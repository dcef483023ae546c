import { accessSync, constants } from 'node:fs';
import { dirname } from 'node:path';
import { reportDropped } from '@dle/cli-kit';
import yargs from 'yargs';
import { BENCH_NAMES, type BenchName, DEFAULTS, isBenchName, type Settings } from './benches.js';
import type { CompareOptions } from './compare/measure-compare.js';
import { COMPARED_ROWS, groupOf } from './compare/rows.js';
import { CALL_NAMES, PLACES, type Place } from './counts/calls.js';
import type { CountsOptions } from './counts/measure-counts.js';
import { fromWhereTyped } from './data-directory.js';
import { FLEET_WORKLOAD_NAMES } from './fleet/measure-fleet.js';
import { KIND_NAMES } from './grown/kinds.js';
import type { GrownOptions } from './grown/measure-grown.js';
import { LARGE_STEP_NAMES } from './large-steps/large-steps.js';
import { REDIS_WORKLOAD_NAMES } from './redis.js';
import type { SoakOptions } from './soak/measure-soak.js';
import { WORKLOAD_NAMES } from './storage/workloads.js';
import { DISTANCES, type Distance } from './zones/distance.js';

const WIDTH = 100;
/** With fewer operations, a round of mixed operations may have none of one kind. */
const MIN_OPERATIONS = 100;
/** The keys of more operations would fill the memory. */
const MAX_OPERATIONS = 5_000_000;
/** With fewer keys, one batch would contain most of them. */
const MIN_KEYS = 2_000;
/** A `Map`, which `bench storage` measures, cannot have more entries. */
const MAX_KEYS = 16_000_000;
const MAX_GROWTH_KEYS = 200_000_000;
const DEFAULT_MINUTES = 40;
const GROWN = { keys: 2_000_000, seconds: 20 };
const COUNTED_CALLS = 250;
const PLACE_NAMES = Object.keys(PLACES) as Place[];
const SOAK_SECONDS = 7_200;
/** `bench compare` takes eleven minutes for all rows. */
const SECONDS_PER_ROW = 35;
/** With fewer starts of each build, the confidence intervals are too wide. */
const MIN_STARTS = 4;
/**
 * How long one start of the builds needs, in seconds. With less, V8 has not optimized the code yet,
 * because most code of a node runs only once for each batch of requests.
 */
const SECONDS_OF_START = { fixed: 4, perRow: 3.25, withNodes: 60 };

/**
 * The Redis workloads that run with `--distance`. The others measure sizes, or the work of one
 * node.
 */
const FAR_REDIS_WORKLOADS = ['commands', 'valkey'] as const;

/** The options of each command, besides those for its outputs. */
const OPTIONS: Readonly<Record<Command['bench'], readonly string[]>> = {
  store: ['ops'],
  cluster: ['ops', 'rounds', 'round-ms', 'distance'],
  fleet: ['ops', 'rounds', 'round-ms', 'only', 'distance'],
  latency: ['ops', 'rounds', 'round-ms', 'kills', 'distance'],
  storage: ['keys', 'rounds', 'round-ms', 'only'],
  growth: ['keys'],
  redis: ['ops', 'rounds', 'round-ms', 'only', 'distance'],
  operations: ['ops'],
  zones: ['ops', 'rounds', 'round-ms', 'distance'],
  all: ['ops', 'keys', 'rounds', 'round-ms', 'kills', 'only', 'minutes'],
  compare: ['only', 'seconds', 'starts'],
  counts: ['ops', 'only', 'in'],
  grown: ['keys', 'seconds', 'only'],
  soak: ['seconds', 'pace'],
};

/** The command line is not valid. */
export class UsageError extends Error {
  override readonly name: string = 'UsageError';
}

interface Outputs {
  /** Absolute paths of the reports that are requested. */
  readonly jsonFile: string | undefined;
  readonly htmlFile: string | undefined;
  /** Parent directory for the data of the run. Default: see `withDataDirectory`. */
  readonly dataDirectory: string | undefined;
}

export interface All {
  readonly benches: readonly BenchName[];
  /** The settings that the command line names. */
  readonly given: Partial<Settings>;
  /** Time limit of the whole run. */
  readonly minutes: number;
}

export type Command = Outputs &
  (
    | ({ readonly bench: BenchName } & Settings)
    | ({ readonly bench: 'all' } & All)
    | ({ readonly bench: 'compare' } & CompareOptions)
    | ({ readonly bench: 'counts' } & CountsOptions)
    | ({ readonly bench: 'soak' } & SoakOptions)
    | ({ readonly bench: 'grown' } & GrownOptions)
  );

/** Parses the arguments. Returns undefined after printing the help text. */
export async function parseCommandLine(words: readonly string[]): Promise<Command | undefined> {
  const flags = await commandLine(words).parseAsync();
  if (flags.help === true) return undefined;
  const bench = flags._.join(' ') || 'store';
  if (
    bench !== 'all' &&
    bench !== 'compare' &&
    bench !== 'counts' &&
    bench !== 'soak' &&
    bench !== 'grown' &&
    !isBenchName(bench)
  ) {
    throw new UsageError(`unknown benchmark: ${bench}`);
  }
  for (const name of Object.values(OPTIONS).flat()) {
    if (flags[name] === undefined || OPTIONS[bench].includes(name)) continue;
    throw new UsageError(`--${name} is not an option of bench ${bench}`);
  }
  const outputs = { jsonFile: flags.json, htmlFile: flags.html, dataDirectory: flags['data-dir'] };
  const { ops: operations, keys, rounds, 'round-ms': roundMs, kills, only, distance } = flags;
  if (bench === 'soak') {
    return { bench, seconds: flags.seconds ?? SOAK_SECONDS, pace: flags.pace ?? 1, ...outputs };
  }
  if (bench === 'counts') {
    const places = choose(PLACE_NAMES, flags.in, 'place', '--in');
    const calls = choose(CALL_NAMES, only, 'call');
    const build = flags.build as string | undefined;
    return { bench, build, places, calls, operations: operations ?? COUNTED_CALLS, ...outputs };
  }
  if (bench === 'grown') {
    const size = parseWhole('--keys', keys ?? `${GROWN.keys}`, MIN_KEYS, MAX_GROWTH_KEYS);
    const kinds = choose(KIND_NAMES, only, 'kind of data');
    return { bench, keys: size, seconds: flags.seconds ?? GROWN.seconds, kinds, ...outputs };
  }
  if (bench === 'compare') {
    const rows = choose(COMPARED_ROWS, only, 'row');
    const { fixed, perRow, withNodes } = SECONDS_OF_START;
    const hasNodes = rows.some((row) => groupOf(row) !== 'store');
    const each = hasNodes ? withNodes : fixed + perRow * rows.length;
    const seconds = flags.seconds ?? Math.max(SECONDS_PER_ROW * rows.length, MIN_STARTS * each);
    const starts = flags.starts ?? Math.max(MIN_STARTS, Math.round(seconds / each));
    const builds = { old: flags.old as string, new: flags.new as string | undefined };
    return { bench, ...builds, rows, seconds, starts, ...outputs };
  }
  const sizes = keys === undefined ? undefined : parseSizes(keys, bench);
  const named = Object.entries({ operations, sizes, rounds, roundMs, kills, distance });
  const given = Object.fromEntries(named.filter(([, value]) => value !== undefined));
  if (bench === 'all') {
    const minutes = flags.minutes ?? DEFAULT_MINUTES;
    return { bench, benches: choose(BENCH_NAMES, only, 'benchmark'), given, minutes, ...outputs };
  }
  const workloads = chooseWorkloads(bench, only, distance !== undefined);
  return { bench, ...DEFAULTS[bench], ...given, ...workloads, ...outputs };
}

function chooseWorkloads(
  bench: BenchName,
  only: string | undefined,
  isFar: boolean,
): Partial<Settings> {
  if (bench === 'fleet') return { fleetWorkloads: choose(FLEET_WORKLOAD_NAMES, only, 'workload') };
  if (bench !== 'redis') return { workloads: choose(WORKLOAD_NAMES, only, 'workload') };
  const named = only?.replace('large-steps', LARGE_STEP_NAMES.join());
  const all = isFar ? FAR_REDIS_WORKLOADS : REDIS_WORKLOAD_NAMES;
  return { redisWorkloads: choose(all, named, isFar ? 'workload at a distance' : 'workload') };
}

function commandLine(words: readonly string[]) {
  return reportDropped(yargs([...words]), 'bench', words)
    .scriptName('bench')
    .usage('$0 [benchmark] [options]\n\nMeasures dle on this machine.')
    .parserConfiguration({ 'duplicate-arguments-array': false, 'boolean-negation': false })
    .command('$0', 'reads, batched writes and both mixed: one store in this process')
    .command(
      'cluster',
      'replicated puts and linearizable gets: three nodes, each in its own process',
    )
    .command('fleet', 'separate clients, cold starts, large values, memory and disk: three nodes')
    .command('latency', 'latency at fixed rates, and leaders killed under load: three nodes')
    .command('operations', 'TLS, restarts, reconnects of all clients, and a slow node: three nodes')
    .command('redis', 'the port for Redis clients compared to redis-server, with redis-benchmark')
    .command('zones', 'single calls and pipelines across zones, compared to Valkey and etcd')
    .command('storage', 'the store compared to lmdb, classic-level, a Map and plain files')
    .command('growth', 'time, memory and stalls with up to 50 million keys: a store and a cluster')
    .command('all', 'all of them, with shorter rounds and fewer sizes')
    .command('grown', 'cost of a steady load, and upkeep of grown data, beside Valkey and Kvrocks')
    .command('soak', 'memory under a light load of everything that comes and goes: three nodes')
    .command(
      'compare <old> [new]',
      'CPU time, bytes and rate of this checkout, or of new, relative to old',
      (command) =>
        command
          .positional('old', { type: 'string', describe: 'a commit, or a built checkout' })
          .positional('new', { type: 'string', describe: 'the same [default: this checkout]' }),
    )
    .command(
      'counts [build]',
      'function calls, promises, allocated bytes and system calls of one call',
      (command) =>
        command.positional('build', {
          type: 'string',
          describe: 'a commit, or a built checkout [default: this checkout]',
        }),
    )
    .options({
      ops: {
        ...integerBetween('--ops', MIN_OPERATIONS, MAX_OPERATIONS),
        describe:
          'operations in each round; rounds of a cluster also have a time limit ' +
          `[default: ${DEFAULTS.store.operations}; counts: ${COUNTED_CALLS}]`,
      },
      keys: {
        ...TEXT,
        describe:
          'storage, growth: numbers of records, separated by commas ' +
          `[default: ${DEFAULTS.storage.sizes}; growth: ${DEFAULTS.growth.sizes}]; ` +
          `grown: one number [default: ${GROWN.keys}]`,
      },
      rounds: {
        ...integerBetween('--rounds', 1, 100),
        describe:
          'rounds of each measurement ' +
          `[default: storage, redis: ${DEFAULTS.storage.rounds}; cluster, fleet, latency, zones: ${DEFAULTS.cluster.rounds}]`,
      },
      'round-ms': {
        ...integerBetween('--round-ms', 50, 10_000),
        describe:
          'duration of a round ' +
          `[default: storage, fleet, zones: ${DEFAULTS.storage.roundMs}; cluster, latency: ${DEFAULTS.cluster.roundMs}]`,
      },
      distance: {
        ...TEXT,
        choices: Object.keys(DISTANCES) as Distance[],
        describe:
          'cluster, fleet, latency, redis, zones: an fsync and a round trip of 1 ms each (zones), ' +
          'or of 2 and 60 ms (regions); needs strace [default: none; zones: zones]',
      },
      kills: {
        ...integerBetween('--kills', 1, 1_000),
        describe: `latency: how often the leader is killed [default: ${DEFAULTS.latency.kills}]`,
      },
      only: {
        ...TEXT,
        describe:
          `storage: only these workloads, separated by commas: ${WORKLOAD_NAMES.join(', ')}; ` +
          `fleet: the same: ${FLEET_WORKLOAD_NAMES.join(', ')}; ` +
          `redis: the same: ${REDIS_WORKLOAD_NAMES.join(', ')}, or large-steps for all but the first four; ` +
          `compare: only these rows: ${COMPARED_ROWS.join(', ')}; ` +
          `counts: only these calls: ${CALL_NAMES.join(', ')}; ` +
          `all: only these benchmarks: ${BENCH_NAMES.join(', ')}`,
      },
      in: { ...TEXT, describe: `counts: only these places: ${PLACE_NAMES.join(', ')}` },
      minutes: {
        ...integerBetween('--minutes', 1, 1_000),
        describe: `all: time limit; what is not done by then is left out [default: ${DEFAULT_MINUTES}]`,
      },
      seconds: {
        ...integerBetween('--seconds', 1, 100_000),
        describe: `compare: duration of the run [default: ${SECONDS_PER_ROW} for each row, and at least ${MIN_STARTS * SECONDS_OF_START.withNodes} with nodes]; soak: the same [default: ${SOAK_SECONDS}]; grown: of each load [default: ${GROWN.seconds}]`,
      },
      pace: {
        ...integerBetween('--pace', 1, 100),
        describe: 'soak: multiplies the rate of all calls [default: 1]',
      },
      starts: {
        ...integerBetween('--starts', 2, 1_000),
        describe: 'compare: how often both builds start anew [default: by the duration]',
      },
      json: { ...outputFile('--json'), describe: 'also write the figures to this file' },
      html: { ...outputFile('--html'), describe: 'also write a page with plots to this file' },
      'data-dir': {
        ...TEXT,
        describe:
          'directory for the data of the run [default: that of the system for temporary files]',
      },
    })
    .epilogue('Exit codes: 0, 1 (failed), 2 (usage), 130 (interrupted).')
    .strict()
    .locale('en')
    .version(false)
    .wrap(WIDTH)
    .exitProcess(false)
    .fail((message, error) => {
      throw new UsageError(message ?? error.message);
    });
}

const TEXT = { string: true, requiresArg: true } as const;

function integerBetween(flag: string, least: number, most: number) {
  return { ...TEXT, coerce: (text: string) => parseWhole(flag, text, least, most) };
}

function outputFile(flag: string) {
  return { ...TEXT, coerce: (path: string) => parseFile(flag, path) };
}

function parseSizes(text: string, bench: string): number[] {
  const most = bench === 'growth' ? MAX_GROWTH_KEYS : MAX_KEYS;
  const sizes = text.split(',').map((one) => parseWhole('--keys', one, MIN_KEYS, most));
  return [...new Set(sizes)].sort((left, right) => left - right);
}

/** Returns the names of `--only` in the order of measurement, not in the order of the argument. */
function choose<Name extends string>(
  all: readonly Name[],
  only: string | undefined,
  what: string,
  flag = '--only',
): Name[] {
  const named: readonly string[] = only?.split(',') ?? all;
  const unknown = named.find((one) => !all.includes(one as Name));
  if (unknown !== undefined) throw new UsageError(`${flag}: unknown ${what} ${unknown}`);
  return all.filter((name) => named.includes(name));
}

function parseWhole(flag: string, text: string, least: number, most: number): number {
  const number = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (number >= least && number <= most) return number;
  throw new UsageError(`${flag} must be a number from ${least} to ${most}`);
}

/**
 * Checks that a report can be written, so that a wrong path fails now and not after all
 * measurements.
 */
function parseFile(flag: string, path: string): string {
  const file = fromWhereTyped(path);
  try {
    accessSync(dirname(file), constants.W_OK);
  } catch {
    throw new UsageError(`${flag}: cannot write into ${dirname(file)}`);
  }
  return file;
}
