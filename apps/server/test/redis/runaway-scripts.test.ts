// @module-tag long

import { GREEDY_SCRIPTS } from '@dle/harness';
import { FlowProducer, Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { eventually, PATIENCE_MS, STEADY_ELECTION_MS } from '../support/eventually.js';

const RUNAWAYS = [
  'while true do end',
  'while true do pcall(function() while true do end end) end',
  "string.find(('a'):rep(50), ('a*'):rep(50) .. 'b')",
  "local t = {} for i = 1, math.huge do t[i] = {'x' .. i} end",
];

// Each node gets each script. Together, they run for three election timeouts.
it('twelve scripts that run away, sent to all nodes, change nothing, and cause no election', {
  timeout: 180_000,
}, async () => {
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  vi.stubEnv('DLE_STEP_TIMEOUT_MS', '500');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await ProcessCluster.create({ nodes: 3, redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  const leader = await cluster.leader(PATIENCE_MS);
  const clients = Array.from({ length: 12 }, (_, at) => {
    const redis = new Redis({ host: '127.0.0.1', port: cluster.redisPorts[at % 3]! });
    onTestFinished(() => redis.disconnect());
    return redis;
  });
  await Promise.all(clients.map((redis) => redis.incr('n')));
  const { term } = await eventually('the status of the leader', () => cluster.status(leader));
  await Promise.all(
    clients.map((redis, at) => {
      const source = `redis.call('set', 'n', 0) ${RUNAWAYS[at % RUNAWAYS.length]}`;
      return expect(redis.eval(source, 0)).rejects.toThrow(/^ERR DLE_LIMIT .*has changed nothing/);
    }),
  );
  expect(await clients[0]!.incr('n')).toBe(13);
  const after = await eventually('the status of the leader', () => cluster.status(leader));
  expect(after).toMatchObject({ role: 'leader', term });
});

async function startNode() {
  const cluster = await ProcessCluster.create({ nodes: 1, redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  await cluster.leader(PATIENCE_MS);
  const connection = { host: '127.0.0.1', port: cluster.redisPorts[0]! };
  const redis = new Redis({ ...connection, maxRetriesPerRequest: 0 });
  onTestFinished(() => redis.disconnect());
  return { connection, redis };
}

it('no script that takes memory ends a node with a small heap', { timeout: 180_000 }, async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=160');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { redis } = await startNode();
  for (const source of GREEDY_SCRIPTS) {
    const greedy = redis.eval(`redis.call('set', 'n', 1) ${source}`, 0);
    await expect(greedy, source).rejects.toThrow(/^ERR DLE_LIMIT .*has changed nothing/);
  }
  expect(await redis.incr('n')).toBe(1);
  const status = await redis.eval("return redis.status_reply(('\\n'):rep(1e7))", 0);
  expect(status === ' '.repeat(1e7)).toBe(true);
});

it('BullMQ removes a flow of 2,000 levels', { timeout: 180_000 }, async () => {
  const { connection, redis } = await startNode();
  const [producer, queue] = [new FlowProducer({ connection }), new Queue('q', { connection })];
  onTestFinished(async () => void (await Promise.all([producer.close(), queue.close()])));
  // Each part hangs below the one before: BullMQ itself recurses to add one.
  for (let part = 0; part < 20; part++) {
    const job = (level: number) => ({ name: 'j', queueName: 'q', opts: { jobId: `j${level}` } });
    let flow: Parameters<FlowProducer['add']>[0] = job(part * 100 + 99);
    for (let level = 98; level >= 0; level--)
      flow = { ...job(part * 100 + level), children: [flow] };
    const parent = { id: `j${part * 100 - 1}`, queue: 'bull:q' };
    await producer.add(part === 0 ? flow : { ...flow, opts: { ...flow.opts, parent } });
  }
  expect(await redis.exists('bull:q:j1999')).toBe(1);
  expect(await queue.remove('j0')).toBe(1);
  expect(await redis.keys('bull:q:j*')).toEqual([]);
});
