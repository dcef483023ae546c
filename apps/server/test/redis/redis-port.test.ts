// @module-tag long

import { once } from 'node:events';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it } from 'vitest';
import { startBusyRedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const adminToken = 'an-administrators-token';

/** Starts nodes with ports for Redis clients, and connects a client to each. Node 1 leads. */
async function start(...given: Parameters<typeof startRedisCluster>) {
  const { cluster, connect } = await startRedisCluster(...given);
  const token = given[1]?.adminToken;
  const clients = cluster.nodes.map((_, at) => connect(at + 1, token));
  return { cluster, client: cluster.newClient({ token }), connect, clients };
}

it('every node takes every command, and the keys are those of all clients', async () => {
  const { client, clients } = await start(3);
  const [one, two, three] = clients as [Redis, Redis, Redis];
  expect(await one.set('a', '1')).toBe('OK');
  expect(await two.incr('a')).toBe(2);
  expect(await three.get('a')).toBe('2');
  expect((await client.get('a'))?.toString()).toBe('2');
  await client.put('b', 'written by another client');
  for (const redis of clients) {
    expect(await redis.mget('a', 'b', 'c')).toEqual(['2', 'written by another client', null]);
    expect(await redis.dbsize()).toBe(2);
  }
  expect(await two.multi().set('c', 'x').append('c', 'y').get('c').exec()).toEqual([
    [null, 'OK'],
    [null, 2],
    [null, 'xy'],
  ]);
});

it('INFO counts the newest keys and their expiry at every node', async () => {
  const { clients } = await start(3);
  for (const [at, redis] of clients.entries()) {
    await redis.multi().set(`plain ${at}`, '').set(`short ${at}`, '', 'EX', 100).exec();
    const info = await redis.info();
    expect(info).toContain(`db0:keys=${2 * (at + 1)},expires=${at + 1},`);
    expect(info).toMatch(/avg_ttl=([5-9]\d{4}|100000)\r/);
    expect(info).toMatch(/maxclients:[1-9]/);
  }
});

it('a key expires on time, for all nodes at once', async () => {
  const { clients } = await start(3);
  await clients[0]!.set('short', 'x', 'PX', 1_000);
  const end = world.now + 1_010;
  await world.sleep(950);
  for (const redis of clients) expect(await redis.get('short')).toBe('x');
  await world.sleep(end - world.now);
  for (const redis of clients) expect(await redis.get('short')).toBe(null);
  expect(await clients[1]!.incr('short')).toBe(1);
  await clients[1]!.pexpireat('short', 4_000_000_000_123);
  for (const redis of clients) expect(await redis.pexpiretime('short')).toBe(4_000_000_000_123);
});

it('a transaction is aborted if a watched key was created and deleted again', async () => {
  const { clients } = await start(3);
  const [one, two, three] = clients as [Redis, Redis, Redis];
  for (const redis of clients) {
    await redis.watch('gone');
    expect(await redis.multi().set('result', 'x').exec()).toEqual([[null, 'OK']]);
    await redis.watch('gone');
    await two.set('gone', 'x');
    await three.del('gone');
    expect(await redis.multi().set('result', 'y').exec()).toBe(null);
    await redis.watch('result');
    await two.set('result', 'x');
    expect(await redis.multi().get('result').exec()).toBe(null);
  }
  expect(await one.get('result')).toBe('x');
});

it('a SCAN goes on at another node', async () => {
  const { clients } = await start(3);
  const keys = Array.from({ length: 55 }, (_, at) => `key ${at}`);
  await clients[0]!.mset(...keys.flatMap((key) => [key, key]));
  const found = new Set<string>();
  let cursor = '0';
  let turn = 0;
  do {
    const [next, page] = await clients[turn++ % 3]!.scan(cursor, 'COUNT', 10);
    for (const key of page) found.add(key);
    cursor = next;
  } while (cursor !== '0');
  expect([...found].sort()).toEqual(keys.sort());
});

it('subscribers at all nodes get messages, and the events of keys', async () => {
  const { clients, connect, client } = await start(3);
  const heard: string[][] = [[], [], []];
  const subscribers = clients.map((_, at) => connect(at + 1));
  for (const [at, subscriber] of subscribers.entries()) {
    subscriber.on('message', (channel, message) => heard[at]!.push(`${channel} ${message}`));
    subscriber.on('pmessage', (_, channel, message) => heard[at]!.push(`${channel} ${message}`));
    await subscriber.subscribe('news');
    await subscriber.psubscribe('__keyevent@0__:*');
  }
  expect(await clients[1]!.publish('news', 'hello')).toBe(3);
  expect(await clients[2]!.pubsub('NUMSUB', 'news', 'none')).toEqual(['news', 3, 'none', 0]);
  expect(await clients[2]!.pubsub('CHANNELS')).toEqual(['news']);
  expect(await clients[2]!.pubsub('NUMPAT')).toBe(1);
  await clients[2]!.config('SET', 'notify-keyspace-events', 'EA');
  await clients[0]!.incr('n');
  await clients[0]!.set('short', 'x', 'PX', 50);
  await client.put('plain', 'x');
  await clients[1]!.multi().append('n', '1').del('n').exec();
  const expected = [
    'news hello',
    '__keyevent@0__:incrby n',
    '__keyevent@0__:set short',
    '__keyevent@0__:expire short',
    '__keyevent@0__:set plain',
    '__keyevent@0__:append n',
    '__keyevent@0__:del n',
    '__keyevent@0__:expired short',
  ];
  await world.until('all events', () => heard.every(({ length }) => length >= expected.length));
  const sorted = [...expected].sort();
  for (const events of heard) expect([...events].sort()).toEqual(sorted);
});

it('FLUSHALL deletes more keys than one entry can hold, and nothing of the cluster itself', async () => {
  const { clients } = await start(1);
  const redis = clients[0]!;
  for (let from = 0; from < 25_000; from += 5_000) {
    const pairs = Array.from({ length: 5_000 }, (_, at) => [`key ${from + at}`, 'x']);
    await redis.mset(...pairs.flat());
  }
  await redis.config('SET', 'notify-keyspace-events', 'KEA');
  expect(await redis.dbsize()).toBe(25_000);
  expect(await redis.flushall()).toBe('OK');
  expect(await redis.dbsize()).toBe(0);
  expect(await redis.config('GET', 'notify-keyspace-events')).toEqual([
    'notify-keyspace-events',
    'AKE',
  ]);
});

it('a token is the password, and its role limits the commands', async () => {
  const { client, connect } = await start(1, { adminToken });
  await client.access.setRole('reader', { read: ['public/'] });
  const { token } = await client.access.createToken({ role: 'reader' });
  const admin = connect(1, adminToken);
  await admin.mset('public/a', 'x', 'secret', 'y');
  const reader = connect(1, token);
  expect(await reader.get('public/a')).toBe('x');
  await expect(reader.get('secret')).rejects.toThrow('NOPERM');
  expect(await reader.keys('public/*')).toEqual(['public/a']);
  await expect(reader.keys('*')).rejects.toThrow('NOPERM');
  await expect(reader.set('public/a', 'z')).rejects.toThrow('NOPERM');
  // Each command of a pipeline has its own answer.
  const [allowed, refused] = (await reader.pipeline().get('public/a').get('secret').exec())!;
  expect([allowed, `${refused![0]}`]).toEqual([[null, 'x'], expect.stringContaining('NOPERM')]);
  const stranger = connect(1);
  stranger.on('error', () => {});
  await expect(stranger.get('public/a')).rejects.toThrow('NOAUTH');
});

it('a role that may only write can set a key with an expiry', async () => {
  const { client, connect } = await start(1, { adminToken });
  await client.access.setRole('writer', { write: ['in/'] });
  const writer = connect(1, (await client.access.createToken({ role: 'writer' })).token);
  for (const unit of ['EXAT', 'PXAT', 'PX', 'EX'])
    expect(await writer.call('SET', 'in/a', 'x', unit, 100)).toBe('OK');
  expect(await connect(1, adminToken).ttl('in/a')).toBe(100);
  await expect(writer.set('in/a', 'y', 'EX', 1, 'GET')).rejects.toThrow('NOPERM');
});

it('CONFIG SET accepts a time for scripts up to the limit of the node', async () => {
  const redis = (await start(1, { stepTimeoutMs: 12_000 })).connect(1);
  for (const name of ['lua-time-limit', 'busy-reply-threshold']) {
    for (const ms of [12_000, 5_000]) expect(await redis.config('SET', name, ms)).toBe('OK');
    await expect(redis.config('SET', name, 12_001)).rejects.toThrow('--step-timeout-ms');
    expect(await redis.config('GET', name)).toEqual([name, '12000']);
  }
});

it('a token hears only of keys that it may read, and nothing after it is revoked', async () => {
  const { client, connect } = await start(1, { adminToken });
  await client.access.setRole('reader', { read: ['public/'], write: ['public/'] });
  const { id, token } = await client.access.createToken({ role: 'reader' });
  const [admin, subscriber, publisher] = [
    connect(1, adminToken),
    connect(1, token),
    connect(1, token),
  ];
  await admin.config('SET', 'notify-keyspace-events', 'KEA');
  const heard: string[] = [];
  subscriber.on('pmessage', (_pattern, channel, message) => heard.push(`${channel} ${message}`));
  await subscriber.psubscribe('*');
  await admin.set('secret', 'x');
  await admin.set('public/a', 'x');
  await world.until('the events', () => heard.length >= 2);
  expect(heard).toEqual(['__keyspace@0__:public/a set', '__keyevent@0__:set public/a']);
  expect(await publisher.publish('public/news', 'hello')).toBe(1);
  await client.access.revokeToken(id);
  expect(await admin.publish('public/news', 'hello')).toBe(0);
  await expect(publisher.publish('public/news', 'hello')).rejects.toThrow('NOAUTH');
});

it('a pipeline with writes gets more replies than one message of the leader holds', async () => {
  const { clients } = await start(2);
  const redis = clients[1]!;
  const value = Buffer.alloc(1024 * 1024, 'x');
  await redis.set('large', value);
  // A connection may begin with shorter runs.
  for (let round = 0; round < 5; round++) await redis.get('count');
  const pipeline = redis.pipeline();
  for (let at = 0; at < 70; at++) pipeline.incr('count').getBuffer('large');
  const replies = (await pipeline.exec())!;
  const found = replies.map(([error, reply]) => error ?? (reply as Buffer).length ?? reply);
  expect(found).toEqual(Array.from({ length: 70 }, (_, at) => [at + 1, value.length]).flat());
});

it('WATCH waits for a new leader, as other commands do', async () => {
  const { cluster, clients } = await start(3);
  const redis = clients[1]!;
  await redis.ping();
  for (const id of [1, 3]) await cluster.stopNode(id);
  await world.until('the end of the lease', () => cluster.node(2).status().role !== 'leader');
  const began = world.now;
  await expect(redis.watch('a')).rejects.toThrow();
  expect(world.now - began).toBeGreaterThan(1_400);
});

it('sentinels name the published addresses, also when a node is lost', async () => {
  const { cluster, clients, connect } = await start(3, {}, (starting, id) =>
    starting.startNode(id, { redisAdvertise: `published:${7_000 + id}` }),
  );
  const [one, , three] = clients as [Redis, Redis, Redis];
  const master = await one.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mine');
  expect(master).toEqual(['published', '7001']);
  for (const redis of clients) {
    const others = await world.until('the other sentinels', async () => {
      const found = (await redis.call('SENTINEL', 'SENTINELS', 'mine')) as unknown[];
      return found.length === 2 ? found : undefined;
    });
    expect(JSON.stringify(others)).not.toContain('10.0.0.');
  }
  const subscriber = connect(3);
  await subscriber.subscribe('+switch-master');
  const heard = once(subscriber, 'message');
  one.disconnect();
  await cluster.stopNode(1);
  expect((await heard)[1]).toMatch(/^mine published 7001 published 700[23]$/);
  expect(await three.incr('a')).toBe(1);
});

it('a restarted node takes a new token, and sends no events of the time when it was down', async () => {
  const { cluster, client, clients, connect } = await start(3, { adminToken });
  const redis = clients[0]!;
  await redis.config('SET', 'notify-keyspace-events', 'EA');
  await cluster.converged();
  await cluster.stopNode(2);
  await redis.set('old', 'x');
  const { token } = await client.access.createToken({ role: 'admin' });
  await cluster.startNode(2);
  const subscribers = [connect(2, adminToken), connect(2, token)];
  const heard = subscribers.map((subscriber) => once(subscriber, 'message'));
  await Promise.all(subscribers.map((subscriber) => subscriber.subscribe('__keyevent@0__:set')));
  await redis.set('new', 'x');
  expect((await Promise.all(heard)).map(([, key]) => key)).toEqual(['new', 'new']);
});

it('CONFIG SET waits for a new leader', async () => {
  const { cluster, clients } = await start(3);
  const redis = clients[1]!;
  // The leader is lost when it gets the request.
  cluster.node(1).internals.consensus!.coordinator.store = () => cluster.killNode(1);
  expect(await redis.config('SET', 'notify-keyspace-events', 'Ex')).toBe('OK');
  expect(await redis.config('GET', 'notify-*')).toEqual(['notify-keyspace-events', 'xE']);
});

it('events of many keys for many patterns come in order, and let other work run', async () => {
  const { redis, connect } = await startBusyRedisCluster(1);
  const subscriber = connect(1);
  await redis.config('SET', 'notify-keyspace-events', 'KA');
  await subscriber.psubscribe(...Array.from({ length: 1_000 }, (_, at) => `*:user:${at}:*`), '*');
  const heard: string[] = [];
  subscriber.on('pmessage', (_pattern, channel) => heard.push(channel.split(':')[1]!));
  const keys = Array.from({ length: 3_000 }, (_, at) => `k${at}`);
  await redis.mset(...keys.flatMap((key) => [key, '']));
  const counts = new Set<number>();
  while (heard.length < keys.length) {
    await redis.ping();
    counts.add(heard.length);
  }
  expect(heard).toEqual(keys);
  expect(counts.size).toBeGreaterThan(5);
});

it('PUBLISH counts the receivers at another node, also if that takes several turns', async () => {
  const { redis, connect } = await startBusyRedisCluster(2);
  await connect(2).psubscribe(`*${'a'.repeat(4_000)}b`);
  expect(await redis.publish(`${'a'.repeat(8_000)}b`, 'x')).toBe(1);
});

it('a node that returns from a partition confirms no subscription that it is about to end', async () => {
  const { cluster, clients, connect } = await start(3);
  const redis = clients[0]!;
  await redis.config('SET', 'notify-keyspace-events', 'EA');
  await cluster.converged();
  cluster.partition(2);
  await once(clients[1]!, 'end');
  await redis.set('old', 'x');

  // The node ends its connections in each election timeout, here while SUBSCRIBE waits.
  const early = connect(2);
  await expect(early.ping()).rejects.toThrow('LOADING');
  const subscribed = Promise.allSettled([early.subscribe('__keyevent@0__:set')]);
  await once(connect(2), 'end');
  cluster.heal();
  expect(await subscribed).toMatchObject([{ reason: { message: 'Connection is closed.' } }]);

  const subscriber = connect(2);
  const heard = once(subscriber, 'message');
  await subscriber.subscribe('__keyevent@0__:set');
  await redis.set('new', 'x');
  expect((await heard)[1]).toBe('new');
});

it('a message reaches the subscribers of other nodes in a cluster with tokens', async () => {
  const { clients } = await start(3, { adminToken });
  const heard = once(clients[2]!, 'message');
  await clients[2]!.subscribe('news');
  expect(await clients[1]!.publish('news', 'hello')).toBe(1);
  expect(await heard).toEqual(['news', 'hello']);
});
