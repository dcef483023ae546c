import { atLeast, target } from '../targets.js';
import { type Competitor, latencies, throughputs } from './comparison.js';
import { KEYS_A_CALL } from './draws.js';
import { timesTheFastest } from './ratios.js';
import type { WorkloadPlan } from './workload-plan.js';

/** Up to this number of keys, reads have higher targets. */
const FEW_KEYS = 1_000_000;
const READS_OF_FEW = 1_000_000;
/** Most reads that are timed one by one. */
const MAX_TIMED = 200_000;

const DLE_SYNC: Competitor = { subject: 'dle', action: 'get-sync', title: 'dle getSync' };

export const READ_INTO: WorkloadPlan = {
  title: 'random reads into a buffer of the caller',
  sizes: 'each',
  subjects: ['dle', 'lmdb'],
  measure: async (context) => {
    const { keys } = context;
    const figures = await throughputs(
      context,
      'read-into',
      [
        { subject: 'dle', action: 'get-into', title: 'dle getInto' },
        { subject: 'lmdb', action: 'get-fast', title: 'lmdb getBinaryFast' },
        { subject: 'lmdb', action: 'get-fast-text', title: 'lmdb getBinaryFast, string keys' },
      ],
      context.reads,
    );
    const dle = figures[0]!;
    const ratio = timesTheFastest(dle, figures.slice(1));
    const targets = [
      target('getInto relative to lmdb getBinaryFast', keys, atLeast(2, '×'), ratio),
    ];
    if (keys <= FEW_KEYS) {
      const bound = { relation: '>', value: READS_OF_FEW, unit: 'ops/s' } as const;
      targets.push(target('getInto', keys, bound, dle.value));
    }
    return { figures, targets };
  },
};

export const READ_COPY: WorkloadPlan = {
  title: 'random reads that return a copy',
  sizes: 'each',
  subjects: ['dle', 'lmdb', 'level'],
  measure: async (context) => {
    const figures = await throughputs(
      context,
      'read-copy',
      [
        DLE_SYNC,
        { subject: 'lmdb', action: 'get', title: 'lmdb get' },
        { subject: 'lmdb', action: 'get-text', title: 'lmdb get, string keys' },
        { subject: 'lmdb', action: 'get-copied', title: 'lmdb getBinaryFast, then a copy' },
        { subject: 'level', action: 'get-sync', title: 'classic-level getSync' },
      ],
      context.reads,
    );
    const ratio = timesTheFastest(figures[0]!, figures.slice(1, 4));
    const bound = { relation: '≥', value: 3, unit: '×' } as const;
    return {
      figures,
      targets: [target('getSync relative to the fastest copy of lmdb', context.keys, bound, ratio)],
    };
  },
};

/**
 * Reads many keys in one call. lmdb reads them one after the other, which is its fastest way,
 * although each value then overwrites the last.
 */
export const READ_MANY: WorkloadPlan = {
  title: `reads together, ${KEYS_A_CALL} random keys a call`,
  counts: 'keys',
  sizes: 'each',
  subjects: ['dle', 'lmdb'],
  measure: async (context) => {
    const { keys } = context;
    const figures = await throughputs(
      context,
      'read-many',
      [
        { subject: 'dle', action: 'get-many-into', title: 'dle getManyInto' },
        { subject: 'dle', action: 'get-many-sync', title: 'dle getManySync' },
        { subject: 'lmdb', action: 'get-fast', title: 'lmdb getBinaryFast in a loop' },
        { subject: 'lmdb', action: 'get-fast-text', title: 'lmdb, the same with string keys' },
        { subject: 'lmdb', action: 'get-many', title: 'lmdb getMany' },
      ],
      context.reads,
    );
    const [, sync] = figures;
    const isSmall = keys <= FEW_KEYS;
    const ratio = timesTheFastest(sync!, figures.slice(2));
    const targets = [
      target('getManySync', keys, atLeast(isSmall ? 3e6 : 2e6, 'ops/s'), sync!.value),
      target('getManySync relative to the fastest read of lmdb', keys, atLeast(4, '×'), ratio),
    ];
    return { figures, targets };
  },
};

export const READ_VIEW: WorkloadPlan = {
  title: 'random reads without a copy',
  sizes: 'each',
  subjects: ['dle', 'dle-text', 'map'],
  measure: async (context) => {
    const figures = await throughputs(
      context,
      'read-view',
      [
        { subject: 'dle-text', action: 'get-view-text', title: 'dle getView, string keys' },
        { subject: 'dle', action: 'get-view', title: 'dle getView, Uint8Array keys' },
        { subject: 'map', action: 'get', title: 'Map, few values shared' },
      ],
      context.reads,
    );
    return { figures, targets: [] };
  },
};

export const LATENCY: WorkloadPlan = {
  title: 'median time of one read',
  sizes: 'each',
  subjects: ['dle', 'lmdb'],
  measure: async (context) => {
    const figures = await latencies(
      context,
      'latency',
      [
        { subject: 'dle', action: 'latency', title: 'dle getInto' },
        { subject: 'lmdb', action: 'latency', title: 'lmdb getBinaryFast' },
      ],
      Math.min(MAX_TIMED, context.reads),
    );
    const bound = { relation: '<', value: 1, unit: 'µs' } as const;
    const targets = [target('median of one getInto', context.keys, bound, figures[0]!.value)];
    return { figures, targets };
  },
};

export const WITHOUT_ADDON: WorkloadPlan = {
  title: 'random reads without the native addon',
  sizes: 'smallest',
  subjects: ['dle-without-addon', 'dle', 'raw'],
  measure: async (context) => {
    const figures = await throughputs(
      context,
      'without-addon',
      [
        { subject: 'dle-without-addon', action: 'get-sync', title: 'dle getSync, no addon' },
        DLE_SYNC,
        { subject: 'raw', action: 'read', title: 'pread of as many bytes' },
      ],
      context.reads,
    );
    return { figures, targets: [] };
  },
};
