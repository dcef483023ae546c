import type { Machine } from '../machine.js';
import type { Report } from '../report.js';
import { median } from '../summary.js';
import { type Column, count, tableOf } from '../table.js';
import type { Figures } from './figures.js';
import { meanRatio, type Ratio, verdictOf } from './ratio.js';
import { groupOf, type RowName } from './rows.js';

/** What one start has measured for one row. */
export interface Sample {
  readonly old: Figures;
  readonly new: Figures;
}

export interface Findings {
  readonly names: { readonly old: string; readonly new: string };
  readonly machine: Machine;
  readonly samples: ReadonlyMap<RowName, readonly Sample[]>;
  /** Rows with a command that a build lacks. */
  readonly skipped: ReadonlySet<RowName>;
}

const HEADINGS: Readonly<Record<keyof Figures, string>> = {
  client: 'CPU: client',
  leader: 'leader',
  follower: 'follower',
  all: 'all of dle',
  total: 'with upkeep',
  bytes: 'bytes',
  rate: 'rate',
};
const FIELDS = Object.keys(HEADINGS) as (keyof Figures)[];

const NOTES = [
  'First table: new / old for one operation, with the confidence interval of 95 %. One interval in 20 misses the truth.',
  'Each start of new processes is one sample, so the interval covers the luck of a process with compiler and memory.',
  'The verdict is about the CPU time of all of dle. If it is unclear, run that row with --only and more --seconds.',
  'Second table: medians, old → new. A store is shown as a leader. Bytes: to files and sockets, by all nodes.',
  'CPU time includes the kernel and garbage collection, but not the optimizing compiler.',
  'Only "with upkeep" has the background thread and rare work, such as that for a full segment. It needs more --seconds.',
  'Redis rows have the same client for both builds. It is not a part of "all of dle".',
  'All processes share one core, and operations come in waves of a fixed size. So rates are lower than in other benchmarks.',
];

export function compareReport({ names, machine, samples, skipped }: Findings): Report {
  const rows = [...samples].map(([row, starts]) => {
    const each = <Value>(of: (field: keyof Figures) => Value) =>
      Object.fromEntries(FIELDS.map((one) => [one, of(one)])) as Record<keyof Figures, Value>;
    const ratios = each((field) => meanRatio(starts.map((one) => one.new[field] / one.old[field])));
    const medians = (build: keyof Sample) =>
      each((field) => median(starts.map((one) => one[build][field])));
    const { all, total, leader, follower } = ratios;
    const client = groupOf(row) === 'redis' ? undefined : ratios.client;
    const verdict =
      all === undefined ? 'unclear' : verdictOf(all, { client, leader, follower }, total);
    return {
      compared: { row, starts: starts.length, ...ratios, verdict },
      costs: { row, old: medians('old'), new: medians('new'), starts },
    };
  });
  type Row = (typeof rows)[number];
  const name: Column<{ row: string }> = { heading: 'row', cell: ({ row }) => row, isText: true };
  const ratioColumns: Column<Row['compared']>[] = [
    name,
    { heading: 'starts', cell: ({ starts }) => count(starts) },
    ...FIELDS.map((field) => ({
      heading: HEADINGS[field],
      cell: (row: Row['compared']) => ratioInWords(row[field]),
    })),
    { heading: 'verdict', cell: ({ verdict }) => verdict, isText: true },
  ];
  const costColumns = FIELDS.map((field) => ({
    heading: HEADINGS[field].replace('CPU', 'µs of CPU'),
    cell: (row: Row['costs']) =>
      row.old[field] === 0 ? '–' : `${figure(row.old[field])} → ${figure(row.new[field])}`,
  }));
  const lacking = `SKIPPED, because a build lacks the command: ${[...skipped].join(', ')}.`;
  return {
    title: `dle bench compare: ${names.new} (new) relative to ${names.old} (old)`,
    machine,
    tables: [
      tableOf(
        'rows',
        ratioColumns,
        rows.map(({ compared }) => compared),
      ),
      tableOf(
        'costs',
        [name, ...costColumns],
        rows.map(({ costs }) => costs),
      ),
    ],
    plots: [],
    targets: [],
    notes: skipped.size > 0 ? [...NOTES, lacking] : NOTES,
  };
}

function ratioInWords(ratio: Ratio | undefined): string {
  if (ratio === undefined) return '–';
  return `${ratio.value.toFixed(3)} (${ratio.low.toFixed(2)}–${ratio.high.toFixed(2)})`;
}

function figure(value: number): string {
  return value < 100 ? value.toPrecision(3) : count(value);
}
