// @module-tag long

import type { Clock } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { Thresholds, thresholds } from '../../src/base/shared/thresholds.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

const ELEMENTS = Array.from({ length: 80 }, (_, at) => `${at}`.padEnd(300));
const EXPIRING = "for n = 1, 40 do redis.call('SET', ARGV[1] .. '/' .. n, '', 'PX', 100) end";

/** Each leaves many more records to the leader than one of its entries deletes. */
const LOADS: Record<string, (redis: Redis, round: number) => Promise<unknown>> = {
  'expired keys': (redis, round) => redis.eval(EXPIRING, 0, round),
  'deleted lists': (redis) =>
    redis
      .multi()
      .del('list')
      .rpush('list', ...ELEMENTS)
      .exec(),
};

it.each(Object.keys(LOADS))('%s do not pile up in a program with long turns', async (name) => {
  Object.assign(thresholds, { expiredKeys: 10, sweptRecords: 10, fewPages: 2 });
  onTestFinished(() => void Object.assign(thresholds, new Thresholds()));
  const { cluster, redis } = await startRedisCluster(1, {}, (cluster, id) => {
    const own = (): Clock => cluster.processOf(id).components.clock;
    const clock: Clock = {
      now: () => own().now(),
      setTimer: (callback, delayMs) => own().setTimer(callback, delayMs),
      defer: (callback) => void own().setTimer(callback, 30),
    };
    return cluster.startNode(id, {}, { clock });
  });
  const { store } = cluster.node(1).internals.consensus!.replica;
  const counts: number[] = [];
  for (let round = 0; round < 220; round++) {
    await LOADS[name]!(redis, round);
    counts.push(store.stats().keys);
  }
  // The count rises and falls with each round of deletes, so a single sample says little.
  expect(Math.max(...counts.slice(-40))).toBeLessThan(1_500);
  await world.until('the end of the upkeep', () => store.stats().keys < 120);
});
