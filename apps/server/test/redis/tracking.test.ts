// @module-tag long

import { SeededRandom } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { endpointOf } from '../support/virtual-cluster.js';
import { RawConnection, type Value } from './raw-connection.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const adminToken = 'an-administrators-token';
const cacheAt = (id: number, options = '', ...before: string[]) =>
  RawConnection.open(id, ...before, 'HELLO 3', `CLIENT TRACKING ON ${options}`.trim());

/** Returns the invalidations since the last call, when all have arrived. */
async function invalidated(connection: RawConnection): Promise<Value[]> {
  await world.sleep(200);
  return connection.pushes.splice(0).map((push) => push.at(-1)!);
}

it('a key that was read is invalidated once, whichever node, port or clock changes it', async () => {
  const { cluster, redis, connect } = await startRedisCluster(3);
  await redis.multi().set('short', '', 'PX', 5_000).set('long', 'x'.repeat(100_000)).exec();
  await redis.setrange('long', 1, 'y');
  await cluster.converged();
  const cache = await cacheAt(2);
  await cache.send('MGET native other short long');
  await cache.send('HGET hash field');
  await cache.send('SELECT 3');
  await cache.send('EXISTS third');
  await cluster.client.put('native', '');
  await connect(3).multi().set('unread', '').set('other', '').exec();
  await redis.set('other', 'again');
  await redis.hset('hash', 'field', 1);
  await redis.setrange('long', 2, 'y');
  await redis.multi().select(3).set('third', '').exec();
  await world.sleep(6_000);
  const keys = ['native', 'other', 'hash', 'long', 'third', 'short'];
  expect(await invalidated(cache)).toEqual(keys.map((key) => [key]));
});

it('the keys of closed connections go, and those of an open one stay', async () => {
  const { redis } = await startRedisCluster(3);
  const [staying, leaving] = [await cacheAt(2), await cacheAt(2)];
  await staying.send('GET shared');
  await leaving.send('MGET shared own');
  leaving.close();
  await world.sleep(200);
  expect(await staying.send('INFO')).toContain('tracking_total_keys:1\r');
  await redis.set('shared', '');
  expect(await invalidated(staying)).toEqual([['shared']]);
});

it('a flush invalidates everything in one message, also without keys', async () => {
  const { redis } = await startRedisCluster(3);
  await redis.mset('a', 1, 'b', 2);
  const caches = [await cacheAt(2), await cacheAt(3, 'BCAST')];
  await caches[0]!.send('GET a');
  await Promise.all(caches.map(invalidated));
  await redis.flushall();
  await redis.eval("redis.call('flushdb')", 0);
  for (const cache of caches) expect(await invalidated(cache)).toEqual([null, null]);
});

it('a client at a follower hears of its own write right behind the reply', async () => {
  await startRedisCluster(3);
  const cache = await cacheAt(2);
  await cache.send('GET a');
  await cache.send('SET a 1');
  await cache.send('PING');
  expect(cache.heard).toEqual([null, 'OK', ['invalidate', ['a']], 'PONG']);
});

it('the reply to a write and its invalidation leave in one write to the socket', async () => {
  await startRedisCluster(1);
  const cache = await RawConnection.open(1, 'HELLO 3', 'CLIENT TRACKING ON', 'GET a');
  const writes = async (): Promise<number> =>
    Number(/total_writes_processed:(\d+)/.exec(`${await cache.send('INFO stats')}`)![1]);
  const before = await writes();
  await cache.send('SET a 1');
  // The other one is the reply to `INFO`.
  expect((await writes()) - before).toBe(2);
  expect(cache.pushes).toEqual([['invalidate', ['a']]]);
});

