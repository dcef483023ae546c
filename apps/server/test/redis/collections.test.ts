// @module-tag long

import type { Client } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it, vi } from 'vitest';
import { kindOf, SYSTEM_KEYS } from '../../src/state/records/system-keys.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

/** An element of 100 bytes. Five fill a page. */
const element = (at: number): string => `${at}`.padEnd(100, '.');
const elements = (count: number): string[] => Array.from({ length: count }, (_, at) => element(at));

/** Counts the heads, pages and deleted collections at a node. */
async function recordsAt(cluster: VirtualCluster, id: number): Promise<number> {
  const keys = await cluster.node(id).internals.consensus!.replica.store.keys(SYSTEM_KEYS).all();
  return keys.filter((key) => 'tpz'.includes(String.fromCharCode(kindOf(key)))).length;
}

function noRecordsAt(cluster: VirtualCluster, id: number): Promise<unknown> {
  return world.until('no record', async () => {
    await world.sleep(100);
    return (await recordsAt(cluster, id)) === 0 || undefined;
  });
}

async function revisionOfList(client: Client): Promise<number> {
  return (await client.range({ key: 'list' }).next()).value!.revision;
}

type End = (redis: Redis, cluster: VirtualCluster) => Promise<unknown>;
const ENDS: Record<string, End> = {
  DEL: (redis) => redis.del('list'),
  SET: (redis) => redis.set('list', 'text'),
  FLUSHALL: (redis) => redis.flushall(),
  PEXPIRE: (redis) => redis.pexpire('list', 50),
  LTRIM: (redis) => redis.ltrim('list', 1, 0),
  'RENAME onto it': (redis) => redis.multi().set('a', 1).rename('a', 'list').exec(),
  'a change, RENAME and DEL in one step': (redis) =>
    redis
      .multi()
      .rpush('list', ...elements(20))
      .rename('list', 'b')
      .del('b')
      .exec(),
  'MOVE and FLUSHDB': (redis) => redis.multi().move('list', 3).select(3).flushdb().select(0).exec(),
  put: (_, { client }) => client.put('list', 'text'),
  'put with a condition': async (_, { client }) =>
    client.put('list', 'text', { ifRevision: await revisionOfList(client) }),
  del: (_, { client }) => client.del('list'),
  deleteRange: (_, { client }) => client.deleteRange({ prefix: 'li' }),
};

it('no record of a collection is left, however it ends', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  for (const [name, end] of Object.entries(ENDS)) {
    for (const count of [2, 40, 400]) {
      await redis.del('list');
      await redis.rpush('list', ...elements(count));
      expect(await recordsAt(cluster, 1)).toBeGreaterThan(count / 6);
      await end(redis, cluster);
      await noRecordsAt(cluster, 1);
      expect(await redis.type('list'), name).not.toBe('list');
    }
  }
});

it('the next leader deletes the remaining pages, and not those of a new collection', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const redis = connect(2);
  await redis.rpush('list', ...elements(12_000));
  const all = await recordsAt(cluster, 1);
  await redis
    .multi()
    .del('list')
    .rpush('list', ...elements(50))
    .exec();
  const { store } = cluster.node(1).internals.consensus!.replica;
  await world.until('the first deletes', () => store.stats().keys < all - 500 || undefined);
  expect(store.stats().keys).toBeGreaterThan(500);
  cluster.killNode(1);
  await world.sleep(3_000);
  expect(await redis.lrange('list', 0, -1)).toEqual(elements(50));
  await redis.del('list');
  await noRecordsAt(cluster, 3);
});

it('the next leader deletes the pages that a trim has cut off, and no others', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const redis = connect(2);
  await redis.rpush('list', ...elements(30_000));
  const all = await recordsAt(cluster, 1);
  await redis.multi().lset('list', 25_000, 'changed').ltrim('list', 15_000, 15_049).exec();
  const { store } = cluster.node(1).internals.consensus!.replica;
  await world.until('the first deletes', () => store.stats().keys < all - 3_000 || undefined);
  expect(store.stats().keys).toBeGreaterThan(500);
  cluster.killNode(1);
  await world.sleep(3_000);
  expect(await recordsAt(cluster, 3)).toBeLessThan(20);
  expect(await redis.lpop('list', 49)).toEqual(elements(15_049).slice(15_000));
  await world.sleep(500);
  // Without pages, the head alone is left.
  expect(await recordsAt(cluster, 2)).toBe(1);
});

