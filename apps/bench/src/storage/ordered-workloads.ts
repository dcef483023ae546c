import { type Target, target } from '../targets.js';
import { type Competitor, throughputs } from './comparison.js';
import type { Figure } from './figures.js';
import { RANGE_ENTRIES } from './ordered-rounds.js';
import { timesTheFastest } from './ratios.js';
import type { SubjectName } from './subject-names.js';
import type { Measured, WorkloadContext, WorkloadPlan } from './workload-plan.js';

const SUBJECTS: readonly SubjectName[] = ['dle-ordered', 'lmdb-ordered', 'level-ordered'];
const OF_LMDB = { relation: '≥', value: 1.5, unit: '×' } as const;
const OF_LEVEL = { relation: '≥', value: 1, unit: '×' } as const;
/** With this number of keys, one scan of everything takes some seconds and is a round. */
const MANY_KEYS = 2_000_000;
const ROUNDS_OF_MANY = 3;

export const SCAN: WorkloadPlan = {
  title: 'all entries in order',
  counts: 'keys',
  sizes: 'each',
  subjects: SUBJECTS,
  measure: (context) => measure(scanning(context), 'scan', 'iterator, nextv', 1),
};

/**
 * Range scans make a store merge its files in the background. The figures during the merges are
 * for information. The target is for the time after them. All subjects have had the same number of
 * reads by then.
 */
export const RANGES: WorkloadPlan = {
  title: `${RANGE_ENTRIES} entries in order from a random key on`,
  counts: 'ranges',
  sizes: 'each',
  subjects: SUBJECTS,
  measure: async (context) => {
    const ranges = rangesOf(context);
    const first = { ...context, rounds: 1 };
    const [merging] = await compare(first, 'ranges', 'iterator, all, merging', ranges);
    await context.stage.ask('dle-ordered', 'rest');
    const { figures, targets } = await measure(context, 'ranges', 'iterator, all', ranges);
    return { figures: [...figures, merging!], targets };
  },
};

/**
 * Reads after a compaction. They are for information, because an application cannot rely on a
 * recent compaction.
 */
export const ORDERED_COMPACTED: WorkloadPlan = {
  title: 'the same once everything has been compacted',
  sizes: 'each',
  subjects: ['dle-ordered'],
  measure: async (context) => {
    await context.stage.ask('dle-ordered', 'compact');
    const workload = 'ordered-compacted';
    const competitors = [
      { subject: 'dle-ordered', action: 'scan', title: 'dle iterator, all entries' },
      { subject: 'dle-ordered', action: 'ranges', title: 'dle iterator, ranges' },
    ] as const;
    const [scan] = await throughputs(scanning(context), workload, [competitors[0]], 1);
    const [range] = await throughputs(context, workload, [competitors[1]], rangesOf(context));
    return { figures: [scan!, range!], targets: [] };
  },
};

function rangesOf({ reads }: WorkloadContext): number {
  return Math.ceil(reads / RANGE_ENTRIES);
}

/** One scan is one round. With many keys, fewer rounds are enough. */
function scanning(context: WorkloadContext): WorkloadContext {
  const rounds = Math.min(context.rounds, ROUNDS_OF_MANY);
  return context.keys > MANY_KEYS ? { ...context, rounds } : context;
}

async function measure(
  context: WorkloadContext,
  action: 'scan' | 'ranges',
  how: string,
  amount: number,
): Promise<Measured> {
  const figures = await compare(context, action, how, amount);
  return { figures, targets: targetsOf(context.keys, action, figures) };
}

function compare(
  context: WorkloadContext,
  action: 'scan' | 'ranges',
  how: string,
  amount: number,
): Promise<Figure[]> {
  const competitors: readonly Competitor[] = [
    { subject: 'dle-ordered', action, title: `dle ${how}` },
    { subject: 'lmdb-ordered', action, title: 'lmdb getRange' },
    { subject: 'level-ordered', action, title: `classic-level ${how}` },
  ];
  return throughputs(context, action, competitors, amount);
}

function targetsOf(keys: number, action: string, figures: readonly Figure[]): Target[] {
  const [dle, lmdb, level] = figures;
  return [
    target(`${action} relative to lmdb getRange`, keys, OF_LMDB, timesTheFastest(dle!, [lmdb!])),
    target(`${action} relative to classic-level`, keys, OF_LEVEL, timesTheFastest(dle!, [level!])),
  ];
}
