// @module-tag long

/** The commands `dle` and `dle-server` together: flags, output, exit codes and signals. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ProcessCluster } from '../../src/testing/index.js';
import { dle, withoutNotices } from '../support/dle-command.js';

/** Only a cluster that hangs needs this long, even on a busy machine. */
const TIMEOUT_MS = 50_000;

let cluster: ProcessCluster;

// The tests share the cluster, and the last one changes its members.
beforeAll(async () => {
  cluster = await ProcessCluster.create();
  cluster.startAll();
  await cluster.converged(TIMEOUT_MS);
});

afterAll(() => cluster.destroy());

/** Runs `dle` with the address of node `id` only. */
async function run(id: number, ...words: string[]) {
  const result = await dle([
    ...words,
    '--endpoints',
    cluster.server(id).address,
    '--timeout',
    '60s',
  ]);
  return { ...result, stdout: result.stdout.toString() };
}

/** Runs an idempotent command again if an election has left its outcome unknown. */
async function untilKnown(id: number, ...words: string[]) {
  for (;;) {
    const result = await run(id, ...words);
    if (!result.stderr.includes('DLE_OUTCOME_UNKNOWN')) return result;
  }
}

function failure(text: string): object {
  return { exitCode: 1, stderr: expect.stringContaining(text) };
}

it('dle writes, reads and deletes through any node', async () => {
  expect(await untilKnown(1, 'put', 'key', 'value')).toMatchObject({ exitCode: 0 });
  await cluster.converged(TIMEOUT_MS);
  expect(await run(2, 'get', 'key', '--level', 'stale')).toMatchObject({ stdout: 'value' });
  expect(await run(3, 'del', 'key')).toMatchObject({ exitCode: 0 });
  expect(await run(1, 'get', 'key')).toMatchObject({ exitCode: 1 });
  expect(await run(2, 'del', 'key')).toMatchObject({ exitCode: 1 });
  expect(await run(3, 'status', '--json')).toMatchObject({ exitCode: 0 });
});

it('dle refuses keys and values that are too large, with a clear error', async () => {
  const file = join(cluster.dataDir, 'large');
  writeFileSync(file, Buffer.alloc(10 * 1024 ** 2));
  expect(await run(1, 'put', 'k', '--value-file', file)).toMatchObject(
    failure('DLE_VALUE_TOO_LARGE'),
  );
  expect(await run(1, 'put', 'k'.repeat(5_000), 'v')).toMatchObject(failure('DLE_KEY_TOO_LARGE'));
});

it('dle transfer exits with 1 if the leader refuses', async () => {
  expect(await run(1, 'transfer', '9')).toMatchObject(failure('DLE_TRANSFER_FAILED'));
});

it('SIGTERM stops a node with exit code 0, and the node restarts with its data', async () => {
  await using client = cluster.client();
  await client.put('kept', 'yes', { timeoutMs: TIMEOUT_MS, exactlyOnce: true });
  const codes = await Promise.all(cluster.servers.map((server) => server.stop('SIGTERM')));
  expect(codes).toEqual([0, 0, 0]);
  cluster.startAll();
  expect(`${await client.get('kept', { timeoutMs: TIMEOUT_MS })}`).toBe('yes');
  await cluster.converged(TIMEOUT_MS);
});

it('a wiped member exits with 1 and instructions, by which dle replaces it', async () => {
  const wiped = cluster.server(3);
  await wiped.stop('SIGKILL');
  rmSync(join(cluster.dataDir, 'node-3'), { recursive: true });
  wiped.start();
  expect(await wiped.exited()).toBe(1);
  expect(wiped.log()).toContain('DLE_WIPED_MEMBER');
  expect(wiped.log()).toContain('dle member replace 3 NEW_ID@HOST:PORT');

  const { server } = await cluster.addServer();
  server.start();
  await cluster.eventually('a node that waits', () => cluster.status(4), TIMEOUT_MS);
  const replaced = await untilKnown(1, 'member', 'replace', '3', `4@${server.address}`);
  expect([replaced.exitCode, withoutNotices(replaced.stderr)]).toEqual([0, '']);
  await cluster.converged(TIMEOUT_MS);
  const { members } = JSON.parse((await run(2, 'member', 'list', '--json')).stdout);
  expect(members).toMatchObject([1, 2, 4].map((id) => ({ id, kind: 'voter' })));
});
