import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@dle/client';
import { comparedWatch } from '@dle/client/testing';
import { NEWEST_CLUSTER_VERSION } from '@dle/protocol/internal';
import { LogStore } from '@dle/storage';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { OLDEST_SERVED } from '../../src/base/shared/cluster-version.js';
import { restoreState } from '../../src/cluster/backup/restore.js';
import { withSurvivingState } from '../../src/cluster/backup/surviving-log.js';
import { createNode, type DleNode, type NodeOptions } from '../../src/index.js';
import { createClusterOfVersion, freePorts } from '../../src/testing/process-cluster.js';

/** Starts a single node in a cluster of this level. */
async function startAt(
  level: number,
  options: NodeOptions = {},
): Promise<{ node: DleNode; client: Client }> {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-level-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [port] = (await freePorts(1)) as [number];
  await createClusterOfVersion(level, dataDir, port);
  const node = await createNode({ id: 1, port, dataDir, ...options });
  const client = new Client(node.address);
  onTestFinished(async () => {
    await client.close();
    await node.close();
  });
  return { node, client };
}

it('the leader deletes expired keys as soon as it has raised the cluster version', async () => {
  const { client } = await startAt(1);
  await client.put('before', '1');
  await client.put('short', '1', { ttlMs: 200 });
  const session = await client.session();
  await client.put('owned', '1', { session });
  for await (const { changes } of comparedWatch(client, { key: 'short' }, { after: 0 })) {
    if (changes.some(({ type }) => type === 'del')) break;
  }
  await session.close();
  expect(await client.get('owned')).toBeUndefined();
  expect(await client.get('before')).toBeDefined();
});

it('a lone node raises cluster version 8, and keeps the keys of the cluster itself', async () => {
  const { node, client } = await startAt(8);
  const session = await client.session();
  await client.put('owned', '1', { session });
  await client.put('key', '1', { ttlMs: 60_000 });
  await client.touch('key', { ttlMs: 600_000 });
  expect((await client.entry('key')).ttlMs).toBeGreaterThan(60_000);
  expect(node.status().level).toBe(OLDEST_SERVED.version);
  await client.finishUpgrade();
  expect(node.status().level).toBe(NEWEST_CLUSTER_VERSION);
  await session.close();
  expect(await client.get('owned')).toBeUndefined();
});

it('a node does not start if its cluster needs a newer release', async () => {
  const { node } = await startAt(NEWEST_CLUSTER_VERSION + 1);
  await expect(node.closed).rejects.toMatchObject({
    code: 'DLE_FORMAT',
    message: expect.stringContaining('start the node with a newer release'),
  });
});

it('pops get receipts by default as soon as the cluster version is raised', async () => {
  const [redisPort] = (await freePorts(1)) as [number];
  const { node } = await startAt(8, { redisPort, redisRedeliver: ['other'] });
  const redis = new Redis(redisPort, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  await redis.rpush('jobs', 'a', 'b');
  const added = vi.spyOn(node.internals.consensus!.replica.counts.receipts as Set<string>, 'add');
  expect([await redis.lpop('jobs'), added.mock.calls.length]).toEqual(['a', 1]);
  expect(await redis.info('stats')).toContain('dle_redeliver0:prefix=other,pops=0\r\n');
});

it('a node leaves the oldest cluster version that it serves as it is', async () => {
  const level = OLDEST_SERVED.version;
  const { node, client } = await startAt(level);
  await client.put('short', '1', { ttlMs: 100 });
  await expect.poll(() => client.get('short'), { timeout: 20_000 }).toBeUndefined();
  expect(node.status().level).toBe(level);
  expect(node.internals.consensus!.raft.core.configuration!.index).toBe(1);
});

it('a survivor of cluster version 1 is recovered with all keys, and raised', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'dle-recovered-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const archive = join(import.meta.dirname, 'testdata/reserved-keys.tar.gz');
  execFileSync('tar', ['xzf', archive, '-C', dataDir]);
  const [port] = (await freePorts(1)) as [number];
  // Some of the keys look like those of tokens.
  const made = { id: 1, address: `127.0.0.1:${port}`, keepsTokens: false };
  await using store = await LogStore.open(join(dataDir, 'data/node-1'), { replicated: true });
  await withSurvivingState(store, { cluster: 'old', addresses: [] }, (state) =>
    restoreState(join(dataDir, 'node-1'), state, made),
  );
  await using node = await createNode({ id: 1, port, dataDir });
  await using client = new Client(node.address);
  await client.increment('new');
  expect(node.status()).toMatchObject({ level: OLDEST_SERVED.version, keys: 12 });
});
