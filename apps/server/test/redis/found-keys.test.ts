import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AppliedState } from '../../src/state/records/applied-state.js';
import { LatestState } from '../../src/state/records/latest-state.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

it('a script looks up each key and its lifetime once', async () => {
  const { redis } = await startRedisCluster(1);
  await redis.multi().set('k:plain', 1).set('k:timed', 1, 'EX', 100).hset('k:hash', 'f', 1).exec();
  const lookups: string[] = [];
  for (const method of ['read', 'view', 'locate'] as const) {
    const original: (key: Uint8Array) => unknown = LatestState.prototype[method];
    const spy = vi.spyOn(LatestState.prototype, method);
    spy.mockImplementation(function (this: LatestState, key: Uint8Array) {
      lookups.push(Buffer.from(key).toString('latin1'));
      return original.call(this, key) as never;
    });
    onTestFinished(() => spy.mockRestore());
  }
  const script = `
    for at = 1, 3 do redis.call('exists', 'k:plain', 'k:timed', 'k:hash', 'k:new', 'k:absent') end
    for at = 1, 3 do
      redis.call('incr', 'k:plain')
      redis.call('incr', 'k:timed')
      redis.call('hincrby', 'k:hash', 'f', 1)
      redis.call('rpush', 'k:new', at)
    end
    return redis.call('mget', 'k:plain', 'k:timed', 'k:absent')`;
  expect(await redis.eval(script, 0)).toEqual(['4', '4', null]);
  expect(lookups.filter((key) => key.includes('k:'))).toHaveLength(10);
  expect(await redis.ttl('k:timed')).toBeGreaterThan(90);
});

it('a key that a script has read and then replaces loses its deadline', async () => {
  const { redis } = await startRedisCluster(1);
  await redis.set('key', 'old', 'PX', 500);
  await redis.eval("redis.call('get', 'key') redis.call('set', 'key', 'new')", 0);
  expect(await redis.info('keyspace')).toContain('keys=1,expires=0');
  await world.sleep(1_000);
  expect(await redis.get('key')).toBe('new');
});

it('a transaction sees what it does to a script that it has asked for', async () => {
  const { redis } = await startRedisCluster(1);
  const sha = (await redis.script('LOAD', 'return 1')) as string;
  const replies = await redis
    .multi()
    .script('EXISTS', sha)
    .script('FLUSH')
    .script('EXISTS', sha)
    .script('LOAD', 'return 1')
    .evalsha(sha, 0)
    .exec();
  expect(replies!.map(([, reply]) => reply)).toEqual([[1], 'OK', [0], sha, 1]);
});

it('SCAN reads the records of its keys only if some key has a deadline', async () => {
  const { redis } = await startRedisCluster(1);
  await redis.multi().hset('k:a', 'f', 1).sadd('k:b', 1).exec();
  const read = vi.spyOn(AppliedState.prototype, 'read');
  onTestFinished(() => read.mockRestore());
  expect(await redis.scan(0)).toEqual(['0', ['k:a', 'k:b']]);
  expect(read).not.toHaveBeenCalled();
  await redis.pexpire('k:a', 100);
  expect(await redis.scan(0)).toEqual(['0', ['k:a', 'k:b']]);
  expect(read).toHaveBeenCalledTimes(2);
  await world.sleep(101);
  expect(await redis.scan(0)).toEqual(['0', ['k:b']]);
});
