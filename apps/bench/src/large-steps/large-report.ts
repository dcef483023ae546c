import { amount, type Column, count, type Table, tableOf } from '../table.js';
import { atMost, below, type Target, target } from '../targets.js';
import type { LargeRow } from './measure-large-step.js';

export const LARGE_NOTES: readonly string[] = [
  'Large steps: three new nodes for each, at a tenth of the size and at the size. Each result is checked.',
  'due-jobs: a script moves jobs of 1 kB from a sorted set to a list. drain: of BullMQ. SORT: of a list, with STORE.',
  'SETBIT: 50 connections with pipelines of 20 set scattered bits in a string of 12 bytes for each.',
  'Elections and memory include writing and checking the data. Memory: of the largest node, without mapped files.',
];

const COLUMNS: readonly Column<LargeRow>[] = [
  { heading: 'large step', cell: ({ step }) => step, isText: true },
  { heading: 'size', cell: ({ size }) => count(size) },
  { heading: 'redis ms', cell: ({ redisMs }) => amount(redisMs, 'ms') },
  { heading: 'three nodes ms', cell: ({ dleMs }) => amount(dleMs, 'ms') },
  { heading: '× redis', cell: (row) => amount(ofRedis(row), '×') },
  { heading: '× a tenth', cell: ({ growth }) => amount(growth, '×') },
  { heading: 'elections', cell: ({ elections }) => amount(elections, 'count') },
  { heading: 'peak MB', cell: (row) => amount(megabytes(row), 'count') },
  {
    heading: 'result',
    cell: ({ error }) => (error === undefined ? 'right' : 'FAILED'),
    isText: true,
  },
];

export function largeTable(rows: readonly LargeRow[]): Table {
  return tableOf('largeSteps', COLUMNS, rows);
}

/** Returns the targets of a step. A step that has failed reaches none of them. */
export function largeTargets([tenth, full]: readonly [LargeRow, LargeRow]): Target[] {
  const { step, size } = full;
  const done = full.error === undefined ? full : undefined;
  const elections =
    done?.elections === undefined ? undefined : done.elections + (tenth.elections ?? 0);
  return [
    target(`${step}, time relative to redis`, size, atMost(10, '×'), ofRedis(full)),
    target(`${step}, time relative to a tenth`, size, atMost(12, '×'), full.growth),
    target(`${step}, elections`, size, atMost(0, 'elections'), elections),
    target(`${step}, peak memory of a node`, size, below(1_000, 'MB'), done && megabytes(done)),
  ];
}

function ofRedis({ dleMs, redisMs }: LargeRow): number | undefined {
  return dleMs === undefined || redisMs === undefined ? undefined : dleMs / redisMs;
}

function megabytes({ peakBytes }: LargeRow): number | undefined {
  return peakBytes === undefined ? undefined : peakBytes / 1e6;
}
