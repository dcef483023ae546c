#!/usr/bin/env node
import { availableParallelism } from 'node:os';
import { UsageError } from '@dle/cli-kit';
import { parseFlags, wholeNumber } from '@dle/cli-kit/internal';
import type { FailureReport, SeedReport } from './seed-report.js';
import type { SimulationOptions } from './simulation.js';

const HELP = `Simulates whole clusters and their clients with faults, and checks all results.

  --seeds N        number of seeds to run (100)
  --first S        first seed (1)
  --jobs N         number of threads (one per core)
  --until-failure  start no more seeds after the first failure
  --where LIST     run only the seeds whose plan meets these conditions, for example
                   faults=freeze,nodes=3..5,redis. The first line of a trace prints a plan
  --short          run only the seeds with three nodes, plain clients and few phases, except
                   for what --where asks for
  --seed S         run only this seed
  --trace          print the events of the run
  --hash           print the hash of the history of each seed
  --redis          run Redis clients with every seed, and not with one in six
  --impatient      run the clients that give up with every seed, and hardly any others
  --calm           run healthy but uneven clusters, in which nothing may move
  --events N       events of the phase with faults, for each node (1500)
  --prefix N       end that phase after N events of all nodes
  --without LIST   skip the faults with these numbers, for example 1,3-7
  --no-shrink      do not search for a shorter run of a failure
  --workload NAME  run queue, replicate, expiry, recovery, poison, redelivery, handover,
                   hanging-read, compression, erase, repair, store, member or holders instead,
                   in one thread, up to the first failure
  --unreached      list the kinds of messages and the source files of the server that no seed
                   runs, and fail if one has no reason. It stops as soon as all have one

  mutants          check that the simulation finds known mistakes: see mutants --help
`;

/** Interval between progress reports of a long run. */
const PROGRESS_MS = 60_000;

/** Most failures for which a shorter run is searched, because that takes a while. */
const MOST_SHRUNK = 3;

const totals = { events: 0, operations: 0, virtualMs: 0, slowestMs: 0, done: 0, hash: '' };
const failures: FailureReport[] = [];

