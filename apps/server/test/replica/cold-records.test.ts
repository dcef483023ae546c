// @module-tag long

import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it } from 'vitest';
import {
  fill,
  KEY_NAMES,
  KEYS,
  MEMBER_NAMES,
  MEMBERS,
  numbers,
  READ_MS,
  startColdCluster,
  VALUE,
} from './cold-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

const SOME_MEMBERS = MEMBER_NAMES.filter((_, at) => at % 13 === 0);

const READ_ALL =
  "local n = 0 for _, key in ipairs(ARGV) do n = n + #(redis.call('GET', key) or '') end";
const FOLLOW =
  "local key = 'key0' for i = 1, 3 do key = 'key' .. #redis.call('GET', key) % 7 + i end";

/** Each with the most times for which it may wait for the disk, one after the other. */
const COMMANDS: readonly (readonly [rounds: number, ...words: (string | number)[]])[] = [
  [2, 'GET', 'key5'],
  [4, 'MGET', ...KEY_NAMES],
  [4, 'EXISTS', ...KEY_NAMES],
  [4, 'GET', 'bits'],
  [4, 'HMGET', 'hash', ...SOME_MEMBERS],
  [8, 'HGETALL', 'hash'],
  [8, 'LRANGE', 'list', 0, -1],
  [8, 'ZREVRANGE', 'zset', 0, -1],
  [6, 'EVAL', `${READ_ALL} redis.call('SET', 'sum', n) return n`, 0, ...KEY_NAMES],
  [6, 'EVAL', `${FOLLOW} return key`, 0],
  [2, 'SET', 'key6', 'new'],
  [2, 'APPEND', 'key7', 'more'],
  [4, 'MSET', ...KEY_NAMES.flatMap((key) => [key, `${VALUE}!`])],
  [4, 'DEL', ...KEY_NAMES],
  [2, 'DEL', 'list'],
  [4, 'HSET', 'hash', ...SOME_MEMBERS.flatMap((member) => [member, 'new'])],
  [6, 'ZINCRBY', 'zset', 1_000, MEMBER_NAMES[200]!],
  [6, 'ZREMRANGEBYRANK', 'zset', 100, 200],
  [8, 'COPY', 'hash', 'copy'],
  [10, 'SORT', 'set', 'ALPHA', 'LIMIT', 0, 5, 'GET', 'key*'],
  [12, 'ZUNIONSTORE', 'union', 2, 'zset', 'set'],
];

describe.each([
  ['the leader', 1],
  ['a follower', 2],
])('at %s', (_, id) => {
  it('a command on cold records holds up no other client', { timeout: 120_000 }, async () => {
    const { cluster, connect, redis, disk, cool, beside } = await startColdCluster();
    const [client, warm] = [connect(id), connect(1)];
    await warm.select(1);
    await Promise.all([fill(redis), fill(warm)]);
    for (const [rounds, name, ...words] of COMMANDS) {
      const what = `${name} ${words[0]}`;
      const expected = await warm.call(`${name}`, ...words);
      await cool(client);
      const { result, ms, warmMs } = await beside(() => client.call(`${name}`, ...words));
      expect(result, what).toEqual(expected);
      expect(ms, what).toBeGreaterThanOrEqual(READ_MS);
      expect(ms, what).toBeLessThan((rounds + 0.5) * READ_MS);
      expect(warmMs, what).toBeLessThan(READ_MS / 2);
      await cluster.converged();
      expect(disk.blocked, what).toBe(0);
    }
  });

  it('calls of a Client on cold records hold up no other client', async () => {
    const { cluster, redis, disk, cool, beside } = await startColdCluster();
    const client = cluster.clientOf(id);
    const level = id === 1 ? 'linearizable' : 'follower';
    const calls = {
      get: () => client.get('key0', { level }),
      stale: () => client.get('key0', { level: 'stale' }),
      gets: () => Promise.all(KEY_NAMES.map((key) => client.get(key, { level }))),
      puts: () => Promise.all(KEY_NAMES.map((key) => client.put(key, 'new'))),
      once: () => Promise.all(KEY_NAMES.map((key) => client.put(key, '1', { exactlyOnce: true }))),
      del: () => client.del('key0'),
      deleteRange: () => client.deleteRange({ prefix: 'key' }),
    };
    for (const [name, call] of Object.entries<() => Promise<unknown>>(calls)) {
      await fill(redis);
      await client.deleteRange({ prefix: 'none' });
      await cool();
      const { ms, warmMs } = await beside(call);
      expect(ms, name).toBeGreaterThanOrEqual(READ_MS);
      expect(ms, name).toBeLessThan(8.5 * READ_MS);
      expect(warmMs, name).toBeLessThan(READ_MS / 2);
      await cluster.converged();
      expect(disk.blocked, name).toBe(0);
    }
  });

  it('a cold write does not hold up the writes that share its turn', async () => {
    const { connect, redis, cool } = await startColdCluster();
    const clients = numbers(8).map(() => connect(id));
    await fill(redis);
    await cool(...clients);
    await Promise.all(clients.map((client, at) => client.incr(`counter${at}`)));
    const began = world.now;
    const times = await Promise.all(
      clients.map(async (client, at) => {
        await (at === 0 ? client.append('key0', '!') : client.incr(`counter${at}`));
        return world.now - began;
      }),
    );
    expect(times[0]).toBeGreaterThanOrEqual(READ_MS);
    expect(Math.max(...times.slice(1))).toBeLessThan(READ_MS / 2);
    expect(await redis.mget('key0', 'counter1', 'counter7')).toEqual([`${VALUE}!`, '2', '2']);
  });
});

