import { atLeast, target } from '../targets.js';
import { QUIET_ROUNDS } from './application-workload.js';
import { throughputs } from './comparison.js';
import { timesTheFastest } from './ratios.js';
import type { Measured, WorkloadContext, WorkloadPlan } from './workload-plan.js';

const TITLES = { 'dle-tables': 'dle', 'sqlite-tables': 'SQLite' };
const DATABASES = ['dle-tables', 'sqlite-tables'] as const;

/** The action, the title, and the multiple of SQLite's rate that dle must reach. */
type Row = readonly [action: string, what: string, times: number];

const READS: readonly Row[] = [
  ['get', 'get by key', 1.5],
  ['get-unique', 'get by a unique index', 1],
  ['page', 'page of 50 by an index', 1],
];
const GUEST_READ: Row = ['page', 'page of 50 from a second process', 1];
const WRITES: readonly Row[] = [
  ['update', 'update, 32 callers', 3],
  ['insert', 'insert, 32 callers', 3],
  ['load', 'loading in batches of 1,000', 1],
];

export const TABLES: WorkloadPlan = {
  title: 'a table with two indexes',
  sizes: 'smallest',
  subjects: DATABASES,
  measure: async (context) => {
    const { stage, roundMs } = context;
    for (const database of DATABASES) await stage.ask(database, 'rest', QUIET_ROUNDS * roundMs);
    const parts: Measured[] = [];
    for (const row of READS) parts.push(await rates(context, row));
    try {
      parts.push(await rates(context, GUEST_READ, '-guest'));
    } finally {
      for (const database of DATABASES) await stage.kill(`${database}-guest`);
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
  [action, what, times]: Row,
  suffix: '' | '-guest' = '',
): Promise<Measured> {
  const competitors = DATABASES.map((database) => ({
    subject: `${database}${suffix}` as const,
    action,
    title: `${TITLES[database]} ${what}`,
  }));
  const figures = await throughputs(context, 'tables', competitors, context.roundMs);
  const ratio = timesTheFastest(figures[0]!, [figures[1]!]);
  const title = `${what}, relative to SQLite`;
  return { figures, targets: [target(title, context.keys, atLeast(times, '×'), ratio)] };
}
