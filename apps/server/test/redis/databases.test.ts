import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('each database has its own keys, watches, events and line in INFO', async () => {
  const { cluster, connect, redis } = await startRedisCluster(2);
  const [other, subscriber] = [connect(2), connect(2)];
  await redis.config('SET', 'notify-keyspace-events', 'KA');
  const heard: string[] = [];
  subscriber.on('pmessage', (_pattern, channel, event) => heard.push(`${channel} ${event}`));
  await subscriber.psubscribe('__keyspace@11__:*');
  await other.select(11);
  await other.set('k', 'eleven', 'EX', 2);
  await other.watch('k');
  await redis.set('k', 'zero');
  expect(await other.multi().rpush('list', 'a').exec()).toEqual([[null, 1]]);
  await other.watch('k');
  await redis.multi().select(11).append('k', '!').select(0).exec();
  expect(await other.multi().get('k').exec()).toBeNull();
  expect([await other.keys('*'), await other.scan(0)]).toEqual([
    ['k', 'list'],
    ['0', ['k', 'list']],
  ]);
  expect(`${await cluster.client.get('k')}`).toBe('zero');
  expect(await other.info('keyspace')).toMatch(/db0:keys=1,expires=0,.*\r\ndb11:keys=2,expires=1,/);
  await world.sleep(2_500);
  const events = ['k set', 'k expire', 'list rpush', 'k append', 'k expired'];
  expect(heard).toEqual(events.map((event) => `__keyspace@11__:${event}`));
  expect(await other.wait(5, 0)).toBe(1);
  await other.swapdb(0, 11);
  expect([await other.get('k'), await redis.keys('*')]).toEqual(['zero', ['list']]);
});

it('a role has the same keys in each database', async () => {
  const adminToken = 'the-token-of-an-administrator';
  const { cluster, connect, redis } = await startRedisCluster(1, { adminToken });
  await using admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('own', { read: ['own/'], write: ['own/'] });
  const { token } = await admin.access.createToken({ role: 'own' });
  const [limited, subscriber] = [connect(1, token), connect(1, token)];
  await redis.config('SET', 'notify-keyspace-events', 'KA');
  const heard: string[] = [];
  subscriber.on('pmessage', (_pattern, channel) => heard.push(channel));
  await subscriber.psubscribe('*');
  await Promise.all([redis.select(3), limited.select(3), redis.set('secret', 'x')]);
  for (const [name, ...words] of [
    'GET secret',
    'WATCH secret',
    'KEYS *',
    'SCAN 0',
    'FLUSHDB',
    'MOVE secret 0',
  ].map((line) => line.split(' '))) {
    await expect(limited.call(name!, ...words), name).rejects.toThrow('NOPERM');
  }
  await limited.set('own/a', 1);
  expect(await limited.keys('own/*')).toEqual(['own/a']);
  await world.until('the event', () => heard.length > 0);
  expect(heard).toEqual(['__keyspace@3__:own/a']);
});

it('a message to a shard channel reaches the subscribers of all nodes', async () => {
  const { connect, redis } = await startRedisCluster(2);
  const subscriber = connect(2);
  const heard: string[] = [];
  subscriber.on('smessage', (channel, message) => heard.push(`${channel} ${message}`));
  await subscriber.ssubscribe('news');
  expect([await redis.publish('news', 'a'), await redis.spublish('news', 'b')]).toEqual([0, 1]);
  expect(await redis.call('PUBSUB', 'SHARDCHANNELS')).toEqual(['news']);
  expect(await redis.call('PUBSUB', 'SHARDNUMSUB', 'news')).toEqual(['news', 1]);
  await world.until('the message', () => heard.length > 0);
  expect(heard).toEqual(['news b']);
});

it('SWAPDB moves pages and expiry, wakes waiters, and leaves the queues of dle', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  const members = Array.from({ length: 5_000 }, (_, at) => `member-${at}`);
  await using client = cluster.newClient();
  await client.put('queue/mail/paused', '');
  await redis.pipeline().sadd('both', members).rpush('list', 'a', 'b').expire('list', 100).exec();
  const other = connect(2);
  await other.pipeline().select(1).hset('both', 'field', 'value').exec();
  const popped = other.blpop('list', 0);
  expect(await redis.swapdb(0, 1)).toBe('OK');
  expect(await popped).toEqual(['list', 'a']);
  expect(await other.ttl('list')).toBe(100);
  expect((await other.smembers('both')).sort()).toEqual(members.sort());
  expect(await redis.keys('*')).toEqual(['both', 'queue/mail/paused']);

  await other.set('queue/mail/paused', 'mine');
  await expect(redis.swapdb(1, 0)).rejects.toThrow('a key of a table, queue or machine');
  expect(await redis.hgetall('both')).toEqual({ field: 'value' });
});

it('SWAPDB needs a role that may flush both databases', async () => {
  const adminToken = 'an-administrators-token';
  const { cluster, connect } = await startRedisCluster(1, { adminToken });
  await using admin = cluster.newClient({ token: adminToken });
  for (const limit of [{ noFlush: true }, { databases: [0] }]) {
    await admin.access.setRole('app', { read: [''], write: [''], ...limit });
    const { token } = await admin.access.createToken({ role: 'app' });
    await expect(connect(1, token).swapdb(0, 1)).rejects.toThrow('NOPERM');
  }
});
