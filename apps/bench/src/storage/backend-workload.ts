import { isBuiltin } from 'node:module';
import { atLeast, atMost, target } from '../targets.js';
import { QUIET_ROUNDS } from './application-workload.js';
import { throughputs } from './comparison.js';
import { figure } from './figures.js';
import { timesTheFastest } from './ratios.js';
import type { Backend } from './subject-names.js';
import type { Measured, WorkloadContext, WorkloadPlan } from './workload-plan.js';

const TITLES = { 'dle-backend': 'dle', 'sqlite-backend': 'SQLite', 'deno-backend': '@deno/kv' };

/** The platforms for which `@deno/kv` has its addon. */
const DENO_PLATFORMS = ['linux-x64', 'linux-arm64', 'darwin-x64', 'darwin-arm64', 'win32-x64'];

const BACKENDS: Backend[] = ['dle-backend'];
if (isBuiltin('node:sqlite')) BACKENDS.push('sqlite-backend');
if (DENO_PLATFORMS.includes(`${process.platform}-${process.arch}`)) BACKENDS.push('deno-backend');

/** The action, the title, and the multiple of a peer's rate that dle must reach. */
type Row = readonly [action: string, what: string, times: number, peer: Backend];

const READS: readonly Row[] = [
  ['get', 'get, one caller', 2, 'sqlite-backend'],
  ['newest', 'newest 20 of a prefix, one caller', 1.5, 'sqlite-backend'],
];
const GUEST_READ: Row = ['get', 'get from a second process', 2, 'deno-backend'];
const WRITES: readonly Row[] = [
  ['put', 'put, 32 callers', 5, 'sqlite-backend'],
  ['put-alone', 'put, one caller', 1, 'deno-backend'],
  ['increment', 'increment, 32 callers', 5, 'sqlite-backend'],
  ['increment-alone', 'increment, one caller', 1, 'deno-backend'],
  ['session', 'put with ttlMs, 32 callers', 5, 'sqlite-backend'],
  ['session-alone', 'put with ttlMs, one caller', 1, 'deno-backend'],
];

/** `open` may take this long for so many keys, and longer in proportion for more. */
const OPENING = { ms: 250, keys: 200_000 };

export const BACKEND: WorkloadPlan = {
  title: 'the calls of a web backend, through open',
  sizes: 'smallest',
  subjects: BACKENDS,
  measure: async (context) => {
    const { stage, roundMs } = context;
    for (const backend of BACKENDS) await stage.ask(backend, 'rest', QUIET_ROUNDS * roundMs);
    const parts = [await opening(context)];
    for (const row of READS) parts.push(await rates(context, row));
    try {
      parts.push(await rates(context, GUEST_READ, '-guest'));
    } finally {
      for (const backend of BACKENDS) await stage.kill(`${backend}-guest`);
    }
    for (const row of WRITES) parts.push(await rates(context, row));
    return {
      figures: parts.flatMap(({ figures }) => figures),
      targets: parts.flatMap(({ targets }) => targets),
    };
  },
};

async function rates(
  context: WorkloadContext,
  [action, what, times, peer]: Row,
  suffix: '' | '-guest' = '',
): Promise<Measured> {
  const competitors = BACKENDS.map((backend) => ({
    subject: `${backend}${suffix}` as const,
    action,
    title: `${TITLES[backend]} ${what}`,
  }));
  const figures = await throughputs(context, 'backend', competitors, context.roundMs);
  const ofPeer = figures[BACKENDS.indexOf(peer)];
  if (ofPeer === undefined) return { figures, targets: [] };
  const ratio = timesTheFastest(figures[0]!, [ofPeer]);
  const title = `${what}, relative to ${TITLES[peer]}`;
  return { figures, targets: [target(title, context.keys, atLeast(times, '×'), ratio)] };
}

/** The first `open` of a process also loads and compiles code. The second one does not. */
async function opening({ stage, keys, rounds }: WorkloadContext): Promise<Measured> {
  const times = BACKENDS.map(() => ({ first: [] as number[], second: [] as number[] }));
  for (let round = 0; round < rounds; round++) {
    for (const [at, backend] of BACKENDS.entries()) {
      await stage.close(backend);
      stage.start(backend);
      times[at]!.first.push(await stage.ask<number>(backend, 'open'));
      await stage.ask(backend, 'close');
      times[at]!.second.push(await stage.ask<number>(backend, 'open'));
    }
  }
  const bound = atMost(OPENING.ms * Math.max(1, keys / OPENING.keys), 'ms');
  const rows = (['first', 'second'] as const).map((which) => {
    const what = `${which} open of a process, with a get`;
    const figures = BACKENDS.map((backend, at) => {
      const subject = `${TITLES[backend]} ${what}`;
      return figure({ workload: 'backend', keys, subject }, 'ms', times[at]![which]);
    });
    return { figures, target: target(what, keys, bound, figures[0]!.value) };
  });
  return { figures: rows.flatMap((row) => row.figures), targets: rows.map((row) => row.target) };
}
