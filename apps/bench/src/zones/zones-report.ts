import type { Report } from '../report.js';
import { type Column, count, tableOf } from '../table.js';
import { atLeast, atMost, type Target, target } from '../targets.js';

export type Subject = 'dle' | 'bare' | 'valkey' | 'etcd';

export interface Work {
  readonly name: string;
  /** A time is the median of single calls. */
  readonly unit: 'ms' | 'ops/s';
  /** The most time, or the least rate, relative to `peer`. */
  readonly goal: number;
  readonly peer: Subject;
}

type WorkName = 'set' | 'pipeline' | 'get' | 'connections' | 'callers' | 'job' | 'puts' | 'gets';

export const WORKS: Readonly<Record<WorkName, Work>> = {
  set: { name: 'one SET', unit: 'ms', goal: 1.25, peer: 'bare' },
  pipeline: { name: 'a pipeline of 100 mixed commands', unit: 'ms', goal: 2, peer: 'bare' },
  get: { name: 'one GET', unit: 'ms', goal: 2, peer: 'valkey' },
  connections: { name: 'SET of 10 connections', unit: 'ops/s', goal: 1.25, peer: 'valkey' },
  callers: { name: 'SET of 10 callers on one', unit: 'ops/s', goal: 1.25, peer: 'valkey' },
  job: { name: 'BullMQ, a job from add to its end', unit: 'ms', goal: 1, peer: 'valkey' },
  puts: { name: 'put of 256 separate clients', unit: 'ops/s', goal: 3, peer: 'etcd' },
  gets: { name: 'get of 256 separate clients', unit: 'ops/s', goal: 3, peer: 'etcd' },
};

export interface ZonesRow extends Partial<Record<Subject, number>> {
  readonly work: string;
  readonly unit: Work['unit'];
}

const NAMES: Readonly<Record<Subject, string>> = {
  dle: 'dle',
  bare: 'a bare commit',
  valkey: 'valkey with WAITAOF',
  etcd: 'etcd',
};
const SUBJECTS = Object.keys(NAMES) as Subject[];

const COLUMNS: readonly Column<ZonesRow>[] = [
  { heading: 'at the master', cell: ({ work }) => work, isText: true },
  { heading: '', cell: ({ unit }) => unit, isText: true },
  ...SUBJECTS.map((subject) => ({
    heading: NAMES[subject],
    cell: (row: ZonesRow) =>
      row.unit === 'ms' ? (row[subject]?.toFixed(2) ?? '') : count(row[subject]),
  })),
];

const NOTES = [
  'A bare commit: three bare processes, of which two are far. It is done when two have flushed a record.',
  'valkey: a primary and two replicas with appendfsync always. WAITAOF 1 1 1 follows each pipeline of writes, until it succeeds.',
  'Callers on one connection, and the scripts of BullMQ, share one WAITAOF. All Redis clients are ioredis.',
  'etcd: three processes, and its Go client with as many connections to the leader.',
  'An empty column needs valkey-server and valkey-benchmark, or etcd-server, golang-go and golang-etcd-server-dev.',
];

export function zonesResults(
  measured: readonly ZonesRow[],
): Pick<Report, 'tables' | 'plots' | 'targets' | 'notes'> {
  const pairs = Object.values(WORKS).flatMap((work) => {
    const row = measured.find((one) => one.work === work.name);
    return row === undefined ? [] : { work, row };
  });
  const rows = pairs.map(({ row }) => row);
  return {
    tables: [tableOf('rows', COLUMNS, rows)],
    plots: rows.map((row) => ({
      title: row.work,
      about: 'Clients are beside the leader or primary.',
      unit: row.unit,
      better: row.unit === 'ms' ? 'lower' : 'higher',
      bars: SUBJECTS.flatMap((subject) => {
        const value = row[subject];
        return value === undefined ? [] : { name: NAMES[subject], value };
      }),
    })),
    targets: pairs.flatMap(({ work, row }) => targetOf(work, row)),
    notes: NOTES,
  };
}

function targetOf({ name, unit, goal, peer }: Work, row: ZonesRow): Target[] {
  const other = row[peer];
  if (other === undefined) return [];
  const bound = unit === 'ms' ? atMost(goal, '×') : atLeast(goal, '×');
  return [target(`${name}, relative to ${NAMES[peer]}`, undefined, bound, row.dle! / other)];
}
