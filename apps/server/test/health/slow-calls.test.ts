// @module-tag long

import { utf8 } from '@dle/client';
import { limitedBandwidth } from '@dle/virtual';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { startRedisCluster } from '../redis/redis-cluster.js';
import { KEY_NAMES, startColdCluster, VALUE } from '../replica/cold-cluster.js';
import type { LogLine, VirtualCluster } from '../support/virtual-cluster.js';
import { startHarmedCluster } from './harms.js';

onVirtualTime();

function slowLines(cluster: VirtualCluster, id: number): LogLine[] {
  return cluster.logOf(id).filter(({ message }) => message.startsWith('slow call'));
}

/** Returns the entries of the slow log, oldest first, as their words and the name of the client. */
async function slowCalls(redis: Redis, leastMs = 0): Promise<string[]> {
  const all = (await redis.slowlog('GET', 128)) as [0, 0, number, string[], string, string][];
  const entries = all.filter(([, , micros]) => micros >= 1_000 * leastMs);
  return entries.map(([, , , words, , name]) => [...words, name].join(' ').trim()).reverse();
}

/** Runs `calls` while a fault lasts, which `heal` ends after 1.5 s. */
async function during(heal: () => void, calls: Promise<unknown>[]): Promise<void> {
  await Promise.all([world.sleep(1_500).then(heal), ...calls]);
}

