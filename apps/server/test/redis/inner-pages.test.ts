// @module-tag long

import { Dice, rounds } from '@dle/common/testing';
import { onVirtualTime } from '@dle/virtual/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { InnerPageCache } from '../../src/state/inner-page-cache.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const MEMBERS = 4_000;
const TOO_MANY_KEYS = `
  redis.call('zadd', 'z', ARGV[1], 'refused')
  for at = 1, 10001 do redis.call('set', 'k' .. at, '') end`;

it.each(Array.from({ length: rounds(2) }, (_, seed) => seed))(
  'the pages that a leader keeps show nothing of failed steps and of its earlier terms (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    const { cluster, connect, redis } = await startRedisCluster(3, { maxStepKeys: 10_000 });
    const taken = vi.spyOn(InnerPageCache.prototype, 'take');
    onTestFinished(() => taken.mockRestore());
    const scores = new Map<string, number>();
    const change = (): [number, string] => {
      const [score, member] = [dice.below(2 ** 30), `member:${dice.below(MEMBERS)}`];
      scores.set(member, score);
      return [score, member];
    };
    const sorted = () => [...scores.keys()].sort((a, b) => scores.get(a)! - scores.get(b)!);
    await redis.zadd('z', ...Array.from({ length: MEMBERS }, change).flat());
    for (let step = 1; step <= 300; step++) {
      if (step % 40 === 0) await cluster.client.transferLeadership(1 + ((step / 40) % 2));
      else if (step % 25 === 0) {
        await expect(redis.eval(TOO_MANY_KEYS, 0, dice.below(2 ** 30))).rejects.toThrow(
          'DLE_LIMIT',
        );
      } else if (dice.chance(0.03)) {
        const from = dice.pick([0, dice.below(scores.size)]);
        for (const member of sorted().slice(from, from + 100)) scores.delete(member);
        await redis.zremrangebyrank('z', from, from + 99);
      } else if (step % 31 === 0) await redis.multi().rename('z', 'y').rename('y', 'z').exec();
      const [score, member] = change();
      // The transaction reads the pages that the leader keeps.
      const replies = await redis.multi().zadd('z', score, member).zrank('z', member).exec();
      expect(replies![1]![1]).toBe(sorted().indexOf(member));
    }
    expect(taken.mock.results.filter(({ value }) => value?.size > 0).length).toBeGreaterThan(200);
    const follower = connect(3);
    const members = sorted();
    expect(await follower.zrange('z', 0, '-1')).toEqual(members);
    const ranks = await Promise.all(members.map((member) => follower.zrank('z', member)));
    expect(ranks).toEqual([...members.keys()]);
  },
);

it('keeps a limited number of pages, and only for the head that they belong to', () => {
  const cache = new InnerPageCache();
  const pages = new Map(Array.from({ length: 2_000 }, (_, at) => [at, {} as never]));
  for (const id of 'abc') cache.put(id, 7, pages);
  expect([cache.take('a', 7), cache.take('b', 8), cache.take('b', 7)].some(Boolean)).toBe(false);
  expect(cache.take('c', 7)).toBe(pages);
});
