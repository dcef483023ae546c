// @module-tag long

import { Dice, rounds } from '@dle/common/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Thresholds, thresholds } from '../../src/shared/thresholds.js';
import { PageCache } from '../../src/state/page-cache.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const MEMBERS = 2_000;
const MAX_STEP_KEYS = 10_000;
/** Sets the score of a member, and then changes `ARGV[3]` other keys. */
const WITH_OTHER_KEYS = `
  redis.call('zadd', 'z', ARGV[1], ARGV[2])
  for at = 1, ARGV[3] do redis.call('set', 'k' .. at, '') end`;
/** So many other collections make the step put the sorted set aside as bytes. */
const WITH_OTHER_COLLECTIONS = `
  redis.call('zadd', 'z', ARGV[1], ARGV[2])
  for at = 1, 20 do redis.call('hset', 'h' .. at, 'field', ARGV[1]) end
  redis.call('zadd', 'z', ARGV[3], ARGV[4])`;

it.each(Array.from({ length: rounds(2) }, (_, seed) => seed))(
  'the pages that a leader keeps are those of its log, whatever happens to their key (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    // In the small cache, pages replace each other all the time.
    Object.assign(thresholds, { openCollections: 8 }, seed % 2 === 1 && { pageCacheBytes: 50_000 });
    const found = vi.spyOn(PageCache.prototype, 'get');
    onTestFinished(() => {
      Object.assign(thresholds, new Thresholds());
      found.mockRestore();
    });
    const { cluster, connect, redis } = await startRedisCluster(3, { maxStepKeys: MAX_STEP_KEYS });
    const scores = new Map<string, number>();
    const change = (): [number, string] => {
      const [score, member] = [dice.below(2 ** 30), `member:${dice.below(MEMBERS)}`];
      scores.set(member, score);
      return [score, member];
    };
    const sorted = () => [...scores.keys()].sort((a, b) => scores.get(a)! - scores.get(b)!);
    const fill = () => {
      scores.clear();
      return redis.zadd('z', ...Array.from({ length: MEMBERS }, change).flat());
    };
    let leader = 0;
    const events: (() => Promise<unknown>)[] = [
      () => cluster.client.transferLeadership(1 + (++leader % 2)),
      async () => {
        // The other leader changes the pages that this one has kept.
        await cluster.client.transferLeadership(1 + (++leader % 2));
        await redis.zadd('z', ...Array.from({ length: 50 }, change).flat());
        await cluster.client.transferLeadership(1 + (++leader % 2));
      },
      () =>
        expect(redis.eval(WITH_OTHER_KEYS, 0, 1, 'refused', MAX_STEP_KEYS + 1)).rejects.toThrow(
          'DLE_LIMIT',
        ),
      () => redis.eval(WITH_OTHER_COLLECTIONS, 0, ...change(), ...change()),
      () => {
        const from = dice.pick([0, dice.below(scores.size)]);
        for (const member of sorted().slice(from, from + 100)) scores.delete(member);
        return redis.zremrangebyrank('z', from, from + 99);
      },
      () => {
        for (const member of sorted().slice(0, 3)) scores.delete(member);
        return redis.zpopmin('z', 3);
      },
      async () => {
        await redis.rename('z', 'y');
        await redis.zadd('y', ...change());
        await redis.rename('y', 'z');
      },
      async () => {
        // The pages of a copy have the numbers of those of its source.
        await redis.copy('z', 'y', 'REPLACE');
        await redis.zadd('z', 1, 'only in the source');
        await redis.zadd('y', ...change());
        await redis.rename('y', 'z');
      },
      async () => {
        await redis.swapdb(0, 1);
        await redis.zadd('z', 1, 'in the other database');
        await redis.swapdb(0, 1);
      },
      () => redis.flushall().then(fill),
      () => cluster.client.put('z', 'plain').then(() => redis.del('z').then(fill)),
      async () => {
        await redis.pexpire('z', 20);
        await world.sleep(100);
        await fill();
      },
    ];
    await fill();
    for (const event of [...events, ...events]) {
      await event();
      for (let step = 0; step < 10; step++) {
        const changes = Array.from({ length: dice.pick([1, 1, 12]) }, change);
        const [, member] = changes[0]!;
        // The transaction reads the pages that the leader keeps.
        const replies = await redis
          .multi()
          .zadd('z', ...changes.flat())
          .zrank('z', member)
          .exec();
        expect(replies![1]![1]).toBe(sorted().indexOf(member));
      }
      const replies = await redis.multi().incr('writes').zrange('z', 0, '-1').exec();
      expect(replies![1]![1]).toEqual(sorted());
      expect(await redis.zrange('z', 0, '-1')).toEqual(sorted());
    }
    expect(found.mock.results.filter(({ value }) => value).length).toBeGreaterThan(400);
    const follower = connect(3);
    const members = sorted();
    const ranks = await Promise.all(members.map((member) => follower.zrank('z', member)));
    expect(ranks).toEqual([...members.keys()]);
  },
);

it('keeps pages only for the head that they belong to', () => {
  const cache = new PageCache();
  const pages = cache.advance('a', 6, 7);
  expect([cache.get('a', 6), cache.get('a', 8), cache.get('b', 7)].some(Boolean)).toBe(false);
  expect(cache.advance('a', 7, 8)).toBe(pages);
  expect(cache.advance('a', 9, 10)).not.toBe(pages);
});

it('forgets the oldest collections, and everything when nothing is written', () => {
  const cache = new PageCache();
  for (let id = 0; id < 2_000; id++) cache.advance(`${id}`, 1, 2);
  expect(cache.get('0', 2)).toBeUndefined();
  cache.review();
  expect(cache.get('1999', 2)).toBeDefined();
  for (let count = 0; count < 30; count++) cache.review();
  expect(cache.get('1999', 2)).toBeUndefined();
});
