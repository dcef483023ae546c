import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { untilAborted } from '@dle/common/internal';
import { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { NODES } from '../dle-cluster.js';
import { drive, type Operate } from '../drive.js';
import type { BenchComponents } from '../in-turns.js';
import { summarize } from '../summary.js';
import { type Column, count, type Table, tableOf } from '../table.js';
import { atLeast, atMost, below, type Target, target } from '../targets.js';
import { Cgroups, dropCaches } from './cgroups.js';
import { type ColdClients, ColdData, type ColdWork, MOST_CALLERS } from './cold-work.js';

const READS_PER_SECOND = 1_000;
const BYTES_PER_SECOND = 125 * 1024 * 1024;
const MEMORY_BYTES = 256 * 1024 * 1024;
/** The size of the data of a full run. */
export const COLD_BYTES: number = 10 * MEMORY_BYTES;
const WORK_MS = 3_000;

/** The p99 of calls on a warm key, in milliseconds. */
interface WarmCalls {
  readonly getMs: number;
  readonly setMs: number;
  readonly followerMs: number;
}

export interface ColdRow extends WarmCalls {
  readonly setting: string;
  readonly call: string;
  /** Cold values that are read or replaced in a second. */
  readonly rate: number | undefined;
  readonly elections: number;
}

const COLUMNS: readonly Column<ColdRow>[] = [
  { heading: 'cold data', cell: ({ setting }) => setting, isText: true },
  { heading: 'call', cell: ({ call }) => call, isText: true },
  { heading: 'values/s', cell: ({ rate }) => count(rate) },
  { heading: 'warm GET, p99 ms', cell: ({ getMs }) => getMs.toFixed(1) },
  { heading: 'warm SET', cell: ({ setMs }) => setMs.toFixed(1) },
  { heading: 'GET at a follower', cell: ({ followerMs }) => followerMs.toFixed(1) },
  { heading: 'elections', cell: ({ elections }) => count(elections) },
];

export const COLD_NOTE: string =
  `Cold data: each node has a disk of ${count(READS_PER_SECOND)} reads a second. That needs root ` +
  'and cgroups; without them the table is missing.';

export function coldTable(rows: readonly ColdRow[]): Table {
  return tableOf('coldData', COLUMNS, rows);
}

export function coldTargets(rows: readonly ColdRow[]): Target[] {
  const of = (figure: (row: ColdRow) => number): number[] => rows.map(figure);
  const least = atLeast(READS_PER_SECOND / 2, 'ops/s');
  const slowest = Math.max(...of(({ getMs }) => getMs));
  const elections = Math.max(...of((row) => row.elections));
  return [
    target(
      'cold values, by the slowest call',
      undefined,
      least,
      Math.min(...of(({ rate }) => rate ?? Number.POSITIVE_INFINITY)),
    ),
    target('a warm GET beside cold data, p99', undefined, below(20, 'ms'), slowest),
    target('elections because of cold data', undefined, atMost(0, 'elections'), elections),
  ];
}

/**
 * Fills a cluster with `bytes` of data, and starts it with empty page caches. A full run repeats
 * the measurement with memory for a tenth of the data. Reports no row if it cannot limit the disk.
 */
export async function measureCold(
  { signal, progress }: BenchComponents,
  { directory, bytes }: { readonly directory: string; readonly bytes: number },
  note: (row: ColdRow) => void,
): Promise<void> {
  const limit = (id: number, memoryBytes?: number): Cgroups | undefined =>
    Cgroups.create(`dle-bench-${process.pid}-${id}`, {
      directory,
      readsPerSecond: READS_PER_SECOND,
      bytesPerSecond: BYTES_PER_SECOND,
      memoryBytes,
    });
  const tried = limit(0, MEMORY_BYTES);
  if (tried === undefined) return;
  tried.remove();
  const cluster = await ProcessCluster.create({ nodes: NODES, dataDir: directory, redis: true });
  const data = new ColdData(bytes);
  let groups: Cgroups[] = [];
  const stop = async (kind: NodeJS.Signals): Promise<void> => {
    await cluster.stopAll(kind);
    for (const group of groups.splice(0)) group.remove();
  };
  try {
    progress('writing');
    cluster.startAll();
    await withClients(cluster, signal, (clients) => data.write(clients, signal));
    const settings = [undefined, ...(bytes < COLD_BYTES ? [] : [MEMORY_BYTES])];
    for (const [place, memoryBytes] of settings.entries()) {
      const setting = memoryBytes === undefined ? 'after a restart' : 'ten times the memory';
      progress(setting);
      await stop('SIGTERM');
      dropCaches(directory);
      groups = cluster.servers.map(({ options }) => limit(options.id, memoryBytes)!);
      for (const [at, server] of cluster.servers.entries()) {
        server.start(undefined, [], groups[at]!.launcher);
      }
      const values = data.share / settings.length;
      const workMs = WORK_MS * Math.min(1, bytes / COLD_BYTES + 0.1);
      await withClients(cluster, signal, async (clients) => {
        // The first round lets the nodes compile their code.
        await besideProbe(clients.probe, () => sleep(workMs));
        const [, warm] = await besideProbe(clients.probe, () => sleep(workMs));
        note({ setting, call: 'none', rate: undefined, ...warm, elections: 0 });
        for (const work of data.works) {
          // The cache is emptied again, because the blocks that the previous workload has read also
          // hold values of this one.
          dropCaches(directory);
          const part = { first: place * values, values, signal };
          note({ setting, ...(await measureWork(cluster, clients, work, part)) });
        }
      });
    }
  } finally {
    await stop('SIGKILL');
    await cluster.destroy();
  }
}

interface Clients extends ColdClients {
  readonly probe: Worker;
}

async function withClients(
  cluster: ProcessCluster,
  signal: AbortSignal,
  work: (clients: Clients) => Promise<void>,
): Promise<void> {
  await untilAborted(signal, cluster.converged(120_000));
  const leader = await cluster.leader();
  const ports = {
    leader: cluster.redisPorts[leader - 1]!,
    follower: cluster.redisPorts[leader % NODES],
  };
  const redis = Array.from({ length: MOST_CALLERS }, () => new Redis(ports.leader, '127.0.0.1'));
  const probe = new Worker(new URL('./warm-probe.js', import.meta.url), { workerData: ports });
  const native = cluster.client();
  try {
    await Promise.all(redis.map((one) => one.set('warm', 'value')));
    await work({ native, redis, probe });
  } finally {
    for (const one of redis) one.disconnect();
    await Promise.all([native.close(), probe.terminate()]);
  }
}

async function measureWork(
  cluster: ProcessCluster,
  clients: Clients,
  { name, callers, values, call }: ColdWork,
  part: { readonly first: number; readonly values: number; readonly signal: AbortSignal },
): Promise<Omit<ColdRow, 'setting'>> {
  const term = async (): Promise<number> =>
    Math.max(...(await cluster.statuses()).map((status) => status.term));
  const termBefore = await term();
  const first = Math.ceil(part.first / values) * values;
  const load = { inFlight: callers, count: Math.floor(part.values / values), maxMs: WORK_MS };
  const operate: Operate = (at, caller = 0) => call(clients, first + at * values, caller);
  const [round, warm] = await besideProbe(clients.probe, () =>
    drive(operate, { ...load, signal: part.signal }),
  );
  const rate = ((round.latenciesMs.length * values) / round.elapsedMs) * 1_000;
  return { call: name, rate, ...warm, elections: (await term()) - termBefore };
}

async function besideProbe<T>(probe: Worker, work: () => Promise<T>): Promise<[T, WarmCalls]> {
  const answer = once(probe, 'message');
  probe.postMessage('start');
  const result = await work().finally(() => probe.postMessage('end'));
  const [latencies] = (await answer) as [Float64Array[]];
  const [getMs, setMs, followerMs] = latencies.map(
    (latenciesMs) => summarize([{ elapsedMs: 1, latenciesMs }]).p99Ms,
  ) as [number, number, number];
  return [result, { getMs, setMs, followerMs }];
}
