import { expect, it } from 'vitest';
import { startRedisCluster } from './redis-cluster.js';

it('a long KEYS lets other clients in, and shows the keys of one moment', async () => {
  const { redis, connect } = await startRedisCluster(1);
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
