import type { NativeStatus } from '@dle/storage';
import type { Machine } from '../machine.js';
import { groupsOf, ownerOf, type Plot } from '../plots.js';
import type { Report } from '../report.js';
import { count } from '../table.js';
import type { Target } from '../targets.js';
import { type Figure, figureTable } from './figures.js';
import { WORKLOADS, type WorkloadName } from './workloads.js';

export interface StorageResults {
  readonly title: string;
  readonly machine: Machine;
  /** Whether the store used its native addon, and otherwise the reason. */
  readonly addon: NativeStatus;
  readonly figures: readonly Figure[];
  readonly targets: readonly Target[];
}

const NOTES = [
  'Each subject has its own process. The rounds alternate after a warm-up. Figures are medians of the',
  'rounds, ± is half of the difference of best and worst. Ratios use the fastest method of the peer.',
  'Reads: random keys, from the page cache.',
];

export function storageReport({ figures, ...results }: StorageResults): Report {
  const comparisons = groupsOf(figures, ({ workload }) => workload)
    .filter((group) => group.some(({ subject }) => ownerOf(subject) !== 'dle'))
    .flatMap((group) => groupsOf(group, ({ keys, unit }) => `${keys} ${unit}`));
  const tables = [figureTable(figures)];
  return { ...results, tables, plots: comparisons.map(plotOf), notes: NOTES };
}

function plotOf(figures: readonly Figure[]): Plot {
  const { workload, keys, unit } = figures[0]!;
  const { title, counts } = WORKLOADS[workload as WorkloadName];
  return {
    title,
    about: `Stores with ${count(keys)} keys.`,
    unit: counts === undefined ? unit : `${counts}/s`,
    better: unit === 'ops/s' ? 'higher' : 'lower',
    bars: figures.map(({ subject, value }) => ({ name: subject, value: value! })),
  };
}
