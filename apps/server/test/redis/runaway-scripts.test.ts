// @module-tag long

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

it('twenty scripts that run away, sent to all nodes, change nothing, and cause no election', {
  timeout: 180_000,
}, async () => {
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  vi.stubEnv('DLE_STEP_TIMEOUT_MS', '500');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cluster = await ProcessCluster.create({ nodes: 3, redis: true });
  onTestFinished(() => cluster.destroy());
  cluster.startAll();
  const leader = await cluster.leader(PATIENCE_MS);
  const clients = Array.from({ length: 20 }, (_, at) => {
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
  expect(await clients[0]!.incr('n')).toBe(21);
  const after = await eventually('the status of the leader', () => cluster.status(leader));
  expect(after).toMatchObject({ role: 'leader', term });
});
