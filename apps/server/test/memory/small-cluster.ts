import { rmdirSync } from 'node:fs';
import { connect } from 'node:net';
import { expect, onTestFinished, type TestContext, vi } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { STEADY_ELECTION_MS } from '../support/eventually.js';
import { createCgroup, entering, NO_CGROUP } from './cgroups.js';

export const LONG_WAIT_MS = 150_000;

/** Starts three nodes, with node 1 as the leader. `start` gives a node a cgroup of 256 MiB. */
export async function smallCluster(test: TestContext) {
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
export async function expectAllWell(cluster: ProcessCluster): Promise<void> {
  await cluster.converged(LONG_WAIT_MS);
  expect(cluster.servers.filter(({ running }) => !running)).toEqual([]);
}

/** Sends one pipeline to the leader. A client library would take as much time as a node does. */
export async function expectAllOk(
  cluster: ProcessCluster,
  commands: readonly string[],
): Promise<void> {
  const socket = connect(cluster.redisPorts[0]!, '127.0.0.1');
  socket.write(`${commands.join('\r\n')}\r\nQUIT\r\n`);
  const replies = (await socket.toArray()).join('');
  expect(replies.replaceAll('+OK\r\n', '').slice(0, 500)).toBe('');
  expect(replies.length).toBe('+OK\r\n'.length * (commands.length + 1));
}

export const numbers = (from: number, count: number) =>
  Array.from({ length: count }, (_, n) => from + n);
