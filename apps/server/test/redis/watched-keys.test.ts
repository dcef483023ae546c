// @module-tag long

import { toBytes } from '@dle/common';
import { onVirtualTime, world } from '@dle/virtual/testing';
import type { Redis } from 'ioredis';
import { describe, expect, it } from 'vitest';
import { LatestState } from '../../src/state/records/latest-state.js';
import { RECENT_DELETES } from '../../src/state/records/recent-deletes.js';
import { collectionId, pageKey } from '../../src/state/records/system-keys.js';
import { startRedisCluster } from './redis-cluster.js';

onVirtualTime();

type Work = (redis: Redis) => Promise<unknown>;

const KEY = 'missing';
/** Its entry has several pieces. */
const LARGE = `for at = 1, 20 do redis.call('SET', 'large' .. at, string.rep('v', 1e5)) end`;
const tuning = { pieceBytes: 1024 * 1024 };

const CLIENTS = 10;

/** Calls a command for `count` values of `at`, in small steps. The ring of deletes grows at 4,096. */
async function often(redis: Redis, words: string, count = 6_000): Promise<void> {
  const script = `for at = ARGV[1], ARGV[1] + 999 do redis.call(${words}) end`;
  for (let at = 0; at < count; at += 1_000) await redis.eval(script, 0, at);
}

const OF_MANY_KEYS: Record<string, Work> = {
  'many deletes': async (redis) => {
    await often(redis, `'SET', at, 1`, 30_000);
    await often(redis, `'DEL', at`, 30_000);
  },
  'many pops': async (redis) => {
    await often(redis, `'RPUSH', 'list', string.rep('v', 400)`);
    await often(redis, `'LPOP', 'list'`);
  },
  'renewed times to live': async (redis) => {
    await often(redis, `'SET', at, 1, 'EX', 100`);
    await often(redis, `'EXPIRE', at, 200`);
  },
};

const OF_OTHER_KEYS: Record<string, Work> = {
  'a large step': (redis) => redis.eval(LARGE, 0),
  'the same name in another database': async (redis) => {
    await redis.select(5);
    await redis.set(KEY, 1);
    await redis.del(KEY);
  },
};

const OF_THE_KEY: Record<string, Work> = {
  'is deleted again': (redis) => redis.set(KEY, 1).then(() => redis.del(KEY)),
  'is deleted in the same step': (redis) => redis.multi().set(KEY, 1).del(KEY).exec(),
  'is deleted by a large step': (redis) =>
    redis.set(KEY, 1).then(() => redis.eval(`redis.call('DEL', KEYS[1]) ${LARGE}`, 1, KEY)),
  'is flushed': (redis) => redis.set(KEY, 1).then(() => redis.flushall()),
  'has just expired': (redis) => redis.set(KEY, 1, 'PX', 1).then(() => world.sleep(3)),
  'has long expired': (redis) => redis.set(KEY, 1, 'PX', 1).then(() => world.sleep(2_000)),
};

describe.each([
  { node: 1, database: 0, others: OF_OTHER_KEYS },
  { node: 2, database: 3, others: { ...OF_MANY_KEYS, ...OF_OTHER_KEYS } },
])('after WATCH of a missing key at node $node in database $database', (row) => {
  const { node, database, others } = row;

  /** Returns a function that tells how many transactions of the `CLIENTS` run after some work. */
  async function start(): Promise<(work?: Work) => Promise<number>> {
    const { connect } = await startRedisCluster(3, {}, (cluster, id) =>
      cluster.startNode(id, {}, { tuning }),
    );
    const other = connect(1);
    const clients = Array.from({ length: CLIENTS }, () => connect(node));
    await Promise.all([other, ...clients].map((redis) => redis.select(database)));
    await Promise.all([other, clients[0]!].map((redis) => redis.incr('runs')));
    return async (work) => {
      await Promise.all(clients.map((redis) => redis.watch(KEY)));
      await work?.(other);
      const replies = await Promise.all(clients.map((redis) => redis.multi().incr('runs').exec()));
      return replies.filter((reply) => reply !== null).length;
    };
  }

  it.each(Object.entries(others))('EXEC runs despite %s', async (_name, work) => {
    const runsAfter = await start();
    expect(await runsAfter(work)).toBe(CLIENTS);
  });

  it.each(Object.entries(OF_THE_KEY))(
    'EXEC fails once if it was set and %s',
    async (_name, work) => {
      const runsAfter = await start();
      expect(await runsAfter(work)).toBe(0);
      expect(await runsAfter()).toBe(CLIENTS);
    },
  );
});

it.each([1, 2])('EXEC runs at node %i if a key had expired before WATCH', async (node) => {
  const redis = (await startRedisCluster(3)).connect(node);
  for (const pauseMs of [0, 1, 10, 100, 2_000]) {
    await redis.set(KEY, 1, 'PX', 1);
    await world.sleep(3);
    await redis.watch(KEY);
    await world.sleep(pauseMs);
    expect(await redis.multi().incr('runs').exec(), `${pauseMs} ms`).not.toBeNull();
  }
});

it.each([
  { when: 'before it led', leader: 3 },
  { when: 'between its terms', leader: 1 },
])('a leader overlooks no key that was set and deleted $when', async ({ leader }) => {
  const { cluster, connect } = await startRedisCluster(3);
  const [redis, other] = [connect(2), connect(2)];
  await other.set('first', 1);
  await redis.watch(KEY);
  await cluster.client.transferLeadership(2);
  await other.set(KEY, 1);
  await other.del(KEY);
  await cluster.converged();
  await cluster.client.transferLeadership(leader);
  expect(await redis.multi().incr('runs').exec()).toBeNull();
  await redis.watch(KEY);
  expect(await redis.multi().incr('runs').exec()).toEqual([[null, 1]]);
});

it('deleted pages, and a delete that has no entry, change no watched key', async () => {
  const { cluster } = await startRedisCluster(1);
  const { store, counts } = cluster.node(1).internals.consensus!.replica;
  const state = new LatestState(store, counts);
  state.readLogTail();
  const [key, last] = [toBytes(KEY), store.log.lastIndex];
  const page = pageKey(collectionId(1, 0), 1);
  for (let count = 0; count <= RECENT_DELETES; count++) state.addPending(page, undefined, last + 1);
  expect(state.mayBeDeletedSince(key, last)).toBe(false);
  state.noteDelete(key, last + 2);
  expect(state.mayBeDeletedSince(key, last + 1)).toBe(false);
  state.addPending(key, undefined, last + 2);
  expect(state.mayBeDeletedSince(key, last + 1)).toBe(true);
});

it('refused entries change no watched key, and hide no earlier delete', async () => {
  const { cluster } = await startRedisCluster(1);
  const { store, counts } = cluster.node(1).internals.consensus!.replica;
  const state = new LatestState(store, counts);
  state.readLogTail();
  const [key, other, last] = [toBytes(KEY), toBytes('other'), store.log.lastIndex];
  state.addPending(key, undefined, last + 1);
  state.addPending(other, key, last + 2);
  state.takeBack(last + 2);
  expect(state.mayBeDeletedSince(other, last)).toBe(false);
  state.addPending(other, undefined, last + 2);
  state.takeBack(last + 2);
  state.addPending(key, key, last + 2);
  expect(state.mayBeDeletedSince(other, last + 1)).toBe(false);
  expect(state.mayBeDeletedSince(key, last)).toBe(true);
});
