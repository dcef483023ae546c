import type { Machine } from '../machine.js';
import type { Report } from '../report.js';
import { type Column, count, tableOf } from '../table.js';
import { atMost, type Target, target } from '../targets.js';
import type { SceneRow } from './scene.js';

/** The memory of one process at one moment, in MB. */
export interface Memory {
  readonly resident: number;
  readonly heap: number;
}

export interface Sample {
  readonly minute: number;
  readonly leader: number | undefined;
  /** By node, and then this process with its clients. A node that did not answer has none. */
  readonly memory: readonly (Memory | undefined)[];
}

interface MemoryRow {
  readonly process: string;
  readonly medianMb: number;
  readonly peakMb: number;
  readonly residentGrowthMb: number;
  readonly heapGrowthMb: number;
}

/** The resident memory that the manual promises for a leader with light load. */
const LEVEL_MB = 120;
/**
 * The growth that is allowed. Resident memory varies by some MB with garbage collections and with
 * the active segment.
 */
const GROWTH_MB = { resident: 10, heap: 2 };

const megabytes = (value: number): string => value.toFixed(1);

const MEMORY_COLUMNS: readonly Column<MemoryRow>[] = [
  { heading: 'process', cell: (row) => row.process, isText: true },
  { heading: 'median MB', cell: (row) => megabytes(row.medianMb) },
  { heading: 'peak MB', cell: (row) => megabytes(row.peakMb) },
  { heading: 'growth MB', cell: (row) => megabytes(row.residentGrowthMb) },
  { heading: 'growth of heap MB', cell: (row) => megabytes(row.heapGrowthMb) },
];

const SCENE_COLUMNS: readonly Column<SceneRow>[] = [
  { heading: 'scene', cell: ({ scene }) => scene, isText: true },
  ...(['calls', 'right', 'unknown', 'unanswered', 'wrong'] as const).map((heading) => ({
    heading,
    cell: (row: SceneRow) => count(row[heading]),
  })),
];

const NOTES = [
  'Median and peak: of resident memory, with mapped files. The median is that of the last quarter.',
  'Growth: from the second quarter of the run to the last; of the median, and of the smallest heap.',
  'Right, unknown, unanswered and wrong count runs of a scene. Elections and stalls cause the middle two.',
];

export function soakReport(
  machine: Machine,
  samples: readonly Sample[],
  scenes: readonly SceneRow[],
): Report {
  const names = samples[0]?.memory.map((_, at, all) => nameOf(at, all.length)) ?? [];
  const rows = names.map((name, at) => memoryRow(name, samples, at));
  const targets = rows.flatMap((row, at) => targetsOf(row, at < rows.length - 1));
  const series = names.map((name, at) => ({
    name,
    points: samples.flatMap(({ minute, memory }) =>
      memory[at] === undefined ? [] : [[minute, memory[at].resident] as const],
    ),
  }));
  const about = 'Resident memory under a light load of everything that comes and goes.';
  return {
    title: `Soak of three nodes for ${Math.round(samples.at(-1)?.minute ?? 0)} minutes`,
    machine,
    tables: [tableOf('scenes', SCENE_COLUMNS, scenes), tableOf('memory', MEMORY_COLUMNS, rows)],
    plots: [{ title: 'Memory', about, unit: 'MB', better: 'lower', xLabel: 'minutes', series }],
    targets,
    notes: NOTES,
    failures: scenes.flatMap(({ scene, firstWrong, right, calls }) => {
      if (firstWrong !== undefined) return [`${scene}: ${firstWrong}`];
      return calls > 0 && right === 0 ? [`${scene}: no take has succeeded`] : [];
    }),
  };
}

/** Returns the line that is printed while the soak runs. */
export function sampleInWords(
  { minute, leader, memory }: Sample,
  scenes: readonly SceneRow[],
): string {
  const processes = memory.map((one, at) => {
    const figures = one === undefined ? '?' : `${count(one.resident)} (${count(one.heap)})`;
    return `${nameOf(at, memory.length)}${at + 1 === leader ? '*' : ''} ${figures}`;
  });
  const totals = (['calls', 'unknown', 'unanswered', 'wrong'] as const).map(
    (kind) => `${count(scenes.reduce((sum, row) => sum + row[kind], 0))} ${kind}`,
  );
  return `${minute.toFixed(1)} min: ${processes.join(', ')}; ${totals.join(', ')}`;
}

function nameOf(at: number, processes: number): string {
  return at === processes - 1 ? 'clients' : `node ${at + 1}`;
}

function memoryRow(process: string, samples: readonly Sample[], at: number): MemoryRow {
  const between = (from: number, to: number): Memory[] =>
    samples
      .slice(Math.floor(from * samples.length), Math.ceil(to * samples.length))
      .flatMap(({ memory }) => memory[at] ?? []);
  const [early, late] = [between(1 / 4, 2 / 4), between(3 / 4, 1)];
  return {
    process,
    medianMb: medianResident(late),
    peakMb: between(0, 1).reduce((most, { resident }) => Math.max(most, resident), 0),
    residentGrowthMb: medianResident(late) - medianResident(early),
    heapGrowthMb: smallestHeap(late) - smallestHeap(early),
  };
}

function medianResident(all: readonly Memory[]): number {
  const sorted = all.map(({ resident }) => resident).sort((one, other) => one - other);
  return sorted[sorted.length >> 1] ?? Number.NaN;
}

/** The smallest heap is the one just after a full garbage collection. */
function smallestHeap(all: readonly Memory[]): number {
  return all.length === 0 ? Number.NaN : Math.min(...all.map(({ heap }) => heap));
}

/**
 * Returns the targets of a process. The clients have none for resident memory, which follows the
 * defaults of V8 and says little about them.
 */
function targetsOf(row: MemoryRow, isNode: boolean): Target[] {
  const of = (what: string, most: number, measured: number) =>
    target(`${row.process}, ${what}`, undefined, atMost(most, 'MB'), measured);
  const heap = of('growth of the heap', GROWTH_MB.heap, row.heapGrowthMb);
  if (!isNode) return [heap];
  return [
    of('resident memory', LEVEL_MB, row.medianMb),
    of('growth of resident memory', GROWTH_MB.resident, row.residentGrowthMb),
    heap,
  ];
}
