import { isBuiltin } from 'node:module';
import { atLeast, type Target, target } from '../targets.js';
import type { AtRest, CallersRound } from './application-subject.js';
import { rounds, throughputs } from './comparison.js';
import { type Figure, figure, throughput } from './figures.js';
import { timesTheFastest } from './ratios.js';
import type { Product } from './subject-names.js';
import type { WorkloadPlan } from './workload-plan.js';

const TITLES = { dle: 'dle', lmdb: 'lmdb', level: 'classic-level', sqlite: 'SQLite' } as const;
const PRODUCTS: Product[] = ['dle', 'lmdb', 'level'];
if (isBuiltin('node:sqlite')) PRODUCTS.push('sqlite');

/** A store is at rest if its files do not change for the time of this many rounds. */
export const QUIET_ROUNDS = 5;

/** Each row has its action, its title, and the multiple of lmdb's rate that dle must reach. */
const ROWS = [
  ['load', 'loading', 1],
  ['get', 'await get', 0.7],
  ['prefix', 'five documents of a prefix', 0.7],
  ['newest', 'newest document of a prefix', 0.5],
  ['keys', 'five keys of a prefix', 0.5],
  ['pages', 'pages with 5 % inserts', 0.9],
  ['prefix-inserts', 'prefixes with 20 % inserts', 1],
  ['updates', 'half reads, half writes', 1],
] as const;

export const APPLICATION: WorkloadPlan = {
  title: 'JSON documents, as an application reads and writes them',
  sizes: 'smallest',
  subjects: PRODUCTS.map((product) => `${product}-application` as const),
  measure: async (context) => {
    const figures: Figure[] = [];
    const targets: Target[] = [];
    for (const product of PRODUCTS) {
      const { stage, keys, roundMs } = context;
      const rest = await stage.ask<AtRest>(
        `${product}-application`,
        'rest',
        QUIET_ROUNDS * roundMs,
      );
      const add = (what: string, megabytes: number): void => {
        const subject = `${TITLES[product]} ${what}`;
        figures.push(figure({ workload: 'application', keys, subject }, 'MB', [megabytes]));
      };
      add('disk space at rest', rest.diskMb);
      if (rest.writtenMb !== undefined) add('written until then', rest.writtenMb);
    }
    for (const [action, what, times] of ROWS) {
      const competitors = PRODUCTS.map((product) => ({
        subject: `${product}-application` as const,
        action,
        title: `${TITLES[product]} ${what}`,
      }));
      const row = await throughputs(context, 'application', competitors, context.roundMs);
      const ratio = timesTheFastest(row[0]!, [row[1]!]);
      figures.push(...row);
      targets.push(target(`${what} relative to lmdb`, context.keys, atLeast(times, '×'), ratio));
    }
    return { figures, targets };
  },
};

const LEVELS = ['DleLevel', 'ClassicLevel'] as const;

/** The action and the title of each row. Reads come before the writes that change the files. */
const LEVEL_ROWS = [
  ['get', 'get'],
  ['get-sync', 'getSync'],
  ['get-many', 'getMany of 100'],
  ['short', 'iterator of five'],
  ['long', 'iterator of 1,000, one caller'],
  ['put', 'put'],
  ['put-unflushed', 'put, not flushed'],
  ['put-alone', 'put, one caller'],
  ['put-alone-unflushed', 'put, one caller, not flushed'],
  ['batch', 'batch of 100, one caller'],
  ['batch-unflushed', 'batch of 100, one caller, not flushed'],
] as const;

export const APPLICATION_LEVEL: WorkloadPlan = {
  title: 'JSON documents, through the calls of abstract-level',
  sizes: 'smallest',
  subjects: LEVELS,
  measure: async (context) => {
    const { keys, roundMs } = context;
    const of = (subject: string) => ({ workload: 'application-level', keys, subject });
    const figures: Figure[] = [];
    const targets: Target[] = [];
    for (const [action, what] of LEVEL_ROWS) {
      const competitors = LEVELS.map((subject) => ({
        subject,
        action,
        title: `${subject} ${what}`,
      }));
      const results = await rounds<CallersRound>(context, competitors, roundMs);
      const rates = competitors.map(({ title }, at) => throughput(of(title), results[at]!));
      const costs = competitors.map(({ title }, at) => {
        const each = results[at]!.map((one) => one.cpuMicroseconds / one.operations);
        return figure(of(`${title}: CPU time`), 'µs', each);
      });
      const ratio = timesTheFastest(rates[0]!, [rates[1]!]);
      figures.push(...rates, ...costs);
      targets.push(target(`${what} relative to ClassicLevel`, keys, atLeast(1, '×'), ratio));
    }
    return { figures, targets };
  },
};
