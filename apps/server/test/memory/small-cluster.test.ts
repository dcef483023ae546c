// @module-tag long

import { rmdirSync } from 'node:fs';
import { connect } from 'node:net';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, type TestContext, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, entering, memoryMb, NO_CGROUP } from './cgroups.js';

const LONG_WAIT_MS = 150_000;

/** Starts three nodes, with node 1 as the leader. `start` gives a node a cgroup of 256 MiB. */
async function smallCluster(test: TestContext) {
  const cgroups: string[] = [];
  vi.stubEnv('DLE_ELECTION_TIMEOUT_MS', `${STEADY_ELECTION_MS}`);
  const cluster = await ProcessCluster.create({ nodes: 3, redis: true });
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await cluster.destroy();
    for (const cgroup of cgroups) rmdirSync(cgroup);
  });
  const start = (id: number): void => {
    const cgroup = createCgroup(256) ?? test.skip(NO_CGROUP);
    cgroups.push(cgroup);
    cluster.server(id).start(undefined, [], entering(cgroup));
  };
  for (const id of [1, 2, 3]) start(id);
  await cluster.converged();
  await using client = cluster.client();
  await client.transferLeadership(1);
  return { cluster, start };
}

/** Waits until each node has applied everything. A node that the system has killed fails this. */
async function expectAllWell(cluster: ProcessCluster): Promise<void> {
  await cluster.converged(LONG_WAIT_MS);
  expect(cluster.servers.filter(({ running }) => !running)).toEqual([]);
}

it('nodes in 256 MiB serve 20 clients that send long pipelines at the same time', async (test) => {
  const { cluster } = await smallCluster(test);
  const commands = 8_000;
  const send = async (sender: number): Promise<string> => {
    const socket = connect(cluster.redisPorts[0]!, '127.0.0.1');
    const sets = Array.from({ length: commands }, (_, n) => `SET ${sender}:${n} 1 EX 999\r\n`);
    socket.write(`${sets.join('')}QUIT\r\n`);
    return (await socket.toArray()).join('');
  };
  const replies = await Promise.all(Array.from({ length: 20 }, (_, sender) => send(sender)));
  const allOk = '+OK\r\n'.repeat(commands + 1);
  expect(replies.filter((text) => text !== allOk).length).toBe(0);
  await expectAllWell(cluster);
});

for (const [name, role, tags] of [
  ['put', 'leader', 'soak'],
  ['del', 'leader', 'release'],
  ['put', 'follower', 'release'],
  ['del', 'follower', 'soak'],
] as const) {
  it(`nodes in 256 MiB serve 50 clients that each call ${name} for 4,000 sessions at once, at a ${role}`, {
    tags,
  }, async (test) => {
    const { cluster } = await smallCluster(test);
    const load = async (sender: number): Promise<number> => {
      await using client = cluster.client([cluster.server(role === 'leader' ? 1 : 2).address]);
      const timeoutMs = LONG_WAIT_MS;
      const calls = {
        put: (key: string) => client.put(key, 'x'.repeat(100), { ttlMs: 999_000, timeoutMs }),
        del: (key: string) => client.del(key, { timeoutMs }),
      };
      const keys = Array.from({ length: 4_000 }, (_, n) => `${sender}:${n}`);
      const results = await Promise.allSettled(keys.map((key) => calls[name](key)));
      return results.filter(({ status }) => status === 'fulfilled').length;
    };
    const done = await Promise.all(Array.from({ length: 50 }, (_, sender) => load(sender)));
    expect(new Set(done)).toEqual(new Set([4_000]));
    await expectAllWell(cluster);
  });
}

const SESSIONS = 1_000_000;
const keyOf = (n: number): string => `sess:${(Math.imul(n, 2654435761) >>> 0).toString(16)}`;
const sessionOf = (n: number): string => `{"user":${n},"csrf":"${keyOf(n + 7)}"}`.padEnd(200);
const numbers = (from: number, count: number) => Array.from({ length: count }, (_, n) => from + n);

it('nodes in 256 MiB hold a million sessions through a backup, a kill and a new node', {
  tags: 'release',
}, async (test) => {
  const { cluster, start } = await smallCluster(test);
  const redis = new Redis(cluster.redisPorts[0]!, '127.0.0.1', { retryStrategy: () => null });
  onTestFinished(() => redis.disconnect());
  for (let from = 0; from < SESSIONS; from += 500) {
    const sets = numbers(from, 500).map((n) => ['set', keyOf(n), sessionOf(n), 'EX', 86_400]);
    const replies = await redis.pipeline(sets).exec();
    expect(replies!.find(([error]) => error !== null)).toBeUndefined();
  }

  await using client = cluster.client();
  let records = 0;
  // This is the timeout of `dle backup`.
  for await (const part of client.backup({ timeoutMs: 60_000 })) records += part.count;
  expect(records).toBeGreaterThanOrEqual(SESSIONS);

  await expectAllWell(cluster);
  await cluster.server(1).stop('SIGKILL');
  await cluster.leader(LONG_WAIT_MS);
  start(1);
  await expectAllWell(cluster);

  const { advertised } = await cluster.addServer();
  start(4);
  await cluster.eventually('a node that waits', () => cluster.status(4), LONG_WAIT_MS);
  await client.addMember(4, advertised, { timeoutMs: LONG_WAIT_MS });
  await expectAllWell(cluster);
  expect(cluster.server(4).log()).toContain('receiving a snapshot');

  await using atNewNode = cluster.client([advertised]);
  for (let n = 0; n < SESSIONS; n += 997) {
    const found = await atNewNode.get(keyOf(n), { level: 'stale' });
    expect(found?.toString()).toBe(sessionOf(n));
  }

  const areSmall = async () =>
    cluster.servers.every(({ pid }) => memoryMb(pid!) < 150) || undefined;
  await cluster.eventually('nodes that have returned memory', areSmall, LONG_WAIT_MS);
});
