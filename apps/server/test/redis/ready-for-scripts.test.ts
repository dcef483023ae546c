import { createHash } from 'node:crypto';
import { timeOfDayOn } from '@dle/common/internal';
import { compileAhead, compiled } from '@dle/redis/internal';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { RedisKeyspace } from '../../src/redis-steps/redis-keyspace.js';
import { VirtualCluster } from '../support/virtual-cluster.js';
import { elect, startRedisCluster } from './redis-cluster.js';

onVirtualTime();
// All nodes of this process share the cache.
beforeEach(() => compiled.clear());

const shaOf = (source: string) => createHash('sha1').update(source).digest('hex');
const scriptOf = (result: number, bytes: number) => `return ${result} --`.padEnd(bytes, '-');
const compiledOf = (source: string) => compiled.get(shaOf(source), timeOfDayOn(world.clock));
const isCompiled = (source: string) => compiledOf(source) !== undefined;

function countRuns() {
  const runs = vi.spyOn(RedisKeyspace.prototype, 'run');
  onTestFinished(() => runs.mockRestore());
  return runs;
}

describe('the warm-up', () => {
  it('has run without an error when a node answers, and leaves nothing', async () => {
    const runs = countRuns();
    const { cluster, redis } = await startRedisCluster(1);
    expect(runs).toHaveBeenCalledTimes(6);
    expect(cluster.logOf(1).filter(({ message }) => message.includes('warm-up'))).toEqual([]);
    expect(await redis.dbsize()).toBe(0);
    const info = await redis.info('everything');
    expect(info).toContain('number_of_cached_scripts:0\r');
    expect(info).toContain('keyspace_misses:0\r');
    expect(info).not.toContain('cmdstat_eval');
  });

  it('neither reads nor changes the keys of clients', async () => {
    const { cluster, redis, connect } = await startRedisCluster(1);
    await redis.mset({ key: 'mine', other: 'mine too' });
    await cluster.stopNode(1);
    await cluster.startNode(1);
    expect(await connect(1).mget('key', 'other')).toEqual(['mine', 'mine too']);
    expect(cluster.logOf(1).filter(({ message }) => message.includes('warm-up'))).toEqual([]);
  });

  it.each([
    ['ends later', () => {}, 6],
    ['ends with the node', (cluster: VirtualCluster) => cluster.stopNode(1), 2],
    [
      'ends with the first script',
      () => compileAhead(Buffer.from('return'), '7.2.0', timeOfDayOn(world.clock)),
      2,
    ],
  ])('does not hold up the start of a slow node, and %s', async (_, act, expected) => {
    const cluster = new VirtualCluster(1, { redisPort: 6379 });
    onTestFinished(() => cluster.close());
    const runs = countRuns();
    const own = () => cluster.processOf(1).components.clock;
    const clock: ReturnType<typeof own> = {
      // Each run takes 15 ms.
      now: () => own().now() + 15 * runs.mock.calls.length,
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => own().defer(callback),
    };
    await cluster.startNode(1, {}, { clock });
    await cluster.leader();
    expect(runs).toHaveBeenCalledTimes(2);
    await act(cluster);
    await world.sleep(1_000);
    expect(runs).toHaveBeenCalledTimes(expected);
  });

  it('is left out without a Redis port', async () => {
    const runs = countRuns();
    const cluster = await VirtualCluster.start(1);
    onTestFinished(() => cluster.close());
    expect([runs.mock.calls.length, compiled.size]).toEqual([0, 0]);
  });
});

describe('a stored script', () => {
  /** Only node 2, a follower, has a Redis port. So no other node compiles ahead. */
  const start = async () => {
    const started = await startRedisCluster(3, {}, (cluster, id) =>
      cluster.startNode(id, id === 2 ? {} : { redisPort: undefined }),
    );
    started.redis.disconnect();
    return { cluster: started.cluster, redis: started.connect(2), connect: started.connect };
  };

  it('is compiled at a follower, which still has it when it leads much later', async () => {
    const { cluster, redis } = await start();
    const source = scriptOf(1, 2_000);
    await redis.eval(source, 0);
    compiled.clear();
    await world.sleep(1_000);
    const ahead = compiledOf(source);
    expect(ahead).toBeDefined();
    await world.sleep(70_000);
    await elect(cluster, 2);
    // With a new script, the cache forgets the unused ones.
    await redis.eval('return 2', 0);
    expect(await redis.evalsha(shaOf(source), 0)).toBe(1);
    expect(compiledOf(source)).toBe(ahead);
  });

  it('is compiled after a restart, and forgotten after SCRIPT FLUSH', async () => {
    const { cluster, redis, connect } = await start();
    const source = scriptOf(1, 2_000);
    await redis.script('LOAD', source);
    await cluster.converged();
    cluster.killNode(2);
    compiled.clear();
    await cluster.startNode(2);
    await world.sleep(1_500);
    expect(isCompiled(source)).toBe(true);
    await connect(2).script('FLUSH');
    await world.sleep(1_000);
    expect(isCompiled(source)).toBe(false);
  });

  it('is kept only among the longest, up to 512 KiB', async () => {
    const { redis } = await start();
    const sizes = [100, 50, 120, 200, 110, 0.1, 90, 80];
    const sources = sizes.map((kib, at) => scriptOf(at, kib * 1024));
    await Promise.all(sources.map((source) => redis.script('LOAD', source)));
    compiled.clear();
    await redis.eval('return 0', 0);
    await world.sleep(5_000);
    expect(sizes.filter((_, at) => isCompiled(sources[at]!))).toEqual([100, 120, 110, 90, 80]);
    await redis.script('LOAD', scriptOf(0, 125 * 1024));
    await world.sleep(5_000);
    expect(sizes.filter((_, at) => isCompiled(sources[at]!))).toEqual([100, 120, 110]);
  });

  it('is kept only within the limits for compiled code and for the work of the compiler', async () => {
    const { redis } = await start();
    const dense = (at: number, pairs: number) => `local a = ${at} ${'a=a+a '.repeat(pairs)}`;
    const sources = [dense(0, 21_000), ...[1, 2, 3, 4, 5, 6].map((at) => dense(at, 9_000))];
    await Promise.all(sources.map((source) => redis.script('LOAD', source)));
    compiled.clear();
    await redis.eval('return 0', 0);
    await world.sleep(5_000);
    expect(isCompiled(sources[0]!)).toBe(false);
    expect(sources.filter(isCompiled).length).toBeGreaterThan(0);
    expect(sources.filter(isCompiled).length).toBeLessThan(6);
  });
});
