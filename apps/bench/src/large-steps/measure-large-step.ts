import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { untilAborted } from '@dle/common/internal';
import { startRedis } from '@dle/redis/test-support';
import { ProcessCluster } from '@dle/server/testing';
import { Redis } from 'ioredis';
import { DURABLE } from '../redis-workloads.js';
import { messageOf } from '../steps.js';
import { anonymousBytesOf } from '../storage/process-memory.js';
import { LARGE_STEPS, type LargeStep, type LargeStepName } from './large-steps.js';

/** The time limit for one size at one server, including the writing and checking of the data. */
const LIMIT_MS = 90_000;
const MEMORY_EVERY_MS = 10;

/** One size of a step. A figure is missing if the step has failed before it. */
export interface LargeRow {
  readonly step: LargeStepName;
  readonly size: number;
  redisMs?: number;
  dleMs?: number;
  /** The time of dle relative to that for a tenth of the size. */
  growth?: number;
  elections?: number;
  /** The most memory of one node, without mapped files. */
  peakBytes?: number;
  error?: string;
}

export interface LargeStepOptions {
  /** The fraction of the full size. */
  readonly scale: number;
  readonly directory: string;
}

/** Runs a step at a tenth of its size and at its size, on a new Redis and on three new nodes. */
export async function measureLargeStep(
  signal: AbortSignal,
  name: LargeStepName,
  { scale, directory }: LargeStepOptions,
): Promise<[LargeRow, LargeRow]> {
  const step = LARGE_STEPS[name];
  const size = Math.ceil((step.size * scale) / 10);
  const tenth: LargeRow = { step: name, size };
  const full: LargeRow = { step: name, size: 10 * size };
  const dataDir = mkdtempSync(join(directory, 'large-'));
  const cluster = await ProcessCluster.create({ dataDir, redis: true });
  const redis = await startRedis(DURABLE, dataDir);
  try {
    cluster.startAll();
    // The first run only warms up. Cold nodes would make the growth look smaller than it is.
    for (const [at, row] of [tenth, tenth, full].entries()) {
      const time = (port: number) =>
        timeStep(signal, step, { port, key: `run${at}`, size: row.size });
      row.redisMs = await time(redis.port);
      const leader = await untilAborted(signal, cluster.leader());
      delete row.dleMs;
      try {
        row.dleMs = await watching(cluster, row, () => time(cluster.redisPorts[leader - 1]!));
      } catch (thrown) {
        signal.throwIfAborted();
        row.error = messageOf(thrown);
        full.error ??= 'not tried, because a tenth has failed';
        return [tenth, full];
      }
    }
    full.growth = full.dleMs! / tenth.dleMs!;
    return [tenth, full];
  } finally {
    await Promise.all([redis.stop(), cluster.destroy()]);
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/** Adds the elections and the memory during `work` to the row, also if it fails. */
async function watching<Result>(
  cluster: ProcessCluster,
  row: LargeRow,
  work: () => Promise<Result>,
): Promise<Result> {
  const before = await termOf(cluster);
  const look = (): void => {
    for (const { pid } of cluster.servers) {
      const bytes = anonymousBytesOf(pid);
      if (bytes !== undefined) row.peakBytes = Math.max(row.peakBytes ?? 0, bytes);
    }
  };
  const timer = setInterval(look, MEMORY_EVERY_MS);
  try {
    const result = await work();
    // Followers may still be at work on the step.
    await cluster.converged();
    if (!cluster.servers.every(({ running }) => running)) throw new Error('a node has ended');
    return result;
  } finally {
    clearInterval(timer);
    look();
    const after = await termOf(cluster);
    if (before !== undefined && after !== undefined) {
      row.elections = (row.elections ?? 0) + after - before;
    }
  }
}

async function termOf(cluster: ProcessCluster): Promise<number | undefined> {
  const terms = (await cluster.statuses()).map(({ term }) => term);
  return terms.length > 0 ? Math.max(...terms) : undefined;
}

async function timeStep(
  signal: AbortSignal,
  step: LargeStep,
  { port, key, size }: { readonly port: number; readonly key: string; readonly size: number },
): Promise<number> {
  // The client must not reconnect, because it would send the step again. Errors also reject its
  // calls.
  const redis = new Redis({ host: '127.0.0.1', port, retryStrategy: () => null });
  redis.on('error', () => {});
  const work = async (): Promise<number> => {
    const { run, check } = await step.prepare(redis, key, size).catch((cause) => {
      throw new Error(`writing the data: ${messageOf(cause)}`, { cause });
    });
    const began = performance.now();
    await run();
    const elapsedMs = performance.now() - began;
    await check();
    return elapsedMs;
  };
  const late = new AbortController();
  const tooSlow = new Error(`not done after ${LIMIT_MS / 1_000} s`);
  const timer = setTimeout(() => late.abort(tooSlow), LIMIT_MS);
  try {
    return await untilAborted(signal, untilAborted(late.signal, work()));
  } finally {
    clearTimeout(timer);
    redis.disconnect();
  }
}
