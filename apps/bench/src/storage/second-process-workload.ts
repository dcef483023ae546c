import { atLeast, atMost, target } from '../targets.js';
import { QUIET_ROUNDS } from './application-workload.js';
import { type Figure, throughput } from './figures.js';
import { timesTheFastest } from './ratios.js';
import type { RoundResult } from './subject.js';
import type { Measured, WorkloadContext, WorkloadPlan } from './workload-plan.js';

const WORKLOAD = 'second-process';
const TITLES = { 'dle-backend': 'dle', 'sqlite-backend': 'SQLite' };
const BACKENDS = ['dle-backend', 'sqlite-backend'] as const;
type Backend = (typeof BACKENDS)[number];

/** The action, the title, the writes a second, and the multiple of SQLite's rate that dle must reach. */
type Row = readonly [action: string, what: string, rate: number, times: number];

const PLAIN: readonly Row[] = [
  ['get', 'get, idle writer', 0, 1.7],
  ['get', 'get, beside 500 writes a second', 500, 2],
  ['newest', 'newest 20 of a prefix, beside 500 writes a second', 500, 1],
];
const EXPIRING: readonly Row[] = [
  ['get-session', 'get with a time to live, idle writer', 0, 1.7],
  ['get-session', 'get with a time to live, beside 500 writes a second', 500, 2],
];
/** SQLite commits fewer. */
const HEAVY_RATE = 10_000;
const SLOWEST_MS = 50;
/** The first round is this many times as long. The reader loads its index, and V8 compiles. */
const WARM_ROUNDS = 10;

export const SECOND_PROCESS: WorkloadPlan = {
  title: 'reads of a second process, while the first one writes',
  sizes: 'smallest',
  subjects: BACKENDS,
  measure: async (context) => {
    const { stage, roundMs } = context;
    const parts: Measured[] = [];
    try {
      for (const backend of BACKENDS) await stage.ask(backend, 'rest', QUIET_ROUNDS * roundMs);
      for (const row of PLAIN) parts.push(await compare(context, row));
      parts.push(await besideHeavyWrites(context));
      for (const backend of BACKENDS) await stage.ask(backend, 'fill-sessions');
      for (const row of EXPIRING) parts.push(await compare(context, row));
    } finally {
      for (const backend of BACKENDS) await stage.kill(`${backend}-guest`);
    }
    return {
      figures: parts.flatMap(({ figures }) => figures),
      targets: parts.flatMap(({ targets }) => targets),
    };
  },
};

/** Only the database that is being read writes. The first round of each is not counted. */
async function compare(
  context: WorkloadContext,
  [action, what, rate, times]: Row,
): Promise<Measured> {
  const { keys, rounds, roundMs } = context;
  const results: RoundResult[][] = BACKENDS.map(() => []);
  for (let round = -1; round < rounds; round++) {
    const ms = round < 0 ? WARM_ROUNDS * roundMs : roundMs;
    for (const [place, backend] of BACKENDS.entries()) {
      const result = await beside<RoundResult>(context, backend, rate, action, ms);
      if (round >= 0) results[place]!.push(result);
    }
  }
  const figures = BACKENDS.map((backend, at) =>
    rateOf(keys, `${TITLES[backend]} ${what}`, results[at]!),
  );
  const ratio = timesTheFastest(figures[0]!, [figures[1]!]);
  return {
    figures,
    targets: [target(`${what}, relative to SQLite`, keys, atLeast(times, '×'), ratio)],
  };
}

/** The two long rounds include compactions. */
async function besideHeavyWrites(context: WorkloadContext): Promise<Measured> {
  const { keys, rounds, roundMs } = context;
  const what = 'beside 10,000 writes a second';
  const ms = 4 * rounds * roundMs;
  const result = await beside<RoundResult>(context, 'dle-backend', HEAVY_RATE, 'get', ms);
  const slowest = await beside<number>(context, 'dle-backend', HEAVY_RATE, 'slowest-get', ms);
  return {
    figures: [rateOf(keys, `dle get, ${what}`, [result])],
    targets: [target(`slowest get, ${what}`, keys, atMost(SLOWEST_MS, 'ms'), slowest)],
  };
}

async function beside<Result>(
  { stage }: WorkloadContext,
  backend: Backend,
  rate: number,
  action: string,
  ms: number,
): Promise<Result> {
  await stage.ask(backend, 'write-at-rate', rate);
  const result = await stage.ask<Result>(`${backend}-guest`, action, ms);
  await stage.ask(backend, 'write-at-rate', 0);
  return result;
}

function rateOf(keys: number, subject: string, results: readonly RoundResult[]): Figure {
  return throughput({ workload: WORKLOAD, keys, subject }, results);
}
