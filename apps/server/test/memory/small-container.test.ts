// @module-tag long

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { freePorts } from '../../src/testing/process-cluster.js';
import { eventually, STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, entering, NO_CGROUP } from './cgroups.js';

const PROGRAM = join(import.meta.dirname, '../../bin/dle-server.js');
const MIB = 1024 * 1024;
const ADVICE =
  / has 512 MiB of memory, and the call needs at least \d+ MiB; the limit grows up to \d+ with 1920 MiB$/;

it('a node in 512 MiB refuses what does not fit, and goes on', {
  timeout: 300_000,
}, async (test) => {
  const cgroup = createCgroup(512);
  if (cgroup === undefined) return test.skip(NO_CGROUP);
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-small-'));
  const [port, redisPort] = (await freePorts(2)) as [number, number];
  const flags = { port, 'redis-port': redisPort, 'data-dir': dataDir, 'step-timeout-ms': 120_000 };
  const words = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const [shell, ...enter] = entering(cgroup);
  const child = spawn(shell!, [...enter, process.execPath, PROGRAM, ...words]);
  const ended = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
    rmdirSync(cgroup);
    rmSync(dataDir, { recursive: true });
  });
  let log = '';
  child.stdout.on('data', (chunk) => {
    log += chunk;
  });
  await eventually('a leader', () => log.includes('leader in term'));
  expect(log.split('\n')[0]).toMatch(/with 512 MiB of memory .* it may write 36 MiB/);
  const redis = new Redis(redisPort, '127.0.0.1', { retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());

  await redis.set('fits', Buffer.alloc(30 * MIB));
  for (let part = 0; part < 30; part++) {
    const members = Array.from({ length: 1_000 }, (_, at) => `${part} ${at}`.padEnd(10_000));
    await redis.rpush('list', ...members);
  }
  const calls = {
    request: () => redis.set('key', Buffer.alloc(250 * MIB)),
    sort: () => redis.sort('list', 'LIMIT', 0, 1, 'ALPHA'),
    reply: () => redis.lpop('list', 30_000),
    bytes: () => redis.copy('list', 'other'),
    keys: () => redis.eval("for i = 1, 1e6 do redis.call('SET', i, '', 'EX', 999) end", 0),
    script: () => redis.eval("return #redis.call('LRANGE', 'list', 0, -1)", 0),
  };
  for (const [name, call] of Object.entries(calls))
    await expect(call(), name).rejects.toThrow(ADVICE);
  await expect(redis.set('key', Buffer.alloc(99 * MIB))).rejects.toThrow('at least 776 MiB');
  expect([await redis.llen('list'), await redis.dbsize()]).toEqual([30_000, 2]);
});

it('a node says at its start that it needs 256 MiB, and how many connections fit', async (test) => {
  const cgroup = createCgroup(200) ?? test.skip(NO_CGROUP);
  const cluster = await ProcessCluster.create({ nodes: 1, http: true });
  onTestFinished(async () => {
    await cluster.destroy();
    rmdirSync(cgroup);
  });
  cluster.server(1).start(undefined, [], entering(cgroup));
  await cluster.converged();
  expect(cluster.server(1).log()).toContain('has 200 MiB of memory, and needs at least 256 MiB');
  expect(await (await cluster.http(1, '/metrics')).text()).toMatch(/^dle_connections_limit 682$/m);
});

it('a node in 256 MiB releases the replies of a pipeline as it sends them', async (test) => {
  const cgroup = createCgroup(256) ?? test.skip(NO_CGROUP);
  const cluster = await ProcessCluster.create({ nodes: 1, redis: true });
  onTestFinished(async () => {
    await cluster.destroy();
    rmdirSync(cgroup);
  });
  cluster.server(1).start(undefined, [], entering(cgroup));
  await cluster.converged();
  await using client = cluster.client();
  await client.put('page', Buffer.alloc(100_000));
  const socket = connect(cluster.redisPorts[0]!, '127.0.0.1');
  socket.write(`${`MGET${' page'.repeat(20)}\r\n`.repeat(256)}QUIT\r\n`);
  let received = 0;
  for await (const chunk of socket) received += chunk.length;
  expect(received).toBeGreaterThan(256 * 2_000_000);
});

it('a node below a group of 512 MiB refuses the replies and calls that only a larger member could hold', {
  tags: 'release',
  timeout: 120_000,
}, async (test) => {
  const cgroup = createCgroup(512);
  if (cgroup === undefined) return test.skip(NO_CGROUP);
  const inner = join(cgroup, 'inner');
  mkdirSync(inner);
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  const cluster = await ProcessCluster.create({ nodes: 2, redis: true });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await cluster.destroy();
    for (const folder of [inner, cgroup]) rmdirSync(folder);
  });
  cluster.server(1).start();
  cluster.server(2).start(undefined, [], entering(inner));
  await cluster.converged();
  await using client = cluster.client();
  await client.transferLeadership(1);
  const [large, small] = cluster.redisPorts.map((port) => {
    const redis = new Redis(port, '127.0.0.1', { retryStrategy: () => null });
    onTestFinished(() => redis.disconnect());
    return redis;
  }) as [Redis, Redis];

  await large.set('key', Buffer.alloc(80 * MIB));
  await expect(small.getdel('key')).rejects.toThrow(
    /DLE_LIMIT .* changed nothing.* connection has 512 MiB of memory, and the call needs at least 802 MiB/,
  );
  expect((await small.getBuffer('key'))?.length).toBe(80 * MIB);
  expect((await large.getdelBuffer('key'))?.length).toBe(80 * MIB);

  await client.transferLeadership(2);
  await expect(large.set('key', Buffer.alloc(80 * MIB))).rejects.toThrow(
    /DLE_LIMIT .* The leader has 512 MiB of memory, and the call needs at least 620 MiB/,
  );
});
