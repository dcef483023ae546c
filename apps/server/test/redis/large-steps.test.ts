import { toText } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import type { ClusterOptions, VirtualCluster } from '../support/virtual-cluster.js';
import { interceptSteps, type RedisCluster, startRedisCluster } from './redis-cluster.js';

const LONG = { tags: 'long' };

onVirtualTime();

/** Puts ARGV[1] keys of ARGV[2] bytes that expire, fills a list, and counts its runs. */
const FILL = `local value = string.rep('v', ARGV[2])
for at = 1, ARGV[1] do
  redis.call('SET', 'key/' .. at, value, 'EX', 60)
  redis.call('RPUSH', 'list', at)
end
return redis.call('INCR', 'runs')`;
const KEYS = 300;
/** Each key of `FILL` takes three records, and an entry holds 65,536. */
const MANY_KEYS = 24_000;

/** Starts nodes whose steps take a piece for every few keys, and a request for every piece. */
function startWithTinyPieces(options: ClusterOptions = {}): Promise<RedisCluster> {
  const core = { maxAppendBytes: 2_048, maxInflightBytes: 4_096 };
  return startRedisCluster(3, options, (cluster, id) =>
    cluster.startNode(id, {}, { tuning: { pieceBytes: 2_048, core } }),
  );
}

function fill(redis: Redis, keys: number = KEYS, bytes: number = 100): Promise<unknown> {
  return redis.eval(FILL, 0, keys, bytes).catch((error: Error) => error.message);
}

function storeOf(cluster: VirtualCluster, id: number) {
  return cluster.node(id).internals.consensus!.replica.store;
}

/** Returns how many keys of `FILL` a node has applied. */
function keysAt(cluster: VirtualCluster, id: number): number {
  const store = storeOf(cluster, id);
  return Array.from({ length: KEYS }, (_, at) => store.has(`key/${at + 1}`)).filter(Boolean).length;
}

/** Resolves when node 2 has some pieces of the next step, but not all. */
async function untilHalfSent(cluster: VirtualCluster): Promise<void> {
  const { log } = storeOf(cluster, 2);
  const before = log.lastIndex;
  await world.until('some pieces', () => log.lastIndex > before + 10 || undefined);
  expect(log.lastIndex).toBeLessThan(storeOf(cluster, 1).log.lastIndex);
}

