// @module-tag long

import { setTimeout as sleep } from 'node:timers/promises';
import { rounds } from '@dle/common/test-support';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import Redlock from 'redlock';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { eventually, PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

vi.setConfig({ testTimeout: 300_000 });

/** The node that is never killed. */
const STEADY = 3;
const KILLS = rounds(4);
/** Longer than the test, so that no lock or window ends by time. */
const LONG_MS = 600_000;

let cluster: ProcessCluster;

async function startCluster(...flags: string[]): Promise<void> {
  cluster = await ProcessCluster.create({ nodes: 3, redis: true, flags });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
}

const addressOf = (id: number) => ({ host: '127.0.0.1', port: cluster.redisPorts[id - 1]! });

function connect(): Redis {
  const redis = new Redis(addressOf(STEADY));
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** Kills a leader that is not the steady node, and waits until it has caught up again. */
async function killLeader(): Promise<void> {
  await using admin = cluster.client();
  const id = await eventually('another leader', async () => {
    const leader = await cluster.leader(PATIENCE_MS);
    if (leader !== STEADY) return leader;
    // A transfer fails while the other members are behind.
    await admin.transferLeadership().catch(() => {});
    return undefined;
  });
  await cluster.server(id).stop('SIGKILL');
  await cluster.leader(PATIENCE_MS);
  cluster.server(id).start();
  await eventually('the killed node', async () => (await cluster.status(id))?.leader || undefined);
}

/** Runs `work` again and again. The returned function ends that, and rejects if it has failed. */
function repeat(work: (round: number) => Promise<unknown>): () => Promise<number> {
  let isOver = false;
  const running = (async () => {
    let round = 0;
    for (; !isOver; await sleep(10)) await work(round++);
    return round;
  })();
  // The caller gets the failure later.
  running.catch(() => {});
  return () => {
    isOver = true;
    return running;
  };
}

it('BullMQ, redlock and a rate limiter lose nothing when leaders are killed', async () => {
  // None of their scripts may count as a pop.
  await startCluster();
  const connection = addressOf(STEADY);
  const queue = new Queue('steady', { connection });
  const runs = new Map<string, number>();
  const problems: unknown[] = [];
  const run = async ({ name }: { name: string }) => void runs.set(name, (runs.get(name) ?? 0) + 1);
  const worker = new Worker('steady', run, { connection, concurrency: 4, lockDuration: LONG_MS });
  worker.on('error', (error) => problems.push(error));
  worker.on('failed', (_job, error) => problems.push(error));
  // Through a node that is killed, BullMQ may run a job twice, but must not lose it.
  const exposed = new Queue('exposed', { connection: addressOf(1) }).on('error', () => {});
  const done = new Set<string>();
  const exposedWorker = new Worker('exposed', async ({ name }) => void done.add(name), {
    connection: addressOf(2),
    lockDuration: 2_000,
    stalledInterval: 1_000,
    maxStalledCount: 100,
  }).on('error', () => {});
  onTestFinished(async () => {
    await Promise.all([queue.close(), exposed.close(), worker.close(), exposedWorker.close()]);
  });

  const acknowledged: string[] = [];
  const limiter = new RateLimiterRedis({ storeClient: connect(), points: 1e9, duration: LONG_MS });
  let holders = 0;
  const lockers = [0, 1].map(() => {
    const redlock = new Redlock([connect() as never], { retryCount: -1, retryDelay: 20 });
    redlock.on('clientError', (error) => problems.push(error));
    return repeat(async () => {
      const lock = await redlock.lock('resource', LONG_MS);
      expect(++holders).toBe(1);
      await sleep(2);
      holders--;
      await lock.unlock();
    });
  });
  const adding = repeat((at) => queue.add(`${at}`, {}, { delay: at % 3 === 0 ? 50 : 0 }));
  const addingExposed = repeat((at) =>
    exposed.add(`${at}`, {}).then(
      () => acknowledged.push(`${at}`),
      // Its node may have no leader yet.
      () => {},
    ),
  );
  const counting = repeat(async (at) => {
    expect((await limiter.consume('user')).consumedPoints).toBe(at + 1);
  });

  for (let kill = 0; kill < KILLS; kill++) await killLeader();
  const [added] = await Promise.all(
    [adding, addingExposed, counting, ...lockers].map((end) => end()),
  );
  await eventually('all jobs', async () => {
    // After an error of the worker, its job stays locked.
    expect(problems).toEqual([]);
    return (await queue.getCompletedCount()) === added;
  });
  await eventually('all acknowledged jobs', () => acknowledged.every((name) => done.has(name)));
  expect(problems).toEqual([]);
  expect([runs.size, new Set(runs.values())]).toEqual([added, new Set([1])]);
  expect(acknowledged.length).toBeGreaterThan(0);
  expect(await queue.getJobCountByTypes('wait', 'delayed', 'active')).toBe(0);
});

it("BullMQ's drain of 10,000 jobs finishes, and causes no election", {
  tags: 'release',
}, async () => {
  // Other tests take processor time away from the script.
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  await startCluster();
  const queue = new Queue('drained', { connection: addressOf(STEADY) });
  onTestFinished(() => queue.close());
  const jobs = Array.from({ length: 100 }, (_, at) => ({ name: 'job', data: { at } }));
  for (let added = 0; added < 10_000; added += jobs.length) await queue.addBulk(jobs);
  const termNow = async () => (await cluster.status(await cluster.leader(PATIENCE_MS)))!.term;
  const term = await termNow();
  await queue.drain();
  expect(await queue.count()).toBe(0);
  expect(await termNow()).toBe(term);
});
