// @module-tag long

import { timeOfDayOn } from '@dle/common/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, vi } from 'vitest';
import { RawConnection } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const adminToken = 'an-administrators-token';

/** Returns what the checks of a load balancer see, each on a new connection. */
async function checksAt(id: number): Promise<string> {
  const ping = await (await RawConnection.open(id)).send('PING');
  const info = await (await RawConnection.open(id)).send('INFO persistence replication');
  return `${`${ping}`.split(' ')[0]} ${`${info}`.match(/^(loading|role):\w+/gm)?.join(' ')}`;
}

it('a node that is cut off fails the checks within four seconds, until it has caught up', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  cluster.partition(2);
  await world.sleep(3_750);
  expect(await checksAt(2)).toBe('-LOADING loading:1 role:slave');
  expect(await checksAt(3)).toBe('PONG loading:0 role:master');
  await redis.set('missed', '1');
  cluster.heal();
  await world.until('a PONG', async () => (await checksAt(2)).startsWith('PONG') || undefined);
  expect(cluster.node(2).status().keys).toBe(1);
});

it('an election takes no node out', async () => {
  const { cluster } = await startRedisCluster(3);
  const seen = new Set([await checksAt(2), await checksAt(3)]);
  cluster.killNode(1);
  for (let ms = 0; ms < 4_000; ms += 100) {
    seen.add(await checksAt(2)).add(await checksAt(3));
    await world.sleep(100);
  }
  expect([...seen]).toEqual(['PONG loading:0 role:master']);
});

it('a role that is limited to a database reaches no other by any way', async () => {
  const { cluster, redis } = await startRedisCluster(3, { adminToken });
  const { access } = cluster.newClient({ token: adminToken });
  const grants = { read: [''], write: [''], databases: [1, 2] };
  await access.setRole('sidekiq', grants);
  expect((await access.list()).roles[0]!.grants).toMatchObject(grants);
  const { token } = await access.createToken({ role: 'sidekiq' });
  await redis.multi().set('order', 'paid').config('SET', 'notify-keyspace-events', 'KA').exec();
  const open = (...lines: string[]) => RawConnection.open(2, `AUTH ${token}`, 'HELLO 3', ...lines);
  const [app, events] = [await open(), await open('CLIENT TRACKING ON BCAST')];
  void events.send('PSUBSCRIBE __key*');
  const refusals = [
    'GET order',
    'KEYS *',
    'SCAN 0',
    'DBSIZE',
    'WATCH order',
    'BLPOP order 1',
    'FLUSHDB',
  ];
  for (const line of refusals) expect(await app.send(line), line).toMatch(/^-NOPERM.*only: 1, 2/);
  await redis.set('order', 'sent');
  await app.send('SELECT 1');
  expect(await app.send('SET job 1')).toBe('OK');
  expect(await app.send('KEYS *')).toEqual(['job']);
  const script = ['EVAL', "redis.call('select', 0) return redis.call('get', 'order')", '0'];
  for (const line of ['MOVE job 0', 'COPY job job DB 3', 'FLUSHALL', 'SCRIPT FLUSH', script]) {
    expect(await app.send(line), `${line}`).toMatch(/^-NOPERM/);
  }
  await world.sleep(100);
  expect(`${events.pushes}`).toMatch(/job/);
  expect(`${events.pushes}`).not.toMatch(/order/);
  await expect(cluster.newClient({ token }).get('order')).rejects.toThrow('only: 1, 2');
  expect(await app.send('FLUSHDB')).toBe('OK');
  await access.setRole('sidekiq', { read: [''], write: [''], noFlush: true });
  for (const line of ['FLUSHDB', 'FLUSHALL', ['EVAL', "redis.call('flushdb')", '0']]) {
    expect(await app.send(line), `${line}`).toMatch(/^-NOPERM.*flush/);
  }
  expect(await redis.get('order')).toBe('sent');
});