it('no record is left of a collection that is deleted just after a large trim', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis.rpush('list', ...elements(20_000));
  await redis.ltrim('list', 0, 499);
  await redis.del('list');
  await noRecordsAt(cluster, 1);
});

it('a collection keeps its members and its expiry through the generic commands', async () => {
  const { redis, connect } = await startRedisCluster(2);
  await redis.rpush('a', ...elements(100));
  await redis.expire('a', 100);
  await redis.rename('a', 'b');
  await redis.copy('b', 'c');
  await redis.lpop('b');
  await redis.persist('c');
  await redis.move('b', 15);
  const other = connect(2);
  expect([await other.lrange('c', 0, -1), await other.ttl('c')]).toEqual([elements(100), -1]);
  await other.select(15);
  expect(await other.lrange('b', 0, -1)).toEqual(elements(100).slice(1));
  expect(await other.ttl('b')).toBeGreaterThan(90);
});

it('a collection that has expired does not return with the next push', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis
    .multi()
    .rpush('list', ...elements(400))
    .pexpire('list', 10)
    .exec();
  await world.sleep(20);
  expect(await redis.rpush('list', 'new')).toBe(1);
  expect(await redis.pttl('list')).toBe(-1);
  await redis.lpop('list');
  await noRecordsAt(cluster, 1);
});

it('a refused step changes no collection, and those around it take effect once', async () => {
  const { redis } = await startRedisCluster(1);
  await redis.rpush('list', ...elements(50));
  const pipeline = redis.pipeline().rpush('list', 'before');
  pipeline.lmove('list', 'k'.repeat(4_001), 'LEFT', 'LEFT').rpush('list', 'after');
  const replies = (await pipeline.exec())!.map(([error, reply]) => error?.message ?? reply);
  expect(replies).toEqual([51, expect.stringContaining('at most 4000 bytes'), 52]);
  expect(await redis.lrange('list', 0, -1)).toEqual([...elements(50), 'before', 'after']);
});

it('pushes of many connections to one list share an entry', async () => {
  const { cluster, connect } = await startRedisCluster(1);
  const connections = Array.from({ length: 20 }, () => connect(1));
  for (const redis of connections) await redis.rpush('list', 'first');
  const revision = await revisionOfList(cluster.client);
  // The commands then arrive in one turn of the event loop.
  cluster.processOf(1).pause(5);
  const lengths = await Promise.all(connections.map((redis) => redis.rpush('list', 'next')));
  expect(lengths.toSorted()).toEqual(connections.map((_, at) => 21 + at));
  expect(await revisionOfList(cluster.client)).toBeLessThan(revision + 4);
});

describe('clients of dle', () => {
  it('see a collection as what it is, and each of its changes', async () => {
    const { cluster, redis } = await startRedisCluster(1);
    const { client } = cluster;
    await redis.rpush('list', 'a');
    const { revision, label } = (await client.range({ key: 'list' }).next()).value!;
    await redis.rpush('list', 'b');
    expect(label).toBe('(Redis list)');
    await expect(client.put('list', 'x', { ifRevision: revision })).rejects.toMatchObject({
      code: 'DLE_CONFLICT',
    });
    await expect(client.increment('list')).rejects.toMatchObject({ code: 'DLE_INVALID_ARGUMENT' });
    expect(await redis.lrange('list', 0, -1)).toEqual(['a', 'b']);
  });

  it('get a dump without collections, which says what it leaves out', async () => {
    const { cluster, redis } = await startRedisCluster(1);
    const large = 'x'.repeat(700_000);
    const strings = { a: large, 'list/5 forged': '(Redis list)', m: large, z: large };
    await redis.mset(strings);
    const pipeline = redis.pipeline();
    for (let at = 0; at < 20; at++) pipeline.rpush(`list/${at}`, 'a').sadd(`set/${at}`, 'a');
    await pipeline.select(4).set('other', 1).exec();
    const onOmitted = vi.fn();
    const keys = await Array.fromAsync(cluster.client.dump({ onOmitted }), ({ key }) =>
      String(key),
    );
    expect(keys).toEqual(Object.keys(strings));
    expect(onOmitted.mock.calls).toEqual([[{ collections: 40, otherKeys: 1 }]]);
  });

  it.each([
    ['a collection', [['rpush', 'list', 'a']], '1 Redis collections and 0 keys'],
    [
      'another database',
      [
        ['select', 4],
        ['set', 'b', 1],
      ],
      '0 Redis collections and 1 keys',
    ],
  ])('get no dump that lacks %s in silence', async (_, commands, text) => {
    const { cluster, redis } = await startRedisCluster(1);
    await redis.pipeline([['set', 'a', 1], ...commands]).exec();
    const dump = cluster.client.dump();
    expect(`${(await dump.next()).value?.key}`).toBe('a');
    const message = expect.stringContaining(text);
    await expect(dump.next()).rejects.toMatchObject({ code: 'DLE_WRONG_TYPE', message });
  });

  it('cannot forge a collection, or reach another database', async () => {
    const { cluster, redis, connect } = await startRedisCluster(1);
    await cluster.client.put('forged', '(Redis list)', { ttlMs: 60_000 });
    expect(await redis.type('forged')).toBe('string');
    const other = connect(1);
    await other.select(1);
    await other.set('k', 'secret');
    const stored = Buffer.from('\xffdle\x01k', 'latin1');
    expect([await cluster.client.get(stored), await redis.get(stored)]).toEqual([undefined, null]);
    await expect(redis.set(stored, 'x')).rejects.toThrow('belong to the cluster');
    expect([await redis.keys('*'), await redis.dbsize()]).toEqual([['forged'], 1]);
    expect([await other.keys('*'), await other.dbsize()]).toEqual([['k'], 1]);
  });
});

