import { breathe } from '../interruption.js';
import { atLeast, target } from '../targets.js';
import { type Competitor, throughputs } from './comparison.js';
import { latency } from './figures.js';
import { latencyOf } from './latency.js';
import { timesAsLong, timesTheFastest } from './ratios.js';
import type { LatencyResult } from './subject.js';
import type { WorkloadContext, WorkloadPlan } from './workload-plan.js';

/** The target for the mixed workload, in operations per second. */
const MIXED_TARGET = 500_000;
/** The speed of a disk changes over time, so the subjects take turns after a few puts. */
const BLOCK = 50;
const BLOCKS_A_SECOND = 20;

export const BATCHES: WorkloadPlan = {
  title: 'flushed batches of 1,000 puts',
  counts: 'keys',
  sizes: 'each',
  subjects: ['dle', 'lmdb', 'level', 'raw'],
  measure: async (context) => {
    const { keys, roundMs } = context;
    const figures = await throughputs(
      context,
      'batches',
      [
        { subject: 'dle', action: 'batches', title: 'dle batch' },
        { subject: 'lmdb', action: 'batches-sync', title: 'lmdb transactionSync' },
        { subject: 'lmdb', action: 'batches-flushed', title: 'lmdb transaction, then flushed' },
        { subject: 'lmdb', action: 'batches-queued', title: 'lmdb batch, then flushed' },
        { subject: 'level', action: 'batches', title: 'classic-level batch, sync' },
        { subject: 'level', action: 'batches-chained', title: 'classic-level chained batch, sync' },
        { subject: 'raw', action: 'batches', title: 'write, fdatasync of as many bytes' },
      ],
      roundMs,
    );
    const dle = figures[0]!;
    const ofLmdb = timesTheFastest(dle, figures.slice(1, 4));
    const ofLimit = timesTheFastest(dle, figures.slice(6));
    return {
      figures,
      targets: [
        target('batches relative to lmdb', keys, atLeast(8, '×'), ofLmdb),
        target('batches relative to write and fdatasync', keys, atLeast(0.5, '×'), ofLimit),
      ],
    };
  },
};

export const SINGLE_PUT: WorkloadPlan = {
  title: 'one durable put at a time',
  sizes: 'smallest',
  subjects: ['dle', 'raw'],
  measure: async (context) => {
    const competitors: readonly Competitor[] = [
      { subject: 'dle', action: 'single-puts', title: 'dle put' },
      { subject: 'raw', action: 'single-puts', title: 'write, fdatasync' },
      { subject: 'raw', action: 'single-puts-sync', title: 'write, fdatasyncSync' },
    ];
    const results = await blockwise(context, competitors);
    const figures = competitors.map(({ title }, at) =>
      latency({ workload: 'single-put', keys: context.keys, subject: title }, results[at]!),
    );
    const ratio = timesAsLong(figures[0]!, figures[1]!);
    const bound = { relation: '≤', value: 1.3, unit: '×' } as const;
    const what = 'time of a put relative to write and fdatasync';
    return { figures, targets: [target(what, context.keys, bound, ratio)] };
  },
};

export const PUTS_IN_FLIGHT: WorkloadPlan = {
  title: '64 durable puts in flight',
  sizes: 'smallest',
  subjects: ['dle'],
  measure: async (context) => {
    const figures = await throughputs(
      context,
      'puts-in-flight',
      [
        { subject: 'dle', action: 'puts-1', title: 'dle put, 1 in flight' },
        { subject: 'dle', action: 'puts-64', title: 'dle put, 64 in flight' },
      ],
      context.roundMs,
    );
    const ratio = timesTheFastest(figures[1]!, [figures[0]!]);
    const bound = { relation: '≥', value: 30, unit: '×' } as const;
    return { figures, targets: [target('64 in flight relative to 1', context.keys, bound, ratio)] };
  },
};

export const MIXED: WorkloadPlan = {
  title: 'reads, and 20 % flushed writes',
  sizes: 'smallest',
  subjects: ['dle'],
  measure: async (context) => {
    const title = 'dle getSync and put, up to 256 in flight';
    const competitors: Competitor[] = [{ subject: 'dle', action: 'mixed', title }];
    const figures = await throughputs(context, 'mixed', competitors, context.roundMs);
    const bound = { relation: '≥', value: MIXED_TARGET, unit: 'ops/s' } as const;
    const targets = [target('mixed, 20 % writes', context.keys, bound, figures[0]!.value)];
    return { figures, targets };
  },
};

/** Runs small blocks in turns. Returns the latencies of each round for each subject. */
async function blockwise(
  { stage, rounds, roundMs, signal, keys }: WorkloadContext,
  competitors: readonly Competitor[],
): Promise<LatencyResult[][]> {
  const results: LatencyResult[][] = competitors.map(() => []);
  const blocks = Math.max(1, Math.round((BLOCKS_A_SECOND * roundMs) / 1_000));
  const block = Math.min(BLOCK, keys);
  for (let round = -1; round < rounds; round++) {
    const times = competitors.map(() => new Float64Array(blocks * block));
    for (let at = 0; at < blocks; at++) {
      for (const [place, { subject, action }] of competitors.entries()) {
        await breathe(signal);
        const taken = await stage.ask<Float64Array>(subject, action, block);
        times[place]!.set(taken, at * block);
      }
    }
    if (round < 0) continue;
    // The cost of the clock is negligible compared to a flush.
    for (const [place, one] of times.entries()) results[place]!.push(latencyOf(one, 0));
  }
  return results;
}
