import { isBuiltin } from 'node:module';
import { atLeast, type Target, target } from '../targets.js';
import { throughputs } from './comparison.js';
import { type Figure, figure } from './figures.js';
import { timesTheFastest } from './ratios.js';
import type { Product } from './subject-names.js';
import type { WorkloadPlan } from './workload-plan.js';

const TITLES = { dle: 'dle', lmdb: 'lmdb', level: 'classic-level', sqlite: 'SQLite' } as const;
const PRODUCTS: Product[] = ['dle', 'lmdb', 'level'];
if (isBuiltin('node:sqlite')) PRODUCTS.push('sqlite');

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
      const megabytes = await context.stage.ask<number>(`${product}-application`, 'disk-space');
      const subject = `${TITLES[product]} disk space after loading`;
      figures.push(
        figure({ workload: 'application', keys: context.keys, subject }, 'MB', [megabytes]),
      );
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
