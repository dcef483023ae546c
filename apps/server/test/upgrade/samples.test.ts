// @module-tag long

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { type Client, json } from '@dle/client';
import { parseAddress, type Sockets } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { OLDEST_SERVED } from '../../src/base/shared/cluster-version.js';
import { connect, REDIS_PORT } from '../redis/redis-cluster.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

/**
 * Has a folder for each release: the directories of three nodes, of which one was killed, a backup,
 * and what the clients of that release have read. These files must never change.
 */
const SAMPLES = join(import.meta.dirname, 'samples');
/** Clusters of 0.1.0 with special contents, whose nodes were all killed. */
const TESTDATA = join(import.meta.dirname, 'testdata');
const DLE_BIN = join(import.meta.dirname, '../../../dle/bin/dle.js');
const IDS = [1, 2, 3];
/** Less than a year after the samples were made. They have a key that lives for a year. */
const SOON_AFTER = Date.UTC(2027, 5, 1);

/** A write to a stored collection of each type. */
const ADDITIONS: Readonly<Record<string, readonly string[]>> = {
  hash: ['HSET', 'new', '1'],
  list: ['RPUSH', 'new'],
  set: ['SADD', 'new'],
  zset: ['ZADD', '1', 'new'],
  stream: ['XADD', '*', 'new', '1'],
};

interface RedisKey {
  readonly type: string;
  readonly expires: boolean;
  readonly value: unknown;
}

onVirtualTime();

const RELEASES = readdirSync(SAMPLES);
const backupOf = (release: string): string => join(SAMPLES, release, 'sample.backup.gz');
const WITH_BACKUP = RELEASES.filter((release) => existsSync(backupOf(release)));
/** Large backups whose contents CI reads in their clusters, and in the backups of later releases. */
const SIMILAR_BACKUPS = ['2027ef1', 'c970f60', 'cbb4cdc', 'c86c1dd', '93060cf'];

it.each(RELEASES)('each node serves the stored sample of %s', async (release) => {
  await expectSample(await startFrom(join(SAMPLES, release, 'cluster.tar.gz')), release);
});

for (const release of WITH_BACKUP) {
  const tags = SIMILAR_BACKUPS.includes(release) ? ['release'] : [];
  it(`a node serves the restored backup of ${release}`, { tags }, async () => {
    await expectSample(await startRestored(backupOf(release)), release);
  });
}

it('a stored cluster serves although a member is lost', async () => {
  const cluster = await startFrom(join(SAMPLES, '2d7d81b/cluster.tar.gz'), SOON_AFTER, [1, 3]);
  await expectWrites(cluster, cluster.client);
});

it('a node without a majority serves no old data, and says why', async () => {
  const root = unpack(join(SAMPLES, '2d7d81b/cluster.tar.gz'));
  const cluster = await startNodes(root, [1], SOON_AFTER);
  await expect(cluster.clientOf(1).get('a', { level: 'stale' })).rejects.toThrow(
    /cluster version 1 is raised to 9, which needs a leader. It cannot reach node 2/,
  );
});

it('the keys of clients that the cluster reserves get new names', async () => {
  const cluster = await startFrom(join(TESTDATA, 'reserved-keys.tar.gz'));
  // Each value is the old key in hexadecimal digits.
  const found: Record<string, string> = {};
  for await (const { key, value } of cluster.client.range({})) {
    found[Buffer.from(key).toString('latin1')] = Buffer.from(`${value}`, 'hex').toString('latin1');
  }
  const rests = ['', 'a', 'd12345678x', 'k1', 'm', 'n', 's1', 't1'];
  expect(found).toEqual({
    ...Object.fromEntries(rests.map((rest) => [`\xffdlf${rest}`, `\xffdle${rest}`])),
    '\xffdlfc': '\xffdlfc',
    '\xffdlgc': '\xffdlec',
    plain: 'plain',
  });
  await expectWrites(cluster, cluster.client);
});

