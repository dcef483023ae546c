import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '@dle/common';
import { callerOf } from '@dle/net/test-support';
import { FaultProxy } from '@dle/net/testing';
import { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { NODES } from '../dle-cluster.js';
import { median } from '../summary.js';
import { type Column, type Table, tableOf } from '../table.js';
import { atMost, type Target, target } from '../targets.js';
import type { Fault } from './faults.js';

const BEFORE_MS = 3_000;
/** The cluster counts as recovered when no call was slow for this time. */
const QUIET_MS = 3_000;
const LONGEST_MS = 30_000;
const PAUSE_MS = 50;
const TIMEOUT_MS = 3_000;
/**
 * A call counts as slow if it takes this much more than twice the usual time. That allows for the
 * noise of a shared machine.
 */
const NOISE_MS = 25;
const TARGET_SECONDS = 20;

export interface SlowNodeRow {
  readonly fault: string;
  /** Seconds from the fault to the end of the last slow or failed call. */
  readonly native: number;
  readonly redis: number;
}

const COLUMNS: readonly Column<SlowNodeRow>[] = [
  { heading: 'the leader and master', cell: ({ fault }) => fault, isText: true },
  { heading: 'put is usual after s', cell: ({ native }) => native.toFixed(1) },
  { heading: 'SET with sentinels after s', cell: ({ redis }) => redis.toFixed(1) },
];

export const SLOW_NODE_NOTE: string =
  `Usual: for ${QUIET_MS / 1_000} s, each call takes at most twice the median before the fault, ` +
  `plus ${NOISE_MS} ms. The run gives up after ${LONGEST_MS / 1_000} s.`;

export function slowNodeTable(rows: readonly SlowNodeRow[]): Table {
  return tableOf('slowNode', COLUMNS, rows);
}

export function slowNodeTarget({ fault, native, redis }: SlowNodeRow): Target {
  const what = `time until clients have their usual latency, if ${fault}`;
  return target(what, undefined, atMost(TARGET_SECONDS, 's'), Math.max(native, redis));
}

/** Starts a cluster, and lets `fault` hit the node that is its leader and master. */
export async function measureSlowNode(directory: string, fault: Fault): Promise<SlowNodeRow> {
  const proxies: FaultProxy[] = [];
  const front = (id: number, port: number): Promise<string> => {
    const options = { target: `127.0.0.1:${port}`, callerOf };
    proxies[id - 1] = new FaultProxy({ clock: systemClock }, options);
    return proxies[id - 1]!.listen();
  };
  const dataDir = mkdtempSync(join(directory, 'slow-node-'));
  const cluster = await ProcessCluster.create({
    nodes: NODES,
    dataDir,
    redis: true,
    front,
  });
  const [server, ...others] = cluster.servers;
  const client = cluster.client();
  const sentinels = cluster.redisPorts.slice(1).map((port) => ({ host: '127.0.0.1', port }));
  const redis = new Redis({
    sentinels,
    name: 'dle',
    failoverDetector: true,
    lazyConnect: true,
    commandTimeout: TIMEOUT_MS,
    // As docs/redis-failover.md advises: a process that hangs cannot close its connections.
    socketTimeout: TIMEOUT_MS,
  });
  redis.on('error', () => {});
  let isOver = false;
  try {
    const slowDisk = new URL(`./slow-disk.js?${fault.disk}`, import.meta.url).href;
    server!.start(undefined, fault.disk === undefined ? [] : ['--import', slowDisk]);
    for (const other of others) other.start();
    await cluster.converged();
    await client.transferLeadership(1);
    // The sentinels choose the leader when a client first asks.
    await redis.set('key', 'value');
    const faultAt = performance.now() + BEFORE_MS;
    const measured = Promise.all([
      secondsUntilUsual(() => client.put('key', 'value', { timeoutMs: TIMEOUT_MS }), faultAt),
      secondsUntilUsual(() => redis.set('key', 'value'), faultAt),
    ]);
    await sleep(BEFORE_MS);
    const delayLinks = (delayMs: number): void => {
      for (const { options } of others) {
        proxies[0]!.both({ delayMs }, `${options.id}`);
        proxies[options.id - 1]!.both({ delayMs }, '1');
      }
    };
    const lasting = fault.begin({ server: server!, delayLinks, isOver: () => isOver });
    const [native, ofRedis] = await measured;
    isOver = true;
    await lasting;
    if (native === 0 && ofRedis === 0) throw new Error('the fault has slowed no call');
    return {
      fault: fault.name,
      native,
      redis: ofRedis,
    };
  } finally {
    isOver = true;
    redis.disconnect();
    await client.close();
    await server!.stop('SIGKILL');
    await Promise.all([cluster.destroy(), ...proxies.map((proxy) => proxy.close())]);
  }
}

async function secondsUntilUsual(call: () => Promise<unknown>, faultAt: number): Promise<number> {
  const before: number[] = [];
  let slowUntil = faultAt;
  while (performance.now() < Math.min(slowUntil + QUIET_MS, faultAt + LONGEST_MS)) {
    const began = performance.now();
    const isDone = await call().then(
      () => true,
      () => false,
    );
    const ended = performance.now();
    if (ended < faultAt) before.push(ended - began);
    else if (!isDone || ended - began > 2 * median(before) + NOISE_MS) slowUntil = ended;
    await sleep(PAUSE_MS);
  }
  return (slowUntil - faultAt) / 1_000;
}