it('a large read in slices waits for the pages of its next slices', LONG, async () => {
  const { redis, disk, cool, beside } = await startColdCluster();
  const members = numbers(12_000).map((at) => `${at}`.padEnd(100));
  await redis.rpush('long', ...members);
  await cool(redis);
  const { result, warmMs } = await beside(() => redis.lrange('long', 0, -1));
  expect(result).toEqual(members);
  expect([disk.blocked, warmMs < READ_MS / 2]).toEqual([0, true]);
});

it('a pipeline that stops at a cold record asks the disk for all later ones', async () => {
  const { cluster, redis, disk, cool } = await startColdCluster();
  for (const key of KEY_NAMES) await redis.mset(key, '1', `${key} filler`, VALUE.repeat(9));
  // The disk has read a record before its step is sent again, so no step waits for it.
  disk.readMs.fill(0);
  await cool(redis);
  const { log } = cluster.nodes[0]!.internals.store;
  const before = log.lastIndex;
  const pipeline = redis.pipeline().set('warm', 'value');
  for (const key of KEY_NAMES) pipeline.incr(key);
  await pipeline.exec();
  expect(log.lastIndex - before).toBeLessThan(5);
  expect(await redis.mget(KEY_NAMES)).toEqual(KEY_NAMES.map(() => '2'));
});

it.each([1, 2])('cold writes that trickle in at node %i wait for the disk together', async (id) => {
  const { redis, connect, disk, cool, beside } = await startColdCluster();
  const keys = KEY_NAMES.slice(0, 24);
  for (const key of keys) await redis.mset(key, '1', `${key} filler`, VALUE.repeat(9));
  const client = connect(id);
  await cool(client);
  const { result, ms, warmMs } = await beside(async () => {
    const replies = [];
    for (const key of keys) {
      replies.push(client.pipeline().incr('count').incr(key).exec());
      await world.sleep(2);
    }
    return (await Promise.all(replies)).map((pair) => pair!.map(([, reply]) => reply));
  });
  expect(result).toEqual(keys.map((_, at) => [at + 1, 2]));
  expect(ms).toBeLessThan(8 * READ_MS);
  expect(disk.blocked).toBe(0);
  expect(warmMs).toBeLessThan(READ_MS / 2);
});

it('SCAN does not wait for the expiry of cold keys that do not match', async () => {
  const { redis, cool, beside } = await startColdCluster();
  await fill(redis);
  await cool(redis);
  const { result, ms } = await beside(() => redis.scan(0, 'MATCH', '*arm', 'COUNT', 1_000));
  expect(result).toEqual(['0', ['warm']]);
  expect(ms).toBeLessThan(READ_MS);
});

it('many cold keys that expire together are deleted in few entries', async () => {
  const { cluster, redis, disk, cool } = await startColdCluster();
  const fillAll = "for at = 1, 1000 do redis.call('SET', at, ARGV[1], 'EX', 3) end";
  await redis.eval(fillAll, 0, 'v'.repeat(600));
  disk.readMs.fill(1);
  await cool(redis);
  const { store, counts } = cluster.node(1).internals.consensus!.replica;
  const before = store.log.lastIndex;
  await world.sleep(4_000);
  expect([counts.keys, disk.blocked]).toEqual([1, 0]);
  expect(store.log.lastIndex - before).toBeLessThan(25);
});

it('neither does KEYS in a transaction', async () => {
  const { redis, cool, beside } = await startColdCluster();
  await fill(redis);
  await cool(redis);
  const { result, ms } = await beside(() => redis.multi().keys('*arm').exec());
  expect(result).toEqual([[null, ['warm']]]);
  expect(ms).toBeLessThan(READ_MS);
});