it('a role limits collections by their keys', async () => {
  const { cluster, redis, connect } = await startRedisCluster(1, { adminToken: 'a'.repeat(32) });
  await using admin = cluster.newClient({ token: 'a'.repeat(32) });
  await admin.access.setRole('app', { read: ['public/', 'own/'], write: ['own/'] });
  const app = connect(1, (await admin.access.createToken({ role: 'app' })).token);
  await redis.multi().rpush('public/list', 'a').rpush('secret', 's').exec();
  await app.rpush('own/list', 'b');
  for (const refused of [
    () => app.lpop('public/list'),
    () => app.llen('secret'),
    () => app.lmove('own/list', 'public/list', 'LEFT', 'LEFT'),
    () => app.copy('secret', 'own/copy'),
  ]) {
    await expect(refused()).rejects.toThrow('NOPERM');
  }
  const lists = [await app.lrange('own/list', 0, -1), await app.lrange('public/list', 0, -1)];
  expect(lists).toEqual([['b'], ['a']]);
});

it('on full disks, pops and deletes work, and pushes are refused', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const redis = connect(2);
  await redis.rpush('list', ...elements(5_000));
  await redis.expire('list', 1_000);
  await redis.config('SET', 'notify-keyspace-events', 'KEA');
  for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
  const value = 'x'.repeat(256 * 1024);
  await world.until('full disks', () =>
    redis.set('filler', value).then(
      () => undefined,
      (error: Error) => error.message.startsWith('OOM') || undefined,
    ),
  );
  await expect(redis.rpush('list', value)).rejects.toThrow('OOM');
  // Libraries send the scripts that clean up when they first need them.
  expect(await redis.eval(`return redis.call('rpop', 'list') --${value}`, 0)).toBe(element(4_999));
  for (let at = 0; at < 20; at++) expect(await redis.lpop('list')).toBe(element(at));
  await redis.ltrim('list', 0, 9);
  expect(await redis.lrange('list', 0, -1)).toEqual(elements(30).slice(20));
  expect(await redis.del('list')).toBe(1);
  await noRecordsAt(cluster, 2);
});

it('a member gets collections and databases with a snapshot', { tags: 'long' }, async () => {
  const sizes = { segmentSize: 256 * 1024, logRetentionBytes: 64 * 1024, maxLogBytes: 512 * 1024 };
  const { cluster, redis, connect } = await startRedisCluster(3, sizes);
  const { applied } = cluster.node(3).status();
  await cluster.stopNode(3);
  await redis.select(7);
  await redis.rpush('list', ...elements(500));
  const { log } = cluster.node(1).internals.consensus!.replica.store;
  while (log.firstIndex <= applied + 10) await redis.set('filler', 'x'.repeat(50_000));
  await cluster.startNode(3);
  await cluster.converged();
  await cluster.client.transferLeadership(3);
  const other = connect(3);
  await other.select(7);
  expect(await other.lpop('list', 500)).toEqual(elements(500));
  expect(await other.dbsize()).toBe(1);
  await noRecordsAt(cluster, 3);
});