it('the last use of a token is stored, also that of a reader at a follower', async () => {
  const { cluster } = await startRedisCluster(3, { adminToken });
  const { access } = cluster.newClient({ token: adminToken });
  const { token } = await access.createToken({ role: 'admin' });
  const usedAt = async () => (await access.list()).tokens[0]!.usedAt;
  expect(await usedAt()).toBeUndefined();
  const reader = await RawConnection.open(2, `AUTH ${token}`);
  await world.sleep(100);
  const [first, { applied }] = [await usedAt(), cluster.node(1).status()];
  expect(timeOfDayOn(cluster.processOf(1).components.clock) - first!).toBeLessThan(1_000);
  for (let left = 20; left > 0; left--) await reader.send('GET key');
  await world.sleep(100);
  expect(cluster.node(1).status().applied).toBe(applied);
  await cluster.stopNode(1);
  expect(await usedAt()).toBe(first);
});

it('the status counts the keys of all databases', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis.multi().set('a', '').select(1).set('a', '').hset('b', 'c', '').exec();
  expect(cluster.node(1).status().keys).toBe(3);
  expect(await redis.info('keyspace')).toMatch(/db0:keys=1,.*db1:keys=2,/s);
});

it('a full disk takes a step that frees more than it adds, and no other', async () => {
  const { cluster, connect } = await startRedisCluster(3);
  const redis = connect(2);
  const members = Array.from({ length: 2_000 }, (_, at) => `member ${at}`);
  await redis.multi().hset('job', 'data', 'x'.repeat(50_000)).sadd('many', members).exec();
  await redis.set('small', 'x');
  for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes;
  await world.until('full disks', () =>
    redis.set('filler', 'x'.repeat(256 * 1024)).then(
      () => undefined,
      (error: Error) => error.message.startsWith('OOM') || undefined,
    ),
  );
  const clean =
    "redis.call('del', KEYS[1]) return redis.call('xadd', 'events', '*', 'gone', ARGV[1])";
  await expect(redis.eval(clean, 1, 'small', 'x'.repeat(256 * 1024))).rejects.toThrow('OOM');
  await redis.eval(clean, 1, 'job', 'job');
  await redis.eval(clean, 1, 'many', 'many');
  expect([await redis.exists('job', 'many', 'small'), await redis.xlen('events')]).toEqual([1, 2]);
});

it('a dump does not make the keys of a session permanent', async () => {
  const { client } = (await startRedisCluster(1)).cluster;
  const session = await client.session();
  for (const key of ['service', 'taken over']) await client.put(key, 'up', { session });
  await client.campaign('leader', 'ada', { session });
  await client.put('taken over', 'for good');
  expect(await Array.fromAsync(client.dump(), ({ key }) => `${key}`)).toEqual(['taken over']);
  expect(await Array.fromAsync(client.range({}, { onOmitted() {} }))).toHaveLength(3);
});

it('a dump has the expiry of each key, and a range can leave out labels', async () => {
  const { cluster, redis } = await startRedisCluster(3);
  const { client } = cluster;
  const value = 'x'.repeat(300_000);
  for (let at = 0; at < 12; at++) {
    if (at % 3 === 0) await client.put(`key ${at}`, value);
    else if (at % 3 === 1) await client.put(`key ${at}`, value, { ttlMs: 900_000 });
    else
      await redis.multi().set(`key ${at}`, value, 'EX', 900).setrange(`key ${at}`, 1, 'y').exec();
  }
  await client.put('key 1', 'no expiry any more');
  await redis.multi().hset('key a', 'b', 'c').expire('key a', 5).sadd('key b', 'c').exec();
  const now = timeOfDayOn(cluster.processOf(1).components.clock);
  const minutes: Record<string, number> = {};
  for await (const { key, expiresAt } of client.dump({ onOmitted: () => {} })) {
    if (expiresAt !== undefined)
      minutes[`${key}`.slice(4)] = Math.round((expiresAt - now) / 60_000);
  }
  expect(minutes).toEqual({ 2: 15, 4: 15, 5: 15, 7: 15, 8: 15, 10: 15, 11: 15 });
  const [onOmitted, keys] = [vi.fn(), [] as string[]];
  for await (const { key } of client.range({}, { reverse: true, onOmitted })) keys.push(`${key}`);
  expect([keys.length, onOmitted.mock.calls]).toEqual([12, [[{ collections: 2, otherKeys: 0 }]]]);
});
