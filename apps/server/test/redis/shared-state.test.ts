import { createHash } from 'node:crypto';
import { json } from '@dle/client';
import type { Clock } from '@dle/common';
import { timeOfDay } from '@dle/common/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const LONG = { tags: 'long' };
const TIME = "return redis.call('time')";
const shaOf = (source: string): string => createHash('sha1').update(source).digest('hex');
const microsecondsOf = (reply: unknown): number => {
  const [seconds, microseconds] = (reply as string[]).map(Number);
  return seconds! * 1e6 + microseconds!;
};

it('TIME rises strictly at all nodes, also after a leader whose clock is ahead', async () => {
  const { cluster, connect } = await startRedisCluster(3, {}, (cluster, id) => {
    const own = (): Clock => cluster.processOf(id).components.clock;
    const clock: Clock = {
      now: () => own().now(),
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => own().defer(callback),
      timeOfDay: () => timeOfDay() - id * 3_600_000,
    };
    return cluster.startNode(id, {}, { clock });
  });
  const times: number[] = [];
  const readAt = async (redis: Redis): Promise<void> => {
    const together = redis.pipeline().time().eval(TIME, 0).eval(TIME, 0).time().eval_ro(TIME, 0);
    const replies = (await together.exec())!.map(([, reply]) => reply);
    replies.push(await redis.time(), await redis.eval_ro(TIME, 0));
    const inTransaction = await redis.multi().time().eval(TIME, 0).time().exec();
    times.push(...[...replies, ...inTransaction!.map(([, reply]) => reply)].map(microsecondsOf));
  };
  const clients = [1, 2, 3].map((id) => connect(id));
  for (const redis of clients) await readAt(redis);
  await cluster.client.transferLeadership(2);
  for (const redis of clients) await readAt(redis);
  await clients[1]!.time();
  cluster.killNode(2);
  await readAt(clients[2]!);
  expect(times.filter((time, at) => !(time > (times[at - 1] ?? 0)))).toEqual([]);
  // The time goes on while the clock of the leader is behind.
  await world.sleep(1_000);
  expect(microsecondsOf(await clients[2]!.time()) - times.at(-1)!).toBeGreaterThan(900_000);
});

it('PUBLISH in a script counts the subscribers of all nodes at once', LONG, async () => {
  const { cluster, connect } = await startRedisCluster(3, {}, (cluster, id) =>
    cluster.startNode(id, id === 3 ? { redisPort: undefined } : {}),
  );
  const redis = connect(1);
  const source = "return {redis.call('publish', 'news', 1), redis.call('spublish', 'news', 1)}";
  const counts = (): Promise<unknown> => redis.eval(source, 0);
  const [first, second, third] = [connect(1), connect(2), connect(2)] as const;
  expect(await counts()).toEqual([0, 0]);
  await first.subscribe('news', 'other');
  await second.ping();
  world.network.slowDown(2, 50);
  await second.subscribe('news');
  expect(await counts()).toEqual([2, 0]);
  await second.psubscribe('n*', 'x*');
  await third.ssubscribe('news');
  expect(await counts()).toEqual([3, 1]);
  const direct = await redis.eval("return redis.call('pubsub', 'numsub', 'news', 'none')", 0);
  expect(direct).toEqual(['news', 2, 'none', 0]);
  await second.unsubscribe('news');
  expect(await counts()).toEqual([2, 1]);
  world.network.speedUp();
  // The next leader has no Redis port, and has started after the subscriptions.
  await cluster.stopNode(3);
  await cluster.startNode(3, { redisPort: undefined });
  await world.sleep(1_000);
  await cluster.client.transferLeadership(3);
  expect(await counts()).toEqual([2, 1]);
  first.disconnect();
  cluster.killNode(2);
  await world.until('no subscribers', async () => `${await counts()}` === '0,0');
});

it('the oldest script of EVAL makes room, unless it is used or loaded', LONG, async () => {
  const { connect, redis } = await startRedisCluster(2);
  const [loaded, promoted, used, idle] = ['loaded', 'promoted', 'used', 'idle'].map(
    (name) => `return '${name}'`,
  ) as [string, string, string, string];
  await redis.script('LOAD', loaded);
  for (const source of [loaded, promoted, used, idle]) await redis.eval(source, 0);
  await redis.script('LOAD', promoted);
  for (let round = 0; round < 5; round++) {
    const pipeline = redis.pipeline();
    for (let at = 0; at < 1_000; at++) pipeline.eval(`return ${round}, ${at}`, 0);
    await pipeline.evalsha(shaOf(used), 0).exec();
  }
  const all = [loaded, promoted, used, idle].map(shaOf);
  expect(await redis.script('EXISTS', ...all)).toEqual([1, 1, 1, 0]);
  expect(await connect(2).eval_ro('return 7', 0)).toBe(7);
  expect(await redis.evalsha_ro(shaOf('return 7'), 0)).toBe(7);
  await redis.multi().script('FLUSH').eval(idle, 0).exec();
  expect(await redis.script('EXISTS', ...all)).toEqual([0, 0, 0, 1]);
});

