// @module-tag long

import { rmdirSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, it, onTestFinished, type TestContext, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, entering, memoryMb, NO_CGROUP } from './cgroups.js';
import { inTurn } from './small-nodes.js';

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

/** Sends one pipeline to the leader. A client library would take as much time as a node does. */
async function expectAllOk(cluster: ProcessCluster, commands: readonly string[]): Promise<void> {
  const socket = connect(cluster.redisPorts[0]!, '127.0.0.1');
  socket.write(`${commands.join('\r\n')}\r\nQUIT\r\n`);
  const replies = (await socket.toArray()).join('');
  expect(replies.replaceAll('+OK\r\n', '').slice(0, 500)).toBe('');
  expect(replies.length).toBe('+OK\r\n'.length * (commands.length + 1));
}

const numbers = (from: number, count: number) => Array.from({ length: count }, (_, n) => from + n);

it('nodes in 256 MiB serve 20 clients that send long pipelines at the same time', async (test) => {
  const { cluster } = await smallCluster(test);
  const send = (sender: number): Promise<void> =>
    expectAllOk(
      cluster,
      numbers(0, 8_000).map((n) => `SET ${sender}:${n} 1 EX 999`),
    );
  await Promise.all(numbers(0, 20).map(send));
  await expectAllWell(cluster);
});

for (const [name, role, tags] of [
  ['put', 'leader', 'soak'],
  ['del', 'leader', inTurn(0)],
  ['put', 'follower', inTurn(1)],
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
const PIPELINE = 2_000;
const keyOf = (n: number): string => `sess:${(Math.imul(n, 2654435761) >>> 0).toString(16)}`;
const sessionOf = (n: number): string => `{"user":${n},"csrf":"${keyOf(n + 7)}"}`.padEnd(200);

it('nodes in 256 MiB hold a million sessions through a backup, a kill and a new node', {
  tags: 'release',
}, async (test) => {
  const { cluster, start } = await smallCluster(test);
  for (let from = 0; from < SESSIONS; from += PIPELINE) {
    const sets = numbers(from, PIPELINE).map((n) => `SET ${keyOf(n)} '${sessionOf(n)}' EX 86400`);
    await expectAllOk(cluster, sets);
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
