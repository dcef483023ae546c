import type { Machine } from '../machine.js';
import type { Report } from '../report.js';
import { type Column, count, percent, tableOf } from '../table.js';

/** The requests a second during upkeep. */
export const USUAL_RATE = 500;

export interface Figures {
  readonly seconds: number;
  /** The requests a second that have ended. */
  readonly served: number;
  readonly readP99Ms: number | undefined;
  readonly readLongestMs: number | undefined;
  readonly writeMs: number | undefined;
  readonly cores: number | undefined;
  readonly writtenMbPerSecond: number | undefined;
  readonly memoryMb: number;
  readonly diskMb: number;
  readonly elections: number | undefined;
}

export interface GrownRow extends Figures {
  readonly kind: string;
  readonly items: number;
  readonly system: string;
  readonly phase: string;
  readonly rate: number;
}

const tenths = (value: number | undefined): string => value?.toFixed(1) ?? '';

const COLUMNS: readonly Column<GrownRow>[] = [
  { heading: 'data', cell: ({ items, kind }) => `${count(items)} ${kind}`, isText: true },
  { heading: 'system', cell: ({ system }) => system, isText: true },
  { heading: 'phase', cell: ({ phase }) => phase, isText: true },
  { heading: 's', cell: ({ seconds }) => tenths(seconds) },
  {
    heading: 'requests/s',
    cell: ({ rate, served }) => (rate ? `${count(served)} of ${count(rate)}` : ''),
  },
  { heading: 'read p99 ms', cell: ({ readP99Ms }) => tenths(readP99Ms) },
  { heading: 'longest', cell: ({ readLongestMs }) => count(readLongestMs) },
  { heading: 'write p50 ms', cell: ({ writeMs }) => tenths(writeMs) },
  { heading: 'CPU', cell: ({ cores }) => (cores === undefined ? '' : percent(cores)) },
  { heading: 'written MB/s', cell: ({ writtenMbPerSecond }) => tenths(writtenMbPerSecond) },
  { heading: 'memory MB', cell: ({ memoryMb }) => count(memoryMb) },
  { heading: 'disk MB', cell: ({ diskMb }) => count(diskMb) },
  { heading: 'elections', cell: ({ elections }) => count(elections) },
];

export function grownReport(machine: Machine, rows: readonly GrownRow[]): Report {
  return {
    title: 'dle: a grown cluster under a steady load, through its upkeep',
    machine,
    tables: [tableOf('grown', COLUMNS, rows)],
    plots: [],
    targets: [],
    notes: [
      'A request reads an item, prolongs it, and counts against a rate limit. CPU, written bytes and ' +
        'disk are those of the leader. Memory is the peak of the largest server, without mapped files.',
      'Sessions and jobs have 200 bytes, hashes three fields, and values 100 kB. The jobs are one list.',
      'Bare Node is the limit: three processes with the messages and flushes of dle, but no data and no consensus.',
      'Valkey and Kvrocks take part if they are on the PATH. Each has two replicas, and flushes each ' +
        'write. Only Valkey waits for a replica. A backup of Kvrocks links its files, and copies nothing.',
    ],
  };
}