async function main(): Promise<void> {
  const { values } = parseFlags({
    args: process.argv.slice(2).filter((argument) => argument !== '--'),
    options: {
      seeds: { type: 'string', default: '100' },
      first: { type: 'string', default: '1' },
      jobs: { type: 'string', default: `${availableParallelism()}` },
      'until-failure': { type: 'boolean', default: false },
      where: { type: 'string', default: '' },
      short: { type: 'boolean', default: false },
      seed: { type: 'string' },
      trace: { type: 'boolean', default: false },
      hash: { type: 'boolean', default: false },
      redis: { type: 'boolean', default: false },
      calm: { type: 'boolean', default: false },
      impatient: { type: 'boolean', default: false },
      events: { type: 'string' },
      prefix: { type: 'string' },
      without: { type: 'string', default: '' },
      'no-shrink': { type: 'boolean', default: false },
      workload: { type: 'string' },
      unreached: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return print(HELP.trimEnd());
  const one = values.seed;
  const first = wholeNumber(one === undefined ? '--first' : '--seed', one ?? values.first);
  const count = one === undefined ? wholeNumber('--seeds', values.seeds) : 1;
  const events = values.events === undefined ? undefined : wholeNumber('--events', values.events);
  const prefix = values.prefix === undefined ? undefined : wholeNumber('--prefix', values.prefix);
  const trace = values.trace ? print : undefined;
  const redis: SimulationOptions['redis'] =
    (['calm', 'impatient'] as const).find((flag) => values[flag]) ?? values.redis;
  const options = { events, redis, prefix, without: new Set(parseList(values.without)) };
  // The result of a seed must not depend on the addon. This must come before any import that loads
  // it.
  process.env.DLE_NATIVE = '0';
  if (values.workload !== undefined) return runWorkload(values.workload, first, count, trace);
  if (values.unreached) {
    const { listUnreached } = await import('./reach/unreached.js');
    if (!(await listUnreached(first, count, print))) process.exitCode = 1;
    return;
  }
  const { Coverage } = await import('./checks/coverage.js');
  const { runOnAllCores } = await import('./run-on-all-cores.js');
  const coverage = new Coverage();
  const started = performance.now();
  const done = (report: SeedReport): void => {
    coverage.add(report.counts);
    note(report);
    if (values.hash) print(`${report.seed} ${report.hash}`);
  };
  if (one === undefined) {
    const jobs = wholeNumber('--jobs', values.jobs);
    const untilFailure = values['until-failure'];
    const { matchingSeeds } = await import('./seed-filter.js');
    const where = values.where === '' ? [] : values.where.split(',');
    const seeds = matchingSeeds(first, { where, short: values.short, redis });
    const progress = setInterval(() => {
      const failed = failures.length === 0 ? '' : `, ${failures.length} failed`;
      process.stderr.write(`${totals.done} of ${count} seeds${failed}\n`);
    }, PROGRESS_MS);
    const interrupted = new AbortController();
    process.once('SIGINT', () => {
      process.stderr.write('waiting for the running seeds; press Ctrl+C again to stop at once\n');
      interrupted.abort();
    });
    const { signal } = interrupted;
    await runOnAllCores({ seeds, count, jobs, untilFailure, signal }, { events, redis }, done);
    clearInterval(progress);
  } else {
    const { runSeed } = await import('./seed-report.js');
    done(await runSeed(first, { ...options, trace }));
  }
  const seconds = (performance.now() - started) / 1_000;
  if (!values['no-shrink'] && trace === undefined) {
    for (const failure of failures.slice(0, MOST_SHRUNK)) await printShorter(failure, options);
  }
  summarize(first, seconds);
  for (const line of coverage.describe()) print(line);
  // Scripts compare this last line between machines.
  if (one !== undefined) print(`history ${totals.hash}`);
  if (failures.length > 0) process.exitCode = 1;
}

async function runWorkload(
  name: string,
  first: number,
  count: number,
  trace?: typeof print,
): Promise<void> {
  const { runMember } = await import('./member/member-run.js');
  const { runHolders } = await import('./holders/holders-run.js');
  const workloads = new Map<string, (seed: number) => Promise<unknown>>([
    ['queue', (await import('./workloads/queue-run.js')).runQueue],
    ['replicate', (await import('./workloads/replicate-run.js')).runReplicate],
    ['tables', (await import('./workloads/tables-run.js')).runTables],
    ['expiry', (await import('./workloads/expiry-run.js')).runExpiry],
    ['recovery', (await import('./workloads/recovery-run.js')).runRecovery],
    ['poison', (await import('./workloads/poison-run.js')).runPoison],
    ['redelivery', (await import('./workloads/redelivery-run.js')).runRedelivery],
    ['handover', (await import('./workloads/handover-run.js')).runHandover],
    ['hanging-read', (await import('./workloads/hanging-read-run.js')).runHangingRead],
    ['compression', (await import('./workloads/compression-run.js')).runCompression],
    ['erase', (await import('./workloads/erase-run.js')).runErase],
    ['repair', (await import('./workloads/repair-run.js')).runRepair],
    ['store', (await import('./workloads/store-run.js')).runStore],
    ['holders', (seed) => runHolders(seed, trace)],
    ['member', (seed) => runMember(seed, trace)],
  ]);
  const run = workloads.get(name);
  if (run === undefined) {
    throw new UsageError(`--workload is one of ${[...workloads.keys()].join(', ')}, not ${name}`);
  }
  for (let seed = first; seed < first + count; seed++) {
    try {
      await run(seed);
    } catch (thrown) {
      process.stderr.write(`seed ${seed}: ${Error.isError(thrown) ? thrown.message : thrown}\n`);
      process.exitCode = 1;
      return;
    }
  }
  print(`${count} seeds from ${first}: no failure`);
}

function note(report: SeedReport): void {
  totals.done++;
  if (report.failure !== undefined) {
    failures.push(report.failure);
    process.stderr.write(`${report.failure.message}\n\n`);
  }
  totals.events += report.events;
  totals.operations += report.operations;
  totals.virtualMs += report.virtualMs;
  totals.slowestMs = Math.max(totals.slowestMs, report.servesAfterMs);
  totals.hash = report.hash;
}

async function printShorter(failure: FailureReport, options: SimulationOptions): Promise<void> {
  const { shrink } = await import('./shrink.js');
  const { commandFor } = await import('./simulation.js');
  const shorter = await shrink(failure, options);
  const { seed } = failure;
  const { prefix } = shorter;
  const again = commandFor(seed, { ...options, prefix, without: new Set(shorter.without) });
  const { events, faults } = shorter.failure;
  const left = faults - shorter.without.length;
  process.stderr.write(
    `${shorter.failure.message}\n` +
      `seed ${seed}: shortest of ${shorter.runs} failing runs: ${events} events and ${left} faults: ` +
      `${again}\n\n`,
  );
}

function summarize(first: number, seconds: number): void {
  const { done, events, operations, virtualMs, slowestMs } = totals;
  const numbers = failures.map(({ seed }) => seed).join(' ');
  const verdict = failures.length === 0 ? 'no failure' : `${failures.length} failed (${numbers})`;
  print(`${done} seeds from ${first}: ${verdict}`);
  const virtual = Math.round(virtualMs / 1_000);
  print(`${events} events, ${operations} operations of clients, ${virtual} s of virtual time`);
  const slowest = (slowestMs / 1_000).toFixed(1);
  print(`longest recovery after the faults: ${slowest} s of virtual time`);
  const perMinute = ((60 * done) / seconds).toFixed(0);
  const perSecond = Math.round(events / seconds);
  print(`${seconds.toFixed(1)} s, ${perMinute} seeds/min, ${perSecond} events/s`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function parseList(text: string): number[] {
  return text.split(',').flatMap((part) => {
    if (part === '') return [];
    const [low, high = low] = part.split('-').map((number) => wholeNumber('--without', number));
    return Array.from({ length: high! - low! + 1 }, (_, at) => low! + at);
  });
}

if (process.argv[2] === 'mutants') {
  process.argv.splice(2, 1);
  await import(new URL('../mutants/run.ts', import.meta.url).href);
} else {
  await main();
  // Processes that crashed in the simulation still keep this one alive.
  process.exit();
}
