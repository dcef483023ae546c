// @module-tag long

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { parseAddress, type Sockets } from '@dle/net';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { connect, REDIS_PORT } from '../redis/redis-cluster.js';
import { endpointOf, VirtualCluster } from '../support/virtual-cluster.js';

/**
 * Has a folder for each release with a new format: the directories of three nodes, of which one was
 * killed, and what the clients of that release have read. These files must never change.
 */
const SAMPLES = join(import.meta.dirname, 'samples');
const IDS = [1, 2, 3];
/** Less than a year after the samples were made. They have a key that lives for a year. */
const SOON_AFTER = Date.UTC(2027, 5, 1);

interface RedisKey {
  readonly type: string;
  readonly expires: boolean;
  readonly value: unknown;
}

onVirtualTime();

it.each(readdirSync(SAMPLES))('each node serves the stored sample of %s', async (release) => {
  const path = (name: string): string => join(SAMPLES, release, name);
  const unzip = (name: string): string => `${gunzipSync(readFileSync(path(name)))}`.trim();
  const token = existsSync(path('token')) ? readFileSync(path('token'), 'utf8').trim() : undefined;
  const cluster = await startFrom(path('cluster.tar.gz'));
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
  if (!existsSync(path('redis.json.gz'))) return;
  const { script, counter: _, ...keys } = JSON.parse(unzip('redis.json.gz'));
  const redis = connect(3, token);
  expect(await redis.evalsha((await redis.get('sample:sha'))!, 1, 'hash:large')).toBe(script);
  for (const [name, { type, expires, value }] of Object.entries<RedisKey>(keys)) {
    const [database, key] = name.split(' ') as [string, string];
    await redis.select(database);
    expect(await redis.type(key), name).toBe(type);
    expect((await redis.ttl(key)) > 0, name).toBe(expires);
    expect(await contentOf(redis, key, type), name).toEqual(value);
  }
});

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

async function startFrom(archive: string, date = SOON_AFTER): Promise<VirtualCluster> {
  const root = mkdtempSync(join(tmpdir(), 'dle-sample-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  execFileSync('tar', ['xzf', archive, '-C', root]);
  const cluster = new VirtualCluster(3, { redisPort: REDIS_PORT });
  onTestFinished(() => cluster.close());
  const start = async (id: number): Promise<void> => {
    const { vfs } = cluster.disks[id - 1]!;
    const directory = `/data/node-${id}`;
    await vfs.makeDirectory(directory);
    for (const name of readdirSync(join(root, directory))) {
      if (name.startsWith('lock')) continue;
      const file = vfs.createSync(`${directory}/${name}`);
      file.writeSync([readFileSync(join(root, directory, name))], 0);
      await file.close();
    }
    // The nodes of a sample know each other at ports of 127.0.0.1 that end in their ids.
    const [, identity] = readFileSync(join(root, directory, 'identity'), 'utf8').split('\n');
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
  await Promise.all(IDS.map(start));
  await cluster.leader();
  await world.sleep(1_000);
  await cluster.converged();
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
