// @module-tag long

import type { Client } from '@dle/client';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Expiry } from '../../src/state/time/expiry.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

type Read = (ways: { readonly client: Client; readonly redis: Redis }) => Promise<unknown>;

const count = async (entries: AsyncIterable<unknown>): Promise<number> => {
  let found = 0;
  for await (const _ of entries) found++;
  return found;
};

/** Each returns something that counts as true if it finds a key. */
const READS: Readonly<Record<string, Read>> = {
  get: ({ client }) => client.get('k0'),
  'get at a follower': ({ client }) => client.get('k0', { level: 'follower' }),
  'stale get': ({ client }) => client.get('k0', { level: 'stale' }),
  entry: async ({ client }) => (await client.entry('k0', { level: 'follower' })).revision,
  range: ({ client }) => count(client.range({ prefix: 'k' })),
  'stale range': ({ client }) => count(client.range({ prefix: 'k' }, { level: 'stale' })),
  dump: ({ client }) => count(client.dump()),
  GET: ({ redis }) => redis.get('k0'),
  PTTL: async ({ redis }) => (await redis.pttl('k0')) !== -2,
  KEYS: async ({ redis }) => (await redis.keys('*')).length,
  SCAN: async ({ redis }) => (await redis.scan(0, 'COUNT', 5_000))[1].length,
  RANDOMKEY: ({ redis }) => redis.randomkey(),
  DBSIZE: ({ redis }) => redis.dbsize(),
};

/** Starts two nodes whose leader deletes expired keys only when a read makes it. */
async function start() {
  const { cluster, connect, redis: writer } = await startRedisCluster(2);
  const review = vi.spyOn(Expiry.prototype, 'review').mockResolvedValue();
  onTestFinished(() => review.mockRestore());
  /** Resolves when the keys have expired by the clock of node `id`. That of a follower is late. */
  const expire = async (keys: number, id: number): Promise<void> => {
    const multi = writer.multi();
    for (let at = keys - 1; at >= 0; at--) multi.set(`k${at}`, 'x', 'PX', 20);
    await multi.exec();
    await cluster.converged();
    const timeAt = (at: number) =>
      cluster.node(at).internals.consensus!.coordinator.clock.now().real;
    const due = timeAt(1) + 21;
    await world.until('the deadline', () => timeAt(id) > due);
  };
  const waysOf = (id: number) => ({ client: cluster.clientOf(id), redis: connect(id) });
  return { cluster, writer, expire, waysOf };
}

it.each([1, 2])('no read at node %d returns a key that has expired', async (id) => {
  const { expire, waysOf } = await start();
  const ways = waysOf(id);
  for (const [name, read] of Object.entries(READS)) {
    await expire(1, name.startsWith('stale') ? id : 1);
    expect(await read(ways), name).toBeFalsy();
  }
});

it('no read waits for the deletes of thousands of expired keys, or returns one', async () => {
  const { cluster, writer, expire, waysOf } = await start();
  const ways = waysOf(2);
  await writer.set('z', 'stays');
  await expire(4_000, 2);
  for (const name of ['range', 'stale range']) expect(await READS[name]!(ways), name).toBe(0);
  expect(await ways.redis.keys('*')).toEqual(['z']);
  expect(await ways.redis.scan(0, 'COUNT', 5_000)).toEqual(['0', ['z']]);
  expect(await count(ways.client.range({}, { reverse: true, limit: 2 }))).toBe(1);
  expect(cluster.node(1).status().keys).toBeGreaterThan(1_000);
});

it('a follower that has just started gives the remaining time of the leader', async () => {
  const { cluster, connect, redis } = await startRedisCluster(3);
  await redis.set('k', 'x', 'EX', 600);
  await cluster.client.put('n', 'x', { ttlMs: 600_000 });
  await cluster.converged();
  await cluster.stopNode(3);
  // More than the error that the test allows.
  await world.sleep(4_000);
  await cluster.startNode(3);
  const follower = connect(3);
  for (const key of ['k', 'n']) {
    await world.until('an answer', () => follower.exists(key).catch(() => undefined));
    const before = (await cluster.client.entry(key)).ttlMs!;
    const here = await follower.pttl(key);
    const after = (await cluster.client.entry(key)).ttlMs!;
    expect(here).toBeLessThan(before + 1_000);
    expect(here).toBeGreaterThan(after - 5);
  }
  expect(cluster.node(3).status().keys).toBe(2);

  // It keeps that time when it leads.
  const clockOf = (id: number) => cluster.node(id).internals.consensus!.coordinator.clock;
  await world.until(
    'a clock that is set',
    () => clockOf(1).now().real - clockOf(3).now().real < 500,
    // Sooner than the next stamp in the log.
    3_000,
  );
  const before = await redis.pttl('k');
  await cluster.client.transferLeadership(3);
  expect(await follower.pttl('k')).toBeLessThan(before + 1_000);
});

it.each([false, true])(
  'no node reports more time than was set (new leaders: %s)',
  async (moves) => {
    const { cluster, connect } = await startRedisCluster(3);
    const { client } = cluster;
    const all = [1, 2, 3].map((id) => connect(id));
    await all[0]!.set('model', 'x');
    const payload = await all[0]!.dumpBuffer('model');
    const MS = 20_000;
    const inTwoSteps = (second: (redis: Redis, key: string) => Promise<unknown>) => {
      return (redis: Redis, key: string) =>
        Promise.all([redis.set(key, 'x'), redis.set('from', 'x', 'PX', MS), second(redis, key)]);
    };
    const ways: Readonly<Record<string, (redis: Redis, key: string) => Promise<unknown>>> = {
      SET: (redis, key) => redis.set(key, 'x', 'PX', MS),
      RESTORE: (redis, key) => redis.restore(key, MS, payload),
      PEXPIRE: inTwoSteps((redis, key) => redis.pexpire(key, MS)),
      GETEX: inTwoSteps((redis, key) => redis.getex(key, 'PX', MS)),
      COPY: inTwoSteps((redis, key) => redis.copy('from', key, 'REPLACE')),
      RENAME: inTwoSteps((redis, key) => redis.rename('from', key)),
      put: (_, key) => client.put(key, 'x', { ttlMs: MS }),
    };
    const wrong: string[] = [];
    for (let round = 0; round < 6; round++) {
      // The followers hear the time of the leader late.
      for (const id of [1, 2, 3]) world.network.slowDown(id, 30);
      await world.sleep(11_000);
      await Promise.all(all.map((redis) => redis.set('clock', 'x', 'PX', MS)));
      await Promise.all(all.map((redis) => redis.pttl('clock')));
      world.network.speedUp();
      await world.sleep(200);
      for (const [way, give] of Object.entries(ways)) {
        const key = `${way}:${round}`;
        await give(all[round % 3]!, key);
        if (moves) await client.transferLeadership(1 + ((round + way.length) % 3));
        const times = await Promise.all([
          ...all.map((redis) => redis.pttl(key)),
          ...all.map((redis) => redis.eval_ro("return redis.call('pttl', KEYS[1])", 1, key)),
          ...(['linearizable', 'follower'] as const).map(
            async (level) => (await client.entry(key, { level })).ttlMs,
          ),
        ]);
        const isRight = times.every((ms) => Number(ms) <= MS && Number(ms) > MS - 1_000);
        if (!isRight) wrong.push(`${key}: ${times}`);
      }
    }
    expect(wrong).toEqual([]);
  },
);
