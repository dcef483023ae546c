// @module-tag release

import { expect, it } from 'vitest';
import { memoryMb } from './cgroups.js';
import {
  expectAllOk,
  expectAllWell,
  LONG_WAIT_MS,
  numbers,
  smallCluster,
} from './small-cluster.js';

const SESSIONS = 1_000_000;
const PIPELINE = 2_000;
const keyOf = (n: number): string => `sess:${(Math.imul(n, 2654435761) >>> 0).toString(16)}`;
const sessionOf = (n: number): string => `{"user":${n},"csrf":"${keyOf(n + 7)}"}`.padEnd(200);

it('nodes in 256 MiB hold a million sessions through a backup, a kill and a new node', async (test) => {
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