it('OPTIN and OPTOUT concern the next command or transaction of a pipeline', async () => {
  const { redis } = await startRedisCluster(1);
  const [optIn, optOut] = [await cacheAt(1, 'OPTIN'), await cacheAt(1, 'OPTOUT')];
  const lines = 'GET a,?,GET b,GET c,?,MULTI,PTTL d,GET e,EXEC,GET f'.split(',');
  await Promise.all(lines.map((line) => optIn.send(line.replace('?', 'CLIENT CACHING YES'))));
  await Promise.all(lines.map((line) => optOut.send(line.replace('?', 'CLIENT CACHING NO'))));
  for (const line of ['MULTI', 'CLIENT CACHING YES', 'GET g', 'EXEC']) await optIn.send(line);
  for (const key of 'abcdefg') await redis.set(key, '');
  expect((await invalidated(optIn)).join('')).toBe('bdeg');
  expect((await invalidated(optOut)).join('')).toBe('acf');
});

it('BCAST names the keys of each prefix, and NOLOOP only those that others have changed', async () => {
  const { redis } = await startRedisCluster(3);
  const cache = await cacheAt(2, 'BCAST PREFIX a: PREFIX bb: NOLOOP');
  await redis.mset('a:1', '', 'bb:1', '', 'c:1', '', 'a:2', '');
  expect(await invalidated(cache)).toEqual([['a:1', 'a:2'], ['bb:1']]);
  await Promise.all([cache.send('SET a:1 own'), cache.send('HSET a:3 own 1')]);
  expect(await invalidated(cache)).toEqual([]);
  // The own write changes nothing, or shares its moment with another one.
  await Promise.all([cache.send('SET a:1 own NX'), redis.set('a:1', 'other')]);
  await Promise.all([cache.send('SET a:2 own'), redis.set('a:2', 'other')]);
  expect(new Set((await invalidated(cache)).flat())).toEqual(new Set(['a:1', 'a:2']));
  expect(await cache.send('CLIENT TRACKING ON BCAST PREFIX a')).toMatch(
    /overlaps with an existing/,
  );
});

it('a script tracks the keys that it reads, declared or not', async () => {
  const { redis } = await startRedisCluster(3);
  const cache = await cacheAt(2);
  await cache.send(['EVAL', "redis.call('set', 'b', 1) return redis.call('get', 'a')", '1', 'c']);
  await cache.send(['EVAL_RO', "return redis.call('scard', 'd')", '0']);
  for (const key of 'abcd') await redis.set(key, '');
  expect(await invalidated(cache)).toEqual([['a'], ['d']]);
  await cache.send(['EVAL_RO', "for i = 1, 20000 do redis.call('get', i) end", '0']);
  expect(await invalidated(cache)).toContain(null);
});

it.each([2, 3])('invalidations are redirected to a subscriber at node %i', async (id) => {
  const { redis } = await startRedisCluster(3);
  const listener = await RawConnection.open(id);
  const target = await listener.send('CLIENT ID');
  await listener.send('SUBSCRIBE __redis__:invalidate');
  const cache = await cacheAt(2, `REDIRECT ${target}`);
  await cache.send('MGET a b');
  await redis.set('a', '');
  await world.sleep(200);
  expect(listener.pushes).toEqual([['message', '__redis__:invalidate', ['a']]]);
  listener.close();
  await world.sleep(200);
  await redis.set('b', '');
  await world.sleep(200);
  expect(cache.pushes).toEqual([['tracking-redir-broken', target]]);
  expect(await cache.send(`CLIENT TRACKING ON REDIRECT ${target}`)).toMatch(/does not exist/);
});

it('invalidations are redirected to a node with a large id', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const [host, id] = [cluster.addHost(), 2 ** 21 + 7];
  await cluster.startNode(host, { id, join: true, peers: [] });
  await cluster.client.addMember(id, endpointOf(host));
  await world.sleep(2_000);
  const listener = await RawConnection.open(host);
  const target = await listener.send('CLIENT ID');
  await listener.send('SUBSCRIBE __redis__:invalidate');
  const cache = await cacheAt(1, `REDIRECT ${target}`);
  await cache.send('GET a');
  await redis.set('a', '');
  await world.sleep(200);
  expect(listener.pushes).toEqual([['message', '__redis__:invalidate', ['a']]]);
});

