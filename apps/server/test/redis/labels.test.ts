import { type Change, type Client, utf8 } from '@dle/client';
import { onVirtualTime } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it, vi } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const WRONG_TYPE = expect.objectContaining({ code: 'DLE_WRONG_TYPE', effect: 'none' });
const LONG_BIT = 9 * 2 ** 23;

const WRITES: Record<string, (redis: Redis) => Promise<unknown>> = {
  '(Redis list)': (redis) => redis.rpush('k/a', 'one'),
  '(Redis sorted set)': (redis) => redis.multi().zadd('k/a', 1, 'one').expire('k/a', 900).exec(),
  '(Redis long string)': (redis) =>
    redis.set('k/a', 'x'.repeat(30_000)).then(() => redis.setbit('k/a', LONG_BIT, 1)),
};

const READS: ((client: Client, key: string) => Promise<unknown>)[] = [
  (client, key) => client.get(key),
  (client, key) => client.get(key, { level: 'stale' }),
  (client, key) => client.get(key, { level: 'follower' }),
  (client, key) => client.space('', utf8).get(key),
  async (client, key) => (await client.entry(key)).value,
  async (client, key) => (await client.getMany(['none', key]))[1]!.value,
  async (client, key) => (await client.update(key, (value) => value)).value,
  async (client, key) => ((await client.txn({ do: [{ get: key }] })).results[0] as Found).value,
  async (client, key) => ((await client.range({ key }).next()).value as Found).value,
  async (client, key) =>
    ((await client.space('', utf8).range({ key }).next()).value as Found).value,
  async (client, key) => {
    for await (const { changes } of client.watch({ key }, { initial: true }))
      return changes[0]!.value;
    return undefined;
  },
  async (client, key) =>
    ((await client.txn({ do: [{ move: key, to: 'z' }] })).results[0] as Found).value,
];

type Found = { readonly value: unknown };

describe.each(Object.keys(WRITES))('the label %s', (label) => {
  it('is not taken for a value, but a value with the same text is', async () => {
    const { cluster, redis } = await startRedisCluster(2);
    const [follower] = await cluster.followers();
    const client = cluster.clientOf(follower);
    await WRITES[label]!(redis);
    const type = await redis.type('k/a');
    await client.put('k/b', label, { exactlyOnce: true });
    await cluster.converged();
    const isEqual = async (key: string) =>
      (await client.txn({ if: [{ key, value: label }] })).succeeded;
    expect([await isEqual('k/a'), await isEqual('k/b')]).toEqual([false, true]);
    // These gets share a request.
    const both = await Promise.allSettled([client.get('k/a'), client.get('k/b')]);
    expect(both.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
    for (const read of READS) {
      await expect(read(client, 'k/a'), `${read}`).rejects.toEqual(WRONG_TYPE);
      expect(`${await read(client, 'k/b')}`, `${read}`).toBe(label);
    }
    expect(await redis.type('k/a')).toBe(type);
  });

  it('marks its key in ranges and watches, and hides no other key', async () => {
    const { cluster, redis } = await startRedisCluster(1);
    const { client } = cluster;
    const space = client.space('k/', utf8);
    const [live, failed] = [await space.live({ onError: () => {} }), vi.fn()];
    await space.put('a', 'plain');
    await redis.del('k/a');
    await WRITES[label]!(redis);
    const { revision: until } = await space.put('b', label);
    const labels = await Array.fromAsync(client.range({ prefix: 'k/' }), (entry) => entry.label);
    expect(labels).toEqual([label, undefined]);
    const changes: Change[] = [];
    for await (const event of client.watch({ prefix: 'k/' }, { after: 0, until }))
      changes.push(...event.changes);
    expect(changes.slice(-2).map((change) => change.label)).toEqual(labels);
    expect(() => changes.at(-2)!.value).toThrow(WRONG_TYPE);
    for await (const _ of space.watch({}, { after: 0, until, onError: failed }));
    expect(failed).toHaveBeenLastCalledWith('a', WRONG_TYPE);
    await live.seen(until);
    expect([...live]).toEqual([['b', label]]);
  });
});

it('a live map catches up although its prefix is the key of a collection', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  await redis.rpush('k', 'one');
  const live = await cluster.client.live('k', utf8, { onError: () => {} });
  await redis.set('k1', 'value');
  await live.seen();
  expect([...live]).toEqual([['1', 'value']]);
});

it('a range finds the labels on each of its pages', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  for (let at = 0; at < 6; at++) {
    await redis.multi().set(`${at}a`, 'x'.repeat(400_000)).sadd(`${at}b`, 'member').exec();
  }
  const labelled: string[] = [];
  for await (const { key, label } of cluster.client.range({}, { reverse: true })) {
    if (label !== undefined) labelled.push(`${key}`);
  }
  expect(labelled).toEqual(['5b', '4b', '3b', '2b', '1b', '0b']);
});
