import type { Plot } from '../plots.js';
import { KEYS, VALUE_BYTES } from '../redis-benchmark.js';
import { CONNECTIONS, JOBS } from '../redis-workloads.js';
import { type Column, count, type Table, tableOf } from '../table.js';
import { atLeast, atMost, type Target, target } from '../targets.js';

export type WriteName = 'SET' | 'HSET' | 'LPUSH' | 'XADD' | 'ZADD' | typeof JOBS;

/** The rate of dle at any node, relative to that of Valkey. */
export const GOALS: Readonly<Record<WriteName, number>> = {
  SET: 1.3,
  HSET: 1.2,
  LPUSH: 1.2,
  XADD: 1.2,
  ZADD: 1,
  [JOBS]: 1,
};
const FOLLOWER_SHARE = 0.33;

export interface Cost {
  readonly operationsPerSecond: number;
  /**
   * The CPU time of an operation in microseconds. The figure of a follower is the mean of both
   * followers.
   */
  readonly leaderUs: number;
  readonly followerUs: number;
}

export interface ValkeyRow {
  readonly write: WriteName;
  readonly isSecured: boolean;
  readonly redis: Cost;
  readonly valkey: Cost;
  readonly atLeader: Cost;
  readonly atFollower: Cost;
}

export const VALKEY_NOTES: readonly string[] = [
  `valkey: a primary and two replicas with appendfsync always. valkey-benchmark sends WAITAOF 1 1 0 with each write, on ${CONNECTIONS} connections.`,
  `HSET and ZADD change one collection of ${count(KEYS)} members. Values have ${VALUE_BYTES} bytes, and members of the sorted set 19.`,
  'With BullMQ, the scripts of a connection share one WAITAOF. Unlike dle, Valkey can still lose such writes in a failover.',
  'secured: dle and Valkey require a password, and use TLS for clients and replicas. The one Redis does neither.',
  'µs: the CPU time of a write at the leader, and the mean of the followers, with the clients at the leader.',
];

export const NO_VALKEY =
  'Valkey is LEFT OUT. To compare, put valkey-server and valkey-benchmark 9.1 or newer on the PATH.';

const NODES = [
  ['at the leader', 'atLeader'],
  ['at a follower', 'atFollower'],
] as const;

function titleOf({ write, isSecured }: ValkeyRow): string {
  return isSecured ? `${write}, secured` : write;
}

function ratioOf(row: ValkeyRow, node: 'atLeader' | 'atFollower'): number {
  return row[node].operationsPerSecond / row.valkey.operationsPerSecond;
}

function microseconds({ leaderUs, followerUs }: Cost): string {
  return `${count(leaderUs)}, ${count(followerUs)}`;
}

const COLUMNS: readonly Column<ValkeyRow>[] = [
  { heading: 'write', cell: titleOf, isText: true },
  { heading: 'one redis ops/s', cell: ({ redis }) => count(redis.operationsPerSecond) },
  { heading: 'valkey ops/s', cell: ({ valkey }) => count(valkey.operationsPerSecond) },
  ...NODES.flatMap(([heading, node]): Column<ValkeyRow>[] => [
    { heading, cell: (row) => count(row[node].operationsPerSecond) },
    { heading: '× valkey', cell: (row) => ratioOf(row, node).toFixed(2) },
  ]),
  { heading: 'µs dle', cell: ({ atLeader }) => microseconds(atLeader) },
  { heading: 'µs valkey', cell: ({ valkey }) => microseconds(valkey) },
];

export function valkeyTable(rows: readonly ValkeyRow[]): Table {
  return tableOf('valkey', COLUMNS, rows);
}

export function valkeyTargets(row: ValkeyRow): Target[] {
  const { write, atLeader } = row;
  const goal = atLeast(GOALS[write], '×');
  const share = atLeader.followerUs / atLeader.leaderUs || undefined;
  const what = `${titleOf(row)}, CPU time of a follower relative to the leader`;
  return [
    ...NODES.map(([name, node]) =>
      target(`${titleOf(row)} ${name}, relative to valkey`, undefined, goal, ratioOf(row, node)),
    ),
    target(what, undefined, atMost(FOLLOWER_SHARE, '×'), share),
  ];
}

export function valkeyPlot(row: ValkeyRow): Plot {
  return {
    title: `${titleOf(row)} with two replicas`,
    about: `${CONNECTIONS} connections. Two of three have flushed each write before its reply.`,
    unit: 'ops/s',
    better: 'higher',
    bars: [
      ...NODES.map(([name, node]) => ({
        name: `dle, ${name}`,
        value: row[node].operationsPerSecond,
      })),
      { name: 'valkey with WAITAOF', value: row.valkey.operationsPerSecond },
    ],
  };
}
