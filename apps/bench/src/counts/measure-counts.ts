import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import { START_FLAGS } from '@dle/server/internal';
import { ProcessCluster } from '@dle/server/testing';
import { CHECKOUT, findBuild } from '../builds.js';
import type { BenchComponents } from '../in-turns.js';
import { describeMachine } from '../machine.js';
import { isInstalled, kill } from '../programs.js';
import type { Report } from '../report.js';
import { Steps } from '../steps.js';
import { type Column, count, tableOf } from '../table.js';
import type { Order } from './caller.js';
import { CALLERS, type CallName, PLACES, type Place } from './calls.js';
import { beginCount, type CountName, meterFlags } from './counted-process.js';
import { type Tally, totalOf } from './meters.js';

export interface CountsOptions {
  /** A commit, or the folder of a built checkout. Default: this checkout, as it was last built. */
  readonly build: string | undefined;
  readonly places: readonly Place[];
  readonly calls: readonly CallName[];
  /** The number of calls for each count. */
  readonly operations: number;
}

/** What one call costs in the processes of one role. */
interface Row extends Partial<Record<CountName, Tally>> {
  readonly place: Place;
  readonly call: CallName;
  readonly callers: number;
  readonly role: string;
}

interface Counted {
  readonly role: string;
  readonly pid: number;
  readonly socket: string;
}

/** Optimized code allocates less, so this many times the calls of a count come before the first. */
const WARM_UP = 20;
/** Each count is the median of these rounds, which leaves out rare work such as a compaction. */
const ROUNDS = 3;
/** Many callers make this many times the calls of one, so that a count has enough commits. */
const CROWD = 5;

const NOTES = [
  'All figures are for one call. "followers" is the sum of both.',
  'Functions and promises are those of dle in the main thread, without those of Node itself.',
  'Bytes are those of the JavaScript heap, without the content of large buffers.',
  'System calls are those of all threads. They need strace, which slows the process down.',
  '--json also lists each count by function and by system call.',
];

/** Counts the work of single calls. Unlike times, counts hardly depend on the machine. */
export async function measureCounts(
  components: BenchComponents,
  options: CountsOptions & { readonly directory: string },
): Promise<Report> {
  const { signal } = components;
  const build = options.build === undefined ? CHECKOUT : await findBuild(options.build);
  const machine = describeMachine(options.directory);
  const title = `The work of one call in ${options.build ?? 'this checkout'}`;
  const rows: Row[] = [];
  const steps = new Steps(components, () => {
    const tables = [tableOf('counts', COLUMNS, rows)];
    return { title, machine, tables, plots: [], targets: [], notes: NOTES };
  });
  for (const place of options.places) {
    const calls = PLACES[place].filter((call) => options.calls.includes(call));
    if (calls.length === 0) continue;
    await using stack = new AsyncDisposableStack();
    const directory = join(options.directory, place);
    const { caller, counted } = await start(stack, { build, place, directory });
    for (const name of calls) {
      for (const callers of CALLERS) {
        const calling = options.operations * (callers === 1 ? 1 : CROWD);
        const order = { name, callers, count: Math.ceil(calling / callers) * callers };
        await steps.run(`${place}: ${name}, ${callers} in flight`, async () => {
          const found = await untilAborted(signal, countAll(caller, counted, order));
          for (const [role, counts] of found) {
            rows.push({ place, call: name, callers, role, ...counts });
          }
        });
      }
    }
  }
  return steps.report();
}

async function start(
  stack: AsyncDisposableStack,
  { build, place, directory }: { build: string; place: Place; directory: string },
): Promise<{ caller: ChildProcess; counted: Counted[] }> {
  mkdirSync(directory);
  const socketOf = (id: number): string => join(directory, `${id}`);
  const counted: Counted[] = [];
  let address = join(directory, 'data');
  if (place !== 'directory') {
    // A node that is counted pauses for a moment, which must not cause an election.
    const launcher = ['env', 'DLE_ELECTION_TIMEOUT_MS=2000'];
    const cluster = await ProcessCluster.create({ dataDir: directory, redis: true, launcher });
    stack.defer(() => cluster.destroy());
    const program = join(build, 'apps/server/bin/dle-server.js');
    // A node that has preloaded the meters would not restart with its usual flags.
    for (const one of cluster.servers) {
      one.start(program, [...START_FLAGS, ...meterFlags(socketOf(one.options.id))]);
    }
    const leader = await cluster.leader();
    await cluster.converged();
    for (const { options, pid } of cluster.servers) {
      const role = options.id === leader ? 'leader' : 'followers';
      counted.push({ role, pid: pid!, socket: socketOf(options.id) });
    }
    counted.sort((one, other) => other.role.localeCompare(one.role));
    address =
      place === 'redis' ? `${cluster.redisPorts[leader - 1]}` : `dle://${cluster.endpoints}`;
  }
  const execArgv = meterFlags(socketOf(0));
  const caller = fork(join(import.meta.dirname, 'caller.js'), [build, address], { execArgv });
  stack.defer(() => kill(caller));
  await answerOf(caller);
  const role = place === 'directory' ? 'holder' : 'client';
  if (place !== 'redis') counted.unshift({ role, pid: caller.pid!, socket: socketOf(0) });
  return { caller, counted };
}

/** Takes one count after the other, because each meter would disturb the others. */
async function countAll(caller: ChildProcess, counted: readonly Counted[], order: Order) {
  const run = (times: number): Promise<void> => {
    caller.send({ ...order, count: order.count * times });
    return answerOf(caller);
  };
  const found = new Map<string, Partial<Record<CountName, Tally>>>();
  const traced: CountName[] = isInstalled('strace') ? ['systemCalls'] : [];
  await run(WARM_UP);
  for (const name of ['bytes', ...traced, 'promises', 'functions'] as const) {
    const rounds: Tally[][] = [];
    while (rounds.length < ROUNDS) {
      const ends = await Promise.all(counted.map((one) => beginCount(name, one.pid, one.socket)));
      await run(1);
      rounds.push(await Promise.all(ends.map((end) => end())));
    }
    for (const [at, { role }] of counted.entries()) {
      const tallies = rounds.map((round) => round[at]!).sort((a, b) => totalOf(a) - totalOf(b));
      const counts = found.getOrInsert(role, {});
      const sum = counts[name] ?? {};
      for (const [key, all] of Object.entries(tallies[ROUNDS >> 1]!)) {
        sum[key] = (sum[key] ?? 0) + all / order.count;
      }
      counts[name] = sum;
    }
  }
  return found;
}

async function answerOf(caller: ChildProcess): Promise<void> {
  const answered = new AbortController();
  const events = ['message', 'exit'].map((name) => once(caller, name, answered));
  await Promise.race(events).finally(() => answered.abort());
  if (!caller.connected || caller.exitCode !== null) throw new Error('the caller has ended');
}

function total(heading: string, name: CountName): Column<Row> {
  const format = (sum: number): string => (sum < 100 ? sum.toFixed(1) : count(sum));
  return { heading, cell: (row) => (row[name] === undefined ? '–' : format(totalOf(row[name]))) };
}

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'place', cell: ({ place }) => place, isText: true },
  { heading: 'call', cell: ({ call }) => call, isText: true },
  { heading: 'in flight', cell: ({ callers }) => `${callers}` },
  { heading: 'process', cell: ({ role }) => role, isText: true },
  total('functions', 'functions'),
  total('promises', 'promises'),
  total('bytes', 'bytes'),
  total('system calls', 'systemCalls'),
  { heading: 'flushes', cell: ({ systemCalls }) => systemCalls?.fdatasync?.toFixed(2) ?? '–' },
];