it('the stored jobs of 0.1.0 stay whole in every state, and get done', async () => {
  const { client } = await startFrom(join(TESTDATA, 'jobs.tar.gz'));
  const queue = client.queue('jobs', json<string>());
  // The worker of `running` is gone, and `later` has come due.
  await world.sleep(60_000);
  expect(await queue.counts()).toMatchObject({ ready: 3, later: 1, running: 0, failed: 1 });
  expect(await queue.get('failed')).toMatchObject({ tries: 1, error: 'no paper' });
  expect(await queue.get('auto-13')).toMatchObject({ state: 'later', job: 'much later' });
  expect(await queue.retry('failed')).toBe(1);
  const started: string[] = [];
  await using _ = await queue.work((job) => started.push(job));
  await world.until('all jobs', () => started.length === 4);
  expect(started.sort()).toEqual(['failed', 'later', 'ready', 'running']);
  expect((await queue.add('again', { id: 'ready' })).added).toBe(false);
  expect(await queue.remove('auto-13')).toBe(true);
  // The client of that release adds a job in this way.
  await expect(client.txn({ do: [{ append: 'queue/jobs/ready/4', value: '' }] })).rejects.toThrow(
    'upgrade the package dle',
  );
});

/** Checks that the cluster has the contents of a sample, and takes writes. */
async function expectSample(cluster: VirtualCluster, release: string): Promise<void> {
  const path = (name: string): string => join(SAMPLES, release, name);
  const unzip = (name: string): string => `${gunzipSync(readFileSync(path(name)))}`.trim();
  const token = existsSync(path('token')) ? readFileSync(path('token'), 'utf8').trim() : undefined;
  const client = cluster.newClient({ token });
  const expected = unzip('cluster.jsonl.gz')
    .split('\n')
    .map((line) => JSON.parse(line))
    .map(({ key, value }) => [
      key,
      sha1(value.base64 ? Buffer.from(value.base64, 'base64') : value),
    ]);
  for (const endpoint of cluster.addresses) {
    const found: string[][] = [];
    for await (const { key, value } of client.dump({ endpoint, level: 'stale', onOmitted() {} })) {
      found.push([`${key}`, sha1(value)]);
    }
    expect(found.sort()).toEqual(expected.sort());
  }
  await expectWrites(cluster, client, token);
  if (!existsSync(path('redis.json.gz'))) return;
  const { script, counter: _, ...keys } = JSON.parse(unzip('redis.json.gz'));
  const redis = connect(cluster.addresses.length, token);
  expect(await redis.evalsha((await redis.get('sample:sha'))!, 1, 'hash:large')).toBe(script);
  for (const [name, { type, expires, value }] of Object.entries<RedisKey>(keys)) {
    const [database, key] = name.split(' ') as [string, string];
    await redis.select(database);
    expect(await redis.type(key), name).toBe(type);
    expect((await redis.ttl(key)) > 0, name).toBe(expires);
    expect(await contentOf(redis, key, type), name).toEqual(value);
    if (type in ADDITIONS)
      await redis.call(ADDITIONS[type]![0]!, key, ...ADDITIONS[type]!.slice(1));
  }
}

async function expectWrites(cluster: VirtualCluster, client: Client, token?: string) {
  const { revision } = await client.put('new/key', '1', { ttlMs: 60_000 });
  const txn = { if: [{ key: 'new/key', revision }], do: [{ increment: 'new/count' }] };
  expect((await client.txn(txn)).succeeded).toBe(true);
  await client.withLock('new/lock', (lock) => client.put('new/held', '1', { whileHeld: lock }));
  const redis = connect(1, token);
  await redis.select(5);
  await redis.multi().rpush('new/list', 'a', 'b').hset('new/hash', 'f', 1).exec();
  expect([await redis.lpop('new/list'), await redis.hget('new/hash', 'f')]).toEqual(['a', '1']);
  expect(cluster.node(1).status().level).toBe(OLDEST_SERVED.version);
}

it('a stored key has expired if its year has passed before the start', async () => {
  const sample = join(SAMPLES, 'c970f60');
  const cluster = await startFrom(join(sample, 'cluster.tar.gz'), Date.UTC(2028, 5, 1));
  const client = cluster.newClient({ token: readFileSync(join(sample, 'token'), 'utf8').trim() });
  expect(await client.get('ttl/year')).toBeUndefined();
  expect(`${await client.get('txn/a')}`).toBe('a');
});

it('the stored receipts of cluster version 7 put their elements back', async () => {
  await startFrom(join(SAMPLES, 'level-7/cluster.tar.gz'));
  await world.sleep(6_000);
  // The killed node had popped all but `b`, and had delivered only `e`.
  const redis = connect(3);
  expect(await redis.lrange('jobs', 0, -1)).toEqual(['a', 'b', 'c', 'd']);
  expect(await redis.ttl('jobs')).toBeGreaterThan(0);
  await redis.select(3);
  expect(await redis.zmscore('jobs:sorted', 'x', 'y')).toEqual(['0.5', 'inf']);
  expect(await redis.smembers('jobs:set')).toEqual(['z']);
});