it('names a slow disk once in the log, and for each call in the slow log', async () => {
  const { cluster, redis, harm, connect } = await startHarmedCluster(1);
  const [client, other, scripts] = [cluster.client, cluster.newClient(), connect(1)];
  await Promise.all([
    client.put('warm', '1'),
    other.increment('warm'),
    redis.set('warm', 1),
    scripts.ping(),
  ]);
  await during(harm(1, 'a disk that hangs'), [
    client.put('order/17\n', 'secret'),
    world.sleep(50).then(() => other.increment('visits')),
    world.sleep(100).then(() => redis.hset('cart', 'item', 'secret')),
    world.sleep(150).then(() => scripts.eval("redis.call('SET', KEYS[1], 1)", 1, 'scripted')),
    client.get('warm'),
  ]);
  expect(slowLines(cluster, 1)).toMatchObject([
    {
      level: 'warn',
      message: expect.stringMatching(
        /^slow call: dle.put "order\/17\\n" has waited 15\d\d ms for the disk of this node to flush the log$/,
      ),
      call: 'dle.put',
      key: 'order/17\n',
      waitedFor: 'flush',
    },
  ]);
  expect(await slowCalls(redis)).toEqual([
    'dle.put order/17\n waited=flush',
    'dle.txn visits waited=flush',
    'hset cart waited=flush',
    'eval scripted waited=flush',
  ]);
  await world.sleep(10_000);
  await during(harm(1, 'a disk that hangs'), [client.del('warm')]);
  expect(slowLines(cluster, 1)[1]?.message).toMatch(/dle.del "warm" .* \(and 3 more since/);
});

it('lists a wait of under a second, and reports a flush while it hangs', async () => {
  const { cluster, redis, harm } = await startHarmedCluster(1);
  const { client } = cluster;
  await Promise.all([redis.ping(), client.put('warm', '')]);
  await Promise.all([world.sleep(400).then(harm(1, 'a disk that hangs')), client.put('short', '')]);
  expect(await slowCalls(redis)).toEqual(['dle.put short waited=flush']);
  expect(slowLines(cluster, 1)).toEqual([]);
  for (const { vfs } of cluster.disks) vfs.capacityBytes = 2 ** 40;
  const usage = world.sleep(1_400).then(() => client.usage());
  await during(harm(1, 'a disk that hangs'), [client.put('long', ''), usage]);
  const { flushWaitMs = 0, commitWaitMs = 0 } = await usage;
  expect(Math.min(flushWaitMs, commitWaitMs)).toBeGreaterThanOrEqual(1_000);
});

it('tells slow followers from a slow leader, at the node of each client', async () => {
  const { cluster, redis, harm } = await startHarmedCluster(3);
  const beside = cluster.clientBeside(2);
  await Promise.all([cluster.client.put('warm', ''), beside.put('warm', '')]);
  const heals = [2, 3].map((id) => harm(id, 'a disk that hangs'));
  const heal = (): void => void heals.map((one) => one());
  await during(heal, [cluster.client.put('direct', 'x'), beside.put('forwarded', 'x')]);
  expect([1, 2, 3].map((id) => slowLines(cluster, id))).toMatchObject([
    [{ key: 'direct', waitedFor: 'majority' }],
    [{ key: 'forwarded', waitedFor: 'leader' }],
    [],
  ]);
  expect(await slowCalls(redis)).toHaveLength(2);
});

it('names a lost majority', async () => {
  const { cluster, redis, connect } = await startRedisCluster(3);
  await Promise.all([cluster.client.increment('count'), redis.set('warm', '')]);
  for (const id of [2, 3]) cluster.killNode(id);
  const calls = [
    cluster.client.put('native', 'x', { exactlyOnce: true }),
    cluster.newClient().get('read'),
    redis.set('redis', 'x'),
  ];
  const settled = Promise.allSettled(calls);
  await world.sleep(8_000);
  await cluster.startNode(2);
  await settled;
  expect(slowLines(cluster, 1)).toMatchObject([
    { waitedFor: 'election', message: expect.stringContaining('needs a majority') },
  ]);
  // The node that has come back may report the same calls.
  expect([...new Set(await slowCalls(connect(1), 1_000))].sort()).toEqual([
    'dle.get read waited=election',
    'dle.put native waited=election',
    'set redis waited=election',
  ]);
});

it('names the large writes in front of a paced one', async () => {
  const { cluster } = await startRedisCluster(3);
  const rule = limitedBandwidth(world, [1, 2, 3], 5_000);
  world.network.holdRules.add(rule);
  onTestFinished(() => void world.network.holdRules.delete(rule));
  const value = new Uint8Array(300_000);
  const clients = Array.from({ length: 20 }, () => cluster.clientOf(1));
  await Promise.all(clients.map((client) => client.put('warm', '')));
  await Promise.all(clients.map((client, at) => client.put(`large/${at}`, value)));
  expect(slowLines(cluster, 1)).toMatchObject([
    { key: expect.stringMatching(/^large\//), waitedFor: 'large-writes' },
  ]);
});

it('names a read from the disk, and a slow scan', async () => {
  const { cluster, redis, disk, cool } = await startColdCluster(
    { store: { keyCacheBytes: 0, compaction: { automatic: false } } },
    { segmentSize: 65_536 },
  );
  for (const key of KEY_NAMES) await redis.set(key, VALUE.repeat(8));
  await cool();
  disk.readMs[0] = 1_200;
  await cluster.client.get('key5');
  cluster.disks[0]!.vfs.dropCaches();
  expect(await cluster.client.count({ prefix: 'key' })).toBe(KEY_NAMES.length);
  // Another node has answered the client, and the slow one still reads its hint files.
  await world.sleep(20_000);
  expect(await slowCalls(redis, 1_000)).toEqual([
    'dle.get key5 waited=disk-read',
    'dle.count key waited=scan',
  ]);
});

it('names a blocked event loop', async () => {
  const { cluster, harm } = await startHarmedCluster(1);
  await cluster.client.put('warm', '');
  const heal = harm(1, 'a disk that hangs');
  const put = cluster.client.put('key', 'x');
  await world.sleep(150);
  cluster.processOf(1).block(1_500);
  heal();
  await put;
  expect(slowLines(cluster, 1)).toMatchObject([{ key: 'key', waitedFor: 'event-loop' }]);
});

it('lists each page of a range with the beginning of that range', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const { client } = cluster;
  const value = new Uint8Array(600_000);
  for (const key of ['a/1', 'a/2', 'a/3', 'b/1', 'b/2', 'b/3']) await client.put(key, value);
  await redis.config('SET', 'slowlog-log-slower-than', 0);
  const ranges = ['a/', 'b/'].map((prefix) => client.range({ prefix }));
  for (let page = 0; page < 3; page++) for (const range of ranges) await range.next();
  const pages = (await slowCalls(redis)).filter((call) => call.startsWith('dle.range'));
  expect(pages).toEqual(Array(3).fill(['dle.range a/', 'dle.range b/']).flat());
});

it('a healthy cluster reports nothing, also of calls that wait on purpose', async () => {
  const { cluster, redis, connect } = await startHarmedCluster(3);
  const lock = await cluster.client.lock('lock');
  const jobs = cluster.client.queue('jobs', utf8);
  const waiting = [cluster.clientOf(1), cluster.clientBeside(2)].flatMap((client) => {
    client.queue('jobs', utf8).work(async () => {});
    return [
      client.watch({ key: 'last' }).next(),
      client.withLock('lock', async () => {}),
      client.txn({ if: [{ key: 'last', exists: true }] }, { waitMs: 60_000 }),
    ];
  });
  const pops = [1, 2].map((id) => connect(id).pipeline().blpop('list', 0).get('a').exec());
  for (let round = 0; round < 50; round++) {
    await Promise.all([cluster.client.put('a', 'x'), redis.get('a'), cluster.client.count()]);
    await world.sleep(100);
  }
  await Promise.all([cluster.client.put('last', ''), lock.release(), jobs.add('job')]);
  await Promise.all([...waiting, ...pops, redis.rpush('list', 1, 2)]);
  expect([1, 2, 3].flatMap((id) => slowLines(cluster, id))).toEqual([]);
  expect(await slowCalls(redis)).toEqual([]);
});
