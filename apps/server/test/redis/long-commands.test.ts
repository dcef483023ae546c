// @module-tag long

import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it } from 'vitest';
import { startBusyRedisCluster, startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('a long KEYS lets other clients in, and shows the keys of one moment', async () => {
  const { redis, connect } = await startBusyRedisCluster(1);
  const keys = Array.from({ length: 300 }, (_, at) => `${1_000 + at}${'a'.repeat(1_000)}`);
  await redis.mset(...[...keys, 'z'].flatMap((key) => [key, '']));
  const other = connect(1);
  const wanted = `${'a'.repeat(500)}b`;
  await other.rename('z', `z${wanted}`);
  let isListed = false;
  const listed = redis.keys(`*${wanted}`).finally(() => {
    isListed = true;
  });
  let renames = 0;
  // The matching key moves between the beginning and the end of the range.
  for (; !isListed; renames++) {
    const [from, to] = renames % 2 === 0 ? 'z0' : '0z';
    await other.rename(`${from}${wanted}`, `${to}${wanted}`);
  }
  expect(await listed).toHaveLength(1);
  expect(renames).toBeGreaterThan(3);
});

it('KEYS keeps its place in a pipeline', async () => {
  const { redis } = await startRedisCluster(1);
  const replies = await redis.pipeline().set('a', 1).keys('*').set('b', 1).keys('*').exec();
  expect(replies!.map(([, reply]) => reply)).toEqual(['OK', ['a'], 'OK', ['a', 'b']]);
  await expect(redis.keys('*'.repeat(8_193))).rejects.toThrow('at most 8192 bytes');
});

it('10,000 APPENDs in one transaction take no longer than their bytes', async () => {
  const { redis } = await startRedisCluster(1);
  const multi = redis.multi();
  const parts = Array.from({ length: 10_000 }, (_, at) => `${at}`.padEnd(800, '.'));
  for (const part of parts) multi.append('log', part);
  const before = process.cpuUsage();
  expect((await multi.exec())!.at(-1)).toEqual([null, 8_000_000]);
  const { user, system } = process.cpuUsage(before);
  // Copying the value for each command would move 40 GB.
  expect((user + system) / 1_000).toBeLessThan(4_000);
  expect((await redis.get('log')) === parts.join('')).toBe(true);
});

it('each command of a pipeline has the limits of a step to itself', async () => {
  const { connect } = await startRedisCluster(2, { maxStepKeys: 10_000 });
  const redis = connect(2);
  const keys = (batch: number, count = 3_000) =>
    Array.from({ length: count }, (_, at) => `k${batch}:${at}`);
  const pipeline = redis.pipeline();
  for (let batch = 0; batch < 4; batch++) pipeline.mset(keys(batch).flatMap((key) => [key, '']));
  pipeline.incr('n').set('k'.repeat(4_050), 1, 'EX', 9).incr('n');
  pipeline.mset(keys(9, 10_001).flatMap((key) => [key, ''])).incr('n');
  pipeline.dbsize().flushall().dbsize();
  const replies = (await pipeline.exec())!.map(([error, reply]) => error?.message ?? reply);
  expect(replies).toEqual([
    ...['OK', 'OK', 'OK', 'OK', 1],
    expect.stringContaining('at most 4000 bytes'),
    2,
    expect.stringMatching(/more than 10000 keys.*maxStepKeys/),
    ...[3, 12_001, 'OK', 0],
  ]);
});