describe('a step in many pieces', () => {
  it('appears at once at every node, and its keys keep their expiry', LONG, async () => {
    const { cluster, connect } = await startWithTinyPieces();
    const filled = fill(connect(2));
    // They are in the first piece, a middle one and the last one.
    const keys = [1, KEYS / 2, KEYS].map((at) => `key/${at}`);
    const waiting = new Set([1, 2, 3]);
    const firstSeen: number[] = [];
    await world.until('the step at all nodes', () => {
      for (const id of waiting) {
        if (!keys.some((key) => storeOf(cluster, id).has(key))) continue;
        firstSeen.push(keysAt(cluster, id));
        waiting.delete(id);
      }
      return waiting.size === 0;
    });
    expect(firstSeen).toEqual([KEYS, KEYS, KEYS]);
    expect(await filled).toBe(1);
    const redis = connect(3);
    const ttls = Array.from({ length: KEYS }, (_, at) => redis.ttl(`key/${at + 1}`));
    expect(Math.min(...(await Promise.all(ttls)))).toBeGreaterThan(30);
    await world.sleep(61_000);
    expect((await redis.keys('*')).sort()).toEqual(['list', 'runs']);
  });

  it('runs once if the leader dies between two pieces', async () => {
    const { cluster, connect } = await startWithTinyPieces();
    const redis = connect(2);
    await redis.set('session', 'open');
    const filled = fill(redis);
    await untilHalfSent(cluster);
    cluster.killNode(1);
    expect(await filled).toBe(1);
    await cluster.startNode(1);
    await cluster.converged();
    expect(await connect(1).llen('list')).toBe(KEYS);
    expect([1, 2, 3].map((id) => keysAt(cluster, id))).toEqual([KEYS, KEYS, KEYS]);
  });

  it(
    'leaves nothing if its leader and its client are lost, also after a restart',
    LONG,
    async () => {
      const { cluster, redis, connect } = await startWithTinyPieces();
      await redis.set('session', 'open');
      void fill(redis);
      await untilHalfSent(cluster);
      for (const id of [1, 2, 3]) cluster.killNode(id);
      await Promise.all([2, 3].map((id) => cluster.startNode(id)));
      await cluster.leader();
      expect(await connect(2).incr('runs')).toBe(1);
      await cluster.startNode(1);
      await cluster.converged();
      expect([1, 2, 3].map((id) => keysAt(cluster, id))).toEqual([0, 0, 0]);
      expect(await connect(1).exists('list')).toBe(0);
    },
  );

  it('keeps its place among the writes of other clients', LONG, async () => {
    const { cluster, connect } = await startWithTinyPieces();
    const filled = fill(connect(2));
    await untilHalfSent(cluster);
    const [length] = await Promise.all([connect(3).rpush('list', 'last'), filled]);
    expect(length).toBe(KEYS + 1);
    const again = fill(connect(2));
    await untilHalfSent(cluster);
    await Promise.all([cluster.client.put('key/1', 'plain'), again]);
    expect(await connect(3).ttl('key/1')).toBe(-1);
  });

  it('is one event of a watch, whatever its size', LONG, async () => {
    const { cluster, redis } = await startWithTinyPieces();
    const { revision: after } = await cluster.client.put('key/0', 'before');
    // More than twice `watchAnswerBytes`.
    await fill(redis, KEYS, 8_000);
    const { revision: until } = await cluster.client.put('key/0', 'after');
    const events = [];
    for await (const event of cluster.client.watch({ prefix: 'key/' }, { after, until })) {
      if (event.changes.length > 0) events.push(event);
    }
    expect(events.map(({ changes }) => changes.length)).toEqual([KEYS, 1]);
    const [{ revision, changes }] = events as [(typeof events)[0]];
    const { key, revision: own } = changes[0]!;
    expect((await cluster.client.entry(key)).revision).toBe(own);
    const later = [];
    for await (const next of cluster.client.watch({ prefix: 'key/' }, { after: revision, until })) {
      later.push(...next.changes.map(({ value }) => toText(value!)));
    }
    expect(later).toEqual(['after']);
  });

  it('reports each key-space event once, by its name', LONG, async () => {
    const { redis, connect } = await startWithTinyPieces();
    await redis.config('SET', 'notify-keyspace-events', 'EA');
    const subscriber = connect(3);
    const heard = new Map<string, number>();
    subscriber.on('pmessage', (_, channel) => heard.set(channel, (heard.get(channel) ?? 0) + 1));
    await subscriber.psubscribe('__keyevent@0__:*');
    await fill(redis);
    await world.sleep(1_000);
    expect([...heard].map(([name, count]) => `${name.split(':')[1]} ${count}`)).toEqual([
      `set ${KEYS}`,
      `expire ${KEYS}`,
      `rpush ${KEYS}`,
      'incrby 1',
    ]);
  });

  it('reaches a member that was away by a snapshot, whole', LONG, async () => {
    const { cluster, redis } = await startWithTinyPieces({ logRetentionBytes: 8_192 });
    cluster.killNode(3);
    await world.sleep(30_000);
    for (let round = 0; round < 3; round++) await fill(redis);
    await cluster.startNode(3);
    await cluster.converged();
    expect(storeOf(cluster, 3).floor.index).toBeGreaterThan(100);
    expect(keysAt(cluster, 3)).toBe(KEYS);
  });

  it(
    'is refused as a whole by a disk that is too small, which still takes small writes',
    LONG,
    async () => {
      const { cluster, redis } = await startWithTinyPieces({ segmentSize: 64 * 1024 });
      await redis.set('session', 'open');
      for (const { vfs } of cluster.disks) vfs.capacityBytes = vfs.usedBytes + 1_000_000;
      const { term } = cluster.node(1).status();
      expect(await fill(redis, KEYS, 20_000)).toMatch(/^OOM/);
      await world.sleep(10_000);
      expect(await redis.incr('runs')).toBe(1);
      expect(cluster.node(1).status()).toMatchObject({ role: 'leader', term });
      expect(keysAt(cluster, 1)).toBe(0);
    },
  );

  it('is refused before its first byte if the followers have no room for it', LONG, async () => {
    const { cluster, connect } = await startWithTinyPieces({ segmentSize: 64 * 1024 });
    const redis = connect(2);
    await redis.set('session', 'open');
    for (const { vfs } of cluster.disks.slice(1)) vfs.capacityBytes = vfs.usedBytes + 500_000;
    await world.sleep(1_000);
    const { term } = cluster.node(1).status();
    expect(await fill(redis, KEYS, 10_000)).toMatch(/^OOM.* node 2 and node 3/);
    expect(await redis.incr('runs')).toBe(1);
    expect(cluster.node(1).status()).toMatchObject({ role: 'leader', term });
  });
});

