import type { Machine } from '../machine.js';
import type { Report } from '../report.js';
import { type Column, count, tableOf } from '../table.js';
import { atMost, type Target, target } from '../targets.js';
import type { SceneRow } from './scene.js';

/** The memory of one process at one moment, in MB. */
export interface Memory {
  /** For a node, this leaves out `mapped`. */
  readonly resident: number;
  /** The resident parts of mapped files, such as Node itself. The system can take them back. */
  readonly mapped: number;
  readonly heap: number;
  /** What is allocated outside the heap, such as buffers. */
  readonly outside: number;
}

/** The open file descriptors of a node, and the allocated size of its directory. */
export interface Files {
  readonly open: number;
  readonly diskMb: number;
}

interface FilesRow {
  readonly process: string;
  /** The peaks of the two halves of the run. */
  readonly early: Files;
  readonly late: Files;
}

export interface Sample {
  readonly minute: number;
  readonly leader: number | undefined;
  /** By node, and then this process with its clients. A node that did not answer has none. */
  readonly memory: readonly (Memory | undefined)[];
  /** By node. */
  readonly files: readonly (Files | undefined)[];
}

interface MemoryRow {
  readonly process: string;
  readonly medianMb: number;
  readonly peakMb: number;
  readonly mappedMb: number;
  readonly residentGrowthMb: number;
  readonly heapGrowthMb: number;
  readonly outsideGrowthMb: number;
}

/** The target for the resident memory of a node with light load. */
const LEVEL_MB = 160;
/**
 * The growth that is allowed. Resident memory varies by some MB with garbage collections and with
 * the active segment. The heap varies by 2 MB, and gains 1.5 MB of code as V8 optimizes rare paths.
 */
const GROWTH_MB = { resident: 10, heap: 3.5, outside: 5 };

/** Files come and go in cycles: a merge takes five sorted runs, and a purge 16 MB of the log. */
const FILES_GROWTH: Files = { open: 10, diskMb: 16 };

const megabytes = (value: number): string => value.toFixed(1);

const MEMORY_COLUMNS: readonly Column<MemoryRow>[] = [
  { heading: 'process', cell: (row) => row.process, isText: true },
  { heading: 'median MB', cell: (row) => megabytes(row.medianMb) },
  { heading: 'peak MB', cell: (row) => megabytes(row.peakMb) },
  { heading: 'mapped MB', cell: (row) => megabytes(row.mappedMb) },
  { heading: 'growth MB', cell: (row) => megabytes(row.residentGrowthMb) },
  { heading: 'growth of heap MB', cell: (row) => megabytes(row.heapGrowthMb) },
  { heading: 'growth outside MB', cell: (row) => megabytes(row.outsideGrowthMb) },
];

const FILES_COLUMNS: readonly Column<FilesRow>[] = [
  { heading: 'process', cell: (row) => row.process, isText: true },
  { heading: 'open files, first half', cell: (row) => count(row.early.open) },
  { heading: 'open files, second half', cell: (row) => count(row.late.open) },
  { heading: 'disk MB, first half', cell: (row) => megabytes(row.early.diskMb) },
  { heading: 'disk MB, second half', cell: (row) => megabytes(row.late.diskMb) },
];

const SCENE_COLUMNS: readonly Column<SceneRow>[] = [
  { heading: 'scene', cell: ({ scene }) => scene, isText: true },
  ...(['calls', 'right', 'unknown', 'unanswered', 'wrong'] as const).map((heading) => ({
    heading,
    cell: (row: SceneRow) => count(row[heading]),
  })),
];

const NOTES = [
  'Median and peak: of resident memory, for a node without mapped files. Medians are of the last quarter.',
  'Growth: from the second quarter of the run to the last; of the median, and of the least use in and outside the heap.',
  'Open files and disk: the peaks; for files, of those that last for two samples.',
  'These peaks can level off only if the first half has some 900,000 calls.',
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
  const files = names.slice(0, -1).map((name, at) => filesRow(name, samples, at));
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
    tables: [
      tableOf('scenes', SCENE_COLUMNS, scenes),
      tableOf('memory', MEMORY_COLUMNS, rows),
      tableOf('files', FILES_COLUMNS, files),
    ],
    plots: [{ title: 'Memory', about, unit: 'MB', better: 'lower', xLabel: 'minutes', series }],
    targets: [...targets, ...files.flatMap(filesTargets)],
    notes: NOTES,
    failures: scenes.flatMap(({ scene, firstWrong, right, calls }) => {
      if (firstWrong !== undefined) return [`${scene}: ${firstWrong}`];
      return calls > 0 && right === 0 ? [`${scene}: no take has succeeded`] : [];
    }),
  };
}

/** Returns the line that is printed while the soak runs. */
export function sampleInWords(
  { minute, leader, memory, files }: Sample,
  scenes: readonly SceneRow[],
): string {
  const processes = memory.map((one, at) => {
    const figures = one
      ? `${count(one.resident)} (${count(one.heap)}, ${count(one.outside)})`
      : '?';
    const own = files[at] ? ` ${count(files[at].open)} files ${count(files[at].diskMb)} MB` : '';
    return `${nameOf(at, memory.length)}${at + 1 === leader ? '*' : ''} ${figures}${own}`;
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
    medianMb: median(late, 'resident'),
    peakMb: between(0, 1).reduce((most, { resident }) => Math.max(most, resident), 0),
    mappedMb: median(late, 'mapped'),
    residentGrowthMb: median(late, 'resident') - median(early, 'resident'),
    heapGrowthMb: least(late, 'heap') - least(early, 'heap'),
    outsideGrowthMb: least(late, 'outside') - least(early, 'outside'),
  };
}

function median(all: readonly Memory[], part: keyof Memory): number {
  const sorted = all.map((one) => one[part]).sort((one, other) => one - other);
  return sorted[sorted.length >> 1] ?? Number.NaN;
}

/** The least use is the one just after a full garbage collection. */
function least(all: readonly Memory[], part: keyof Memory): number {
  return all.length === 0 ? Number.NaN : Math.min(...all.map((one) => one[part]));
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
    of('growth outside the heap', GROWTH_MB.outside, row.outsideGrowthMb),
  ];
}

function filesRow(process: string, samples: readonly Sample[], at: number): FilesRow {
  const peaksOf = (some: readonly Sample[]): Files => {
    const all = some.flatMap(({ files }) => files[at] ?? []);
    const peak = (values: number[]): number =>
      values.length === 0 ? Number.NaN : Math.max(...values);
    // A compaction opens its inputs for about a second, and a sample meets that only by chance.
    // A file that a node has forgotten is still open at the next sample.
    const lasting = all.slice(1).map((one, before) => Math.min(one.open, all[before]!.open));
    return { open: peak(lasting), diskMb: peak(all.map((one) => one.diskMb)) };
  };
  const half = samples.length >> 1;
  return { process, early: peaksOf(samples.slice(0, half)), late: peaksOf(samples.slice(half)) };
}

function filesTargets({ process, early, late }: FilesRow): Target[] {
  const of = (what: string, name: keyof Files, unit: 'files' | 'MB') =>
    target(
      `${process}, growth of ${what}`,
      undefined,
      atMost(FILES_GROWTH[name], unit),
      late[name] - early[name],
    );
  return [of('open files', 'open', 'files'), of('disk space', 'diskMb', 'MB')];
}
