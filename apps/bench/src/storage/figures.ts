import { median } from '../summary.js';
import { amount, type Column, count, percent, type Table, tableOf } from '../table.js';
import type { LatencyResult, RoundResult } from './subject.js';

export type Unit = 'ops/s' | 'ms' | 'µs' | 's' | 'MB' | 'bytes per key' | 'keys' | 'count' | '×';

/** One measured figure. */
export interface Figure {
  readonly workload: string;
  /** Number of records. */
  readonly keys: number;
  /** The measured product. */
  readonly subject: string;
  readonly unit: Unit;
  /** Median of the rounds. Undefined if the subject does not report it. */
  readonly value: number | undefined;
  /** The figure of each round. */
  readonly rounds: readonly number[];
  /** Difference between the best and the worst round, relative to the median. */
  readonly spread: number;
  readonly p99?: number;
}

export interface FigureOf {
  readonly workload: string;
  readonly keys: number;
  readonly subject: string;
}

/** Creates a figure that was measured once in each round, or only once. */
export function figure(of: FigureOf, unit: Unit, rounds: readonly number[]): Figure {
  const { workload, keys, subject } = of;
  const value = rounds.length === 0 ? undefined : median(rounds);
  const distance = Math.max(...rounds) - Math.min(...rounds);
  const spread = value === undefined || value === 0 ? 0 : distance / value;
  return { workload, keys, subject, unit, value, rounds, spread };
}

export function throughput(of: FigureOf, rounds: readonly RoundResult[]): Figure {
  const rates = rounds.map(({ operations, elapsedMs }) => (operations / elapsedMs) * 1_000);
  return figure(of, 'ops/s', rates);
}

export function latency(of: FigureOf, rounds: readonly LatencyResult[]): Figure {
  const microseconds = (ms: number) => ms * 1_000;
  const medians = rounds.map(({ medianMs }) => microseconds(medianMs));
  const p99 = microseconds(median(rounds.map(({ p99Ms }) => p99Ms)));
  return { ...figure(of, 'µs', medians), p99 };
}

const FIGURES: readonly Column<Figure>[] = [
  { heading: 'workload', cell: ({ workload }) => workload, isText: true },
  { heading: 'keys', cell: ({ keys }) => count(keys) },
  { heading: 'subject', cell: ({ subject }) => subject, isText: true },
  { heading: 'figure', cell: ({ value, unit }) => amount(value, unit) },
  { heading: '±', cell: ({ rounds, spread }) => (rounds.length > 1 ? percent(spread / 2) : '') },
  { heading: 'unit', cell: ({ unit }) => unit, isText: true },
  { heading: 'p99', cell: ({ p99, unit }) => (p99 === undefined ? '' : amount(p99, unit)) },
];

export function figureTable(figures: readonly Figure[]): Table {
  return tableOf('figures', FIGURES, figures);
}