it('SPOP takes the members whose pages it has waited for', async () => {
  const { redis, disk, cool, beside } = await startColdCluster();
  await fill(redis);
  await cool(redis);
  const { result, ms } = await beside(() => redis.spop('set'));
  expect([MEMBER_NAMES.includes(result!), await redis.scard('set')]).toEqual([true, MEMBERS - 1]);
  expect([disk.blocked, ms < 8 * READ_MS]).toEqual([0, true]);
});

it('the writes of a client keep their order behind a cold one', async () => {
  const { cluster, redis, cool } = await startColdCluster();
  await fill(redis);
  await cool();
  const { client } = cluster;
  const writes = [client.put('key5', 'first')];
  await world.sleep(READ_MS / 4);
  writes.push(client.put('warm', 'second'));
  const other = await cluster.newClient().put('other', 'third');
  const [first, second] = await Promise.all(writes);
  expect([other.revision < first!.revision, first!.revision < second!.revision]).toEqual([
    true,
    true,
  ]);
});

it('a write that waits for the disk takes effect once at the next leader', async () => {
  const { cluster, connect, redis, disk, cool } = await startColdCluster();
  const follower = connect(2);
  await fill(redis);
  await cool(follower);
  disk.readMs[0] = 2_000;
  const writes = [follower.append('key0', '!'), cluster.client.update('key1', () => 'new')];
  await world.sleep(READ_MS);
  await cluster.newClient().transferLeadership(3);
  await Promise.all(writes);
  await world.sleep(3_000);
  expect(await redis.mget('key0', 'key1')).toEqual([`${VALUE}!`, 'new']);
});

it('a follower that applies writes to cold keys lets the leader answer its reads', async () => {
  const { cluster, connect, redis, disk, cool } = await startColdCluster();
  const [follower, native] = [connect(2), cluster.clientOf(2)];
  await fill(redis);
  await native.get('warm', { level: 'follower' });
  await cool(follower);
  disk.readMs[0] = 0;
  await redis.mset(...KEY_NAMES.flatMap((key) => [key, 'new']));
  await redis.set('warm', 'new');
  await world.sleep(READ_MS / 2);
  const began = world.now;
  expect(await follower.mget('warm', 'key9')).toEqual(['new', 'new']);
  expect(String(await native.get('key9', { level: 'follower' }))).toBe('new');
  expect(world.now - began).toBeLessThan(READ_MS / 4);
  expect(String(await native.get('warm', { level: 'stale' }))).toBe('value');
  await cluster.converged();
  expect(disk.blocked).toBe(0);
});

it('cold keys expire, and their pages are freed, while the node serves others', LONG, async () => {
  const { cluster, redis, disk, cool, beside } = await startColdCluster();
  await fill(redis);
  for (const key of [...KEY_NAMES, 'hash', 'list']) await redis.pexpire(key, 10_000);
  await cool();
  const { store } = cluster.node(1).internals;
  const before = store.stats().keys;
  const { warmMs } = await beside(() => world.sleep(25_000));
  expect(await redis.exists(...KEY_NAMES, 'hash', 'list')).toBe(0);
  expect(before - store.stats().keys).toBeGreaterThan(3 * KEYS + 100);
  expect([disk.blocked, warmMs < READ_MS / 2]).toEqual([0, true]);
});

it('calls end at a disk that reads nothing', async () => {
  const { connect, redis, disk, cool, beside } = await startColdCluster();
  const other = connect(1);
  await fill(redis);
  await cool(other);
  disk.readMs[0] = 60_000;
  const calls = () => Promise.allSettled([redis.get('key5'), other.append('key9', '!')]);
  const { result, ms, warmMs } = await beside(calls);
  const failure = { reason: { message: expect.stringContaining('has read nothing for 5000 ms') } };
  expect(result).toMatchObject([failure, failure]);
  expect([ms < 20_000, warmMs < READ_MS / 2]).toEqual([true, true]);
});

it('a step whose records do not stay in memory ends, as a long step', LONG, async () => {
  const { cluster, redis, disk, cool } = await startColdCluster();
  await fill(redis);
  await cool(redis);
  const { vfs } = cluster.disks[0]!;
  const { cold } = cluster.node(1).internals.store;
  const load = cold.load.bind(cold);
  cold.load = (wanted) => load(wanted).then(() => vfs.dropCaches());
  const { mark } = cluster.node(1).internals.busy.counters;
  const markBefore = mark[0];
  expect(await redis.mget(...KEY_NAMES)).toEqual(KEY_NAMES.map(() => VALUE));
  const isLong = mark[0] !== markBefore;
  expect([disk.blocked > 0, isLong]).toEqual([true, true]);
});
