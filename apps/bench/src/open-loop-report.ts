import type { Paced } from './at-rate.js';
import { groupsOf, type Plot, type Point } from './plots.js';
import type { Report } from './report.js';
import { median } from './summary.js';
import { type Column, count, milliseconds, percent, tableOf } from './table.js';
import { below, type Target, target } from './targets.js';

/** Duration of one step of a timeline. */
const STEP_MS = 50;

interface Latencies {
  /** Planned operations per second. */
  readonly rate: number;
  readonly operations: number;
  readonly failed: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly longestMs: number;
}

export interface Load extends Latencies {
  readonly operation: 'put' | 'get';
  /** The rate relative to the highest rate. */
  readonly share: number;
}

export interface Failover extends Latencies {
  readonly kill: number;
  /** The longest time without an acknowledged put. */
  readonly gapMs: number;
}

/** Figures by the seconds since the kill of a leader. */
export interface Timeline {
  readonly rate: number;
  /** Acknowledged puts per second. */
  readonly acknowledged: readonly Point[];
  /** The longest latency of the puts that were planned for that time. */
  readonly longestMs: readonly Point[];
}

interface Results {
  readonly loads: readonly Load[];
  readonly failovers: readonly Failover[];
  readonly timeline: Timeline | undefined;
}

const PERCENTILES = [
  ['p50', 'p50Ms'],
  ['p99', 'p99Ms'],
  ['p99.9', 'p999Ms'],
] as const;

const LATENCIES: readonly Column<Latencies>[] = [
  { heading: 'ops/s', cell: ({ rate }) => count(rate) },
  ...[...PERCENTILES, ['longest', 'longestMs'] as const].map(([name, field]) => ({
    heading: `${name} ms`,
    cell: (row: Latencies) => milliseconds(row[field]),
  })),
  { heading: 'operations', cell: ({ operations }) => count(operations) },
  { heading: 'failed', cell: ({ failed }) => count(failed) },
];

const LOADS: readonly Column<Load>[] = [
  { heading: 'operation', cell: ({ operation }) => operation, isText: true },
  { heading: 'of highest rate', cell: ({ share }) => percent(share) },
  ...LATENCIES,
];

const FAILOVERS: readonly Column<Failover>[] = [
  { heading: 'kill of the leader', cell: ({ kill }) => count(kill) },
  { heading: 'gap ms', cell: ({ gapMs }) => count(gapMs) },
  ...LATENCIES,
];

const NOTES = [
  'Operations start at a fixed rate, whether or not earlier ones have ended. Latency counts from the',
  'planned start, so it includes all pauses, and up to 1 ms by which the timer of the load is late.',
  'Highest rate: that of 256 callers who each wait for their answer.',
  'Gap: the longest time without an acknowledged put when the leader gets SIGKILL. Puts fail if they',
  'were on their way to that leader: their outcome is unknown. Percentiles leave out failed operations.',
  'Client and nodes share the processors of this machine.',
];

export function timelineOf({ intervalMs, endsMs }: Paced, killedMs: number): Timeline {
  const stepOf = (ms: number): number => Math.floor((ms - killedMs) / STEP_MS);
  const counts = new Map<number, number>();
  const longest = new Map<number, number>();
  for (const [at, end] of endsMs.entries()) {
    if (Number.isNaN(end)) continue;
    const planned = stepOf(at * intervalMs);
    counts.set(stepOf(end), (counts.get(stepOf(end)) ?? 0) + 1);
    longest.set(planned, Math.max(longest.get(planned) ?? 0, end - at * intervalMs));
  }
  // The first and the last step are not complete.
  const first = stepOf(0) + 1;
  const length = stepOf(endsMs.length * intervalMs) - first;
  const steps = Array.from({ length }, (_, at) => first + at);
  const seconds = (step: number): number => ((step + 0.5) * STEP_MS) / 1_000;
  return {
    rate: 1_000 / intervalMs,
    acknowledged: steps.map((step) => [seconds(step), ((counts.get(step) ?? 0) * 1_000) / STEP_MS]),
    longestMs: steps.flatMap((step): Point[] =>
      longest.has(step) ? [[seconds(step), longest.get(step)!]] : [],
    ),
  };
}

export function openLoopResults(results: Results): Omit<Report, 'title' | 'machine'> {
  const { loads, failovers, timeline } = results;
  return {
    tables: [tableOf('loads', LOADS, loads), tableOf('failovers', FAILOVERS, failovers)],
    plots: [
      ...groupsOf(loads, ({ operation }) => operation).map(loadPlot),
      ...(timeline === undefined ? [] : failoverPlots(timeline, failovers)),
    ],
    targets: targetsOf(failovers.map(({ gapMs }) => gapMs / 1_000)),
    notes: NOTES,
  };
}

function targetsOf(gaps: readonly number[]): Target[] {
  if (gaps.length === 0) return [];
  const what = 'gap when the leader is killed';
  return [
    target(`${what}, median`, undefined, below(0.7, 's'), median(gaps)),
    target(`${what}, worst of ${gaps.length}`, undefined, below(1.2, 's'), Math.max(...gaps)),
  ];
}

function loadPlot(loads: readonly Load[]): Plot {
  const what = loads[0]!.operation === 'put' ? 'replicated puts' : 'linearizable gets';
  return {
    title: `${what}: latency by load`,
    about:
      'Calls arrive at a quarter, half and three quarters of the highest rate, and do not wait ' +
      'for each other. 99 % of them take at most the time of the line p99.',
    unit: 'ms',
    better: 'lower',
    xLabel: 'calls per second',
    series: PERCENTILES.map(([name, field]) => ({
      name,
      points: loads.map((load) => [load.rate, load[field]]),
    })),
  };
}

function failoverPlots(timeline: Timeline, failovers: readonly Failover[]): Plot[] {
  const mark = { x: 0, text: 'leader killed' };
  const inTime = { xLabel: 'seconds since the kill', mark } as const;
  const load = `${count(timeline.rate)} puts arrive each second.`;
  return [
    {
      title: 'a failover: acknowledged puts',
      about: `${load} They wait until a new leader is elected, which then catches up.`,
      unit: 'ops/s',
      better: 'higher',
      series: [{ name: 'dle', points: timeline.acknowledged }],
      ...inTime,
    },
    {
      title: 'the same failover: latency',
      about: `The longest wait of the puts that arrived in each ${STEP_MS} ms.`,
      unit: 'ms',
      better: 'lower',
      series: [{ name: 'dle', points: timeline.longestMs }],
      ...inTime,
    },
    {
      title: 'time without writes in each failover',
      about: `${load} The killed node returns before the next kill.`,
      unit: 'ms',
      better: 'lower',
      xLabel: 'kill of the leader',
      series: [{ name: 'dle', points: failovers.map(({ kill, gapMs }) => [kill, gapMs]) }],
    },
  ];
}