it('the sample of cluster version 8 has compressed files', async () => {
  const cluster = await startFrom(join(SAMPLES, 'level-8/cluster.tar.gz'));
  for (const id of IDS) {
    const { store } = cluster.node(id).internals;
    expect(store.stats().compression!.bytes).toBeGreaterThan(0);
    expect((await store.verify()).damage).toEqual([]);
  }
});

function newRoot(): string {
  const root = mkdtempSync(join(tmpdir(), 'dle-sample-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  return root;
}

function unpack(archive: string): string {
  const root = newRoot();
  execFileSync('tar', ['xzf', archive, '-C', root]);
  return root;
}

async function startFrom(archive: string, date = SOON_AFTER, ids = IDS): Promise<VirtualCluster> {
  const cluster = await startNodes(unpack(archive), ids, date);
  await cluster.leader();
  await world.sleep(1_000);
  await cluster.converged();
  return cluster;
}

/** Runs `dle restore`, and starts a node on the result. */
async function startRestored(zipped: string): Promise<VirtualCluster> {
  const root = newRoot();
  const backup = join(root, 'backup');
  writeFileSync(backup, gunzipSync(readFileSync(zipped)));
  execFileSync(process.execPath, [DLE_BIN, 'restore', backup, '--data-dir', join(root, 'data')]);
  const cluster = new VirtualCluster(1, { redisPort: REDIS_PORT });
  onTestFinished(() => cluster.close());
  await copyToDisk(cluster, root, 1);
  const started = cluster.startNode(1, { advertise: '127.0.0.1:9001', peers: [] });
  cluster.processOf(1).stepWallClock(SOON_AFTER - Date.now());
  await started;
  return cluster;
}

async function copyToDisk(cluster: VirtualCluster, root: string, id: number): Promise<void> {
  const { vfs } = cluster.disks[id - 1]!;
  const directory = `/data/node-${id}`;
  await vfs.makeDirectory(directory);
  for (const name of readdirSync(join(root, directory))) {
    if (name.startsWith('lock')) continue;
    const file = vfs.createSync(`${directory}/${name}`);
    file.writeSync([readFileSync(join(root, directory, name))], 0);
    await file.close();
  }
}

async function startNodes(root: string, ids: number[], date: number): Promise<VirtualCluster> {
  const cluster = new VirtualCluster(3, { redisPort: REDIS_PORT });
  onTestFinished(() => cluster.close());
  const start = async (id: number): Promise<void> => {
    await copyToDisk(cluster, root, id);
    // The nodes of a sample know each other at ports of 127.0.0.1 that end in their ids.
    const [, identity] = readFileSync(join(root, `data/node-${id}/identity`), 'utf8').split('\n');
    const advertise = /127\.0\.0\.1:\d+(?=\d)/.exec(identity!)![0] + id;
    const own = (): Sockets => cluster.processOf(id).components.sockets;
    const sockets: Sockets = {
      listen: (address, arrivals) => own().listen(address, arrivals),
      connect: ({ port }) => own().connect(parseAddress(endpointOf(port % 10))),
    };
    const started = cluster.startNode(id, { advertise, peers: [] }, { sockets });
    cluster.processOf(id).stepWallClock(date - Date.now());
    await started;
  };
  await Promise.all(ids.map(start));
  return cluster;
}

/** Returns a value in the form of `redis.json.gz`. */
async function contentOf(redis: Redis, key: string, type: string): Promise<unknown> {
  if (key === 'hash:ordered') return redis.hkeys(key);
  if (type === 'hash') return Object.entries(await redis.hgetall(key)).sort();
  if (type === 'list') return redis.lrange(key, 0, -1);
  if (type === 'set') return (await redis.smembers(key)).sort();
  if (type === 'zset') return (await redis.zrange(key, '0', '-1', 'WITHSCORES')).flat().map(String);
  if (type === 'stream') {
    const [[, group]] = (await redis.xinfo('GROUPS', key)) as [[string, string]];
    const pending = (await redis.xpending(key, group, '-', '+', 100)) as unknown[][];
    const entries = await redis.xrange(key, '-', '+');
    return { entries, pending: pending.map((one) => one.slice(0, 2)) };
  }
  const bytes = (await redis.getBuffer(key))!;
  return bytes.length > 1_000 ? sha1(bytes) : `${bytes}`;
}

function sha1(bytes: Uint8Array | string): string {
  return createHash('sha1').update(bytes).digest('hex');
}
