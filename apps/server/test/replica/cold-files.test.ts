// @module-tag long
import { onVirtualTime, world } from '@dle/virtual/testing';
import { describe, expect, it, vi } from 'vitest';
import {
  fill,
  KEY_NAMES,
  KEYS,
  numbers,
  READ_MS,
  startColdCluster,
  VALUE,
} from './cold-cluster.js';

onVirtualTime();

describe('a follower', () => {
  it('waits for no cold record of a small entry that closely follows another', async () => {
    const { cluster, redis, disk, cool } = await startColdCluster();
    await fill(redis);
    await cool(redis);
    // As after minutes in which it has met no cold record.
    vi.spyOn(cluster.node(2).internals.store.cold, 'isLikely', 'get').mockReturnValue(false);
    disk.readMs[0] = 0;
    for (const key of KEY_NAMES.slice(0, 8)) {
      await cluster.client.put('warm', 'value');
      await cluster.client.put(key, 'new');
    }
    await cluster.converged();
    expect(disk.blockedNodes).toEqual([]);
  });

  it('waits for no entry that has left its memory before it is applied', async () => {
    const { cluster, redis, disk, cool } = await startColdCluster({ store: { tailCacheBytes: 0 } });
    await fill(redis);
    await cool(redis);
    disk.readMs.splice(0, 3, 0, 2_000, 0);
    for (const key of ['key0', 'key1', 'key1', 'other']) await redis.set(key, VALUE + key);
    await world.sleep(500);
    cluster.disks[1]!.vfs.dropCaches();
    await cluster.converged();
    expect(disk.blockedNodes).toEqual([]);
    expect(String(cluster.node(2).internals.store.getSync('key1'))).toBe(`${VALUE}key1`);
  });

  it('with a slow disk keeps a bounded backlog, and the leader answers its reads', async () => {
    const core = { maxAppendBytes: 4_096, maxInflightBytes: 16_384 };
    const { cluster, connect, redis, disk, cool } = await startColdCluster({ core });
    const follower = connect(2);
    const keys = numbers(300).map((at) => `key${at}`);
    await redis.mset(keys.flatMap((key) => [key, VALUE]));
    await cool(redis, follower);
    disk.readMs.splice(0, 3, 0, 1_000, 0);
    const { store } = cluster.node(2).internals;
    let backlog = 0;
    const began = world.now;
    for (const key of keys) {
      await redis.set(key, `${VALUE}!`);
      backlog = Math.max(backlog, store.log.bytesFrom(store.appliedIndex + 1));
    }
    expect((world.now - began) / keys.length).toBeLessThan(20);
    expect(backlog).toBeLessThan(2 * core.maxInflightBytes);
    expect(await follower.get(keys.at(-1)!)).toBe(`${VALUE}!`);
    await cluster.converged();
    expect(disk.blockedNodes).toEqual([]);
  });
});

it('a watch from an old revision holds up neither calls nor other watches', async () => {
  const { cluster, redis, disk, cool } = await startColdCluster({ store: { tailCacheBytes: 0 } });
  const client = cluster.clientOf(1);
  const { revision: after } = await client.put('first', VALUE);
  for (const key of KEY_NAMES) await client.put(key, VALUE);
  const { revision: until } = await client.put('last', '');
  await cool(redis);
  const fresh = client.watch({ prefix: 'warm' }, { after: until });
  while ((await fresh.next()).value!.revision < cluster.node(1).status().applied);
  const began = world.now;
  const keys: string[] = [];
  const old = (async () => {
    for await (const { changes } of client.watch({ prefix: 'key' }, { after, until })) {
      for (const { key } of changes) keys.push(`${key}`);
    }
  })();
  await world.sleep(10);
  await Promise.all([fresh.next(), redis.set('warm', 'new')]);
  // The next poll arrives after its change has been applied.
  await redis.set('warm', 'newer');
  await fresh.next();
  expect([world.now - began < READ_MS / 2, keys]).toEqual([true, []]);
  await Promise.all([old, fresh.return()]);
  expect([keys, disk.blocked]).toEqual([KEY_NAMES, 0]);
});

it('a Client reads a cold paged string in a watch and in a range, beside other clients', async () => {
  const { cluster, redis, disk, cool, beside } = await startColdCluster({
    store: { tailCacheBytes: 0 },
  });
  const client = cluster.clientOf(1);
  await fill(redis);
  const { revision: after } = await client.put('first', '');
  await redis.setrange('bits', 1_000, 'watched');
  const watched = await redis.get('bits');
  await redis.setrange('bits', 1_000, 'replaced');
  const present = await redis.get('bits');
  await cool(redis);
  const { result, warmMs } = await beside(async () => {
    for await (const { changes } of client.watch({ prefix: 'bits' }, { after })) {
      return String(changes[0]!.value);
    }
    return undefined;
  });
  expect([result, warmMs < READ_MS / 2, disk.blocked]).toEqual([watched, true, 0]);
  // Only the pages of the string are cold. The addon reads no range without memory maps.
  await cool(redis);
  const { store } = cluster.node(1).internals;
  const getSync = vi.spyOn(store, 'getSync');
  const range = await client.range({ prefix: 'bits' }).next();
  expect([String(range.value!.value), getSync.mock.calls]).toEqual([present, []]);
});

describe('cold hint files', () => {
  const start = async () => {
    const tuning = { store: { keyCacheBytes: 0, compaction: { automatic: false } } };
    const started = await startColdCluster(tuning, { segmentSize: 65_536 });
    for (const key of KEY_NAMES) await started.redis.set(key, VALUE.repeat(8));
    await started.cool(started.redis);
    return started;
  };

  it('stop no thread when a step lists keys', async () => {
    const { cluster, connect, redis, disk, cool, beside } = await start();
    const follower = connect(2);
    const script = "return #redis.call('KEYS', 'key*')";
    const calls = [
      () => redis.eval(script, 0),
      () => follower.call('EVAL_RO', script, 0),
      async () => (await cluster.client.deleteRange({ prefix: 'key' })).deleted,
    ];
    for (const call of calls) {
      await cool(redis, follower);
      const { result, ms, warmMs } = await beside(call);
      expect([result, disk.blocked]).toEqual([KEYS, 0]);
      expect([ms >= READ_MS, warmMs < READ_MS / 2]).toEqual([true, true]);
    }
  });

  it('leave a thread of the pool to the flushes', async () => {
    const { cluster, redis, disk, keyReads } = await start();
    cluster.disks[0]!.vfs.dropCaches();
    keyReads.most = 0;
    expect(await redis.keys('key*')).toHaveLength(KEYS);
    expect([keyReads.most, disk.blocked]).toEqual([1, 0]);
  });
});

it('a node that reviews its clock does not wait for a cold stamp', async () => {
  const { cluster, redis, disk, cool } = await startColdCluster();
  await redis.set('brief', VALUE, 'PX', 100);
  await world.sleep(2_000);
  await redis.set('filler', VALUE);
  await cool(redis);
  for (const { vfs } of cluster.disks) vfs.dropCaches();
  await cluster.client.put('new', 'value');
  await world.sleep(2_000);
  expect(disk.blockedNodes).toEqual([]);
});