describe.each([0, 5])('the limits of a step in database %i', LONG, (database) => {
  const limits = { maxStepKeys: MANY_KEYS, maxStepBytes: 20 * 1024 * 1024 };

  // The keys of the other databases are stored with a prefix, which must not count.
  const tags = database === 0 ? ['release'] : [];
  it('let it change more than one entry holds, and are named beyond that', { tags }, async () => {
    const { redis } = await startRedisCluster(1, limits);
    await redis.select(database);
    expect(await fill(redis, MANY_KEYS - 1, 1)).toMatch(/more than 24000 keys.*maxStepKeys/);
    expect(await fill(redis, 21, 1024 * 1024)).toMatch(/more than 20971520 bytes.*maxStepBytes/);
    expect(await redis.dbsize()).toBe(0);
    expect(await fill(redis, MANY_KEYS - 2, 1)).toBe(1);
    expect(await fill(redis, 19, 1024 * 1024)).toBe(2);
    expect(await redis.del(await redis.keys('*'))).toBe(MANY_KEYS);
  });

  it('count a key that is written again and again once', async () => {
    const { redis } = await startRedisCluster(1, limits);
    await redis.select(database);
    const source = "local v = ('v'):rep(2^20) for _ = 1, 100 do redis.call('SET', 'k', v) end";
    await redis.eval(source, 0);
    expect(await redis.strlen('k')).toBe(2 ** 20);
  });
});

describe('a step on many keys', LONG, () => {
  it('creates more collections than an entry has records, each with its own pages', async () => {
    const { redis } = await startRedisCluster(1);
    const text = 'string.rep(at, at % 65536 < 3 and 2000 or 1)';
    const create = `for at = 1, 66000 do redis.call('RPUSH', 'list/' .. at, ${text}, ${text}) end`;
    await redis.eval(create, 0);
    for (const at of [1, 2, 65_537, 65_538]) {
      expect(await redis.lrange(`list/${at}`, 0, -1)).toEqual(Array(2).fill(`${at}`.repeat(2_000)));
    }
  });

  it('changes collections again after it has put them aside', async () => {
    Object.assign(thresholds, { openCollections: 256, changeObjects: 256, foundKeys: 64 });
    thresholds.manyRecords = 600;
    onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
    const { cluster, redis } = await startRedisCluster(1);
    const each = (...calls: string[]): string =>
      calls.map((call) => `for at = 1, 600 do redis.call(${call}) end`).join('\n');
    const long = "string.rep('x', at % 7 * 200)";
    await redis.eval(each(`'HSET', at, 'a', ${long}, 'b', ${long}`, "'EXPIRE', at, 100"), 0);
    const changes = each(
      "'HGET', at, 'a'",
      `'HSET', at, 'c', ${long}`,
      "'HDEL', at, 'a'",
      "'RENAME', at, 'moved/' .. at",
      "'HSET', at, 'new', at",
      "'HINCRBY', 'moved/' .. at, 'n', at",
    );
    await redis.eval(changes, 0);
    for (let at = 1; at <= 600; at += 11) {
      const text = 'x'.repeat((at % 7) * 200);
      expect(await redis.hgetall(`moved/${at}`)).toEqual({ b: text, c: text, n: `${at}` });
      expect(await redis.hgetall(`${at}`)).toEqual({ new: `${at}` });
      expect([(await redis.ttl(`moved/${at}`)) > 0, await redis.ttl(`${at}`)]).toEqual([true, -1]);
    }
    await redis.flushall();
    await world.until('no page', () => storeOf(cluster, 1).stats().keys < 20 || undefined);
  });

  it('keeps the expiry of a list that is opened just before the others are let go', async () => {
    const { redis } = await startRedisCluster(1);
    await redis.eval("for at = 1, 4100 do redis.call('RPUSH', at, 'a', 'b') end", 0);
    await redis.expire('4096', 100);
    const reads = "for at = 1, 4095 do redis.call('LLEN', at) end";
    await redis.eval(`${reads} redis.call('LMOVE', 4096, 4097, 'LEFT', 'LEFT')`, 0);
    expect(await redis.lrange('4096', 0, -1)).toEqual(['b']);
    expect(await redis.ttl('4096')).toBeGreaterThan(0);
  });

  it('runs once if they have all expired, and tells of each expiry', async () => {
    const { connect, redis } = await startRedisCluster(1);
    await redis.config('SET', 'notify-keyspace-events', 'Ex');
    const listener = connect(1);
    const heard = new Set<string>();
    await listener.on('message', (_, key) => heard.add(key)).subscribe('__keyevent@0__:expired');
    // A request notes at most 20,000 expired keys.
    const fill = (options: string): string =>
      `for at = 1, 25000 do redis.call('SET', at, 'v', ${options}) end`;
    await redis.eval(fill("'PX', 1"), 0);
    await world.sleep(2);
    const calls = interceptSteps();
    const script = `local found = #redis.call('KEYS', '*') ${fill("'NX'")} return found`;
    expect(await redis.eval(script, 0)).toBe(0);
    expect(calls).toHaveBeenCalledTimes(1);
    await world.sleep(5_000);
    expect([await redis.dbsize(), heard.size]).toEqual([25_000, 25_000]);
  });
});