it('a role hears only of its keys, and a revoked token of none', async () => {
  const { cluster, redis } = await startRedisCluster(1, { adminToken });
  const admin = cluster.newClient({ token: adminToken });
  await admin.access.setRole('shop', { read: ['shop/'], write: [] });
  const { token, id } = await admin.access.createToken({ role: 'shop' });
  const caches = [
    await cacheAt(1, 'BCAST', `AUTH ${token}`),
    await cacheAt(1, '', `AUTH ${token}`),
  ];
  for (const key of ['secret', 'shop/1', 'shop/2']) await caches[1]!.send(`GET ${key}`);
  await redis.mset('secret', '', 'shop/1', '');
  for (const cache of caches) expect(await invalidated(cache)).toEqual([['shop/1']]);
  await admin.access.revokeToken(id);
  await redis.set('shop/2', '');
  expect((await Promise.all(caches.map(invalidated))).flat(2).filter(Boolean)).toEqual([]);
});

it('a full table invalidates its oldest keys', async () => {
  await startRedisCluster(1);
  const cache = await cacheAt(1, '', 'CONFIG SET tracking-table-max-keys 2');
  for (const key of 'abcd') await cache.send(`GET ${key}`);
  expect(await invalidated(cache)).toEqual([['a'], ['b']]);
  expect(await cache.send('INFO')).toMatch(/tracking_clients:1\r.*tracking_total_keys:2\r/s);
});

it('a node that loses its leader invalidates everything', async () => {
  const { cluster } = await startRedisCluster(3);
  const cache = await cacheAt(2);
  await cache.send('GET a');
  cluster.partition(2);
  await world.sleep(2_000);
  expect([cache.pushes, cache.isClosed]).toEqual([[['invalidate', null]], false]);
});

it('50 caches agree with the store after writes and lost leaders', async () => {
  const { cluster } = await startRedisCluster(3);
  const random = new SeededRandom(world.process().components.random.nextUint32());
  const pick = <T>(all: readonly T[]): T => all[random.nextUint32() % all.length]!;
  const keys = Array.from({ length: 30 }, (_, at) => `key:${at}`);
  const modes = ['', 'NOLOOP', 'BCAST', 'BCAST PREFIX key: NOLOOP', 'OPTOUT'];
  const open = async (id: number, mode: string) => {
    const [connection, cached] = [await cacheAt(id, mode), new Map<string, Value>()];
    connection.onPush = ([, named]) => {
      for (const key of (named as string[] | null) ?? keys) cached.delete(key);
    };
    return { connection, cached, mode };
  };
  let [count, compared] = [0, 0];
  const work = async ({ connection, cached, mode }: Awaited<ReturnType<typeof open>>) => {
    for (let left = 6; left > 0; left--) {
      const key = pick(keys);
      const keep = (value: Value) => /^-/.test(`${value}`) || cached.set(key, value);
      const kind = pick(['get', 'get', 'get', 'get', 'script', 'set']);
      if (kind === 'get') await connection.send(`GET ${key}`, keep);
      else if (kind === 'script') {
        await connection.send(['EVAL', "return redis.call('get', ARGV[1])", '0', key], keep);
      } else {
        await connection.send(
          `SET ${key} ${++count}`,
          () => mode.includes('NOLOOP') && cached.delete(key),
        );
      }
    }
  };
  for (let round = 0; round < 4; round++) {
    const caches = await Promise.all(
      Array.from({ length: 50 }, (_, at) => open((at % 3) + 1, modes[at % 5]!)),
    );
    const working = Promise.all(caches.map(work));
    const leader = await cluster.leader();
    await world.sleep(random.nextUint32() % 20);
    if (round > 0) cluster.killNode(leader);
    await working;
    await world.sleep(1_000);
    for (const { connection, cached } of caches.filter(({ connection }) => !connection.isClosed)) {
      const stored = await cluster.client.getMany([...cached.keys()]);
      expect([...cached.values()]).toEqual(stored.map(({ value }) => value?.toString() ?? null));
      compared += cached.size;
      connection.close();
    }
    if (round > 0) await cluster.startNode(leader);
    await cluster.converged();
  }
  expect(compared).toBeGreaterThan(100);
});