it('FLUSHDB leaves queues and machines, and both flushes are logged', async () => {
  const adminToken = 'a'.repeat(32);
  const { cluster, redis } = await startRedisCluster(1, { adminToken });
  await using client = cluster.newClient({ token: adminToken });
  const queue = client.queue('mails', json());
  await queue.add('ready', { id: 'one' });
  await queue.add('later', { delayMs: 60_000 });
  await queue.pause();
  await client.put('queue/mails/id/finished', 'done 1', { ttlMs: 600_000 });
  const machine = { apply: () => 0, snapshot: () => 'state', restore: () => {} };
  const copy = await client.replicate('ledger', machine, { snapshotAfterBytes: 1 });
  await copy.submit(1);
  await world.until('a snapshot', async () => (await redis.exists('machine/ledger/head')) === 1);
  await copy.close();
  await client.put('machine/ledger/differs', '{"revision":7,"command":1}');
  await client.put('machine/ledger/skip', `[["${'0'.repeat(16)}/${'7'.repeat(16)}",[1]]]`);
  await (await client.replicate('unused', { ...machine })).close();
  const native = await redis.keys('*');
  expect(native).toContainEqual(expect.stringContaining('/answers/'));
  const own = ['queue/x', 'queue/mails/ready/1', 'queue/a/id/1', 'queue/a/paused', 'machine/7/id'];
  await redis.mset(...[...own, 'machine/7/head', 'page'].flatMap((key) => [key, 'cached']));
  await redis.set('machine/1/id', '1');
  await redis.set('machine/8/id', '1', 'EX', 600);
  await redis.sadd('queue/a/owner/worker-1', 'cached');
  await redis.flushdb();
  expect(await redis.keys('*')).toEqual(native);
  expect(await redis.dbsize()).toBe(native.length);
  await redis.multi().flushall().exec();
  expect(await redis.dbsize()).toBe(0);
  const script = "redis.call('flushdb') redis.call('flushdb') return redis.call('incr', 'runs')";
  expect(await redis.eval(script, 0)).toBe(1);
  const token = createHash('sha256').update(adminToken).digest('hex').slice(0, 12);
  expect(cluster.logOf(1).filter(({ command }) => command !== undefined)).toMatchObject([
    { command: 'FLUSHDB', token, remote: expect.any(String) },
    { command: 'FLUSHALL', token },
    { command: 'FLUSHDB', token, remote: expect.any(String) },
  ]);
});

it('FLUSHDB and SWAPDB leave tables whole, and FLUSHALL deletes them', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const definition = {
    key: ['id'],
    indexes: { city: ['city'] },
    unique: { mail: ['mail'] },
  } as const;
  const users = await cluster.client.table('users', definition);
  await users.put({ id: 1, city: 'Bern', mail: 'ada@example.com' });
  await users.put({ id: 2, city: 'Bern', mail: 'bob@example.com' }, { ttlMs: 600_000 });
  const native = await redis.keys('*');
  expect(native).toHaveLength(7);
  const own = ['table/users/page', 'table/7/definition', 'table/7/record/1', 'table/8/by/a/b'];
  for (const command of [() => redis.flushdb(), () => redis.swapdb(0, 1)]) {
    await redis.mset(...own.flatMap((key) => [key, 'cached']));
    await command();
    expect(await redis.keys('*')).toEqual(native);
  }
  expect((await users.by.city.page(['Bern'])).items).toHaveLength(2);
  await redis.flushall();
  expect(await redis.dbsize()).toBe(0);
});

it('INFO counts hits, misses and expired keys until CONFIG RESETSTAT', async () => {
  const { redis } = await startRedisCluster(1);
  const stats = async (): Promise<number[]> => {
    const text = await redis.info('stats');
    const names = ['keyspace_hits', 'keyspace_misses', 'expired_keys'];
    return names.map((name) => Number(new RegExp(`${name}:(\\d+)`).exec(text)![1]));
  };
  await redis.set('a', 1, 'PX', 1_000);
  await redis.incr('a');
  await redis.mget('a', 'b', 'c');
  await redis.eval("redis.call('get', 'a') redis.call('incr', 'd')", 0);
  await world.sleep(5_000);
  expect(await stats()).toEqual([2, 2, 1]);
  await redis.config('RESETSTAT');
  expect(await stats()).toEqual([0, 0, 0]);
});

it('the event new reports only keys that did not exist', async () => {
  const { redis, connect } = await startRedisCluster(1);
  await redis.config('SET', 'notify-keyspace-events', 'En');
  const heard: string[] = [];
  const subscriber = connect(1).on('message', (_channel, key) => heard.push(key));
  await subscriber.subscribe('__keyevent@0__:new');
  await redis.multi().set('a', 1).set('a', 2).hset('h', 1, 1).hset('h', 2, 2).exec();
  await redis.multi().rename('a', 'h').set('end', 1).exec();
  await world.until('the last event', () => heard.includes('end'));
  expect(heard).toEqual(['a', 'h', 'h', 'end']);
});

it('a node reports the version of Redis that it was given, also to scripts', async () => {
  const { cluster, connect } = await startRedisCluster(3, {}, (cluster, id) =>
    cluster.startNode(id, id === 3 ? {} : { redisVersion: '7.4.1' }),
  );
  const source =
    "return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM, redis.call('info', 'server')}";
  for (const [id, version, number] of [
    [2, '7.4.1', 0x07_04_01],
    [3, '7.2.4', 0x07_02_04],
    [1, '7.4.1', 0x07_04_01],
  ] as const) {
    const redis = connect(id);
    const info = expect.stringContaining(`# Server\r\nredis_version:${version}\r\n`);
    await cluster.client.transferLeadership(id);
    expect(await redis.info()).toEqual(info);
    expect(await redis.call('hello')).toContain(version);
    expect(await redis.call('lolwut')).toContain(version);
    expect(await redis.eval(source, 0)).toEqual([version, number, info]);
    expect(await redis.eval_ro(source, 0)).toEqual([version, number, info]);
  }
});
