import { groupsOf, type Plot, type Point } from '../plots.js';
import type { Report } from '../report.js';
import { type Figure, figureTable, type Unit } from '../storage/figures.js';
import { atMost, below, type Target, target } from '../targets.js';
import { COLD_NOTE, type ColdRow, coldTable, coldTargets } from './measure-cold.js';

export type FigureName =
  | 'write'
  | 'read'
  | 'readMany'
  | 'firstScan'
  | 'scan'
  | 'open'
  | 'compact'
  | 'index'
  | 'besideGrown'
  | 'besideOpening'
  | 'besideOpen'
  | 'writeStall'
  | 'writeDelay'
  | 'idleStall'
  | 'compactStall'
  | 'clusterWrite'
  | 'clusterLongest'
  | 'clusterRead'
  | 'clusterMemory'
  | 'clusterStart';

interface Kind {
  readonly workload: string;
  readonly subject: string;
  readonly unit: Unit;
}

/** All figures, in the order of the table. */
export const FIGURES: Readonly<Record<FigureName, Kind>> = {
  write: { workload: 'write', subject: 'flushed batches of 1,000', unit: 'ops/s' },
  read: { workload: 'read', subject: 'getInto', unit: 'ops/s' },
  readMany: { workload: 'read', subject: 'getManyInto, 100 keys a call', unit: 'ops/s' },
  firstScan: { workload: 'scan', subject: 'as written, the first million', unit: 'ops/s' },
  scan: { workload: 'scan', subject: 'after compaction, all', unit: 'ops/s' },
  open: { workload: 'open', subject: 'one store, after a clean close', unit: 's' },
  clusterStart: {
    workload: 'open',
    subject: 'cluster: first write after all were killed',
    unit: 's',
  },
  compact: { workload: 'compact', subject: 'compact()', unit: 's' },
  index: { workload: 'memory', subject: 'index', unit: 'MB' },
  besideGrown: { workload: 'memory', subject: 'beside it, after writing', unit: 'MB' },
  besideOpening: { workload: 'memory', subject: 'beside it, most while opening', unit: 'MB' },
  besideOpen: { workload: 'memory', subject: 'beside it, after opening', unit: 'MB' },
  writeStall: { workload: 'stall', subject: 'while writing', unit: 'ms' },
  writeDelay: { workload: 'stall', subject: 'the same, p99.9', unit: 'ms' },
  idleStall: { workload: 'stall', subject: 'an idle process meanwhile', unit: 'ms' },
  compactStall: { workload: 'stall', subject: 'while compacting', unit: 'ms' },
  clusterWrite: { workload: 'cluster', subject: 'puts of new keys, 256 in flight', unit: 'ops/s' },
  clusterLongest: { workload: 'cluster', subject: 'the longest of these puts', unit: 'ms' },
  clusterRead: { workload: 'cluster', subject: 'linearizable gets, 256 in flight', unit: 'ops/s' },
  clusterMemory: { workload: 'cluster', subject: 'memory of the largest node', unit: 'MB' },
};

/** The title and the explanation of the plot of a workload. */
const PLOTS: Readonly<Record<string, readonly [string, string]>> = {
  write: ['writing', 'An empty store is filled, in random order of the keys.'],
  read: ['random reads', 'In a store that was just opened. Its files are in the page cache.'],
  scan: ['reading in order', 'An iterator reads the entries in the order of their keys.'],
  open: [
    'time to start',
    'A new process loads the index after a clean close, and rebuilds it after a kill.',
  ],
  compact: ['time to compact', 'All files are rewritten, after a tenth of the keys has changed.'],
  memory: ['memory', 'The index, and all other memory of the process except mapped files.'],
  stall: ['longest stall', 'The longest time in which the process could do nothing else.'],
};

/** The targets of a store are for this number of keys. Time and memory may grow with more keys. */
const MANY_KEYS = 30_000_000;

const NOTES = [
  'Each size has its own store and process, and is measured once; reads have three rounds.',
  'Memory: anonymous memory of the whole process, without mapped files. Stall: the longest delay of',
  'the event loop. Cluster: three nodes; the time of the first write counts from their start.',
  COLD_NOTE,
];

export function growthResults(
  measured: readonly Figure[],
  cold: readonly ColdRow[],
): Omit<Report, 'title' | 'machine'> {
  const figures = Object.values(FIGURES).flatMap(({ subject }) =>
    measured.filter((one) => one.subject === subject),
  );
  const known = figures.filter(({ workload, value }) => workload in PLOTS && value !== undefined);
  return {
    tables: [figureTable(figures), ...(cold.length > 0 ? [coldTable(cold)] : [])],
    plots: groupsOf(known, ({ workload }) => workload).map(plotOf),
    targets: [
      ...groupsOf(known, ({ keys }) => `${keys}`).flatMap(targetsOf),
      ...(cold.length > 0 ? coldTargets(cold) : []),
    ],
    notes: NOTES,
  };
}

function plotOf(figures: readonly Figure[]): Plot {
  const { workload, unit } = figures[0]!;
  const [title, about] = PLOTS[workload]!;
  return {
    title,
    about,
    unit: unit === 'ops/s' ? 'keys/s' : unit,
    better: unit === 'ops/s' ? 'higher' : 'lower',
    xLabel: 'keys in the store',
    series: groupsOf(figures, ({ subject }) => subject).map((group) => ({
      name: group[0]!.subject,
      points: group.map(({ keys, value }): Point => [keys, value!]),
    })),
  };
}

/** Returns the targets for the figures of one size. */
function targetsOf(figures: readonly Figure[]): Target[] {
  const { keys } = figures[0]!;
  const of = (name: FigureName): number | undefined =>
    figures.find(({ subject }) => subject === FIGURES[name].subject)?.value;
  const restart = of('clusterStart');
  const what = 'first write after all nodes were killed';
  const ofCluster = restart === undefined ? [] : [target(what, keys, atMost(2.5, 's'), restart)];
  if (keys < MANY_KEYS) return ofCluster;
  const size = keys / MANY_KEYS;
  const inTenths = (value: number): number => Math.round(value * size * 10) / 10;
  const memory = atMost(inTenths(100), 'MB');
  return [
    target('opening', keys, atMost(inTenths(6), 's'), of('open')),
    target('memory beside the index after opening', keys, memory, of('besideOpen')),
    target('stalls while writing, p99.9', keys, below(20, 'ms'), of('writeDelay')),
    target('longest stall while compacting', keys, below(20, 'ms'), of('compactStall')),
  ];
}
