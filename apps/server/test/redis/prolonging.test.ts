import { rounds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { kindOf, SYSTEM_KEYS } from '../../src/state/records/system-keys.js';
import type { VirtualCluster } from '../support/virtual-cluster.js';
import { elect, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const LARGE = 'v'.repeat(8_000);
const storeOf = (cluster: VirtualCluster) => cluster.node(1).internals.consensus!.replica.store;
const letterOf = (key: Uint8Array): string => String.fromCharCode(kindOf(key));

/** Returns the size of what `action` adds to the log, and the number of its deadline records. */
async function writtenBy(cluster: VirtualCluster, action: () => Promise<unknown>) {
  const { log } = storeOf(cluster);
  const from = log.lastIndex + 1;
  await action();
  let deadlines = 0;
  (await log.entries.read(from, log.lastIndex)).forEachRecord(({ key }) => {
    if ('xd'.includes(letterOf(key))) deadlines++;
  });
  return { bytes: log.bytesFrom(from), deadlines };
}

async function countOf(cluster: VirtualCluster, letters: string): Promise<number> {
  const keys = await storeOf(cluster).keys(SYSTEM_KEYS).all();
  return keys.filter((key) => letters.includes(letterOf(key))).length;
}

it('prolonging a key of any type writes neither its value nor a deadline record', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const expectCheap = async (name: string, action: () => Promise<unknown>): Promise<void> => {
    const { bytes, deadlines } = await writtenBy(cluster, action);
    expect(bytes, name).toBeLessThan(600);
    expect(deadlines, name).toBe(0);
  };
  const fills = [['HSET', 'f'], ['RPUSH'], ['SADD'], ['ZADD', '1'], ['XADD', '*', 'f'], ['SET']];
  for (const [name, ...words] of fills) {
    await redis
      .multi()
      .del('k')
      .call(name!, 'k', ...words, LARGE)
      .expire('k', 900)
      .exec();
    await expectCheap(name!, () => redis.expire('k', 910));
    await expectCheap(name!, () => redis.pexpire('k', 920_000));
    expect(await redis.ttl('k')).toBe(920);
  }
  await expectCheap('SET EX', () => redis.set('k', '1', 'EX', 940));
  await expectCheap('GETEX', () => redis.getex('k', 'EX', 950));
  await expectCheap('INCR', () => redis.incr('k'));
  await cluster.client.put('n', 'x', { ttlMs: 60_000 });
  await expectCheap('put', () => cluster.client.put('n', 'x', { ttlMs: 61_000 }));
});

it('each new expiry is a revision, and the move of a deadline record is none', async () => {
  const { cluster, redis, connect } = await startRedisCluster(1);
  const { client } = cluster;
  await redis.set('k', LARGE, 'PX', 3_000);
  const after = (await client.entry('k')).revision;
  await redis.watch('k');
  await connect(1).pexpire('k', 5_000);
  expect(await redis.multi().get('k').exec()).toBeNull();
  const { revision } = await client.entry('k');
  expect(revision).toBeGreaterThan(after);

  await redis.watch('k');
  expect((await writtenBy(cluster, () => world.sleep(4_000))).deadlines).toBe(2);
  expect(await redis.multi().get('k').exec()).toEqual([[null, LARGE]]);
  const listed = await Array.fromAsync(client.range({}), (entry) => [
    entry.revision,
    entry.value?.length,
  ]);
  expect(listed).toEqual([[revision, LARGE.length]]);

  const watch = async () => {
    const seen = [];
    const until = storeOf(cluster).appliedIndex;
    for await (const { changes } of client.watch({ prefix: 'k' }, { after, until })) {
      for (const change of changes) seen.push([change.revision === revision, change.value?.length]);
    }
    return seen;
  };
  expect(await watch()).toEqual([[true, LARGE.length]]);

  await world.sleep(1_600);
  expect(await countOf(cluster, 'txP')).toBe(0);
  // The value is gone now, so a watch gets only the delete.
  expect(await watch()).toEqual([[false, undefined]]);
});

it('keys that expire one after the other are deleted in two entries a second', async () => {
  const { cluster, redis } = await startRedisCluster(1);
  const multi = redis.multi();
  for (let at = 0; at < 1_000; at++) multi.set(`k${at}`, 1, 'PX', 100 + 4 * at);
  await multi.exec();
  const { log } = storeOf(cluster);
  const { lastIndex } = log;
  await world.sleep(4_700);
  expect(await countOf(cluster, 'tx')).toBe(0);
  expect(log.lastIndex - lastIndex).toBeLessThanOrEqual(11);
});

it('each key has one deadline record, and is deleted on time', { tags: 'long' }, async () => {
  const { cluster, redis } = await startRedisCluster(2);
  const dice = new Dice(1);
  const ends = new Map<string, number>();
  const now = (): number => cluster.node(1).internals.consensus!.coordinator.clock.now().day!;
  await redis.set('clock', 1, 'PX', 1);
  const start = now();
  // Keys expire at whole seconds, and the test acts between them.
  for (let second = 0; second < rounds(120); second++) {
    await world.sleep(start + 1_000 * second + 600 - now());
    for (const [key, end] of ends) if (end <= second) ends.delete(key);
    expect([await countOf(cluster, 'x'), await countOf(cluster, 't')]).toEqual([
      ends.size,
      ends.size,
    ]);
    for (let left = 4; left > 0; left--) {
      const [key, other] = [`k${dice.below(8)}`, `k${dice.below(8)}`];
      const old = ends.get(key);
      const end = Math.max(second + 1, (old ?? second + 3) + dice.between(-1, 2));
      const kind = old === undefined ? 0 : dice.below(9);
      ends.delete(key);
      if (kind < 2) await redis.set(key, dice.pick(['x', LARGE]), 'PXAT', start + 1_000 * end);
      else if (kind < 6) await redis.pexpireat(key, start + 1_000 * end);
      else if (kind === 6) await redis.append(key, 'x');
      else if (kind === 7) await redis.rename(key, other);
      else await redis.del(key);
      if (kind < 8) ends.set(kind === 7 ? other : key, kind < 6 ? end : old!);
    }
    if (second % 20 === 10) for (const id of [2, 1]) await elect(cluster, id);
  }
});