describe('a large reply or command', LONG, () => {
  const value = 'v'.repeat(1_000_000);
  /** They take three chunks of a transfer, and are more than one record holds. */
  const values = Array.from({ length: 9 }, (_, at) => `${at}${value}`);

  it('passes between a follower and the leader in parts', async () => {
    const { connect } = await startRedisCluster(2);
    const redis = connect(2);
    expect(await redis.rpush('list', ...values)).toBe(values.length);
    const popped = await redis.lpop('list', values.length);
    expect(popped!.join() === values.join()).toBe(true);
  });

  it('arrives if its leader is lost on the way', async () => {
    const { cluster, connect } = await startRedisCluster(3);
    const redis = connect(2);
    await redis.rpush('list', ...values);
    const popped = redis.lpop('list', values.length);
    await world.until('the pop', () => !storeOf(cluster, 1).has('list') || undefined);
    cluster.killNode(1);
    expect((await popped)!.join() === values.join()).toBe(true);
    expect(await redis.llen('list')).toBe(0);
  });

  it('runs a transaction of 80,000 commands', { tags: 'release' }, async () => {
    const { connect } = await startRedisCluster(2);
    const multi = connect(2).multi();
    for (let at = 0; at < 80_000; at++) multi.set(`key/${at}`, at);
    expect((await multi.dbsize().exec())!.at(-1)).toEqual([null, 80_000]);
  });

  it('flushes at one revision more keys than one entry holds', async () => {
    const { cluster, redis } = await startRedisCluster(1);
    await fill(redis, MANY_KEYS, 1);
    const sizes = new Set<number>();
    const flushed = redis.flushall();
    await world.until('an empty store', () => {
      const { keys } = cluster.node(1).internals.consensus!.replica.counts;
      sizes.add(keys);
      return keys === 0 || undefined;
    });
    expect([await flushed, ...sizes]).toEqual(['OK', MANY_KEYS + 2, 0]);
  });

  it('refuses a script whose flush would need several steps', async () => {
    const { redis } = await startRedisCluster(1, { maxStepKeys: 25_000 });
    for (const prefix of 'abc') {
      await redis.eval("for at = 1, 1e4 do redis.call('SET', ARGV[1] .. at, 1) end", 0, prefix);
    }
    const script =
      "redis.call('FLUSHDB') redis.call('SELECT', 1) return redis.call('INCR', 'runs')";
    await expect(redis.eval(script, 0)).rejects.toThrow('send it alone');
    expect(await redis.dbsize()).toBe(30_000);
  });
});

describe('a large read', LONG, () => {
  /** Their 5 MB are more than `untimedWork` and `transferChunkBytes`. */
  const FIELDS = 5_000;
  const fillHash = (redis: Redis, letter: string): Promise<unknown> =>
    redis.eval(
      "local v = ARGV[2]:rep(1000) for at = 1, ARGV[1] do redis.call('HSET', 'hash', at, v) end",
      0,
      FIELDS,
      letter,
    );

  it.each([
    ['overwritten', (redis: Redis) => fillHash(redis, 'b')],
    ['deleted', (redis: Redis) => redis.del('hash')],
  ])('shows one moment while the hash is %s, and waits for its client', async (_, change) => {
    const { connect, redis } = await startRedisCluster(2);
    await fillHash(redis, 'a');
    const reader = connect(2);
    await reader.ping();
    reader.stream.pause();
    const read = reader.hgetall('hash');
    await world.sleep(1_000);
    await change(redis);
    await world.sleep(5_000);
    reader.stream.resume();
    const all = Object.values(await read);
    expect([all.length, ...new Set(all)]).toEqual([FIELDS, 'a'.repeat(1_000)]);
  });

  it.each([1, 2])('keeps its place in a pipeline with writes, at node %i', async (id) => {
    const { connect, redis } = await startRedisCluster(2);
    await fillHash(redis, 'a');
    const pipeline = connect(id).pipeline().hset('hash', 'x', 1).hvals('hash').ping();
    const replies = await pipeline.hset('hash', 'y', 1).hvals('hash').hlen('hash').echo('.').exec();
    const lengths = replies!.map(([, reply]) => (Array.isArray(reply) ? reply.length : reply));
    expect(lengths).toEqual([1, FIELDS + 1, 'PONG', 1, FIELDS + 2, FIELDS + 2, '.']);
  });

  it('is refused to a role that may not read the key', async () => {
    const adminToken = 'a'.repeat(32);
    const { cluster, connect, redis } = await startRedisCluster(1, { adminToken });
    await fillHash(redis, 'a');
    await using admin = cluster.newClient({ token: adminToken });
    await admin.access.setRole('own', { read: ['own/'], write: [] });
    const { token } = await admin.access.createToken({ role: 'own' });
    await expect(connect(1, token).hgetall('hash')).rejects.toThrow('NOPERM');
  });
});
