// @module-tag long

import { rounds, testSeeds } from '@dle/common/test-support';
import { Dice } from '@dle/common/testing';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { startColdCluster } from '../replica/cold-cluster.js';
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

/** The sorted set `z` as it should be. `change` returns the words of a `ZADD`. */
function modelOf(redis: Redis, dice: Dice) {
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
  return { scores, change, sorted, fill };
}

/** Reads the sorted set in a write, and so from the pages that the leader's writes see. */
async function membersAtLeader(redis: Redis): Promise<unknown> {
  return (await redis.multi().incr('writes').zrange('z', 0, '-1').exec())![1]![1];
}

it.each(testSeeds(rounds(1), 0))(
  'the pages that a leader sees are those of its log, whatever happens to their key (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    Object.assign(thresholds, { openCollections: 8 });
    onTestFinished(() => {
      Object.assign(thresholds, new Thresholds());
    });
    const { cluster, connect, redis } = await startRedisCluster(3, { maxStepKeys: MAX_STEP_KEYS });
    const { scores, change, sorted, fill } = modelOf(redis, dice);
    let leader = 0;
    const events: (() => Promise<unknown>)[] = [
      () => cluster.client.transferLeadership(1 + (++leader % 2)),
      async () => {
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
        const replies = await redis
          .multi()
          .zadd('z', ...changes.flat())
          .zrank('z', member)
          .exec();
        expect(replies![1]![1]).toBe(sorted().indexOf(member));
      }
      expect(await membersAtLeader(redis)).toEqual(sorted());
      expect(await redis.zrange('z', 0, '-1')).toEqual(sorted());
    }
    const follower = connect(3);
    const members = sorted();
    const ranks = await Promise.all(members.map((member) => follower.zrank('z', member)));
    expect(ranks).toEqual([...members.keys()]);
  },
);

it('a leader that was cut off, and got a snapshot, keeps no page of its lost entry', async () => {
  const sizes = { segmentSize: 256 * 1024, logRetentionBytes: 64 * 1024, maxLogBytes: 512 * 1024 };
  const { cluster, connect, redis } = await startRedisCluster(3, sizes);
  const other = connect(2);
  const { change, sorted, fill } = modelOf(other, new Dice(1));
  await fill();
  for (let count = 0; count < 50; count++) await other.zadd('z', ...change());
  const { lastIndex } = cluster.node(1).status();
  cluster.partition(1);
  const lost = redis.zadd('z', 1, 'lost').catch(() => {});
  await world.sleep(60_000);
  await lost;
  for (let count = 0; count < 50; count++) await other.zadd('z', ...change());
  const logs = [2, 3].map((id) => cluster.node(id).internals.store.log);
  while (logs.some(({ firstIndex }) => firstIndex <= lastIndex + 10)) {
    await other.set('filler', 'x'.repeat(50_000));
  }
  cluster.heal();
  await cluster.converged();
  await cluster.client.transferLeadership(1);
  for (let count = 0; count < 20; count++) await other.zadd('z', ...change());
  expect(await membersAtLeader(other)).toEqual(sorted());
});

it('writes go on beside cold pages, and a read in slices sees its own moment', async () => {
  const { redis, connect, disk, cool } = await startColdCluster();
  const { change, sorted, fill } = modelOf(redis, new Dice(2));
  await fill();
  const reader = connect(1);
  thresholds.untimedWork = 20_000;
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
  for (let round = 0; round < 3; round++) {
    await cool();
    const moments = [sorted()];
    const read = reader.zrange('z', 0, '-1');
    for (let count = 0; count < 15; count++) {
      await redis.zadd('z', ...change());
      moments.push(sorted());
    }
    expect(moments).toContainEqual(await read);
    // Until a follower has met a cold record, it looks only at a sample of those that it replaces.
    expect(disk.blockedNodes).not.toContain(1);
  }
  expect(await membersAtLeader(redis)).toEqual(sorted());
});
